/**
 * Finds the notices: messages that tell of a failure, as in `catch (…) { $bus->dispatch(new PaymentFailed()); }`. They
 * announce no write, so a write that fails must not drop them.
 */
import { fieldOf } from '../../../frontends/php/syntax.js';
import { methodAround } from '../reading/trace/call-graph.js';
import { findRethrowingCaller, findOuterTransactions } from './callers.js';
import { isToOwnDatabase } from './own-database.js';
import type { ScopePlan } from './plan-state.js';
import { leavesFunction } from '../reading/source/flow.js';
import { describe } from '../reading/source/nodes.js';
import {
  catchAround,
  finallyAround,
  isInside,
  isSameUnit,
  isWrite,
  picking,
  rootOf,
  swallowersOf,
  type Level,
  type TraceStep,
} from '../reading/trace/steps.js';
import { isLinkedFailure } from './linked-failures.js';
import { leadsTo, mustFollow } from './order.js';

/** The steps that can end a transaction. */
const endsAmong = picking('throw', 'rollback', 'commit');

/** Whether a publish that precedes a write may tell of a failure instead of that write. */
export function isNoticeBefore(steps: readonly TraceStep[], publish: TraceStep, write: TraceStep): boolean {
  // A bus with `doctrine_transaction` flushes at any dispatch, so that flush says nothing about the message.
  const isOfBus = write.node === publish.node;
  const excludesWrite = (clause: Level | undefined): boolean =>
    clause !== undefined && (isOfBus || !isInside(write, clause));
  const throwsFirst = (step: TraceStep): boolean =>
    step.kind === 'throw' &&
    (isOfBus || step.index < write.index) &&
    leadsTo(publish, step) &&
    mustFollow(publish, step);
  return (
    leadsTo(publish, write) &&
    (excludesWrite(catchAround(publish)) || excludesWrite(finallyAround(publish)) || endsAmong(steps).some(throwsFirst))
  );
}

/**
 * Refuses a notice from inside a transaction, since its row would be rolled back with the work.
 * `plan` has the steps of the whole handler. `hasOuter` says whether a caller may have a transaction open.
 */
export function checkFailureNotice(plan: ScopePlan, publish: TraceStep, hasOuter: boolean): void {
  if (isToOwnDatabase(plan, publish)) return;
  const reason = explainLoss(plan.steps, publish, hasOuter) ?? (hasOuter ? explainLossByCaller(plan, publish) : null);
  if (reason === null) return;
  const code = finallyAround(publish) === undefined ? 'publish-in-catch' : 'publish-in-finally';
  plan.verdict.refuse(
    code,
    `${describe(publish)} is sent today although ${reason}. In the outbox it would be rolled back. Dispatch it outside the transaction.`,
  );
}

function explainLossByCaller(plan: ScopePlan, publish: TraceStep): string | null {
  const handler = methodAround(rootOf(publish));
  const isUnderBus = findOuterTransactions(plan).some(({ style }) => style === 'ambient');
  const call = handler && findRethrowingCaller(plan.code, handler, isUnderBus);
  return call === undefined ? null : `the 'catch' around ${describe(call)} then undoes its transaction`;
}

/** The short names of the classes with which a `catch` may take an error of the database. */
const SQL_ERRORS = /^(?:Throwable|(?:\w*(?:Violation|Driver|DBAL|PDO|Deadlock|Retryable|Timeout))?Exception)$/;

/**
 * Refuses a publish in a transaction that a caught SQL error may have aborted. PostgreSQL then takes no row and turns
 * the commit into a rollback. The runtime cannot tell such a message from a notice, and sends it.
 */
export function checkAbortedTransaction(plan: ScopePlan, publish: TraceStep, hasOuter: boolean): void {
  if (plan.code.context.service.database !== 'postgresql' || isToOwnDatabase(plan, publish)) return;
  const aborts = (step: TraceStep, clause: Level): boolean => {
    const attempt = { ...clause, node: clause.node.parent ?? clause.node };
    // A transaction that begins inside the `try` is rolled back by itself, or to its savepoint.
    const [opening] = step.transactions.slice(-1);
    const isShared = hasOuter || (opening !== undefined && isSameUnit(step, publish));
    const endsFirst = endsAmong(plan.steps).some((end) => end.kind === 'rollback' && isInside(end, clause));
    const leaves =
      clause.frame === rootOf(publish).frame && leavesFunction(fieldOf(clause.node, 'body') ?? clause.node);
    return isShared && !(opening && isInside(opening, attempt)) && !isInside(publish, attempt) && !endsFirst && !leaves;
  };
  const caught = plan.steps.find(
    (step) =>
      step.kind === 'statement' &&
      leadsTo(step, publish) &&
      swallowersOf(step, SQL_ERRORS)
        .slice(0, 1)
        .some((clause) => aborts(step, clause)),
  );
  if (caught !== undefined)
    plan.verdict.refuse(
      'catch-in-span',
      `If ${describe(caught)} fails, the error is caught, PostgreSQL rolls the transaction back, and ${describe(publish)} is still sent. Put that statement into a nested transaction, which takes a savepoint.`,
    );
}

/**
 * Returns why a stored message would be rolled back although it is sent today, as a clause for the user. Returns null
 * if it would commit.
 */
export function explainLoss(steps: readonly TraceStep[], publish: TraceStep, hasOuter: boolean): string | null {
  const isInTransaction = hasOuter || publish.transactions.length > 0;
  const clause = catchAround(publish);
  const later = endsAmong(steps).filter((step) => leadsTo(publish, step));
  // The step that decides the fate of the stored message: a rollback, a `throw` or a commit.
  const end = later.find((step) => {
    const undoes = step.kind === 'rollback' || (step.kind === 'throw' && isInTransaction);
    if (!undoes) return step.kind === 'commit' && !hasOuter && mustFollow(publish, step);
    if (isInTransaction && isLinkedFailure(publish, step)) return true;
    return mustFollow(publish, step) || (clause !== undefined && isInside(step, clause));
  });
  if (end !== undefined && end.kind !== 'commit') return `${describe(end)} then undoes its transaction`;
  if (!isInTransaction) return null;
  if (isInFailedTransaction(steps, publish, hasOuter)) return 'its transaction has failed';
  const first = steps.find((step) => isWrite(step) || step.kind === 'change');
  const early = later.find((step) => step.kind === 'throw' && step.index < (first?.index ?? 0));
  if (early === undefined) return null;
  return `${describe(early)} can end its transaction before anything is written`;
}

/**
 * Whether a publish runs in a `finally`, or in the `catch` of a write, while the transaction around the `try` is open.
 */
function isInFailedTransaction(steps: readonly TraceStep[], publish: TraceStep, hasOuter: boolean): boolean {
  const isAround = (clause: Level): boolean =>
    hasOuter || publish.transactions.some((opening) => !isInside(opening, clause));
  const ending = finallyAround(publish);
  if (ending !== undefined && isAround(ending)) return true;
  const clause = catchAround(publish);
  if (clause === undefined) return false;
  const body = fieldOf(clause.node.parent ?? clause.node, 'body');
  if (body === undefined || !isAround(clause)) return false;
  // A failed flush closes the entity manager, so that the transaction cannot commit.
  return steps.some((step) => step.kind === 'flush' && isInside(step, { ...clause, node: body }));
}
