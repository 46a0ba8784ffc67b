import type { FunctionFact, TypeFact } from '../facts.js';
import { homeOf, type Machine } from '../run/machine.js';
import { runFunction } from '../run/run.js';
import { heldAs } from './held.js';
import { typeValue } from './typing.js';
import { alternatives, isKnown, union, UNKNOWN, type FunctionValue, type Value } from './values.js';

/**
 * What a generic function gives where its body does not tell: by its type it can only be what it was given, or what a function made that it was given,
 * `<T>(name: string, make: () => T): T`.
 */
export function genericResult(
  machine: Machine,
  file: string,
  { returns, parameters }: FunctionFact,
  args: readonly Value[],
): Value {
  const name = plainName(returns);
  if (name === null || machine.program.lookup(file, name) !== null) return UNKNOWN;
  for (const [index, { type }] of parameters.entries()) {
    const given = args[index] ?? UNKNOWN;
    if (plainName(type) === name) return given;
    if (type?.kind === 'function' && plainName(type.args[0] ?? null) === name)
      return union(...alternatives(given).map((made) => resultOf(machine, made)));
  }
  return UNKNOWN;
}

/** What the call of a generic function says that this gives, where its body does not tell: `managerOf<EntityManager>(context)`, `<T>(context: Context): T`. */
export function askedResult(
  machine: Machine,
  value: Value,
  caller: { readonly file: string; readonly typeArgs: readonly TypeFact[] },
  callee: { readonly file: string; readonly returns: TypeFact | null },
): Value {
  const [asked = null, ...others] = caller.typeArgs;
  if (isKnown(value) || asked === null || others.length > 0) return value;
  const name = plainName(callee.returns);
  return name === null || machine.program.lookup(callee.file, name) !== null
    ? value
    : typeValue(machine, caller.file, asked);
}

/** What a function gives under a name, where its body does not tell: `get<K extends keyof Parts>(name: K): Parts[K]`. */
export function namedResult(
  machine: Machine,
  { file, self }: FunctionValue,
  { returns, parameters }: FunctionFact,
  args: readonly Value[],
): Value {
  const type = returns?.name === 'Promise' ? returns.args[0] : returns;
  if (type?.kind !== 'keyed') return UNKNOWN;
  const name = args[parameters.findIndex((parameter) => plainName(parameter.type) === type.name)];
  const [of = null] = type.args;
  const whole = name?.kind === 'string' ? (heldAs(machine, self, of) ?? typeValue(machine, file, of)) : UNKNOWN;
  return name?.kind === 'string' && whole.kind === 'object' ? (whole.fields.get(name.value) ?? UNKNOWN) : UNKNOWN;
}

/** `T` of `T` and of `Promise<T>`. */
function plainName(type: TypeFact | null): string | null {
  if (type?.kind !== 'reference') return null;
  if (type.name === 'Promise') return plainName(type.args[0] ?? null);
  return type.args.length === 0 ? type.name : null;
}

function resultOf(machine: Machine, value: Value): Value {
  if (value.kind !== 'function') return UNKNOWN;
  return runFunction(machine, {
    value,
    args: [],
    home: homeOf(machine, value.file, machine.program.functionFact(value.file, value.id)),
  }).value;
}
