/**
 * Finds a `throw` or a rollback that depends on the same fact as an earlier publish, so that the message tells of it:
 *
 *     if (isOver) { await queue.add('declined'); isOk = false; }
 *     if (!isOk) throw new Error('declined');
 */
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, isAssignment, isInside, nodesBelow, unwrap } from '../../../editing/ast.js';
import type { Code } from '../reading/code/code.js';
import type { Level } from '../reading/code/steps.js';
import { isRejection } from '../reading/code/uses.js';
import { cannotFollow } from '../reading/trace/branches.js';
import { listGuards, toPresence, type Guard } from '../reading/values/guards.js';
import { listCertainAfter } from './certain-statements.js';
import { levelAt } from './compensation.js';
import { endsTransaction, listOpenStretches, type Stretch } from './open-stretches.js';

/** The text of an expression, and whether it is truthy once the message is published. Null if it may be either. */
type Fact = readonly [text: string, isTruthy: boolean | null];

export function findLinkedFailure(code: Code, publish: Level): ts.Node | undefined {
  // What the previous function returns after the publish, if only one of its branches publishes.
  let result: boolean | null = null;
  for (const stretch of listOpenStretches(code, publish)) {
    const { site } = stretch;
    const facts = [
      ...listFacts(site),
      ...(result === null ? [] : listNamesOf(site).map((name): Fact => [name, result])),
    ];
    const failure = facts.length === 0 ? undefined : listFailures(stretch).find((each) => dependsOn(each, site, facts));
    if (failure !== undefined) return failure;
    const returned = findBranch(site) && listCertainAfter(site).find(ts.isReturnStatement);
    result = returned ? readTruth(returned.expression) : null;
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
  const outcomes = listGuards(failure)
    .filter(({ test }) => test.end >= site.end && !isEarlyFailure(test, failure))
    .map(toFact)
    .flatMap(([text, needed]) => facts.filter(([each]) => each === text).map(([, is]) => is === null || is === needed));
  return outcomes.length > 0 && outcomes.every(Boolean);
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
  if (isAssignment(node) && ts.isBinaryExpression(node)) return [[node.left.getText(), readTruth(node.right) ?? true]];
  if (ts.isPostfixUnaryExpression(node)) return [[node.operand.getText(), true]];
  const list = ts.isCallExpression(node) ? /^(.+)\.(?:push|add|set)$/.exec(node.expression.getText())?.[1] : undefined;
  return list === undefined ? [] : [[list, true]];
}

function readTruth(value: ts.Expression | undefined): boolean | null {
  const text = value?.getText() ?? 'undefined';
  if (/^(?:false|null|undefined|0)$/.test(text)) return false;
  return /^(?:true$|['"`].{2}|new )/.test(text) ? true : null;
}

/** Returns the texts by which later code may test the result of a call. */
function listNamesOf(call: ts.Node): readonly string[] {
  const value = ts.isAwaitExpression(call.parent) ? call.parent : call;
  const names = ts.isVariableDeclaration(value.parent) ? [value.parent.name] : [call, value];
  return names.map((name) => name.getText());
}

/** Reads `errors.length > 0` and `error !== null` as tests of `errors` and `error`. */
function toFact(guard: Guard): readonly [string, boolean] {
  const { test, holds } = toPresence(guard);
  const [, text = '', operator] =
    /^(.*?)(?:\.length|\.size)?(?: (>|[=!]==?) (?:0|false))?$/s.exec(unwrap(test).getText()) ?? [];
  return [text, operator?.startsWith('=') === true ? !holds : holds];
}
