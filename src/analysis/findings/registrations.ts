import type { FunctionValue } from '../domain/values.js';
import type { InterpreterState } from '../interpreter/state.js';
import { busState } from '../models/bus/state.js';
import { isSubscriber } from '../models/bus/subscribed.js';
import { middlewareState } from '../models/middleware/middlewares.js';
import { ormHooks } from '../models/orm/hooks.js';
import { functionKey } from '../symbols/keys.js';

/** Runs an entry, and records whether it registered something that other entries depend on. */
export function notingRegistrations<T>(state: InterpreterState, run: () => T): T {
  const before = countRegistrations(state);
  const result = run();
  if (countRegistrations(state) > before) state.dependencies.markLastEntry('registrars');
  return result;
}

export function isRegistered(state: InterpreterState, value: FunctionValue): boolean {
  const key = functionKey(value.file, value.id);
  return state.handlers.has(key) || ormHooks(state).has(key) || isSubscriber(state, value);
}

function countRegistrations(state: InterpreterState): number {
  const { subscribers, listeners, actions } = busState(state);
  const { routes, used, hooked } = middlewareState(state);
  return [subscribers, listeners, actions, routes, used, hooked, ormHooks(state), state.handlers, state.added].reduce(
    (sum, { size }) => sum + size,
    0,
  );
}
