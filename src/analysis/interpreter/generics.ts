import type { FunctionFact, TypeFact } from '../../ir/facts.js';
import { alternatives, isKnown, union, UNKNOWN, type FunctionValue, type Value } from '../domain/values.js';
import { homeOf, type InterpreterState } from './state.js';
import { summarizeFunction } from './summaries.js';
import { heldAs } from './type-arguments.js';
import { typeValue } from './typing.js';

/**
 * What a generic function gives where its body does not tell: by its type it can only be what it was given, or what a function made that it was given,
 * `<T>(name: string, make: () => T): T`.
 */
export function genericResult(
  state: InterpreterState,
  file: string,
  { returns, parameters }: FunctionFact,
  args: readonly Value[],
): Value {
  const name = plainName(returns);
  if (name === null || state.program.lookup(file, name) !== null) return UNKNOWN;
  for (const [index, { type }] of parameters.entries()) {
    const given = args[index] ?? UNKNOWN;
    if (plainName(type) === name) return given;
    if (type?.kind === 'function' && plainName(type.args[0] ?? null) === name)
      return union(...alternatives(given).map((made) => resultOf(state, made)));
  }
  return UNKNOWN;
}

/** What the call of a generic function says that this gives, where its body does not tell: `managerOf<EntityManager>(context)`, `<T>(context: Context): T`. */
export function askedResult(
  state: InterpreterState,
  value: Value,
  caller: { readonly file: string; readonly typeArgs: readonly TypeFact[] },
  callee: { readonly file: string; readonly returns: TypeFact | null },
): Value {
  const [asked = null, ...others] = caller.typeArgs;
  if (isKnown(value) || asked === null || others.length > 0) return value;
  const name = plainName(callee.returns);
  return name === null || state.program.lookup(callee.file, name) !== null
    ? value
    : typeValue(state, caller.file, asked);
}

/** What a function gives under a name, where its body does not tell: `get<K extends keyof Parts>(name: K): Parts[K]`. */
export function namedResult(
  state: InterpreterState,
  { file, self }: FunctionValue,
  { returns, parameters }: FunctionFact,
  args: readonly Value[],
): Value {
  const type = returns?.name === 'Promise' ? returns.args[0] : returns;
  if (type?.kind !== 'keyed') return UNKNOWN;
  const name = args[parameters.findIndex((parameter) => plainName(parameter.type) === type.name)];
  const [of = null] = type.args;
  const whole = name?.kind === 'string' ? (heldAs(state, self, of) ?? typeValue(state, file, of)) : UNKNOWN;
  return name?.kind === 'string' && whole.kind === 'object' ? (whole.fields.get(name.value) ?? UNKNOWN) : UNKNOWN;
}

/** `T` of `T` and of `Promise<T>`. */
function plainName(type: TypeFact | null): string | null {
  if (type?.kind !== 'reference') return null;
  if (type.name === 'Promise') return plainName(type.args[0] ?? null);
  return type.args.length === 0 ? type.name : null;
}

function resultOf(state: InterpreterState, value: Value): Value {
  if (value.kind !== 'function') return UNKNOWN;
  return summarizeFunction(state, {
    value,
    args: [],
    home: homeOf(state, value.file, state.program.functionFact(value.file, value.id)),
  }).value;
}
