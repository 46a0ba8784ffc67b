import { childrenOf, hasKind, kindsIn, type Node, type WriteEffect } from '../domain/effects.js';
import type { Occurrence } from '../domain/occurrences.js';
import { changesRow } from '../models/bus/relays.js';
import { merge, withMemories, type State } from './path-state.js';
import { mayThrow, type Context } from './walk-context.js';

/** States in which a publish failed. */
const ofPublishes = new WeakSet<State>();

/** Writes by which code has dealt with a failure before it let that through: `catch (error) { await orders.update(id, { state: 'failed' }); throw error; }`. */
const ofFailures = new WeakSet<Occurrence<WriteEffect>>();

/** Notes what a `catch` has written, where it throws again. */
export function noteDealtWith(handler: readonly Node[], writes: readonly Occurrence<WriteEffect>[]): void {
  const last = handler.at(-1);
  if (last?.kind === 'exit' && last.by === 'throw') for (const write of writes) ofFailures.add(write);
}

/** Whether a write says that something failed, and whoever called the code was told so by the same failure. */
export function isOfFailure(write: Occurrence<WriteEffect>): boolean {
  return ofFailures.has(write);
}

/** A publish may fail here. Gives the state. */
export function publishMayFail(state: State, context: Context): State {
  if (context.thrown !== null && context.thrown.at(-1) !== state) {
    const failed = withMemories(state, state.writes);
    ofPublishes.add(failed);
    mayThrow(failed, context);
  }
  return state;
}

/** The states in which a call fails: its caller can't tell that it has written something before that, unless that was because of the failure. */
export function failedIn(thrown: readonly State[], start: State): readonly State[] {
  const ofPublish = merge(thrown.filter((state) => ofPublishes.has(state)));
  const others = merge(thrown.filter((state) => !ofPublishes.has(state)));
  const failed = [ofPublish, others].filter((state) => state !== null).map((state) => withoutNew(state, start));
  if (ofPublish !== null) ofPublishes.add(failed[0] as State);
  return failed;
}

/** The state in which a failure is caught. Where a publish failed, it is the one that is missing: what is told then is no event of the writes around it. */
export function caughtOf(thrown: readonly State[], start: State): State | null {
  return thrown.length === 0
    ? start
    : merge(thrown.map((state) => (ofPublishes.has(state) ? withoutNew(state, start) : state)));
}

/** The state without what was written since `start`. */
function withoutNew(state: State, start: State): State {
  return withMemories(state, onlyOf(start.writes, state.writes), start.doubts);
}

/** The writes that were there before; where nothing else has become of them, just these: then there is nothing to merge. */
function onlyOf(before: State['writes'], writes: State['writes']): State['writes'] {
  if (writes === before) return before;
  const kept = writes.filter((write) => before.has(write) || ofFailures.has(write));
  return kept.equals(before) ? before : kept;
}

/** Whether a failure in a `try` makes somebody change what is stored: its own `catch`, or, where that lets it through, one around. */
export function isTakenBack(handler: readonly Node[] | null, context: Context): boolean {
  if (handler === null) return context.isTakenBack;
  const last = handler.at(-1);
  return takesBack(handler) || (last?.kind === 'exit' && last.by === 'throw' && context.isTakenBack);
}

const takingBack = new WeakMap<readonly Node[], boolean>();

/** Whether code changes or deletes rows; one that is added may just say what went wrong. */
function takesBack(nodes: readonly Node[]): boolean {
  let known = takingBack.get(nodes);
  if (known !== undefined) return known;
  takingBack.set(nodes, false); // a cycle ends here
  known =
    hasKind(kindsIn(nodes), 'write') &&
    nodes.some((node) => (node.kind === 'write' ? changesRow(node) : childrenOf(node).some(takesBack)));
  takingBack.set(nodes, known);
  return known;
}
