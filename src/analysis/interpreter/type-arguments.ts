// Tracks the type arguments of generic instances. An instance's `holds` lists their values: an order for `Result<Order>`.
import type { TypeFact } from '../../ir/facts.js';
import { alternatives, union, type InstanceValue, type Value } from '../domain/values.js';
import type { InterpreterState } from './state.js';
import { typeValue } from './typing.js';

/** A type expression and the file in which its names resolve. An alias's type arguments may come from another file. */
interface TypeInFile {
  readonly file: string;
  readonly type: TypeFact;
}

/** Maximum nesting depth of types: `Promise<Either<Failure, Result<Order>>>`. */
const MAX_DEPTH = 4;

/** Attaches the declared type arguments to a returned generic instance: `Promise<Result<Order>>` holds an order, whatever other `Result`s hold. */
export function withReturnTypeArgs(
  state: InterpreterState,
  file: string,
  returns: TypeFact | null,
  value: Value,
): Value {
  if (returns === null || returns.args.length === 0 || !alternatives(value).some((each) => lacksTypeArgs(state, each)))
    return value;
  return union(
    ...alternatives(value).map((each) => {
      if (!lacksTypeArgs(state, each)) return each;
      const given = argumentsOf(state, each, { file, type: returns }, 0);
      const holds = given?.map((one) => typeValue(state, one.file, one.type)) ?? [];
      return holds.some(({ kind }) => kind !== 'unknown') ? { ...each, holds } : each;
    }),
  );
}

/** Attaches type arguments to a new instance whose class returns their members by key: `new Parts<{ orders: Orders }>()`. */
export function withNewTypeArgs(
  state: InterpreterState,
  file: string,
  created: Value,
  typeArgs: readonly TypeFact[],
): Value {
  if (typeArgs.length === 0 || created.kind !== 'instance') return created;
  const { methods, typeParameters } = state.program.classFact(created.ref);
  const returnsByKey = methods.some(({ id }) => {
    const { returns } = state.program.functionFact(created.ref.file, id);
    const type = returns?.name === 'Promise' ? returns.args[0] : returns;
    return type?.kind === 'keyed' && typeParameters.includes(type.args[0]?.name ?? ''); // `get<K>(key: K): T[K]`
  });
  return returnsByKey ? { ...created, holds: typeArgs.map((type) => typeValue(state, file, type)) } : created;
}

/** Whether a value is an instance of a generic class whose type arguments are not attached yet. */
function lacksTypeArgs(state: InterpreterState, value: Value): value is InstanceValue {
  return (
    value.kind === 'instance' &&
    value.holds === undefined &&
    state.program.classFact(value.ref).typeParameters.length > 0
  );
}

/** Returns the type arguments that a type passes to the instance's class, or null if it names another class. */
function argumentsOf(
  state: InterpreterState,
  instance: InstanceValue,
  { file, type }: TypeInFile,
  depth: number,
): readonly TypeInFile[] | null {
  if (depth > MAX_DEPTH) return null;
  const args = type.args.map((arg): TypeInFile => ({ file, type: arg }));
  const symbol = type.kind === 'reference' ? state.program.lookup(file, type.name) : null;
  if (symbol?.kind === 'class' && symbol.file === instance.ref.file && symbol.id === instance.ref.id) return args;
  if (symbol?.kind === 'alias') {
    const alias = state.program.facts(symbol.file).aliases.find(({ name }) => name === symbol.name);
    const given =
      alias === undefined ? null : argumentsOf(state, instance, { file: symbol.file, type: alias.type }, depth + 1);
    return given?.map((one) => args[alias?.parameters?.indexOf(one.type.name) ?? -1] ?? one) ?? null;
  }
  for (const arg of type.kind === 'union' || type.name === 'Promise' ? args : []) {
    const given = argumentsOf(state, instance, arg, depth + 1);
    if (given !== null) return given;
  }
  return null;
}

/** Resolves a type parameter of a generic instance, as in `value: T` or `unwrap(): T`. Returns null if it is unknown. */
export function typeArgumentValue(state: InterpreterState, self: Value, type: TypeFact | null): Value | null {
  if (self.kind !== 'instance' || self.holds === undefined || type === null) return null;
  if (type.kind === 'union' || type.name === 'Promise')
    return type.args.map((arg) => typeArgumentValue(state, self, arg)).find((held) => held !== null) ?? null;
  const held =
    type.kind === 'reference'
      ? self.holds[state.program.classFact(self.ref).typeParameters.indexOf(type.name)]
      : undefined;
  return held === undefined || held.kind === 'unknown' ? null : held;
}

/** Returns the value of a field whose type is a type parameter of the instance's class, `value: T`, or else null. */
export function heldField(state: InterpreterState, self: InstanceValue, name: string): Value | null {
  if (self.holds === undefined) return null;
  const { fields, constructorId } = state.program.classFact(self.ref);
  const parameters = constructorId === null ? [] : state.program.functionFact(self.ref.file, constructorId).parameters;
  const given = parameters.find(({ isField, binding }) => isField && binding.kind === 'name' && binding.name === name);
  return typeArgumentValue(state, self, (given ?? fields.find((field) => field.name === name))?.type ?? null);
}
