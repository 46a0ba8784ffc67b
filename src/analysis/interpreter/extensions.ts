// Properties that the project adds to framework objects: `request.bus = bus`, `fastify.decorate('bus', bus)`.
// An adapter marks a type as extensible with `puts` (its setter methods, each with the type that it extends) and `finds` (its getters).
import type { Catalog } from '../../adapters/catalog.js';
import { oncePerObject } from '../../core/memo.js';
import type { Expression, FunctionFact } from '../../ir/facts.js';
import { visitSteps } from '../../ir/visit.js';
import { keepList } from '../domain/lists.js';
import {
  alternatives,
  externalOf,
  isKnown,
  union,
  UNKNOWN,
  type ExternalValue,
  type FunctionValue,
  type Value,
} from '../domain/values.js';
import { functionKey } from '../symbols/keys.js';
import { constantText } from '../symbols/tokens.js';
import { textOf } from './arguments.js';
import type { Call } from './calls.js';
import { closureOf } from './closures.js';
import { instanceOf } from './instances.js';
import { homeOf, type Extension, type InterpreterState } from './state.js';
import { summarizeFunction } from './summaries.js';

/** A function that sets a property, by assignment or by a call that names it. */
interface Site {
  readonly file: string;
  readonly fact: FunctionFact;
}

/** The type key for an unknown receiver, such as a context that is filled at start-up and passed around: `ctx.bus = …`. */
export const ANYTHING = '*';

const DECORATE = 'decorate';

/** A property of a type, and the file that sets or reads it. */
interface PropertyRef {
  readonly file: string;
  readonly type: string;
  readonly name: string;
}

/** Records a property set on an extensible framework type, or on `ANYTHING`. */
export function noteExtension(state: InterpreterState, { file, type, name }: PropertyRef, assigned: Value): void {
  const value =
    assigned.kind === 'array' && assigned.items.length === 0 && state.catalog.type(type)?.isOfRequest === true
      ? listOfRequest(state, `${type}.${name}`)
      : assigned;
  if (
    (type !== ANYTHING && state.catalog.type(type)?.puts === undefined) ||
    value.kind === 'unknown' ||
    value.kind === 'undefined'
  )
    return;
  const [key, packageFolder, { values }] = [`${type}.${name}`, state.packageOf(file), state.extensions];
  const known = values.get(key);
  values.set(key, new Map([...(known ?? []), [packageFolder, union(known?.get(packageFolder) ?? UNKNOWN, value)]]));
}

/** Returns the list for a per-request array that handlers fill: `ctx.events = []`. */
function listOfRequest({ fields, lists }: InterpreterState, key: string): Value {
  const list = fields.get(key) ?? keepList(lists, { kind: 'array', items: [] }, { isOfRequest: true });
  fields.set(key, list);
  return list;
}

/** Returns the value of an added property as seen from a file, after running the functions that may set it. */
export function extensionOf(state: InterpreterState, { file, type, name }: PropertyRef): Value {
  if (!state.extensions.sought.has(name)) {
    state.extensions.sought.add(name);
    runPropertySetters(state, name);
  }
  return seenFrom(state, file, state.extensions.values.get(`${type}.${name}`));
}

/** Records `server.decorate('request', 'bus', bus)` on a framework that has no adapter. */
export function noteDecoration(state: InterpreterState, file: string, { method, args }: Call): void {
  if (method !== DECORATE) return;
  const at = args[1]?.kind === 'string' && args.length > 2 ? 1 : 0;
  const [name, value, options] = [args[at], args[at + 1], args[at + 2]];
  // With hapi's `{ apply: true }`, the value is a factory.
  const isFactory = options?.kind === 'object' && options.fields.has('apply');
  if (name?.kind === 'string' && value !== undefined)
    noteExtension(state, { file, type: ANYTHING, name: name.value }, isFactory ? factoryResult(state, value) : value);
}

/** Returns the value set in the file's own package, or else the union over all packages. */
export function seenFrom(state: InterpreterState, file: string, extension: Extension | undefined): Value {
  return extension?.get(state.packageOf(file)) ?? union(UNKNOWN, ...(extension?.values() ?? []));
}

/** Runs the functions that set a property. Clears the recursion guards meanwhile, since they would cut these runs short. */
export function runPropertySetters(state: InterpreterState, name: string): void {
  const { running, nested } = state;
  Object.assign(state, { running: new Set(), nested: new Map() });
  try {
    for (const site of indexOf(state).get(name) ?? []) runSite(state, site, name);
  } finally {
    Object.assign(state, { running, nested });
  }
}

/** Models a framework call that registers request handlers, or sets or gets a named property. Returns the property for a get, otherwise null. */
export function callFramework(
  state: InterpreterState,
  file: string,
  receiver: ExternalValue,
  call: Call,
): Value | null {
  const [type, method] = [`${receiver.module}:${receiver.type}`, call.method as string];
  const shape = state.catalog.type(type);
  const handler = state.catalog.handler(type, method);
  if (handler !== undefined && (handler.events === undefined || handler.events.includes(textOf(call, [0]) ?? '')))
    noteHandlers(state, call.args, {
      args: handler.gives.map((name) =>
        name === null
          ? UNKNOWN
          : externalOf(name, state.catalog.type(name)?.typed === undefined ? {} : { extra: receiver.extra }),
      ),
      self: handler.self === undefined ? null : externalOf(handler.self),
    });
  const name = shape?.puts === undefined ? null : textOf(call, [0]);
  if (name === null) return null;
  const extendedType = shape?.puts?.[method];
  if (extendedType !== undefined && call.args[1] !== undefined) {
    const value = unwrapGetter(state, call.args[1]);
    noteExtension(state, { file, type: extendedType, name }, value);
    // The application may be passed to functions with no known caller: `rename(app, order)`.
    if (state.catalog.type(extendedType)?.isOfRequest !== true)
      noteExtension(state, { file, type: ANYTHING, name }, value);
  }
  if (shape?.finds?.includes(method) !== true || call.args.length !== 1) return null;
  return orDeclared(receiver, name, extensionOf(state, { file, type, name }));
}

/** Returns the value that the project set, or else the one that the type declares. */
export function orDeclared({ extra }: ExternalValue, name: string, assigned: Value): Value {
  return isKnown(assigned) ? assigned : (extra?.get(name) ?? assigned);
}

/** Returns the value itself, or the result of its getter: `{ getter() { return bus; } }`. */
function unwrapGetter(state: InterpreterState, value: Value): Value {
  const getter = value.kind === 'object' ? value.fields.get('getter') : undefined;
  return getter?.kind === 'function' ? factoryResult(state, getter) : value;
}

/** Returns the result of a factory that the framework calls: `server.decorate('request', 'bus', (request) => bus, { apply: true })`. */
function factoryResult(state: InterpreterState, value: Value): Value {
  return value.kind === 'function'
    ? summarizeFunction(state, {
        value,
        args: [],
        home: homeOf(state, value.file, state.program.functionFact(value.file, value.id)),
      }).value
    : value;
}

/** The arguments and the receiver with which a framework calls a handler. */
interface Invocation {
  readonly args: readonly Value[];
  /** The receiver; null if unknown. */
  readonly self: Value | null;
}

/** Records how the framework will call the functions among these values, also inside arrays and objects: `{ preHandler: [check] }`. */
function noteHandlers(state: InterpreterState, values: readonly Value[], calling: Invocation, depth = 0): void {
  for (const value of values.flatMap(alternatives)) {
    if (value.kind === 'function')
      noteHandler(state, functionKey(value.file, value.id), state.program.functionFact(value.file, value.id), calling);
    else if (depth < 2 && value.kind === 'array') noteHandlers(state, value.items, calling, depth + 1);
    else if (depth < 2 && value.kind === 'object') noteHandlers(state, [...value.fields.values()], calling, depth + 1);
  }
}

function noteHandler(
  state: InterpreterState,
  key: string,
  { isArrow, classId }: FunctionFact,
  { args, self }: Invocation,
): void {
  // Each plug-in gets its own application instance (identified by `madeAt`), a child of the one that registers it.
  state.handlers.set(
    key,
    args.map((each) =>
      each.kind === 'external' && state.catalog.type(`${each.module}:${each.type}`)?.routing !== undefined
        ? { ...each, madeAt: key }
        : each,
    ),
  );
  if (self !== null && !isArrow && classId === null) state.owners.set(key, self);
}

/** Runs a site's function, as its escaped closure if any, then each enclosing function until one sets the property. */
function runSite(state: InterpreterState, { file, fact }: Site, name: string): void {
  const before = countValuesOf(state, name);
  const facts = state.program.facts(file);
  const run = (value: FunctionValue, runFact: FunctionFact): Value =>
    summarizeFunction(state, {
      value,
      args: state.handlers.get(functionKey(file, runFact.id)) ?? [],
      home: homeOf(state, file, runFact),
      isEntry: true,
    }).value;
  for (
    let at: FunctionFact | undefined = fact;
    at !== undefined;
    at = at.parent === null ? undefined : facts.functions[at.parent]
  ) {
    const value =
      closureOf(state, file, at.id) ?? (at.parent === null || at.classId !== null ? toFunctionValue(file, at) : null);
    if (value?.kind !== 'function') continue;
    // `const bring = (bus) => (request, response, next) => { request.bus = bus; next(); }`
    for (const returned of alternatives(run(value, at)))
      if (returned.kind === 'function' && returned.file === file && returned.id === fact.id) run(returned, fact);
    if (countValuesOf(state, name) > before) return;
  }
}

/** Counts the values known for a property name. */
function countValuesOf({ extensions: { values } }: InterpreterState, name: string): number {
  return [...values].reduce(
    (sum, [key, extension]) =>
      key.endsWith(`.${name}`) ? sum + [...extension.values()].flatMap(alternatives).length : sum,
    0,
  );
}

/** Returns the value of a top-level function or method, with its `this`. */
function toFunctionValue(file: string, { id, classId, isStatic }: FunctionFact): Value {
  const ref = classId === null ? null : { file, id: classId };
  return {
    kind: 'function',
    file,
    id,
    self: ref === null ? UNKNOWN : isStatic ? { kind: 'class', ref } : instanceOf(ref),
    scope: null,
  };
}

const indexOf = oncePerObject(makeIndex);

/** Kinds of expression that yield plain data, never a client or service. */
const DATA: ReadonlySet<Expression['kind']> = new Set(['string', 'number', 'template', 'other', 'array']);

/** Maps a property name to the functions that may set it. Skips `this.name = …` and plain data, except for an empty array. */
function makeIndex({ program, catalog }: InterpreterState): Map<string, Site[]> {
  const index = new Map<string, Site[]>();
  for (const { file, functions } of program.files.values()) {
    for (const fact of functions) {
      visitSteps(fact.body, (e) => {
        const name =
          e.kind === 'call'
            ? propertySetBy(catalog, e)
            : e.kind !== 'assign' ||
                (DATA.has(e.value.kind) && !(e.value.kind === 'array' && e.value.items.length === 0))
              ? null
              : e.target.kind === 'member' && e.target.object.kind !== 'this'
                ? e.target.name
                : e.target.kind === 'index'
                  ? constantText(program, file, e.target.index)
                  : null;
        const sites = name === null ? undefined : index.get(name);
        if (sites === undefined && name !== null) index.set(name, [{ file, fact }]);
        else if (sites?.at(-1)?.fact !== fact) sites?.push({ file, fact });
      });
    }
  }
  return index;
}

/** Returns the property name that a call sets: `fastify.decorate('bus', bus)`, `server.decorate('request', 'bus', bus)`. */
function propertySetBy(catalog: Catalog, call: Extract<Expression, { kind: 'call' }>): string | null {
  const { callee, args } = call;
  const [first] = args;
  return (
    decoratedName(call) ??
    (callee.kind === 'member' && catalog.isPut(callee.name) && first?.kind === 'string' ? first.value : null)
  );
}

/** Returns the property name in a `decorate` call, or null for any other call. */
export function decoratedName({ callee, args }: Extract<Expression, { kind: 'call' }>): string | null {
  if (callee.kind !== 'member' || callee.name !== DECORATE) return null;
  const name = args.length > 2 && args[1]?.kind === 'string' ? args[1] : args[0];
  return name?.kind === 'string' ? name.value : null;
}
