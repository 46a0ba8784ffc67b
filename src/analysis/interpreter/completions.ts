// A completion is an error-first callback that reports the end of a call: `save(order, (error, saved) => …)`.
import { oncePerObject } from '../../core/memo.js';
import type { FunctionFact } from '../../ir/facts.js';
import { allAlternatives, type FunctionValue, type Scope } from '../domain/values.js';
import { ERROR_PARAMETER, KEEPS_LISTENER } from '../heuristics/control-flow.js';
import type { Call } from './calls.js';
import type { InterpreterState } from './state.js';

/** The ids of the closures that have been called, for each scope in which they were created. */
const calledIn = oncePerObject((_: Scope) => new Set<number>());

export function markCalled({ scope, id }: FunctionValue): void {
  if (scope !== null) calledIn(scope).add(id);
}

/** Returns the error-first callback that is the last argument of a call, or null. */
export function findCompletion({ program }: InterpreterState, { args }: Pick<Call, 'args'>): FunctionValue | null {
  const last = args.at(-1);
  if (last?.kind !== 'function') return null;
  const first = program.functionFact(last.file, last.id).parameters[0]?.binding;
  return first?.kind === 'name' && ERROR_PARAMETER.test(first.name) ? last : null;
}

/**
 * Returns a call's inline completion if the interpreter never saw the callee call it, or else null. The callback is then run
 * after the call. Otherwise it would be analysed as a separate entry, without the callee's writes.
 */
export function findLostCompletion(state: InterpreterState, call: Call): FunctionValue | null {
  const callback = call.fact.args.at(-1)?.kind === 'function' ? findCompletion(state, call) : null;
  if (callback?.scope == null) return null;
  // `subscribe(topic, (error, message) => …)` keeps its callback for later.
  const name = call.method ?? (call.fact.callee.kind === 'name' ? call.fact.callee.name : '');
  if (KEEPS_LISTENER.test(name)) return null;
  return calledIn(callback.scope).has(callback.id) ? null : callback;
}

/** Returns the functions that a wrapper may run for this call: captured ones, `retry(save)`, and the arguments before the callback. */
export function functionsBehind(
  { program }: InterpreterState,
  wrapper: FunctionValue,
  { args }: Call,
): readonly FunctionFact[] {
  const { scope } = wrapper;
  const captured = scope === null ? [] : [...scope.parameters.keys()].flatMap((name) => scope.names.get(name) ?? []);
  return allAlternatives([...captured, ...args.slice(0, -1)])
    .flatMap((value) => (value.kind === 'array' ? allAlternatives(value.items) : value))
    .flatMap((value) => (value.kind === 'function' ? program.functionFact(value.file, value.id) : []));
}
