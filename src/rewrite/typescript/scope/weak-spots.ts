/**
 * Finds what separates a message from its write although no outside call lies between them:
 *
 *   await Promise.all(ids.map((id) => save(id).then(publish)));  // each write commits the one before it
 *
 * The planner states less protection for these, and `check` names a scope that does not.
 */
import { factsOf } from '../../../adapters/orms.js';
import { transactionsOf } from '../../../core/finding.js';
import { isWithin, type Span } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { isInside } from '../../../editing/ast.js';
import {
  ancestorsOf,
  describe,
  isInFrame,
  isUnder,
  levelsOf,
  nodeIn,
  rangeOf,
  type Level,
  type QueryStep,
} from '../reading/code/steps.js';
import { methodOf } from '../reading/code/method-name.js';
import { isInSources } from '../reading/code/sources.js';
import { useOf } from '../reading/code/uses.js';
import { findParallelCaller } from '../reading/region/parallel-callers.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { isUndoneWith } from '../rules/own-transactions.js';
import { runsInSeries } from '../reading/trace/callbacks.js';
import { indexOf } from '../reading/trace/step-index.js';
import { findEmptyTransaction, findForcedCommit } from './forced-commits.js';
import { runsWith } from '../rules/order.js';
import { pausesFirst, type Send } from '../sending/sends.js';

export interface WeakSpot {
  readonly level: Level;
  /** A sentence that says what happens there. */
  readonly cause: string;
  /** True if the write commits without the message in every run. */
  readonly isCertain: boolean;
}

/** `lastWrites` are the held writes that can be the last one before the send. */
export function findWeakSpot(state: ScopeState, send: Send, lastWrites: readonly QueryStep[]): WeakSpot | undefined {
  if (send.isInTransaction) return findLateWork(state, send, lastWrites);
  const transaction = findMongodbTransaction(state, send);
  if (transaction !== undefined) return transaction;
  const ends = lastWrites.flatMap((write) => findForcedCommit(state, write, send) ?? []);
  const [end] = ends;
  if (end !== undefined)
    return { ...end, isCertain: ends.length === lastWrites.length && ends.every(({ isCertain }) => isCertain) };
  const findForWrite = (write: QueryStep): WeakSpot | undefined =>
    findParallelWrite(state, write, send) ?? findSharedFlush(state, write) ?? findCheckedCommit(state, write);
  return lastWrites.flatMap((write) => findForWrite(write) ?? [])[0] ?? findEmptyTransaction(state, send);
}

/** Work that a transaction starts and does not await may publish after its commit. */
function findLateWork(
  state: ScopeState,
  { step, parts, lateWork, lostWork, ahead }: Send,
  lastWrites: readonly QueryStep[],
): WeakSpot | undefined {
  const tracked = levelsOf(step).filter(
    (work) => useOf(work.node).kind === 'tracked' && pausesFirst(state, step, work, parts),
  );
  const level = [...lateWork, ...tracked, lostWork ?? []]
    .flat()
    .find((work) => !lastWrites.some((write) => isUnder(write, work)));
  if (level === undefined || ahead !== null) return undefined;
  const cause = `Your transaction does not wait for ${describe(level.node)}, so it may commit before that publishes.`;
  return { level, cause, isCertain: false };
}

/** The trace does not follow MongoDB's transactions, but the scan does. */
function findMongodbTransaction({ code, findings }: ScopeState, { step }: Send): WeakSpot | undefined {
  if (code.context.service.database !== 'mongodb') return undefined;
  const levels = levelsOf(step);
  const isOnWay = ({ span }: { readonly span: Span }): boolean =>
    levels.some(({ node }) => isWithin(span, rangeOf(node)));
  const finding = findings.find(({ publish }) => isOnWay(publish.path[0] ?? publish));
  const write = finding?.writes.findLast(({ order }) => order === 'committed');
  // On MongoDB, TypeORM's transaction is none.
  if (write === undefined || write.transaction === null || factsOf(write.orm).lacksTransactionsOn === 'mongodb')
    return undefined;
  const { frame } = levels.at(-1) ?? step;
  const [node] = [write.transaction, ...write.path, write].flatMap(({ span }) =>
    isWithin(span, rangeOf(frame.fn)) ? (code.callAt(span) ?? []) : [],
  );
  if (node === undefined) return undefined;
  const level = { frame, node };
  const cause = `MongoDB's transaction in ${describe(node)} has to commit at its end, where it can still be run again after an error. To protect the event, publish inside it.`;
  return { level, cause, isCertain: !transactionsOf(write).includes(null) && runsWith(level, step) };
}

/** A scope holds one write at a time, so a write that runs beside a write and its publish commits the first. */
function findParallelWrite({ steps }: ScopeState, write: QueryStep, { step }: Send): WeakSpot | undefined {
  const runsInParallel = (call: Level): boolean => {
    const { frame, node } = call;
    const startsAllRounds =
      frame.kind === 'map' ? !runsInSeries(frame) : frame.kind === 'for-each' && isCallOf(frame.site, /each/i);
    if (startsAllRounds && isInFrame(write, frame)) return true;
    if (!isUnder(write, call) || !ts.isExpression(node)) return false;
    const use = useOf(node).node;
    const others = indexOf(steps).writes.all.flatMap((other) =>
      isUnder(other, call) ? [] : (nodeIn(other, frame) ?? []),
    );
    return ancestorsOf(call).some((each) => {
      // The rounds of a loop add their promises to a list, which is awaited behind it.
      if (ts.isIterationStatement(each, false)) return use.pos >= each.end;
      return ts.isArrayLiteralExpression(each) && others.some((other) => isInside(other, each));
    });
  };
  if (!levelsOf(step).some(runsInParallel)) return undefined;
  const cause = `${describe(write.node)} runs in parallel with other writes, each of which commits the one before it. Run them one after another to protect each.`;
  return { level: write, cause, isCertain: false };
}

/** MikroORM merges the flushes of parallel calls on one entity manager, and a scope does not hold the writes of others. */
function findSharedFlush({ code, subject }: ScopeState, write: QueryStep): WeakSpot | undefined {
  const isFlush = write.orm.hasUnitOfWork === true && isCallOf(write.node, /flush$/i) && write.enlistment !== 'handle';
  const handler = isFlush ? code.functionAt(subject.span) : null;
  const call = handler === null ? undefined : findParallelCaller(code, handler);
  if (call === undefined) return undefined;
  const cause = `${describe(call)} runs in parallel with other calls, and ${describe(write.node)} commits the writes of all that share its entity manager. Run them one after another to protect each.`;
  return { level: write, cause, isCertain: false };
}

/** Under `all-writes`, the runtime drops a message that follows a COMMIT which has rolled back. This code may report just that. */
function findCheckedCommit(state: ScopeState, write: QueryStep): WeakSpot | undefined {
  const checksCommit = isInSources(state.code, /\bcommand\s*[!=]==?\s*['"`](?:COMMIT|ROLLBACK)/);
  if (!checksCommit || !isUndoneWith(state, write, write)) return undefined;
  const cause = `The code tests how a COMMIT was answered, so the event may also follow a rollback of ${describe(write.node)}.`;
  return { level: write, cause, isCertain: false };
}

function isCallOf(node: ts.Node | null, method: RegExp): boolean {
  return node !== null && ts.isCallExpression(node) && method.test(methodOf(node));
}
