// Infers the result of a generic function from its signature. A type name that does not resolve is taken to be a type parameter.
import type { FunctionFact, TypeFact } from '../../ir/facts.js';
import { alternatives, isKnown, union, UNKNOWN, type FunctionValue, type Value } from '../domain/values.js';
import { homeOf, type InterpreterState } from './state.js';
import { findLastResult, summarizeFunction } from './summaries.js';
import { typeArgumentValue } from './type-arguments.js';
import { typeValue } from './typing.js';

/** Infers an unknown result from the signature: `T` is the argument of type `T`, or the callback's result in `<T>(name: string, make: () => T): T`. */
export function genericResult(
  state: InterpreterState,
  file: string,
  { returns, parameters }: FunctionFact,
  args: readonly Value[],
): Value {
  const name = plainName(returns);
  if (name === null || state.program.lookup(file, name) !== null) return UNKNOWN;
  for (const [index, { type }] of parameters.entries()) {
    const argument = args[index] ?? UNKNOWN;
    if (plainName(type) === name) return argument;
    if (type?.kind === 'function' && plainName(type.args[0] ?? null) === name)
      return union(...alternatives(argument).map((callback) => resultOf(state, callback)));
  }
  return UNKNOWN;
}

/** Infers an unknown result from the call's type argument: `managerOf<EntityManager>(context)` for `<T>(context: Context): T`. */
export function resultFromTypeArgument(
  state: InterpreterState,
  value: Value,
  caller: { readonly file: string; readonly typeArgs: readonly TypeFact[] },
  callee: { readonly file: string; readonly returns: TypeFact | null },
): Value {
  const [typeArgument = null, ...others] = caller.typeArgs;
  if (isKnown(value) || typeArgument === null || others.length > 0) return value;
  const name = plainName(callee.returns);
  return name === null || state.program.lookup(callee.file, name) !== null
    ? value
    : typeValue(state, caller.file, typeArgument);
}

/** Infers an unknown result from a key argument: `get<K extends keyof Parts>(name: K): Parts[K]`. */
export function resultFromKey(
  state: InterpreterState,
  { file, self }: FunctionValue,
  { returns, parameters }: FunctionFact,
  args: readonly Value[],
): Value {
  const type = returns?.name === 'Promise' ? returns.args[0] : returns;
  if (type?.kind !== 'keyed') return UNKNOWN;
  const name = args[parameters.findIndex((parameter) => plainName(parameter.type) === type.name)];
  const [indexedType = null] = type.args; // for the `keyed` type `Parts[K]`, this is `Parts`, and `type.name` is `K`
  const container =
    name?.kind === 'string'
      ? (typeArgumentValue(state, self, indexedType) ?? typeValue(state, file, indexedType))
      : UNKNOWN;
  return name?.kind === 'string' && container.kind === 'object'
    ? (container.fields.get(name.value) ?? UNKNOWN)
    : UNKNOWN;
}

/** Returns `T` for the types `T` and `Promise<T>`; null for other forms. */
function plainName(type: TypeFact | null): string | null {
  if (type?.kind !== 'reference') return null;
  if (type.name === 'Promise') return plainName(type.args[0] ?? null);
  return type.args.length === 0 ? type.name : null;
}

function resultOf(state: InterpreterState, value: Value): Value {
  if (value.kind !== 'function') return UNKNOWN;
  // A second run for each wrapper would double the work with every level of them.
  const home = homeOf(state, value.file, state.program.functionFact(value.file, value.id));
  return findLastResult(value) ?? summarizeFunction(state, { value, args: [], home }).value;
}
