/**
 * Finds a `throw` or a rollback that depends on the same fact as an earlier publish, so that the message tells of it:
 *
 *     if (isOver) { await queue.add('declined'); isOk = false; }
 *     if (!isOk) throw new Error('declined');
 */
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, isAssignment, isInside, nodesBelow, unwrap } from '../../../editing/ast.js';
import { findVariable, identifiersIn, isLocalName } from '../../../editing/scope.js';
import { shareSource } from '../../engine/common-sources.js';
import type { Code } from '../reading/code/code.js';
import type { Level } from '../reading/code/steps.js';
import { isRejection } from '../reading/code/uses.js';
import { cannotFollow } from '../reading/trace/branches.js';
import { listGuards, toPresence, type Guard } from '../reading/values/guards.js';
import { listCertainAfter } from '../rules/certain-statements.js';
import { levelAt } from './compensation.js';
import { endsTransaction, listOpenStretches, type Stretch } from '../rules/open-stretches.js';

/**
 * The text of an expression, and its value once the message is published: the text of a constant, or else whether it is
 * truthy. Null if it may be either.
 */
type Fact = readonly [text: string, value: string | boolean | null];

/** A string that is not empty, or a member of an enum. */
const CONSTANT = /^(?:'[^']+'|"[^"]+"|[A-Z]\w*\.\w+)$/;

export function findLinkedFailure(code: Code, publish: Level): ts.Node | undefined {
  // What the previous function returns after the publish, if only one of its branches publishes.
  let result: readonly Fact[] = [];
  for (const stretch of listOpenStretches(code, publish)) {
    const { site } = stretch;
    const facts = [...listFacts(site), ...result.flatMap((fact) => nameResult(site, fact))];
    const failure = facts.length === 0 ? undefined : listFailures(stretch).find((each) => dependsOn(each, site, facts));
    if (failure !== undefined) return failure;
    const returned = findBranch(site) && listCertainAfter(site).find(ts.isReturnStatement);
    result = returned ? readResult(returned.expression, facts) : [];
  }
  return undefined;
}

function listFailures({ fn, site, end }: Stretch): readonly ts.Node[] {
  const { frame } = levelAt(site);
  const fails = (node: ts.Node): boolean =>
    ts.isThrowStatement(node) || isRejection(node)
      ? node.end <= end
      : ts.isCallExpression(node) && endsTransaction(node, 'rollback');
  return nodesBelow(fn).filter(
    (node) =>
      node.pos >= site.end &&
      fails(node) &&
      enclosingFunction(node) === fn &&
      !cannotFollow({ frame, node: site }, { frame, node }),
  );
}

/** True if a condition of the failure follows from the facts, and none contradicts them. */
function dependsOn(failure: ts.Node, site: ts.Node, facts: readonly Fact[]): boolean {
  const guards = listGuards(failure).filter(({ test }) => test.end >= site.end && !isEarlyFailure(test, failure));
  const outcomes = guards
    .map(toFact)
    .flatMap(([text, needed]) => evaluate(text, facts).map((is) => is === null || is === needed));
  return outcomes.length > 0 ? outcomes.every(Boolean) : hasCommonSource(site, failure, guards);
}

/** Two conditions can say the same in other words, as `report.errors.length > 0` and `!report.isValid` do. */
function hasCommonSource(site: ts.Node, failure: ts.Node, guards: readonly Guard[]): boolean {
  const own = listGuards(site).filter(({ test }) => {
    const choice = ts.findAncestor(test, ts.isStatement);
    return choice !== undefined && isInside(site, choice) && !isInside(failure, choice);
  });
  return own.length > 0 && shareSource(listSources(own), listSources(guards));
}

/** Returns what conditions read, and what the local variables among that are computed from. */
function listSources(guards: readonly Guard[]): readonly string[] {
  const names = new Set(guards.flatMap(({ test }) => identifiersIn(test)));
  const sources: string[] = [];
  for (const name of names) {
    if (!isLocalName(name)) continue;
    const variable = findVariable(name, name.text);
    const owner = ts.findAncestor(
      variable ?? undefined,
      (node) => ts.isVariableDeclaration(node) || ts.isParameter(node),
    );
    if (owner !== undefined && ts.isVariableDeclaration(owner)) {
      // One result counts as a whole, also if it is destructured.
      sources.push(String(owner.pos));
      for (const each of owner.initializer === undefined ? [] : identifiersIn(owner.initializer)) names.add(each);
    } else {
      const access = ts.findAncestor(name, ({ parent }) => !ts.isPropertyAccessExpression(parent));
      sources.push((access ?? name).getText());
    }
  }
  return sources;
}

/** Returns what each fact that concerns a condition says of it. */
function evaluate(condition: string, facts: readonly Fact[]): readonly (boolean | null)[] {
  const [, left, sign, right = ''] = /^(.+) ([=!])==? (.+)$/s.exec(condition) ?? [];
  const unquote = (constant: string): string => constant.replace(/^['"]|['"]$/g, '');
  return facts.flatMap(([text, value]) => {
    if (text === condition) return [value === null ? null : value !== false];
    if (text !== left || typeof value !== 'string' || !CONSTANT.test(right)) return [];
    return [(unquote(value) === unquote(right)) === (sign === '=')];
  });
}

/** After `if (!isSent) throw …`, a later failure only seems to depend on that test. */
function isEarlyFailure(test: ts.Node, failure: ts.Node): boolean {
  const branch = ts.findAncestor(test, ts.isIfStatement);
  return branch !== undefined && !isInside(failure, branch) && /\bthrow\b/.test(branch.thenStatement.getText());
}

/** Returns what decides whether a call runs and what it sends, and what its branch leaves behind. */
function listFacts(site: ts.Node): readonly Fact[] {
  const branch = findBranch(site);
  const choices = nodesBelow(site).filter(ts.isConditionalExpression);
  return [
    ...listGuards(site).map(toFact),
    ...choices
      .filter(({ parent }) => parent === site)
      .flatMap(({ whenTrue }) => listGuards(whenTrue).filter(({ test }) => isInside(test, site)))
      .map((guard): Fact => [toFact(guard)[0], null]),
    ...(branch === undefined ? [] : nodesBelow(branch).flatMap(readChange)),
  ];
}

/** Returns the innermost branch or `catch` around a call. */
function findBranch(site: ts.Node): ts.Node | undefined {
  const isBranch = (node: ts.Node): boolean =>
    ts.isCatchClause(node) ||
    ts.isCaseOrDefaultClause(node) ||
    (ts.isIfStatement(node.parent) && node.parent.expression !== node);
  return ts.findAncestor(site, (node) => (node === enclosingFunction(site) ? 'quit' : isBranch(node)));
}

/** Reads `isOk = false`, `errors.push(error)` and `failures++`. */
function readChange(node: ts.Node): readonly Fact[] {
  if (isAssignment(node) && ts.isBinaryExpression(node)) return [[node.left.getText(), readValue(node.right) ?? true]];
  if (ts.isPostfixUnaryExpression(node)) return [[node.operand.getText(), true]];
  const list = ts.isCallExpression(node) ? /^(.+)\.(?:push|add|set)$/.exec(node.expression.getText())?.[1] : undefined;
  return list === undefined ? [] : [[list, true]];
}

function readValue(value: ts.Expression | undefined): Fact[1] {
  const text = value?.getText() ?? 'undefined';
  if (CONSTANT.test(text)) return text;
  if (/^(?:false|null|undefined|0)$/.test(text)) return false;
  return /^(?:true$|['"`].{2}|new )/.test(text) ? true : null;
}

/** Returns the facts of a returned value. Their text is empty for the value itself, and `.isOk` for a property. */
function readResult(value: ts.Expression | undefined, facts: readonly Fact[], path = ''): readonly Fact[] {
  const literal = readValue(value);
  if (literal !== null || value === undefined) return [[path, literal]];
  const test = unwrap(value);
  if (ts.isObjectLiteralExpression(test))
    return test.properties.flatMap((each) => {
      const given = ts.isPropertyAssignment(each) ? each.initializer : each.name;
      const key = `${path}.${each.name?.getText() ?? ''}`;
      return given !== undefined && ts.isExpression(given) ? readResult(given, facts, key) : [];
    });
  if (ts.isPrefixUnaryExpression(test) && test.operator === ts.SyntaxKind.ExclamationToken)
    return readResult(test.operand, facts, path).map(([text, is]) => [text, is === null ? null : is === false]);
  const same = facts.filter(([text]) => text === test.getText());
  if (same.length > 0) return same.map(([, is]) => [path, is]);
  const [condition, needed] = toFact({ test, holds: true });
  const known = evaluate(condition, facts).map((is): Fact => [path, is === null ? null : is === needed]);
  if (known.length > 0 || !ts.isBinaryExpression(test)) return known;
  // It may test the same fact in other words, as `id <= 1` does for `id > 1`.
  const words = facts.flatMap(([text]) => text.split(/[^\w$]+/));
  return identifiersIn(test).some(({ text }) => words.includes(text)) ? [[path, null]] : [];
}

/** Returns a fact of a call's result under each text by which later code may test it. */
function nameResult(call: ts.Node, [path, value]: Fact): readonly Fact[] {
  const result = ts.isAwaitExpression(call.parent) ? call.parent : call;
  if (!ts.isVariableDeclaration(result.parent))
    return [call.getText(), result.getText(), `(${result.getText()})`].map((text) => [text + path, value]);
  const { name } = result.parent;
  if (!ts.isObjectBindingPattern(name)) return [[name.getText() + path, value]];
  return name.elements
    .filter((each) => `.${(each.propertyName ?? each.name).getText()}` === path)
    .map((each) => [each.name.getText(), value]);
}

/** Reads `errors.length > 0` and `error !== null` as tests of `errors` and `error`. */
function toFact(guard: Guard): readonly [string, boolean] {
  const { test, holds } = toPresence(guard);
  const [, text = '', operator] =
    /^(.*?)(?:\.length|\.size)?(?: (>|[=!]==?) (?:0|false))?$/s.exec(unwrap(test).getText()) ?? [];
  return [text, operator?.startsWith('=') === true ? !holds : holds];
}
