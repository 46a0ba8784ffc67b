/** Tells whether a message follows one commit, which gives it the protection `all-writes`. */
import { oncePerObject } from '../../../core/memo.js';
import { SEVERAL_WRITES } from '../../../core/protection.js';
import { isInFailurePath, levelsOf, type Level, type QueryStep, type TraceStep } from '../reading/code/steps.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { isUndoneWith } from '../rules/own-transactions.js';
import { indexOf } from '../reading/trace/step-index.js';
import { listHookWrites, type HookEffect } from './hook-effects.js';
import { isAfterHook } from '../rules/hooks.js';
import { isInLoop, loopsAround, precedes } from '../rules/order.js';
import type { Send } from './sends.js';

/** True if the writes that a message announces are one statement, or one transaction of the code's own. */
export function followsOneWrite(state: ScopeState, sends: readonly Send[], { step }: Send): boolean {
  const { steps } = state;
  // Messages with no write between them announce the same writes.
  const before = indexOf(steps).writes.all.filter((write) => precedes(steps, write, step) && !isInFailurePath(write));
  const announced = indexOf(steps).listOf(before);
  const earlierSends = sends.filter(
    (each) =>
      precedes(steps, each.step, step) && announced.after(each.step).some((write) => precedes(steps, each.step, write)),
  );
  const stores = indexOf(steps).listOf(earlierSends.map((each) => each.step));
  const isStoredEarlier = (write: TraceStep): boolean =>
    stores.after(write).some((each) => precedes(steps, write, each));
  const writes = before.filter((write) => !isStoredEarlier(write));
  const autocommitted = writes.filter((write) => !isUndoneWith(state, write, write));
  const commitsEachRound = (write: QueryStep, loop: Level): boolean =>
    autocommitted.includes(write) || beginsTransactionIn(steps, write, loop);
  const repeats = (write: QueryStep): boolean =>
    loopsAround(write).some((loop) => !isInLoop(step, loop) && commitsEachRound(write, loop));
  const writesSeveral = ({ orm, node }: QueryStep): boolean => SEVERAL_WRITES[orm.id]?.test(node.getText()) === true;
  if (writes.some(repeats) || autocommitted.some(writesSeveral)) return false;
  if (autocommitted.some((write) => listHookWrites(state, write).length > 0)) return false;
  if (writes.some((write) => listLaterHookWrites(state, write, step).length > 0)) return false;
  const followsAnother = (write: TraceStep): boolean =>
    writes.some((other) => precedes(steps, other, write) && !isUndoneWith(state, other, write));
  return !writes.some(followsAnother);
}

/** A transaction is begun by a call, or by the decorator of a function around the write. */
function beginsTransactionIn(steps: readonly TraceStep[], write: TraceStep, loop: Level): boolean {
  const calls = indexOf(steps).controls.all.filter(({ action }) => action === 'transaction');
  const sites = levelsOf(write).flatMap(({ frame: { kind, parent, site } }) => {
    if (kind !== 'transaction' || parent === null || site === null) return [];
    return { frame: parent, node: site };
  });
  return [...calls, ...sites].some((begin) => isInLoop(begin, loop));
}

/** Returns the writes that hooks make between a write and its publish: the write's own hooks, and those of later reads. */
export function listLaterHookWrites(state: ScopeState, write: QueryStep, publish: TraceStep): readonly HookEffect[] {
  const { steps } = state;
  const ofWrite = isUndoneWith(state, write, write) ? [] : listHookWrites(state, write, isAfterHook);
  const ofReads = listWritingReads(state).flatMap((read) => {
    const isBetween = precedes(steps, write, read) && precedes(steps, read, publish);
    return isBetween && !isUndoneWith(state, write, read) ? listHookWrites(state, read) : [];
  });
  return [...ofWrite, ...ofReads];
}

/** Returns the reads after the first write whose hooks write. */
const listWritingReads = oncePerObject((state: ScopeState): readonly QueryStep[] => {
  const { queries, writes } = indexOf(state.steps);
  const later = writes.all[0] === undefined ? [] : queries.after(writes.all[0]);
  return later.filter((query) => query.action === 'read' && listHookWrites(state, query).length > 0);
});
