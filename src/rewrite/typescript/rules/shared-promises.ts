/**
 * Finds a write whose promise other requests can wait for, as in a mutex that is a chain of promises:
 *
 *     const result = tail.then(work);
 *     tail = result.catch(ignore);
 *
 * They would go on while a scope still holds that write.
 */
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, isFunctionNode } from '../../../editing/ast.js';
import { findVariable, identifiersIn } from '../../../editing/scope.js';
import { levelsOf, type Level, type TraceStep, type QueryStep } from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import { changedBy } from './changed-values.js';
import { indexOf } from '../reading/trace/step-index.js';

export interface SharedPromise {
  /** The write, or a call that leads to it. */
  readonly call: Level;
  /** The code that puts its promise into shared state. */
  readonly keeper: ts.Node;
}

export function listSharedPromises(steps: readonly TraceStep[]): readonly SharedPromise[] {
  const calls = indexOf(steps).writes.all.flatMap((write) => levelsOf(write).slice(isOnlyBuilt(write) ? 1 : 0));
  return calls.flatMap((call) => {
    const keeper = findKeeper(call, call.node, new Set());
    return keeper === undefined ? [] : [{ call, keeper }];
  });
}

/** A query builder, or Knex's raw SQL, is no promise until it is started. */
function isOnlyBuilt({ isLazy, orm, node }: QueryStep): boolean {
  return (isLazy || orm.buildsRawSql === true) && !useOf(node).isStarted;
}

/** Follows a promise through local variables, to an assignment or a call that puts it into shared state. */
function findKeeper(call: Level, promise: ts.Node, seen: Set<ts.Node>): ts.Node | undefined {
  const endsPromise = (node: ts.Node): boolean =>
    ts.isAwaitExpression(node) || ts.isYieldExpression(node) || ts.isStatement(node) || isFunctionNode(node);
  for (let node = promise.parent; !endsPromise(node) && !seen.has(node); node = node.parent) {
    seen.add(node);
    const target = changedBy(node);
    if (target !== null && target.end <= promise.pos) return isShared(call, target) ? node : undefined;
    if (!ts.isVariableDeclaration(node)) continue;
    const name = node.name.getText();
    return identifiersIn(call.frame.fn)
      .filter(({ text }) => text === name)
      .flatMap((use) => findKeeper(call, use, seen) ?? [])[0];
  }
  return undefined;
}

/** False for a variable of a function that this request is running. */
function isShared(call: Level, target: ts.Node): boolean {
  const variable = findVariable(target, /^[\w$]*/.exec(target.getText())?.[0] ?? '');
  const owner = variable && enclosingFunction(variable);
  return !levelsOf(call).some(({ frame }) => frame.fn === owner);
}
