/**
 * Finds the barriers of a handler. A scope of one write holds its last write uncommitted until the message is stored. A
 * barrier is a step before which it has to commit, because others could notice the open transaction: the request in
 * `$em->flush(); $http->request(…); $bus->dispatch(…);`.
 */
import { sourceOf } from '../../../frontends/php/syntax.js';
import { findBlindReads } from './blind-reads.js';
import { needsOwnTransaction } from './connection.js';
import { isDeclaredHarmless } from './harmless-calls.js';
import { findMiddlewareRelease } from './lock-middleware.js';
import { isToOwnDatabase } from './own-database.js';
import type { ScopePlan } from './plan-state.js';
import { isSetting } from './tenants.js';
import { argumentValues, nameOf } from '../reading/source/nodes.js';
import { isUnknownCall, mayWriteUnseen } from '../reading/trace/external-calls.js';
import { ownMiddleware, traceAtDispatch } from '../reading/trace/middleware.js';
import { outsideEffectOf } from '../reading/trace/outside-effects.js';
import { isLockingRead } from '../reading/trace/row-changes.js';
import {
  feedsPublish,
  isSameUnit,
  isWrite,
  loopsAround,
  mayPrecede,
  picking,
  publishesAmong,
  rootOf,
  type Level,
  type TraceStep,
} from '../reading/trace/steps.js';
import { parameterOf } from '../reading/trace/types.js';
import { isFlushObserved } from '../reading/trace/observing-bundles.js';
import { leadsTo, runsWith } from './order.js';
import { needsCommitFirst } from './selects.js';

/**
 * Returns the barriers in the order in which they run. `publishes` are those that the scope stores, and are no
 * barriers. Where the cause has no step of its own, as inside a middleware, a step is made up. Its index of ±0.5 sorts
 * it just before or after the real one.
 */
export function findBarriers(plan: ScopePlan, publishes: readonly TraceStep[]): readonly TraceStep[] {
  const blind = new Set(findBlindReads(plan));
  return [
    ...plan.steps.filter((step) => !publishes.includes(step) && (blind.has(step) || isBarrier(plan, step))),
    ...findEmptyTransactions(plan.steps),
    ...findEmptyBusTransactions(plan.steps, publishes),
    ...findUnheldWrites(plan),
    ...findHiddenReleases(plan),
    ...findMiddlewareCalls(plan, publishes),
  ]
    .map((step) => (mayBeOutsideTransaction(plan.steps, step) ? { ...step, transactions: [] } : step))
    .toSorted((a, b) => a.index - b.index);
}

/**
 * Whether a step that the trace places in a transaction may run outside it: a branch has skipped the
 * `beginTransaction`, or has rolled back.
 */
function mayBeOutsideTransaction(steps: readonly TraceStep[], step: TraceStep): boolean {
  const isInDoubt = (opening: Level): boolean => {
    const begin = controlsAmong(steps).find(({ frame, node }) => frame === opening.frame && node === opening.node);
    if (begin === undefined) return false;
    const rollsBack = (each: TraceStep): boolean =>
      each.kind === 'rollback' && each.index > begin.index && leadsTo(each, step);
    return !runsWith(begin, step) || controlsAmong(steps).some(rollsBack);
  };
  return step.transactions.length > 0 && step.transactions.every(isInDoubt);
}

const controlsAmong = picking('begin', 'rollback');

/** Returns the steps that change rows. The end of a transaction does so only if it flushes a change. */
export function findRowWrites(steps: readonly TraceStep[]): readonly TraceStep[] {
  return steps.filter((step) => changesRows(step) && (!endsTransaction(step) || flushesChange(steps, step)));
}

/** Whether a step is a call that may write unseen. The runtime holds and counts that write like any other. */
export function isUnresolved(plan: ScopePlan, step: TraceStep): boolean {
  const { code } = plan;
  if (step.kind !== 'library' && step.kind !== 'external') return false;
  return outsideEffectOf(code, step) === 'unknown' && mayWriteUnseen(code, step) && !isDeclaredHarmless(plan, step);
}

function endsTransaction({ file, node }: TraceStep): boolean {
  return /^(?:wrapInTransaction|transactional)$/.test(nameOf(file, node));
}

/** Whether the flush with which `wrapInTransaction` ends has an unflushed change to write. */
function flushesChange(steps: readonly TraceStep[], end: TraceStep): boolean {
  const isChange = (step: TraceStep): boolean =>
    step.kind === 'change' && !publishesAmong(steps).some((publish) => feedsPublish(step, publish));
  const last = steps.findLast((step) => step.index < end.index && (step.kind === 'flush' || isChange(step)));
  return nameOf(end.file, end.node) === 'wrapInTransaction' && last?.kind === 'change';
}

/** The runtime commits before each transaction of the code's own, also before one that then writes nothing. */
function findEmptyTransactions(steps: readonly TraceStep[]): readonly TraceStep[] {
  const writes = findRowWrites(steps);
  const ends = steps.filter(
    (step) => step.transactions.length === 0 && (step.kind === 'begin' || (isWrite(step) && endsTransaction(step))),
  );
  return ends.flatMap((end) => {
    const own = steps.filter((step) => isSameUnit(step, end));
    const isWritten = own.some((step) => writes.includes(step) && runsWith(step, end));
    if (isWritten || runsGivenWrite(writes, end)) return [];
    return { ...end, kind: 'connection' as const, index: (own[0] ?? end).index - 0.5 };
  });
}

/** So it does before the transaction in which a bus runs a handler that only publishes, such as one that sends a mail. */
function findEmptyBusTransactions(steps: readonly TraceStep[], publishes: readonly TraceStep[]): readonly TraceStep[] {
  return publishes.flatMap((publish) => {
    const [opening] = publish.transactions;
    if (opening === undefined || !/^(?:dispatch|handle|doHandle)$/.test(nameOf(opening.file, opening.node))) return [];
    const own = steps.filter((step) => isSameUnit(step, publish));
    if (own.some(changesRows)) return [];
    return { ...opening, kind: 'connection' as const, index: (own[0] ?? publish).index - 0.5, transactions: [] };
  });
}

/** True for `$db->transactional($work)` in a helper, if the closure that its caller passes always writes. */
function runsGivenWrite(writes: readonly TraceStep[], end: TraceStep): boolean {
  const { caller } = end.frame;
  const [work] = argumentValues(end.node);
  if (caller === null || work === undefined || parameterOf({ file: end.file, node: work }) === undefined) return false;
  const isInClosure = ({ transactions: [opening] }: TraceStep): boolean =>
    opening?.node === caller.node && opening.frame === caller.frame;
  return writes.some((write) => isInClosure(write) && runsWith(write, end));
}

/**
 * Returns a barrier after each write that the runtime commits at once and does not hold: a query that calls an SQL
 * function, and a flush or commit that a bundle reports to others, such as a search index.
 */
function findUnheldWrites({ code, steps }: ScopePlan): readonly TraceStep[] {
  const isUnheld = (step: TraceStep): boolean => {
    if (step.kind === 'commit') return step.transactions.length === 1 && isFlushObserved(code);
    if (step.transactions.length > 0) return false;
    if (step.kind === 'flush') return isFlushObserved(code);
    return step.kind === 'statement' && needsCommitFirst(code, step);
  };
  return steps
    .filter(isUnheld)
    .map((step) => ({ ...step, kind: 'connection', index: step.index + 0.5, transactions: [] }));
}

/** Whether a step changes rows, and is not only a setting or a change of the schema. */
function changesRows(step: TraceStep): boolean {
  return isWrite(step) && !isSetting(step) && !(step.kind === 'statement' && needsOwnTransaction(step));
}

/** Whether a step is a barrier by its kind. One that the owner has declared harmless is not. */
function isBarrier(plan: ScopePlan, step: TraceStep): boolean {
  switch (step.kind) {
    case 'external':
      return outsideEffectOf(plan.code, step) !== 'none' && !isDeclaredHarmless(plan, step);
    case 'publish':
      // A message for a table of the same database is an insert in the open transaction.
      return !isToOwnDatabase(plan, step);
    case 'library':
      return isUnknownCall(plan.code, step) && !isDeclaredHarmless(plan, step);
    case 'connection':
      return !/^(?:is|get)/.test(nameOf(step.file, step.node));
    case 'statement':
      // What is left is a setting, or SQL such as `TRUNCATE` that needs a transaction of its own.
      return !changesRows(step);
    case 'read':
      return (
        isLockingRead(step) ||
        isSetting(step) ||
        needsCommitFirst(plan.code, step) ||
        mayWait(step) ||
        mayBeStale(plan, step)
      );
    default:
      return /^(?:cache-read|lock|unlock|exit)$/.test(step.kind) && !isDeclaredHarmless(plan, step);
  }
}

/** Whether a read is in a `while` or `do` loop, which may be polling for what another process does with the write. */
function mayWait(read: TraceStep): boolean {
  return loopsAround(read).some(({ node }) => node.type === 'while_statement' || node.type === 'do_statement');
}

/** On MySQL, the runtime commits a transaction that has read before it reads again. */
function mayBeStale({ code, steps }: ScopePlan, read: TraceStep): boolean {
  return (
    code.isOnMysql &&
    steps.some(
      (each) =>
        each.kind === 'read' && each.transactions.length > 0 && !isSameUnit(each, read) && mayPrecede(each, read),
    )
  );
}

/**
 * Returns a barrier after each call in which a callee or a middleware locks around a write, since the lock may be
 * released when that call returns.
 */
function findHiddenReleases(plan: ScopePlan): readonly TraceStep[] {
  const { steps } = plan;
  const inMiddleware = findMiddlewareRelease(plan);
  const locks = steps.filter(({ kind, frame }) => kind === 'lock' && frame.caller !== null);
  if (locks.length === 0 && inMiddleware === undefined) return [];
  const locksByRoot = Map.groupBy(locks, (lock) => rootOf(lock).node);
  const lastByRoot = new Map(steps.map((step) => [rootOf(step).node, step]));
  return steps.filter(isWrite).flatMap((write) => {
    const root = rootOf(write);
    const inCallee = locksByRoot.get(root.node)?.find(({ index }) => index < write.index);
    const isLockedByMiddleware = inMiddleware !== undefined && /->dispatch\(/.test(sourceOf(root.file, root.node));
    if (inCallee === undefined && !isLockedByMiddleware) return [];
    const index = (lastByRoot.get(root.node) ?? write).index + 0.5;
    return { ...(inCallee ?? write), kind: 'unlock' as const, index, transactions: [] };
  });
}

/**
 * Returns a barrier before each dispatch if a middleware of the project makes an outside call. The bus runs it between
 * the write and the storing of the message.
 */
function findMiddlewareCalls(plan: ScopePlan, publishes: readonly TraceStep[]): readonly TraceStep[] {
  const isDispatch = (step: TraceStep): boolean =>
    nameOf(step.file, step.node) === 'dispatch' || plan.code.isMail(step);
  if (findCallsInMiddleware(plan).length === 0) return [];
  return publishes.filter(isDispatch).map((step) => ({ ...step, kind: 'external' as const, index: step.index - 0.5 }));
}

/** Returns the outside calls that the project's middleware makes at a dispatch. */
export function findCallsInMiddleware(plan: ScopePlan): readonly TraceStep[] {
  const { code } = plan;
  return ownMiddleware(code)
    .flatMap((handle) => traceAtDispatch(code, handle))
    .filter((step) => /^(?:external|lock|cache-read)$/.test(step.kind) && isBarrier(plan, step));
}
