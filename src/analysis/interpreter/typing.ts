// Turns declared types into abstract values: `Pool` gives a library object, and an interface gives the project's implementations.
import { ANY_FIELD, type FileFacts, type MemberFact, type TypeFact } from '../../ir/facts.js';
import {
  alternatives,
  external,
  externalOf,
  OF_THE_LANGUAGE,
  union,
  UNKNOWN,
  type ExternalValue,
  type Value,
} from '../domain/values.js';
import { functionKey, MODULE } from '../symbols/keys.js';
import { symbolKey, type Symbol } from '../symbols/program.js';
import { objectImplementations } from './factories.js';
import { listConstructions } from '../symbols/package-instances.js';
import { instancesOf } from './instances.js';
import { mapOf } from './maps.js';
import { memberValue, yieldValue } from './members.js';
import { moduleFrame, valueOfSymbol } from './modules.js';
import { pickedValue } from './picked-types.js';
import { homeOf, transactionAt, type InterpreterState } from './state.js';
import { summarizeFunction } from './summaries.js';
import { isTestDouble } from './test-doubles.js';

/** Wrapper types that evaluate to their first type argument: `Promise<Order>` is `Order`. */
const TRANSPARENT = new Set([
  'Promise',
  'PromiseLike',
  'Awaited',
  'Readonly',
  'Required',
  'Partial',
  'NonNullable',
  'Omit',
  'Pick',
  'Observable',
  'Ref',
  'Type',
  'Effect',
  'Effect.Effect',
]);
/** Packages that export some of the `TRANSPARENT` types. */
const WRAPPER_PACKAGES = new Set(['rxjs', 'effect']);
/** Types that stand for a function's result: `ReturnType<typeof createContext>`. */
const RESULTS = new Set(['ReturnType', 'inferAsyncReturnType']);
const COLLECTIONS = new Set(['Array', 'ReadonlyArray', 'Set', 'Iterable', 'AsyncIterable']);
export const MAPS = new Set(['Map', 'ReadonlyMap', 'WeakMap']);
/** Built-in classes of JavaScript and Node. Their value is `OF_THE_LANGUAGE`: unknown, but from no package and not from the project. */
const BUILT_IN_CLASSES = new Set([
  'WeakSet',
  'Date',
  'RegExp',
  'Error',
  'Buffer',
  'URL',
  'URLSearchParams',
  'FormData',
  'Headers',
  'Request',
  'Response',
  'AbortController',
]);
/** Maximum nesting depth of types. */
export const DEEPEST = 6;
/** The depth that an alias adds: less than a level, since it only renames a type. */
const ALIAS_DEPTH = 0.25;

/** Returns the abstract value of a declared type. */
export function typeValue(state: InterpreterState, file: string, type: TypeFact | null, depth = 0): Value {
  if (depth === 0 && state.shapes.size > 0) state.shapes.clear();
  if (type === null || depth > DEEPEST) return UNKNOWN;
  const inner = (of: TypeFact | undefined): Value =>
    of === undefined ? UNKNOWN : typeValue(state, file, of, depth + 1);
  switch (type.kind) {
    case 'union':
      return union(...type.args.map(inner));
    case 'array':
      return { kind: 'array', items: [inner(type.args[0])] };
    case 'object':
      return objectType(state, file, type, depth);
    case 'typeof':
      return valueNamed(state, file, type.name);
    case 'member':
      return memberOfType(state, file, type, depth);
    case 'parameter':
      return parameterTypeValue(state, file, { fn: type.args[0], index: Number(type.name) }, depth);
    case 'function':
      return maker(inner(type.args[0]));
    case 'keyed':
    case 'other':
      return UNKNOWN;
    case 'reference':
      break;
  }
  const symbol = symbolOf(state, file, type);
  if (symbol?.kind === 'external' && state.catalog.type(symbolKey(symbol))?.isTransparent === true)
    return inner(type.args[0]);
  if (RESULTS.has(type.name)) return union(...alternatives(inner(type.args[0])).map((fn) => resultOf(state, fn)));
  if (symbol === null || (symbol.kind === 'external' && WRAPPER_PACKAGES.has(symbol.module))) {
    if (TRANSPARENT.has(type.name))
      return (type.name === 'Pick' ? pickedValue(state, file, type, depth) : null) ?? inner(type.args[0]);
    if (COLLECTIONS.has(type.name)) return { kind: 'array', items: [inner(type.args[0])] };
    if (type.name === 'Record')
      return objectType(
        state,
        file,
        {
          kind: 'object',
          name: type.name,
          args: [],
          members: [{ name: ANY_FIELD, type: type.args[1] ?? null, isMethod: false }],
        },
        depth,
      );
    if (MAPS.has(type.name)) return mapOf(type.args.slice(1).map(inner));
    const global = symbol === null ? state.catalog.globalType(type.name) : undefined;
    if (global !== undefined) return externalOf(global);
    if (BUILT_IN_CLASSES.has(type.name)) return OF_THE_LANGUAGE;
    const declared = symbol === null ? state.program.declaredType(file, type.name) : null;
    return declared === null ? UNKNOWN : namedType(state, declared, type, depth, file);
  }
  return namedType(state, symbol, type, depth, file);
}

/** Resolves a type name in a file. Returns null if it is neither declared nor imported. */
export function symbolOf({ program }: InterpreterState, file: string, { module, name }: TypeFact): Symbol | null {
  return module === undefined ? program.lookup(file, name) : program.exportOfModule(file, module, name);
}

/** Returns the value of the name in `typeof services.db`: a symbol, or else a member of a variable. */
function valueNamed(state: InterpreterState, file: string, name: string): Value {
  const symbol = state.program.lookup(file, name);
  const dot = name.lastIndexOf('.');
  return symbol !== null || dot < 0
    ? valueOfSymbol(state, symbol)
    : memberOf(state, file, valueNamed(state, file, name.slice(0, dot)), name.slice(dot + 1));
}

function memberOf(state: InterpreterState, file: string, value: Value, name: string): Value {
  return union(...alternatives(value).map((each) => memberValue(state, moduleFrame(state, file), each, name)));
}

/** Evaluates `Services['db']`, or the handle that a transaction passes to its callback: `Parameters<Parameters<Database['transaction']>[0]>[0]`. */
function memberOfType(state: InterpreterState, file: string, { name, args: [of] }: TypeFact, depth: number): Value {
  const fn = parametersOf(of);
  if (fn === undefined) return memberOf(state, file, typeValue(state, file, of ?? null, depth + 1), name);
  const opener = fn.kind === 'member' ? parametersOf(fn.args[0]) : undefined;
  const method = typeValue(state, file, opener ?? null, depth + 1);
  const matcher =
    method.kind === 'method'
      ? state.catalog.transaction(`${method.object.module}:${method.object.type}`, method.name)
      : undefined;
  return matcher?.style === 'callback' ? externalOf(matcher.handle, { isUncertain: true }) : UNKNOWN;
}

/** Returns the value of a function type's parameter, from its signature or from the adapter of its framework. */
function parameterTypeValue(
  state: InterpreterState,
  file: string,
  { fn, index }: { readonly fn: TypeFact | undefined; readonly index: number },
  depth: number,
): Value {
  if (fn === undefined || depth > DEEPEST) return UNKNOWN;
  // In a function type, `args[0]` is the return type and the parameters follow.
  if (fn.kind === 'function') return typeValue(state, file, fn.args[index + 1] ?? null, depth + 1);
  // `{ fetch(request, env) {…} } satisfies ExportedHandler<Env>`
  const [of, member] = fn.kind === 'member' ? [fn.args[0], `.${fn.name}`] : [fn, ''];
  const inMembers = (at: string, members: readonly MemberFact[] = []): Value =>
    typeValue(state, at, members.find(({ name }) => name === fn.name)?.parameters?.[index] ?? null, depth + 1);
  if (of?.kind !== 'reference')
    return of?.kind === 'object' && fn.kind === 'member' ? inMembers(file, of.members) : UNKNOWN;
  const symbol = symbolOf(state, file, of);
  if (symbol?.kind === 'interface' && fn.kind === 'member')
    return inMembers(symbol.file, state.program.interfaceFact(symbol.file, symbol.name)?.members);
  if (symbol?.kind === 'alias') {
    const { type, parameters = [] } = aliasOf(state, symbol) ?? {};
    if (member !== '')
      return type === undefined
        ? UNKNOWN
        : parameterTypeValue(state, symbol.file, { fn: { ...fn, args: [type] }, index }, depth + 1);
    const parameter = type?.kind === 'function' ? type.args[index + 1] : undefined;
    // `type Chore<T> = (tools: T & { round: number }) => …`
    const filled = (part: TypeFact): Value => {
      const own = part.kind === 'reference' ? parameters.indexOf(part.name) : -1;
      if (own >= 0) return typeValue(state, file, fn.args[own] ?? null, depth + 1);
      return part.kind === 'union' ? union(...part.args.map(filled)) : typeValue(state, symbol.file, part, depth + 1);
    };
    return parameter === undefined
      ? parameterTypeValue(state, symbol.file, { fn: type, index }, depth + 1)
      : filled(parameter);
  }
  const name =
    symbol === null ? state.catalog.globalType(of.name) : symbol.kind === 'external' ? symbolKey(symbol) : undefined;
  const type = name === undefined ? undefined : state.catalog.givenTo(`${name}${member}`)[index];
  if (type === undefined) return UNKNOWN;
  return type.startsWith('argument:')
    ? typeValue(state, file, of.args[Number(type.slice('argument:'.length))] ?? null, depth + 1)
    : externalOf(type);
}

/** The declaration of a type alias. */
export function aliasOf(
  state: InterpreterState,
  { file, name }: { readonly file: string; readonly name: string },
): FileFacts['aliases'][number] | undefined {
  return state.program.facts(file).aliases.find((candidate) => candidate.name === name);
}

/** Returns `F` for the type `Parameters<F>`. */
function parametersOf(type: TypeFact | undefined): TypeFact | undefined {
  return type?.kind === 'reference' && type.name === 'Parameters' ? type.args[0] : undefined;
}

/** Returns the abstract value that a function returns. */
function resultOf(state: InterpreterState, fn: Value): Value {
  // `ReturnType<typeof drizzle>`
  const made = fn.kind === 'symbol' ? state.catalog.result(`${fn.module}:${fn.name}`) : undefined;
  if (made !== undefined) return yieldValue(made, null, []);
  if (fn.kind !== 'function') return UNKNOWN;
  // A return type may refer to its own function, and then only the body gives the result: `function retry(): ReturnType<typeof retry>`.
  const key = `=>${functionKey(fn.file, fn.id)}`;
  if (state.running.has(key)) return UNKNOWN;
  state.running.add(key);
  const { value } = summarizeFunction(state, {
    value: fn,
    args: [],
    home: homeOf(state, fn.file, state.program.functionFact(fn.file, fn.id)),
    isEntry: true,
  });
  state.running.delete(key);
  return value;
}

function namedType(state: InterpreterState, symbol: Symbol, type: TypeFact, depth: number, file: string): Value {
  switch (symbol.kind) {
    case 'external':
      return (
        portValue(state, symbol) ??
        withDeclaredRunner(
          state,
          file,
          withTypeArgs(
            state,
            file,
            externalType(state, symbol.module, symbol.name, targetName(state, file, type.args[0])),
            type.args,
            depth,
          ),
        )
      );
    case 'alias':
      return (
        thunkAliasValue(state, symbol, { file, args: type.args }, depth) ??
        memoizedType(state, symbol, depth, aliasValue)
      );
    case 'class':
      return instancesOf(state, symbol);
    case 'interface':
      return memoizedType(state, symbol, depth, interfaceValue);
    case 'enum':
      return UNKNOWN;
    default:
      return symbolValue(symbol);
  }
}

type TypeSymbol = Extract<Symbol, { kind: 'interface' | 'alias' | 'enum' | 'variable' }>;

/** Memoizes a named type's value per depth, within one top-level type, since data types may be mutually recursive. */
function memoizedType(
  state: InterpreterState,
  symbol: TypeSymbol,
  depth: number,
  valueAt: (state: InterpreterState, symbol: TypeSymbol, depth: number) => Value,
): Value {
  const key = symbolKey(symbol);
  const known = state.shapes.get(depth)?.get(key);
  if (known !== undefined) return known;
  const value = valueAt(state, symbol, depth);
  state.shapes.getOrInsertComputed(depth, () => new Map<string, Value>()).set(key, value);
  return value;
}

/** Returns an abstract function that returns `of`, or unknown if `of` is unknown. */
function maker(of: Value): Value {
  return of.kind === 'unknown' ? UNKNOWN : { kind: 'maker', of };
}

/** Resolves an alias for a function that returns a type parameter: `type Lazy<T> = () => T`. Returns null for other aliases. */
function thunkAliasValue(
  state: InterpreterState,
  symbol: { readonly file: string; readonly name: string },
  { file, args }: { readonly file: string; readonly args: readonly TypeFact[] },
  depth: number,
): Value | null {
  const { type, parameters = [] } = aliasOf(state, symbol) ?? {};
  const given =
    type?.kind !== 'function' ? undefined : type.args[0]?.name === 'Promise' ? type.args[0].args[0] : type.args[0];
  const of = given?.kind === 'reference' ? args[parameters.indexOf(given.name)] : undefined;
  return of === undefined ? null : maker(typeValue(state, file, of, depth + 1));
}

/** Returns the classes or objects that implement an alias, `type Bus = Pick<Client, 'publish'> & Closable`, or else the aliased type's value. */
function aliasValue(state: InterpreterState, symbol: TypeSymbol, depth: number): Value {
  const implemented = instancesOf(state, symbol);
  if (implemented.kind !== 'unknown') return implemented;
  const type = aliasOf(state, symbol)?.type ?? null;
  const made = objectImplementations(
    state,
    symbol,
    (type?.kind === 'union' ? type.args : [type]).flatMap((part) => part?.members ?? []),
  );
  return made.kind === 'unknown' ? typeValue(state, symbol.file, type, depth + ALIAS_DEPTH) : made;
}

/** A port has few implementations, one of them for tests. An interface with more is a role, such as a handler. */
const MAX_PORT_CLASSES = 3;

/** Returns the project's implementations of a package's interface. Null if the package is known, or there are none but test doubles, or too many, or it is a class that the project constructs. */
function portValue(state: InterpreterState, symbol: Extract<Symbol, { kind: 'external' }>): Value | null {
  const classes = state.program.concreteClasses(symbol);
  if (
    !state.catalog.isForeign(symbol.module) ||
    classes.length > MAX_PORT_CLASSES ||
    classes.every((ref) => isTestDouble(state.program, symbol, ref)) ||
    listConstructions(state.program, symbol.module, symbol.name).length > 0
  )
    return null;
  const implemented = instancesOf(state, symbol);
  return implemented.kind === 'unknown' ? null : implemented;
}

/** Returns an interface's implementations (classes, object literals, factory results), or else a value built from its bases and members. */
function interfaceValue(state: InterpreterState, symbol: TypeSymbol, depth: number): Value {
  const fact = state.program.interfaceFact(symbol.file, symbol.name);
  const factoryObjects = (): Value => objectImplementations(state, symbol, fact?.members ?? []);
  const implemented = instancesOf(state, symbol);
  // A factory may implement the interface as well as a class: `isLoud ? createVoice() : new Silence()`.
  if (implemented.kind !== 'unknown') return union(implemented, factoryObjects());
  const bases = (fact?.bases ?? []).map((base) => typeValue(state, symbol.file, base, depth + 1));
  const declaredMembers = (): Value =>
    fact === undefined
      ? UNKNOWN
      : objectType(state, symbol.file, { kind: 'object', name: symbol.name, args: [], members: fact.members }, depth);
  const objects = bases.some((base) => base.kind === 'external' && !state.catalog.isForeign(base.module))
    ? UNKNOWN
    : factoryObjects();
  if (objects.kind !== 'unknown') return withFields(objects, declaredMembers());
  return bases.some((base) => base.kind !== 'unknown')
    ? union(...bases.flatMap(alternatives).map((base) => withMembers(base, declaredMembers())))
    : declaredMembers();
}

/** Returns a base type's value with the members that an interface adds: `interface SignedIn extends Context { orders: Orders }`. */
function withMembers(base: Value, own: Value): Value {
  if (own.kind !== 'object') return base;
  if (base.kind === 'object') return { ...base, fields: new Map([...base.fields, ...own.fields]) };
  return base.kind === 'external' ? { ...base, extra: new Map([...(base.extra ?? []), ...own.fields]) } : base;
}

/** Returns an object with the members of a type whose values are known. */
export function objectType(state: InterpreterState, file: string, type: TypeFact, depth: number): Value {
  const fields = new Map<string, Value>();
  for (const member of type.members ?? []) {
    const declared = typeValue(state, file, member.type, depth + 1);
    const value = member.isMethod ? maker(declared) : declared;
    if (value.kind !== 'unknown') fields.set(member.name, value);
  }
  return fields.size === 0 ? UNKNOWN : { kind: 'object', fields, id: `${file}:${type.name}:type` };
}

/** Fills in an object from its declared type: empty literals (`{} as Record<string, Queue>`), placeholders (`new Proxy({} as PrismaClient, …)`) and unknown fields (`{ db: null }`). */
export function filledByType(state: InterpreterState, file: string, value: Value, type: TypeFact | null): Value {
  if (
    value.kind !== 'object' ||
    type === null ||
    (value.fields.size > 0 && ![...value.fields.values()].some(isPlainUnknown))
  )
    return value;
  const declared = typeValue(state, file, type);
  const isEmpty = value.fields.size === 0;
  withFields(value, declared);
  return isEmpty &&
    declared.kind === 'external' &&
    state.catalog.type(`${declared.module}:${declared.type}`) !== undefined
    ? declared
    : value;
}

/** Fills the objects' unknown fields from their declared type, in place. */
function withFields(objects: Value, declared: Value): Value {
  for (const each of alternatives(objects)) {
    if (each.kind !== 'object' || declared.kind !== 'object') continue;
    const missing = [...declared.fields].filter(
      ([name]) => each.fields.size === 0 || isPlainUnknown(each.fields.get(name)),
    );
    for (const [name, field] of missing) each.fields.set(name, field);
  }
  return objects;
}

/** Whether a value exists but is unknown, and comes from no package. */
export function isPlainUnknown(value: Value | undefined): boolean {
  return value?.kind === 'unknown' && value.foreign === undefined;
}

/** Instance of an external type under its canonical name. */
export function externalType(
  state: InterpreterState,
  module: string,
  name: string,
  target: string | null = null,
): ExternalValue {
  const [only, other] = state.catalog
    .implementations(`${module}:${name}`)
    .filter((each) => state.program.importedModules().has(each.slice(0, each.lastIndexOf(':'))));
  const canonical = state.catalog.canonical(only === undefined || other !== undefined ? `${module}:${name}` : only);
  const colon = canonical.lastIndexOf(':');
  return external(canonical.slice(0, colon), canonical.slice(colon + 1), { target });
}

/** Adds the members that type arguments declare: `Context<{ Bindings: Env }>`, `new Hono<{ Bindings: Env }>()`. */
export function withTypeArgs(
  state: InterpreterState,
  file: string,
  value: ExternalValue,
  args: readonly TypeFact[],
  depth = 0,
): ExternalValue {
  const typed = state.catalog.type(`${value.module}:${value.type}`)?.typed;
  if (typed === undefined || args.length === 0) return value;
  const extra = new Map<string, Value>();
  for (const [name, path] of Object.entries(typed)) {
    const { argument, property } = typeof path === 'number' ? { argument: path, property: null } : path;
    const whole = typeValue(state, file, args[argument] ?? null, depth + 1);
    const declared = property === null ? whole : memberOf(state, file, whole, property);
    if (name !== '' && declared.kind !== 'unknown') extra.set(name, declared);
    if (name === '' && declared.kind === 'object') for (const [own, field] of declared.fields) extra.set(own, field); // `''`: add all its members
  }
  return extra.size === 0 ? value : { ...value, extra };
}

/** Gives a declared query runner its transaction. The empty span marks it as only declared, so all of them in a file count as one. */
function withDeclaredRunner(state: InterpreterState, file: string, value: ExternalValue): ExternalValue {
  if (!state.catalog.opensByCall(`${value.module}:${value.type}`)) return value;
  return {
    ...value,
    transaction: {
      kind: 'runner',
      transaction: transactionAt(
        state,
        { style: 'query-runner', span: { file, start: 0, end: 0 }, function: MODULE },
        null,
      ),
    },
  };
}

/** Returns the entity that a type argument names: `Order` for `Repository<Order>`. */
function targetName(state: InterpreterState, file: string, type: TypeFact | undefined): string | null {
  if (type?.kind !== 'reference') return null;
  const symbol = state.program.lookup(file, type.name);
  if (symbol?.kind === 'class') return state.program.classFact(symbol).name;
  // `Collection<Document>`: the driver's own type names no entity.
  const isOfDriver = symbol?.kind === 'external' && state.catalog.isStore(symbol.module);
  return symbol === null || isOfDriver ? null : (type.name.split('.').at(-1) ?? null);
}

/** A symbol used as a value. Variables are evaluated by the caller. */
export function symbolValue(symbol: Symbol | null): Value {
  switch (symbol?.kind) {
    case 'class':
      return { kind: 'class', ref: symbol };
    case 'function':
      return { kind: 'function', file: symbol.file, id: symbol.id, self: UNKNOWN, scope: null };
    case 'namespace':
      return { kind: 'namespace', file: symbol.file };
    case 'enum':
      return { kind: 'enum', file: symbol.file, name: symbol.name };
    case 'external':
      return { kind: 'symbol', module: symbol.module, name: symbol.name };
    default:
      return UNKNOWN;
  }
}
