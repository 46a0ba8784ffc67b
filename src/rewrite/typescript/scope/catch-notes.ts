/** The limits of a protection that come of the handler's own `catch` blocks. */
import { note, type Note } from '../../../core/note.js';
import { ts } from '../../../core/typescript.js';
import { listAlternatives } from '../../engine/questions/protection.js';
import { methodOf } from '../reading/code/method-name.js';
import { ancestorsOf, describe, isUnder, levelsOf, type QueryStep, type TraceStep } from '../reading/code/steps.js';
import { alwaysFails } from '../reading/code/uses.js';
import { isInCatch } from '../reading/trace/flow.js';
import { indexOf } from '../reading/trace/step-index.js';
import { isUndoneWith } from '../rules/own-transactions.js';
import type { PlanState } from '../rules/plan-state.js';
import { catchesAt, statementsOf, type Catch } from '../rules/catches.js';
import type { Draft } from './draft.js';
import type { Part } from './regions.js';

export function findCatchNotes(parts: readonly Part[]): readonly Note[] {
  return [...describeSendsInCatch(parts.map(({ draft }) => draft)), ...parts.flatMap(describeCaughtQuery)];
}

function describeCall(step: TraceStep): string {
  return describe((levelsOf(step).at(-1) ?? step).node);
}

/** A `catch` can be reached before any write, or after a failed one, whose predecessors have committed by then. */
function describeSendsInCatch(drafts: readonly Draft[]): readonly Note[] {
  const calls = drafts
    .flatMap(({ sends }) => sends)
    .filter(({ step }) => isInCatch(step))
    .map(({ step }) => describeCall(step));
  if (calls.length === 0) return [];
  const text = `${listAlternatives(calls)} publishes in a 'catch'. If no write has succeeded just before, that event is stored by itself, and a crash until then loses it, as today.`;
  return [note('limit', text)];
}

/** After any error in a transaction, PostgreSQL answers its COMMIT with a rollback, and most libraries report success. */
function describeCaughtQuery({ draft: { state, coverage }, protections }: Part): readonly Note[] {
  const { service } = state.code.context;
  if (service.database !== 'postgresql') return [];
  return coverage.messages.flatMap(({ send, lastWrites }) => {
    const isBeside = (write: QueryStep): boolean =>
      isUndoneWith(state, write, send.step) || isUndoneWith(state, send.step, write);
    const writes = send.isInTransaction ? indexOf(state.steps).writes.all.filter(isBeside) : lastWrites;
    const [query] = writes.flatMap((write) => findCaughtQuery(state, write) ?? []);
    if (query === undefined) return [];
    // After other writes, the event may announce one of those.
    const isDropped = send.isInTransaction || protections.get(send.step) === 'all-writes';
    const outcome = isDropped
      ? 'The event of a write that is lost like that is no longer sent, which is logged. It is still sent if an earlier write has committed without an event of that name, since it may announce that write.'
      : 'The event is still sent, as today, and also after a crash.';
    const text = `If ${describe(query.node)} fails and its error is caught, the database rolls back the whole transaction. ${outcome} Avoid that error, as with ON CONFLICT, or put a savepoint around the query.`;
    return [note('warning', text)];
  });
}

/** The rollback of a nested transaction leaves the one around it usable. */
function opensSavepoint(node: ts.Node | null): boolean {
  return node !== null && ts.isCallExpression(node) && /^(?:transaction|savepoint)$/.test(methodOf(node));
}

/** Returns a query of the write's transaction whose error may be caught before that ends. */
function findCaughtQuery(state: PlanState, write: QueryStep): QueryStep | undefined {
  if (!isUndoneWith(state, write, write)) return undefined;
  const { queries, controls } = indexOf(state.steps);
  const sharesTransaction = (query: QueryStep): boolean =>
    query === write || isUndoneWith(state, query, write) || isUndoneWith(state, write, query);
  const isCaught = (query: QueryStep): boolean => {
    const levels = levelsOf(query);
    const depth = levels.findIndex(({ frame }) => frame.kind === 'transaction' || opensSavepoint(frame.site));
    const inside = levels.slice(0, depth < 0 ? undefined : depth + 1);
    const goesOn = (handler: Catch): boolean =>
      !controls.all.some((control) => isUnder(control, handler)) && mayGoOn(handler);
    return inside.flatMap(catchesAt).some(goesOn) || inside.flatMap(ancestorsOf).some(isAllSettled);
  };
  return queries.all.find(
    (each) =>
      /^(?:read|write)$/.test(each.action) && !opensSavepoint(each.node) && sharesTransaction(each) && isCaught(each),
  );
}

function isAllSettled(node: ts.Node): boolean {
  return ts.isCallExpression(node) && methodOf(node) === 'allSettled';
}

/** True also for `if (error.code !== '23505') throw error`. */
function mayGoOn(handler: Catch): boolean {
  const { body } = handler;
  const throws = (ts.isBlock(body) && alwaysFails(body)) || statementsOf(handler).some(ts.isThrowStatement);
  return !throws && !/rollback/i.test(body.getText());
}
