import {
  alternatives,
  mapAlternatives,
  union,
  UNKNOWN,
  WHOLE,
  type FunctionValue,
  type Value,
} from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';
import { memberValue } from '../../interpreter/members.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { summarizeFunction } from '../../interpreter/summaries.js';

/** Returns the abstract value of a `Proxy`. Most forward to their target; an `apply` trap replaces a function. */
export function proxyOf(state: InterpreterState, frame: Frame, [target = UNKNOWN, traps]: readonly Value[]): Value {
  const [apply, get] = [functionIn(traps, 'apply'), functionIn(traps, 'get')];
  const isCallable =
    target.kind === 'function' || target.kind === 'method' || target.kind === 'maker' || target.kind === 'unknown';
  if (apply !== null && isCallable) return { ...apply, preset: [target, UNKNOWN], isGivenList: true };
  const isEmpty = target.kind === 'unknown' || (target.kind === 'object' && target.fields.size === 0);
  if (get === null || !isEmpty) return target;
  // A lazily created client: `new Proxy({}, { get: (_, name) => connected()[name] })`.
  // Any object indexed by the special key `WHOLE` evaluates to itself, so the trap returns the object that it forwards to.
  const { value } = summarizeFunction(state, { value: get, args: [target, WHOLE, UNKNOWN], home: frame.home });
  const delegates = alternatives(value).filter(
    (each) => each !== target && ['external', 'instance', 'object', 'namespace'].includes(each.kind),
  );
  return delegates.length === 0 ? target : union(...delegates);
}

/** Evaluates a `Reflect` or `Object` call that reads or defines a property by name. Returns null for any other call. */
export function callReflection(state: InterpreterState, frame: Frame, { receiver, method, args }: Call): Value | null {
  if (receiver?.kind !== 'name' || (receiver.name !== 'Reflect' && receiver.name !== 'Object')) return null;
  const [object = UNKNOWN, key = UNKNOWN, given = UNKNOWN] = args;
  if (method === 'get' && key === WHOLE) return object;
  if (key.kind !== 'string') return null;
  if (method === 'get') return mapAlternatives(object, (each) => memberValue(state, frame, each, key.value));
  if (object.kind !== 'object' || (method !== 'set' && method !== 'defineProperty')) return null;
  const value = method === 'set' ? given : descriptorValue(state, frame, given);
  // Keep the old value too: the call may run on some paths only, or set only attributes such as `enumerable`.
  object.fields.set(key.value, union(object.fields.get(key.value) ?? value, value));
  return object;
}

/** Returns the value of a property descriptor: its getter's result, or its `value`. */
function descriptorValue(state: InterpreterState, { home }: Frame, descriptor: Value): Value {
  const getter = functionIn(descriptor, 'get');
  if (getter !== null) return summarizeFunction(state, { value: getter, args: [], home }).value;
  return (descriptor.kind === 'object' ? descriptor.fields.get('value') : undefined) ?? UNKNOWN;
}

function functionIn(object: Value | undefined, name: string): FunctionValue | null {
  const field = object?.kind === 'object' ? object.fields.get(name) : undefined;
  return field?.kind === 'function' ? field : null;
}
