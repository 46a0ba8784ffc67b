import { alternatives, union, type Value } from '../../domain/values.js';
import { RUNNER_METHOD } from '../../heuristics/unknown-packages.js';
import type { InterpreterState } from '../../interpreter/state.js';

/** Returns methods that run the functions passed to the constructor of a package without an adapter: `new CircuitBreaker(send)`. Null if none is passed. */
export function runnersOf(
  state: InterpreterState,
  module: string,
  args: readonly Value[],
): ReadonlyMap<string, Value> | null {
  const given = args.flatMap(alternatives).filter(({ kind }) => kind === 'function');
  return given.length === 0 || !state.catalog.isForeign(module)
    ? null
    : new Map(RUNNER_METHOD.words.map((name) => [name, union(...given)]));
}
