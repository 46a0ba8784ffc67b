// Tracks a trailing callback through argument lists (`args.pop()`, `fn(...args, done)`), and matches arguments to parameters.
import type { Expression, FunctionFact } from '../../ir/facts.js';
import { UNDEFINED, alternatives, UNKNOWN, type Value } from '../domain/values.js';
import { CALLBACK_PARAMETER } from '../heuristics/control-flow.js';
import type { Call } from './calls.js';
import type { Frame } from './state.js';

type List = Extract<Value, { kind: 'array' }>;

/** Whether a list is the arguments of a callback-style call: data first, and a function last. */
export function endsWithCallback(value: Value): value is List & { readonly items: { readonly 0: Value } } {
  const last = value.kind === 'array' ? value.items.at(-1) : undefined;
  return value.kind === 'array' && last !== undefined && isCallback(last) && !value.items.every(isCallback);
}

/** True for a function, or for the `resolve` of a `new Promise`. */
export function isCallback(value: Value): boolean {
  return alternatives(value).every(({ kind }) => kind === 'function' || kind === 'resolver');
}

/** Whether an expression is `-1` or `count - 1`. */
export function isLastIndex(e: Expression | undefined): boolean {
  const operand = e?.kind === 'other' && e.operator === '-' ? e.parts.at(-1) : undefined;
  return operand?.kind === 'number' && operand.value === 1;
}

/** Evaluates a call that separates the callback from the other arguments: `args.pop()`, `args.slice(0, -1)`. Null for other calls. */
export function splitCallback(frame: Frame, list: Value, { method, fact, receiver }: Call): Value | null {
  if (!endsWithCallback(list)) return null;
  const [first, second] = fact.args;
  const callback = list.items.at(-1) ?? UNKNOWN;
  const others: Value = { kind: 'array', items: list.items.slice(0, -1) };
  const removes = method === 'pop' || (method === 'splice' && isLastIndex(first));
  if (removes) replaceArguments(frame, receiver, list.items.slice(0, -1));
  if (method === 'pop' || (method === 'at' && isLastIndex(first))) return callback;
  if ((method === 'splice' || method === 'slice') && isLastIndex(first)) return { kind: 'array', items: [callback] };
  return method === 'slice' && first?.kind === 'number' && first.value === 0 && isLastIndex(second) ? others : null;
}

/** Gives a local variable a new list. The old one is not changed, since a summary of the caller may hold it. */
export function replaceArguments({ scope }: Frame, variable: Expression | null, items: Value[]): void {
  if (variable?.kind === 'name' && scope.names.has(variable.name))
    scope.names.set(variable.name, { kind: 'array', items });
}

/** Moves a callback that follows a spread of unknown length to the callee's last parameter: `fn(...args, done)`. */
export function alignCallback({ args, fact }: Call, { parameters }: FunctionFact): readonly Value[] {
  const count = parameters.length;
  const callback = args.at(-1);
  const followsSpread = fact.args.at(-2)?.kind === 'spread' && fact.args.at(-1)?.kind !== 'spread';
  if (!followsSpread || callback === undefined || !isCallback(callback) || count === 0) return args;
  const isSurplus = args.slice(count - 1, -1).every(({ kind }) => kind === 'unknown');
  return args.length > count && isSurplus && parameters.at(-1)?.rest !== true
    ? [...args.slice(0, count - 1), callback]
    : args;
}

/** True if a function signals completion through a callback: its last argument, or the one that `promisify` would add. */
export function callsBack({ isAsync, parameters }: FunctionFact, args: readonly Value[]): boolean {
  const [last, lastArgument] = [parameters.at(-1)?.binding, args.at(-1)];
  return (
    !isAsync &&
    ((lastArgument !== undefined && isCallback(lastArgument)) ||
      (last?.kind === 'name' && CALLBACK_PARAMETER.test(last.name)))
  );
}

/** Returns named arguments, PHP's `save(flush: true)`, in the order of the parameters. Null if the call has none. */
export function alignNames(
  { args, fact: { argumentNames } }: Call,
  { parameters }: FunctionFact,
): readonly Value[] | null {
  if (argumentNames?.length !== args.length) return null;
  return parameters.map(({ binding }, position) => {
    const index =
      argumentNames[position] === null ? position : argumentNames.indexOf(binding.kind === 'name' ? binding.name : '');
    return args[index] ?? UNDEFINED;
  });
}
