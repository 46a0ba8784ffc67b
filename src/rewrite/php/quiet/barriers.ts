/** Finds the steps before which a quiet scope has to commit, because others could notice its open transaction. */
import { sourceOf } from '../../../frontends/php/syntax.js';
import { findMiddlewareRelease } from '../rules/locks.js';
import { isFlushObserved } from '../rules/observing-bundles.js';
import { isToOwnDatabase } from '../rules/own-database.js';
import type { ScopePlan } from '../rules/plan-state.js';
import { findBlindReads } from '../rules/shared-transaction.js';
import { isSetting } from '../rules/tenants.js';
import { needsOwnTransaction } from '../rules/transaction.js';
import { nameOf } from '../source/nodes.js';
import { isUnknownCall, mayWriteUnseen } from '../trace/external-calls.js';
import { ownMiddleware } from '../trace/middleware.js';
import { outsideEffectOf } from '../trace/outside-effects.js';
import { isLockingRead } from '../trace/row-changes.js';
import {
  isSameUnit,
  isWrite,
  loopsAround,
  mayPrecede,
  picking,
  rootOf,
  type Level,
  type Step,
} from '../trace/steps.js';
import { surveyOf } from '../trace/traces.js';
import { isDeclaredRead } from './declared-reads.js';
import { leadsTo, runsWith } from './order.js';
import { needsCommitFirst } from './selects.js';

/** `publishes` are those that the scope stores. A step whose index is not whole stands for what a call does unseen. */
export function findBarriers(plan: ScopePlan, publishes: readonly Step[]): readonly Step[] {
  const blind = new Set(findBlindReads(plan));
  return [
    ...plan.steps.filter((step) => !publishes.includes(step) && (blind.has(step) || isBarrier(plan, step))),
    ...findEmptyTransactions(plan.steps),
    ...findUnheldWrites(plan),
    ...findHiddenReleases(plan),
    ...findMiddlewareCalls(plan, publishes),
  ]
    .map((step) => (mayBeOutsideTransaction(plan.steps, step) ? { ...step, transactions: [] } : step))
    .toSorted((a, b) => a.index - b.index);
}

/** The trace counts a step as in a transaction also if a branch has skipped the begin, or has rolled back. */
function mayBeOutsideTransaction(steps: readonly Step[], step: Step): boolean {
  const isInDoubt = (opening: Level): boolean => {
    const begin = controlsAmong(steps).find(({ frame, node }) => frame === opening.frame && node === opening.node);
    if (begin === undefined) return false;
    const rollsBack = (each: Step): boolean =>
      each.kind === 'rollback' && each.index > begin.index && leadsTo(each, step);
    return !runsWith(begin, step) || controlsAmong(steps).some(rollsBack);
  };
  return step.transactions.length > 0 && step.transactions.every(isInDoubt);
}

const controlsAmong = picking('begin', 'rollback');

/** Returns the steps that change rows. The end of a transaction does so only if it flushes a change. */
export function findRowWrites(steps: readonly Step[]): readonly Step[] {
  return steps.filter((step) => changesRows(step) && (!endsTransaction(step) || flushesChange(steps, step)));
}

/** Whether a step is a call that may write unseen. The run time holds and counts that write like any other. */
export function isUnresolved(plan: ScopePlan, step: Step): boolean {
  const { code } = plan;
  if (step.kind !== 'library' && step.kind !== 'external') return false;
  return outsideEffectOf(code, step) === 'unknown' && mayWriteUnseen(code, step) && !isDeclaredRead(plan, step);
}

function endsTransaction({ file, node }: Step): boolean {
  return /^(?:wrapInTransaction|transactional)$/.test(nameOf(file, node));
}

function flushesChange(steps: readonly Step[], end: Step): boolean {
  const last = steps.findLast(({ kind, index }) => index < end.index && (kind === 'change' || kind === 'flush'));
  return nameOf(end.file, end.node) === 'wrapInTransaction' && last?.kind === 'change';
}

/** The run time commits before each transaction of the code's own, also before one that then writes nothing. */
function findEmptyTransactions(steps: readonly Step[]): readonly Step[] {
  const writes = findRowWrites(steps);
  const ends = steps.filter(
    (step) => step.transactions.length === 0 && (step.kind === 'begin' || (isWrite(step) && endsTransaction(step))),
  );
  return ends.flatMap((end) => {
    const own = steps.filter((step) => isSameUnit(step, end));
    const isWritten = own.some((step) => writes.includes(step) && runsWith(step, end));
    return isWritten ? [] : { ...end, kind: 'connection' as const, index: (own[0] ?? end).index - 0.5 };
  });
}

/** The run time commits these at once: a function that a query calls, and a transaction that a bundle tells others of. */
function findUnheldWrites({ code, steps }: ScopePlan): readonly Step[] {
  const isUnheld = (step: Step): boolean => {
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
function changesRows(step: Step): boolean {
  return isWrite(step) && !isSetting(step) && !(step.kind === 'statement' && needsOwnTransaction(step));
}

function isBarrier(plan: ScopePlan, step: Step): boolean {
  switch (step.kind) {
    case 'external':
      return outsideEffectOf(plan.code, step) !== 'none' && !isDeclaredRead(plan, step);
    case 'publish':
    case 'mail':
      return !isToOwnDatabase(plan, step);
    case 'library':
      return isUnknownCall(plan.code, step) && !isDeclaredRead(plan, step);
    case 'connection':
      return !/^(?:is|get)/.test(nameOf(step.file, step.node));
    case 'statement':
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
      return /^(?:cache-read|lock|unlock|exit)$/.test(step.kind);
  }
}

/** Such a loop may be waiting for what another process does with the write. */
function mayWait(read: Step): boolean {
  return loopsAround(read).some(({ node }) => node.type === 'while_statement' || node.type === 'do_statement');
}

/** On MySQL, the run time commits a transaction that has read before it reads again. */
function mayBeStale({ code, steps }: ScopePlan, read: Step): boolean {
  return (
    code.isOnMysql &&
    steps.some(
      (each) =>
        each.kind === 'read' && each.transactions.length > 0 && !isSameUnit(each, read) && mayPrecede(each, read),
    )
  );
}

/** A lock that a callee or a middleware takes around a write may be released when that call returns. */
function findHiddenReleases(plan: ScopePlan): readonly Step[] {
  const { steps } = plan;
  const inMiddleware = findMiddlewareRelease(plan);
  return steps.filter(isWrite).flatMap((write) => {
    const below = steps.filter((step) => rootOf(step).node === rootOf(write).node);
    const lock =
      below.find(({ kind, frame, index }) => kind === 'lock' && frame.caller !== null && index < write.index) ??
      (inMiddleware !== undefined && /->dispatch\(/.test(sourceOf(rootOf(write).file, rootOf(write).node))
        ? write
        : undefined);
    const index = (below.at(-1) ?? write).index + 0.5;
    return lock === undefined ? [] : { ...lock, kind: 'unlock' as const, index, transactions: [] };
  });
}

/** The bus runs its middleware between the write and the store. */
function findMiddlewareCalls(plan: ScopePlan, publishes: readonly Step[]): readonly Step[] {
  const { code } = plan;
  const leavesProcess = ownMiddleware(code)
    .filter(({ file }) => !/\b(?:Received|ConsumedByWorker)Stamp::class/.test(file.text))
    .flatMap((handle) => surveyOf(code, handle))
    .some((step) => /^(?:external|lock|cache-read)$/.test(step.kind) && isBarrier(plan, step));
  const isDispatch = (step: Step): boolean => nameOf(step.file, step.node) === 'dispatch';
  return leavesProcess
    ? publishes.filter(isDispatch).map((step) => ({ ...step, kind: 'external' as const, index: step.index - 0.5 }))
    : [];
}
