import { alternatives, UNKNOWN, type FunctionValue, type Value } from '../domain/values.js';
import { functionKey } from '../symbols/keys.js';
import { closureKey } from './closures.js';
import { ROUTE_METHODS } from './named-calls.js';
import type { InterpreterState } from './state.js';

/** Name of the parameter that calls the next handler. */
const NEXT = 'next';

/** Marks a `next` that has several possible targets. Compared by identity. */
const AMBIGUOUS: Value = { kind: 'unknown' };

/** Binds `next` to the following handler in `app.post('/orders', save, notify)`. It is unknown if different routes give different successors. */
export function noteNext(
  { handlers, handlerLists, program }: InterpreterState,
  method: string | null,
  args: readonly Value[],
): void {
  const chain = args
    .flatMap(alternatives)
    .flatMap((arg) => (arg.kind === 'array' ? arg.items : [arg]))
    .filter((arg): arg is FunctionValue => arg.kind === 'function');
  if (chain.length > 1 && ROUTE_METHODS.has(method ?? ''))
    handlerLists.set(chain.map((each) => closureKey(each)).join(' '), chain);
  if (method === 'use') return; // a middleware's successor depends on the route
  for (const [index, { file, id }] of chain.slice(0, -1).entries()) {
    const nextIndex = program
      .functionFact(file, id)
      .parameters.findIndex(({ binding }) => binding.kind === 'name' && binding.name === NEXT);
    const next = chain[index + 1] as FunctionValue;
    if (nextIndex < 0) continue;
    const handlerArgs = [...(handlers.get(functionKey(file, id)) ?? [])]; // the arguments that the framework passes
    while (handlerArgs.length <= nextIndex) handlerArgs.push(UNKNOWN);
    const known = handlerArgs[nextIndex] as Value;
    const isAmbiguous =
      known === AMBIGUOUS || (known.kind === 'function' && (known.file !== next.file || known.id !== next.id));
    handlerArgs[nextIndex] = isAmbiguous
      ? AMBIGUOUS
      : { ...next, preset: handlerArgs.slice(0, nextIndex), isNext: true };
    handlers.set(functionKey(file, id), handlerArgs);
  }
}
