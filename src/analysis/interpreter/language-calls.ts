// Calls of JavaScript's built-ins (timers, `Promise`), and spread arguments.
import type { CallFact } from '../../ir/facts.js';
import { union, UNKNOWN, type Value } from '../domain/values.js';
import type { Call } from './calls.js';

/** True if the receiver is the built-in with this name, such as `Promise`. */
export function hasReceiver({ receiver }: Call, name: string): boolean {
  return receiver?.kind === 'name' && receiver.name === name;
}

/** For each timer, the index of the first argument that it forwards to its callback. */
const TIMERS: ReadonlyMap<string, number> = new Map([
  ['setTimeout', 2],
  ['setImmediate', 1],
  ['nextTick', 1],
]);

/** Returns the arguments that a timer passes to its callback. */
export function timerArguments(call: Call): readonly Value[] {
  const start = TIMERS.get(nameOf(call));
  return start === undefined ? [] : call.args.slice(start);
}

/** True for `setTimeout`, `setImmediate`, `setInterval` and `process.nextTick`. */
export function isTimer(call: Call): boolean {
  return isInterval(call) || TIMERS.has(nameOf(call));
}

/** True for `setInterval`. Each run of its callback is a separate task. */
export function isInterval(call: Call): boolean {
  return nameOf(call) === 'setInterval';
}

function nameOf({ method, fact: { callee } }: Call): string {
  return method ?? (callee.kind === 'name' ? callee.name : '');
}

/** Placeholder arguments for spreading an unknown list. */
const UNKNOWN_ARGUMENTS: readonly Value[] = [UNKNOWN, UNKNOWN, UNKNOWN, UNKNOWN];

/** Expands spread arguments into their items: `place(order, ...rest)`. The spread expression is repeated, so positions still match. */
export function spreadOut(fact: CallFact, args: readonly Value[]): Pick<Call, 'fact' | 'args'> {
  if (!fact.args.some(({ kind }) => kind === 'spread')) return { fact, args };
  const itemsAt = (arg: Value, index: number): readonly Value[] =>
    fact.args[index]?.kind !== 'spread'
      ? [arg]
      : arg.kind === 'array' && !(arg.items.length === 1 && arg.items[0]?.kind === 'unknown')
        ? arg.items
        : UNKNOWN_ARGUMENTS;
  return {
    args: args.flatMap(itemsAt),
    fact: { ...fact, args: fact.args.flatMap((arg, index) => itemsAt(args[index] ?? UNKNOWN, index).map(() => arg)) },
  };
}

/** Returns the awaited result of `Promise.all`, `Promise.race` and the like. */
export function promiseValue(call: Call): Value {
  const [first] = call.args;
  if (first?.kind === 'array' && (call.method === 'race' || call.method === 'any')) return union(...first.items);
  return first?.kind === 'array' ? { kind: 'array', items: [...first.items] } : (first ?? UNKNOWN);
}
