/**
 * Finds the steps that can overtake a publish. A trace lists a helper's steps at its call, but the code goes on while a
 * helper that it does not await is waiting:
 *
 *   await save();
 *   writeLetter();  // reads, and then publishes
 *   redrawMap();    // publishes at once, which would commit the write before the letter is stored
 *
 * The same holds for the operands of `Promise.all`, and for the rounds of `forEach(async …)`.
 */
import { oncePerPair } from '../../../core/memo.js';
import { isInFrame, isUnder, levelsOf, type Level, type TraceStep } from '../reading/code/steps.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { indexOf, stepsUnder } from '../reading/trace/step-index.js';
import { loopsAround, precedes, runsWith } from '../rules/order.js';
import { pausesFirst, runsBeside, type Send } from './sends.js';

/** True if a step that follows a send in the trace may run first, after the write that the message announces. */
export function mayOvertake(state: ScopeState, step: TraceStep, send: Send): boolean {
  const waitingCalls = listWaitingCalls(state, send);
  if (waitingCalls.length === 0 || !precedes(state.steps, send.step, step)) return false;
  const isDropped = ({ frame, node }: Level): boolean =>
    send.lateWork.some((work) => work.frame === frame && work.node === node);
  const isInOtherRound = (call: Level): boolean =>
    loopsAround(send.step).some(
      ({ frame }) => frame.site === call.node && /^(?:map|for-each)$/.test(frame.kind) && isInFrame(step, frame),
    );
  return waitingCalls.some((call) =>
    isUnder(step, call) ? isInOtherRound(call) : isDropped(call) || runsBeside(call, step),
  );
}

/** Returns the calls on the way to a send that wait for something before they publish, and have no write of their own. */
const listWaitingCalls = oncePerPair((state: ScopeState, { step, parts }: Send): readonly Level[] => {
  const writes = indexOf(state.steps).writes.before(step);
  const hasOwnWrite = (call: Level): boolean =>
    indexOf(stepsUnder(state.steps, call))
      .writes.before(step)
      .some((write) => runsWith(write, step));
  if (writes.length === 0) return [];
  return levelsOf(step).filter((call) => call !== step && !hasOwnWrite(call) && pausesFirst(state, step, call, parts));
});
