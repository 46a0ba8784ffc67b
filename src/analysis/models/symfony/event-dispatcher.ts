/** Models Symfony's EventDispatcher, whose `dispatch` runs the matching listeners synchronously. */
import { UNKNOWN, type Value } from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';
import { modelState } from '../../interpreter/model-state.js';
import { pushLeftOut } from '../../interpreter/unresolved-calls.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { findClass } from '../php/classes.js';
import { projectOf, settingsGap } from './application.js';
import { deliver, pushOneOf } from './deliveries.js';
import { toDoubt } from './effects.js';
import { eventNamesOf, hasHole, HOLE, isSpecific, matchesPartialName } from './event-names.js';
import { eventListenersOf, type Listener } from './listeners.js';
import { messageClassesOf, type MessageClass } from './routing.js';

export const eventState = modelState(() => ({
  /** The listeners that a dispatch of the project calls. */
  called: new Set<Listener>(),
  /** The listeners that a dispatch under an unresolved name may call, each with the place of one such dispatch. */
  perhapsCalled: new Map<Listener, string>(),
}));

const UNKNOWN_NAME_HINT = "The event's name is not known here. Pass a constant, or a choice between constants.";
const UNKNOWN_CLASS_HINT = "The event's class is not known here. Declare it, or pass the event's name as a constant.";

/** Evaluates `dispatch($event, $name)`: runs the listeners of the name, or else of the event's class. `HOLE` is unknown text in a name. */
export function dispatchEvent(state: InterpreterState, frame: Frame, call: Call): Value {
  const [event = UNKNOWN, nameArgument] = call.args;
  const byName = eventListenersOf(state);
  const { called, perhapsCalled } = eventState(state);
  const classes = messageClassesOf(state, frame.file, event);
  const isNamed = nameArgument !== undefined && nameArgument.kind !== 'undefined';
  const names = isNamed
    ? eventNamesOf(state, frame, call.fact.args[1], nameArgument)
    : classes.length === 0
      ? [HOLE]
      : [];
  const isVisible = ({ file }: Listener): boolean => projectOf(state).isVisibleFrom(file, frame.file);
  const matching = (name: string): readonly Listener[] =>
    [...byName]
      .flatMap(([subject, listeners]) => (matchesPartialName(name, subject) ? listeners : []))
      .filter((listener) => isVisible(listener) && mayAccept(state, listener, classes));
  const named = names.filter(isSpecific).flatMap((name) => {
    const all = hasHole(name) ? new Set(matching(name).map(({ subject }) => subject)) : [name];
    return [...all].map((subject) => ({ name: subject, value: event, isGuess: hasHole(name) }));
  });
  // Without a name, or with one that may be null, the event's class is its name.
  const subjects = !isNamed || names.includes(HOLE) ? [...named, ...classes] : named;
  const arms = subjects.map(({ name: subject, value: message, isGuess }) => {
    const listeners = (byName.get(subject) ?? []).filter(isVisible);
    for (const listener of listeners) called.add(listener);
    return deliver(state, frame, { bus: 'event-dispatcher', subject, message, listeners, isGuess }, call);
  });
  pushOneOf(frame, arms);
  // A name that is too vague may reach any matching listener. The call is reported as unresolved if one writes or publishes.
  const candidates = names.filter((name) => !isSpecific(name)).flatMap(matching);
  for (const listener of candidates)
    if (!perhapsCalled.has(listener)) perhapsCalled.set(listener, `${frame.file}:${call.fact.line}`);
  pushLeftOut(
    frame,
    call,
    candidates.map(({ value }) => state.program.functionFact(value.file, value.id)),
    isNamed ? UNKNOWN_NAME_HINT : UNKNOWN_CLASS_HINT,
  );
  const gap = settingsGap(state, frame.file);
  if (gap !== undefined) frame.nodes.push(toDoubt(frame, call, 'publish', gap));
  return event;
}

/** True if a listener's parameter type allows one of the event's classes. Only a project class restricts it. `isMade`: built by `new`. */
function mayAccept(state: InterpreterState, { value }: Listener, classes: readonly MessageClass[]): boolean {
  const type = state.program.functionFact(value.file, value.id).parameters[0]?.type;
  if (classes.length === 0 || type?.kind !== 'reference' || findClass(state, value.file, type.name) === null)
    return true;
  return classes.some(
    ({ value: event, ancestors }) => ancestors.has(type.name) || (event.kind === 'external' && event.isMade !== true),
  );
}
