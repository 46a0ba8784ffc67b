import type { CallFact } from '../../ir/facts.js';
import { union, UNKNOWN, type Value } from '../domain/values.js';
import type { Call } from './calls.js';

/** Whether a call is one of a method of this object of the language. */
export function isOf({ receiver }: Call, name: string): boolean {
  return receiver?.kind === 'name' && receiver.name === name;
}

/** Where what timers give their function begins. */
const TIMERS: ReadonlyMap<string, number> = new Map([
  ['setTimeout', 2],
  ['setImmediate', 1],
  ['nextTick', 1],
]);

/** What a timer gives the function that it runs. */
export function givenByTimer(call: Call): readonly Value[] {
  const start = TIMERS.get(nameOf(call));
  return start === undefined ? [] : call.args.slice(start);
}

/** Whether a call gives a function to a timer. */
export function isTimer(call: Call): boolean {
  return isInterval(call) || TIMERS.has(nameOf(call));
}

/** Whether a function is run again and again from now on: each time is a task of its own. */
export function isInterval(call: Call): boolean {
  return nameOf(call) === 'setInterval';
}

function nameOf({ method, fact: { callee } }: Call): string {
  return method ?? (callee.kind === 'name' ? callee.name : '');
}

/** What a list of which nothing is known gives. */
const ANYTHING: readonly Value[] = [UNKNOWN, UNKNOWN, UNKNOWN, UNKNOWN];

/** A call with the items of lists that are spread, `place(order, ...rest)`, in their places. */
export function spreadOut(fact: CallFact, args: readonly Value[]): Pick<Call, 'fact' | 'args'> {
  if (!fact.args.some(({ kind }) => kind === 'spread')) return { fact, args };
  const itemsAt = (arg: Value, index: number): readonly Value[] =>
    fact.args[index]?.kind !== 'spread'
      ? [arg]
      : arg.kind === 'array' && !(arg.items.length === 1 && arg.items[0]?.kind === 'unknown')
        ? arg.items
        : ANYTHING;
  return {
    args: args.flatMap(itemsAt),
    fact: { ...fact, args: fact.args.flatMap((arg, index) => itemsAt(args[index] ?? UNKNOWN, index).map(() => arg)) },
  };
}

/** What waiting for a combinator of promises gives. */
export function promiseValue(call: Call): Value {
  const [first] = call.args;
  if (first?.kind === 'array' && (call.method === 'race' || call.method === 'any')) return union(...first.items);
  return first?.kind === 'array' ? { kind: 'array', items: [...first.items] } : (first ?? UNKNOWN);
}
