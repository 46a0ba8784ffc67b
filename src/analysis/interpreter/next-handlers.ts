import { alternatives, UNKNOWN, type FunctionValue, type Value } from '../domain/values.js';
import { functionKey } from '../symbols/keys.js';
import { closureKey } from './closures.js';
import { ROUTE_METHODS } from './named-calls.js';
import type { InterpreterState } from './state.js';

/** What a handler calls the one that comes behind it. */
const NEXT = 'next';

/** One of several: nobody in particular. */
const ANY_OF_THEM: Value = { kind: 'unknown' };

/** Notes who comes behind whom where a request has several handlers, `app.post('/orders', save, tell)`: the first calls the second by `next()`. One that stands in several such lists has no one that it calls. */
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
  if (method === 'use') return;
  for (const [index, { file, id }] of chain.slice(0, -1).entries()) {
    const at = program
      .functionFact(file, id)
      .parameters.findIndex(({ binding }) => binding.kind === 'name' && binding.name === NEXT);
    const next = chain[index + 1] as FunctionValue;
    if (at < 0) continue;
    const given = [...(handlers.get(functionKey(file, id)) ?? [])];
    while (given.length <= at) given.push(UNKNOWN);
    const known = given[at] as Value;
    const isOther =
      known === ANY_OF_THEM || (known.kind === 'function' && (known.file !== next.file || known.id !== next.id));
    given[at] = isOther ? ANY_OF_THEM : { ...next, preset: given.slice(0, at), isNext: true };
    handlers.set(functionKey(file, id), given);
  }
}
