/**
 * Marks the calls that a scope of one write awaits while it holds a write: the reads of a cache, and the calls that the user has
 * declared harmless.
 *
 *     await db('orders').insert(order);
 *     const rate = await harmless(() => cache.get('rate'));
 */
import type { ts } from '../../../core/typescript.js';
import { isUnder, type ExternalStep, type TraceStep } from '../reading/code/steps.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { isUndoneWith } from '../rules/own-transactions.js';
import type { PlanState } from '../rules/plan-state.js';
import { commitsBetween } from './commits.js';
import type { Draft } from './draft.js';
import { findMarkerPlace, lacksMarker } from '../rules/marker-places.js';
import { mayPrecede, runsWith } from '../rules/order.js';
import { isObservable, readsCache } from '../sending/outside.js';
import { isAwaitedBy, type Send } from '../sending/sends.js';

/** What decides whether a write is held at a step. */
interface Hold {
  readonly writes: readonly TraceStep[];
  readonly publishes: readonly TraceStep[];
  /** Returns the steps that commit the earlier writes, as seen from a later call. */
  readonly listCommits: (call: ExternalStep) => readonly TraceStep[];
}

/** Returns the calls that need a marker. The steps of `state` must still have the harmless calls, without their parts. */
export function findCallsToMark(state: PlanState, { writes, publishes, listCommits }: Hold): readonly ExternalStep[] {
  const { code, steps } = state;
  const isHeldAt = (call: ExternalStep, write: TraceStep): boolean =>
    mayPrecede(steps, write, call) &&
    !isUndoneWith(state, write, call) &&
    !listCommits(call).some((step) => commitsBetween(state, { level: step, step }, write, call));
  return steps
    .filter((step) => step.kind === 'external')
    .filter((call) => call.parts?.length === 0 || (readsCache(code, call) && !isObservable(state, call)))
    .filter((call) => lacksMarker(code, steps, call))
    .filter((call) => publishes.some((publish) => mayPrecede(steps, call, publish)))
    .filter((call) => writes.some((write) => isHeldAt(call, write)));
}

/** Wraps the calls of one scope. */
export function writeMarkers(state: ScopeState, { allSteps, commits, sends, notice, lateCalls }: Draft): void {
  const { code, edits } = state;
  if (commits.writes.length === 0) return;
  const listCommits = (call: ExternalStep): readonly TraceStep[] => [
    ...[...commits.barriers].flatMap(([step, certain]) => (certain.some((level) => runsWith(level, step)) ? step : [])),
    ...sends.filter((send) => isAwaitedBy(send, call)).map(({ step }) => step),
  ];
  const hold = { writes: commits.writes, publishes: sends.map(({ step }) => step), listCommits };
  for (const call of findCallsToMark({ ...state, steps: allSteps }, hold)) {
    if (call === notice || sends.some((send) => runsWithSend(call, send))) continue;
    if (lateCalls.some((late) => isUnder(call, late))) continue;
    const place = findMarkerPlace(code, allSteps, call);
    if (place !== undefined) edits.wrap(place.node, 'harmless', '() => ');
  }
}

/** True for a call that moves into the callback of `captureCall`, and so follows the commit. */
function runsWithSend(call: ExternalStep, { step, block }: Send): boolean {
  if (block === null) return false;
  const contains = (node: ts.Node): boolean => isUnder(call, { frame: step.frame, node });
  return [...block.setUp, ...block.statements].some(contains) && !step.call.arguments.some(contains);
}
