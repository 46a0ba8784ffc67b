import { alternatives, union, type Value } from '../../domain/values.js';
import { RUNNER_METHOD } from '../../heuristics/unknown-packages.js';
import type { InterpreterState } from '../../interpreter/state.js';

/** For `new CircuitBreaker(send)` from a package without an adapter, maps likely method names such as `fire` to `send`. Null if no function is passed. */
export function runnersOf(
  state: InterpreterState,
  module: string,
  args: readonly Value[],
): ReadonlyMap<string, Value> | null {
  const callbacks = args.flatMap(alternatives).filter(({ kind }) => kind === 'function');
  return callbacks.length === 0 || !state.catalog.isForeign(module)
    ? null
    : new Map(RUNNER_METHOD.words.map((name) => [name, union(...callbacks)]));
}
