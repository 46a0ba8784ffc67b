import { alternatives, union, type Value } from '../../domain/values.js';
import type { InterpreterState } from '../../interpreter/state.js';

/** Methods by which one runs what something was made with: `breaker.fire(id)`. */
const RUNS = ['fire', 'run', 'exec', 'execute', 'call', 'invoke'];

/** What runs the functions that an instance of a package without an adapter is made with: `new CircuitBreaker(send)`. Null: it is made with none. */
export function runnersOf(
  state: InterpreterState,
  module: string,
  args: readonly Value[],
): ReadonlyMap<string, Value> | null {
  const given = args.flatMap(alternatives).filter(({ kind }) => kind === 'function');
  return given.length === 0 || !state.catalog.isForeign(module)
    ? null
    : new Map(RUNS.map((name) => [name, union(...given)]));
}
