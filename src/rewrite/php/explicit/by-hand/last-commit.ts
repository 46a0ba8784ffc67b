/** Compares a patch by hand with its method in the last commit. */
import { fieldOf, sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import {
  ancestorsOf,
  argumentValues,
  describe,
  findAll,
  isCall,
  nameOf,
  ofType,
  type Located,
} from '../../reading/source/nodes.js';
import { leavesFunction } from '../../reading/source/flow.js';
import { parseFile } from '../../reading/source/project.js';
import type { PhpCode } from '../../reading/trace/code.js';
import { findStores } from '../../reading/trace/store-calls.js';
import type { Mistake } from './transaction.js';

/** Returns a method as it was before the patch. Undefined if there is no such commit, or that has a `store` already. */
export function findUnpatched({ context }: PhpCode, { file, node }: Located): Located | undefined {
  const text = context.readCommitted?.(file.path) ?? null;
  if (text === null || text === file.text) return undefined;
  const before = parseFile(file.path, text);
  const [method, other] = findAll(
    [before.root],
    (each) => each.type === 'method_declaration' && nameOf(before, each) === nameOf(file, node),
  );
  if (method === undefined || other !== undefined) return undefined;
  return findStores({ file: before, node: method }).length === 0 ? { file: before, node: method } : undefined;
}

/** A condition counts as kept if the tests before `store` still mention all that it reads, in whatever form. */
export function findLostConditions(code: PhpCode, store: Located, method: Located, built: string): readonly Mistake[] {
  const before = findUnpatched(code, method);
  if (before === undefined) return [];
  const all = findAll([before.node], (each) => isCall(each) && nameOf(before.file, each) === 'dispatch');
  const type = findClassName(built);
  const variable = sourceOf(store.file, argumentValues(store.node)[0]);
  const [dispatch, other] = all.filter((each) => {
    const message = sourceOf(before.file, argumentValues(each)[0]);
    return message === variable || (type !== undefined && type === findClassName(message));
  });
  if (dispatch === undefined || other !== undefined) return [];
  const listWords = (text: string): readonly string[] => text.match(/\$(?!this\b)\w+|(?<=->|::)\w+/g) ?? [];
  const tests = findAll([method.node], (each) => each.field === 'condition' && each.end <= store.node.start);
  const kept = new Set(tests.flatMap((each) => listWords(readWithValues({ file: method.file, node: each }, method))));
  return listConditions(dispatch, before.node)
    .filter((each) => listWords(sourceOf(before.file, each)).some((word) => !kept.has(word)))
    .map((each) => ({
      cause: 'other-dispatch',
      node: store.node,
      problem: `In the last commit, the dispatch depended on '${sourceOf(before.file, each).replace(/\s+/g, ' ')}'. ${describe(store)} lacks that condition.`,
      fix: "Put it around 'store'. If that is intended, make that change in a commit of its own.",
    }));
}

/** Returns `OrderPaid` for `new \App\OrderPaid($id)`. */
function findClassName(source: string): string | undefined {
  return /^new\s+(?:[\w\\]*\\)?(\w+)\s*\(/.exec(source)?.[1];
}

/** Returns the source of a test, followed by the values that its variables are given. */
function readWithValues({ file, node }: Located, method: Located): string {
  const names = findAll([node], ofType('variable_name')).map((each) => sourceOf(file, each));
  const values = findAll([method.node], ofType('assignment_expression')).filter((each) =>
    names.includes(sourceOf(file, fieldOf(each, 'left'))),
  );
  return [node, ...values].map((each) => sourceOf(file, each)).join(' ');
}

/** Returns the tests of the branches around a node, and of the earlier ones that leave. */
export function listConditions(node: PhpNode, method: PhpNode): readonly PhpNode[] {
  const isIf = ofType('if_statement');
  const around = ancestorsOf(node, method);
  const leaves = (each: PhpNode): boolean => isIf(each) && leavesFunction(fieldOf(each, 'body') ?? each);
  const guards = around.flatMap(({ children }) => children.filter((each) => each.end <= node.start && leaves(each)));
  return [...around.filter(isIf), ...guards].flatMap((each) => fieldOf(each, 'condition') ?? []);
}
