/**
 * Finds out whether a `throw` or a rollback depends on the same fact as an earlier dispatch, which then tells of that failure:
 *
 *     if ($isLate) { $bus->dispatch(new Declined($id)); $isOk = false; }
 *     if (!$isOk) { throw new Refused(); }
 */
import { fieldOf, sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import { shareSource } from '../../engine/common-sources.js';
import { ancestorsOf, contains, findAll, findOwn, ofType } from '../reading/source/nodes.js';
import { levelsOf, type Level, type TraceStep } from '../reading/trace/steps.js';

const ACCESS = /\$\w+(?:\??->\w+(?:\(\))?)*(?:\['[a-z_]\w*'\])*/gi;
const CONSTANT = /^(?:true|false|null|\d+|'[^']*'|"[^"]*"|[\w\\]+::\w+)$/i;
const isChoice = ofType('if_statement', 'else_if_clause', 'conditional_expression');

export function isLinkedFailure(publish: TraceStep, failure: TraceStep): boolean {
  const sites = levelsOf(publish);
  return levelsOf(failure).some((level) => {
    const at = sites.findIndex(({ frame }) => frame === level.frame);
    const site = sites[at];
    if (site === undefined) return false;
    const isTold = sites.slice(at + 1).some(returnsFailure);
    const facts = [...listFacts(site), ...(isTold ? listResultNames(site) : [])];
    return listTests(level)
      .filter(({ end }) => end >= site.node.end)
      .some((test) => overlaps(listAccesses(site, test), facts) || hasCommonSource(site, level.node, test));
  });
}

/** Two conditions can say the same in other words, as `$report['errors']` and `!$report['valid']` do. */
function hasCommonSource(site: Level, failure: PhpNode, test: PhpNode): boolean {
  const own = listTests(site).filter(({ parent }) => parent !== null && !contains(parent, failure));
  return own.length > 0 && shareSource(listSources(site, own), listSources(site, [test]));
}

/** Returns what conditions read, and what the local variables among that are computed from. */
function listSources(site: Level, tests: readonly PhpNode[]): readonly string[] {
  const assignments = findAll([site.frame.fn], ofType('assignment_expression'));
  const sources = new Set(tests.flatMap((test) => listAccesses(site, test)));
  for (const access of sources) {
    const [variable = access] = access.split(/\W(?<!\$)/);
    if (variable === '$this') continue;
    const setters = assignments.filter((each) => listAccesses(site, fieldOf(each, 'left') ?? each).includes(variable));
    for (const source of setters.flatMap((each) => listAccesses(site, each))) sources.add(source);
  }
  return [...sources].filter((each) => each !== '$this');
}

/** Returns the conditions of the branches around a node. */
function listTests({ node, frame }: Level): readonly PhpNode[] {
  return ancestorsOf(node, frame.fn)
    .filter(isChoice)
    .flatMap((each) => fieldOf(each, 'condition') ?? [])
    .filter((test) => !contains(test, node));
}

function listAccesses({ file }: Level, node: PhpNode): readonly string[] {
  return sourceOf(file, node).match(ACCESS) ?? [];
}

/** An array overlaps each of its entries, and two named entries are apart. */
function overlaps(some: readonly string[], others: readonly string[]): boolean {
  return some.some((a) => others.some((b) => a === b || a.startsWith(`${b}[`) || b.startsWith(`${a}[`)));
}

/** Returns what decides whether the dispatch runs or what it sends, and the flags that its branch sets. */
function listFacts(site: Level): readonly string[] {
  const chosen = findAll([site.node], isChoice).flatMap((each) => fieldOf(each, 'condition') ?? []);
  return [...listTests(site), ...chosen, ...listFlags(site)].flatMap((each) => listAccesses(site, each));
}

/** Returns the targets of `$isOk = false`, `$errors[] = …`, `$report['error'] = …` and `$failures++` in the branch of a node. */
function listFlags({ file, node, frame }: Level): readonly PhpNode[] {
  const isBranch = (each: PhpNode): boolean =>
    each.type === 'catch_clause' || (each.field !== 'condition' && each.parent !== null && isChoice(each.parent));
  const branch = ancestorsOf(node, frame.fn).filter(isBranch).slice(0, 1);
  return findOwn(branch, ofType('assignment_expression', 'update_expression')).flatMap((change) => {
    const [target, value] = [fieldOf(change, 'left'), fieldOf(change, 'right')];
    if (target === undefined) return [change];
    return sourceOf(file, target).endsWith(']') || CONSTANT.test(sourceOf(file, value)) ? [target] : [];
  });
}

/** True if a helper goes on to return a constant other than `true`, or something that it has set beside the dispatch. */
function returnsFailure(site: Level): boolean {
  const next = findOwn(site.frame.statements, ofType('return_statement')).find(({ end }) => end >= site.node.end);
  const [value] = next?.children ?? [];
  if (value === undefined) return false;
  const text = sourceOf(site.file, value);
  const facts = listFlags(site).flatMap((each) => listAccesses(site, each));
  return CONSTANT.test(text) ? !/^true$/i.test(text) : overlaps(listAccesses(site, value), facts);
}

function listResultNames({ file, node }: Level): readonly string[] {
  return node.parent?.type === 'assignment_expression' ? [sourceOf(file, fieldOf(node.parent, 'left'))] : [];
}
