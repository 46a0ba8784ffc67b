import type { PublishMatcher } from '../../../adapters/adapter.js';
import { alternatives } from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';
import { extensionOf } from '../../interpreter/extensions.js';
import { invoke } from '../../interpreter/invoke.js';
import { memberValue } from '../../interpreter/members.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';

/** Passes the event to the custom publisher that the project assigned to a bus: `eventBus.publisher = new KafkaPublisher()`. */
export function callOwnPublisher(state: InterpreterState, frame: Frame, { through }: PublishMatcher, call: Call): void {
  const method = through?.calls[call.method as string]; // the custom publisher's method for this method of the bus
  if (through === undefined || method === undefined) return;
  // The adapter's `through` names the type (`on`) and the property (`member`) to which the project assigns its publisher.
  for (const assigned of alternatives(
    extensionOf(state, { file: frame.file, type: through.on, name: through.member }),
  )) {
    const fn = assigned.kind === 'instance' ? memberValue(state, frame, assigned, method) : assigned;
    if (fn.kind === 'function') invoke(state, frame, fn, call, false);
  }
}
