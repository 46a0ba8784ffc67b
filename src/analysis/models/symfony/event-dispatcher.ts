import { UNKNOWN, type Value } from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';
import { pushLeftOut } from '../../interpreter/unresolved-calls.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { constantText } from '../php/classes.js';
import { projectOf, settingsGap } from './application.js';
import { deliver, pushOneOf } from './deliveries.js';
import { toDoubt } from './effects.js';
import { eventListenersOf } from './listeners.js';
import { messageClassesOf } from './routing.js';

/** `dispatch($event, $name)` calls the listeners of the name, or else those of the event's own class. */
export function dispatchEvent(state: InterpreterState, frame: Frame, call: Call): Value {
  const [event = UNKNOWN, given] = call.args;
  const byName = eventListenersOf(state);
  const name = given?.kind === 'string' ? given.value : constantText(state, frame.file, call.fact.args[1]);
  const classes = messageClassesOf(state, frame.file, event);
  const subjects = name === null ? classes : [{ name, value: event, isGuess: false }];
  const arms = subjects.map(({ name: subject, value: message, isGuess }) => {
    const listeners = (byName.get(subject) ?? []).filter(({ file }) =>
      projectOf(state).isVisibleFrom(file, frame.file),
    );
    return deliver(state, frame, { bus: 'event-dispatcher', subject, message, listeners, isGuess }, call);
  });
  pushOneOf(frame, arms);
  // Any listener may run for an event that is not known.
  if (subjects.length === 0 || (name === null && given !== undefined))
    pushLeftOut(
      frame,
      call,
      [...byName.values()].flat().map(({ value }) => state.program.functionFact(value.file, value.id)),
    );
  const gap = settingsGap(state, frame.file);
  if (gap !== undefined) frame.nodes.push(toDoubt(frame, call, 'publish', gap));
  return event;
}
