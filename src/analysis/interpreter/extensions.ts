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

/** Functions that put something under a name: by assignment to a member, or by a call with the name. */
interface Site {
  readonly file: string;
  readonly fact: FunctionFact;
}

/** Stands for the type of something of which nothing is known: the context that start-up fills, `ctx.bus = …`, and that everyone is handed. */
export const ANYTHING = '*';

const DECORATE = 'decorate';

/** A name on the values of a type, and the file whose code puts something there or asks for it. */
interface Extended {
  readonly file: string;
  readonly type: string;
  readonly name: string;
}

/** Something was put on a value of a framework's type, where the type takes it, or on anything. */
export function noteExtension(state: InterpreterState, { file, type, name }: Extended, given: Value): void {
  const value =
    given.kind === 'array' && given.items.length === 0 && state.catalog.type(type)?.isOfRequest === true
      ? listOfRequest(state, `${type}.${name}`)
      : given;
  if (
    (type !== ANYTHING && state.catalog.type(type)?.puts === undefined) ||
    value.kind === 'unknown' ||
    value.kind === 'undefined'
  )
    return;
  const [key, home, { values }] = [`${type}.${name}`, state.packageOf(file), state.extensions];
  const known = values.get(key);
  values.set(key, new Map([...(known ?? []), [home, union(known?.get(home) ?? UNKNOWN, value)]]));
}

/** A list that is made for each request, and filled by whoever handles that: `ctx.events = []`. */
function listOfRequest({ fields, lists }: InterpreterState, key: string): Value {
  const list = fields.get(key) ?? keepList(lists, { kind: 'array', items: [] }, { isOfRequest: true });
  fields.set(key, list);
  return list;
}

/** What the project puts on values of a type under a name, as a file sees it. The functions that may do so are run to see. */
export function extensionOf(state: InterpreterState, { file, type, name }: Extended): Value {
  if (!state.extensions.sought.has(name)) {
    state.extensions.sought.add(name);
    runPutting(state, name);
  }
  return seenFrom(state, file, state.extensions.values.get(`${type}.${name}`));
}

/** A framework of which nothing else is known hangs something on the application, or on each request: `server.decorate('request', 'bus', bus)`. */
export function noteDecoration(state: InterpreterState, file: string, { method, args }: Call): void {
  if (method !== DECORATE) return;
  const at = args[1]?.kind === 'string' && args.length > 2 ? 1 : 0;
  const [name, value, options] = [args[at], args[at + 1], args[at + 2]];
  const isMade = options?.kind === 'object' && options.fields.has('apply');
  if (name?.kind === 'string' && value !== undefined)
    noteExtension(state, { file, type: ANYTHING, name: name.value }, isMade ? madeBy(state, value) : value);
}

/** What the package of a file puts there, or else all others. */
export function seenFrom(state: InterpreterState, file: string, extension: Extension | undefined): Value {
  return extension?.get(state.packageOf(file)) ?? union(UNKNOWN, ...(extension?.values() ?? []));
}

/** Runs the functions that put something under a name, to see what. What is under way is none of their business: with it, they would seem to do less than they do. */
export function runPutting(state: InterpreterState, name: string): void {
  const { running, nested } = state;
  Object.assign(state, { running: new Set(), nested: new Map() });
  try {
    for (const site of indexOf(state).get(name) ?? []) runSite(state, site, name);
  } finally {
    Object.assign(state, { running, nested });
  }
}

/** A call by which a framework is given something: handlers of requests, or what it is to keep under a name; or gives that back. Null: the call is about something else. */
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
      given: handler.gives.map((name) =>
        name === null
          ? UNKNOWN
          : externalOf(name, state.catalog.type(name)?.typed === undefined ? {} : { extra: receiver.extra }),
      ),
      self: handler.self === undefined ? null : externalOf(handler.self),
    });
  const name = shape?.puts === undefined ? null : textOf(call, [0]);
  if (name === null) return null;
  const on = shape?.puts?.[method];
  if (on !== undefined && call.args[1] !== undefined) {
    const value = givenBy(state, call.args[1]);
    noteExtension(state, { file, type: on, name }, value);
    // The application is handed on to functions that nobody is seen to call: `rename(app, order)`.
    if (state.catalog.type(on)?.isOfRequest !== true) noteExtension(state, { file, type: ANYTHING, name }, value);
  }
  if (shape?.finds?.includes(method) !== true || call.args.length !== 1) return null;
  return orDeclared(receiver, name, extensionOf(state, { file, type, name }));
}

/** What the project puts on a value, or else what its type says that there is. */
export function orDeclared({ extra }: ExternalValue, name: string, put: Value): Value {
  return isKnown(put) ? put : (extra?.get(name) ?? put);
}

/** What is put under a name: the value itself, or what its getter gives, `{ getter() { return bus; } }`. */
function givenBy(state: InterpreterState, value: Value): Value {
  const getter = value.kind === 'object' ? value.fields.get('getter') : undefined;
  return getter?.kind === 'function' ? madeBy(state, getter) : value;
}

/** What a function gives that a framework calls for it: `server.decorate('request', 'bus', (request) => bus, { apply: true })`. */
function madeBy(state: InterpreterState, value: Value): Value {
  return value.kind === 'function'
    ? summarizeFunction(state, {
        value,
        args: [],
        home: homeOf(state, value.file, state.program.functionFact(value.file, value.id)),
      }).value
    : value;
}

/** How a framework calls functions. */
interface Calling {
  readonly given: readonly Value[];
  /** What `this` is; null: nothing is known of it. */
  readonly self: Value | null;
}

function noteHandlers(state: InterpreterState, values: readonly Value[], calling: Calling, depth = 0): void {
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
  { given, self }: Calling,
): void {
  // Each plug-in has an application of its own, below that which registers it.
  state.handlers.set(
    key,
    given.map((each) =>
      each.kind === 'external' && state.catalog.type(`${each.module}:${each.type}`)?.routing !== undefined
        ? { ...each, madeAt: key }
        : each,
    ),
  );
  if (self !== null && !isArrow && classId === null) state.owners.set(key, self);
}

/** Runs the function of a site, as the closure that was handed over, and those that it stands in, until one has put something there. */
function runSite(state: InterpreterState, { file, fact }: Site, name: string): void {
  const before = putUnder(state, name);
  const facts = state.program.facts(file);
  const run = (value: FunctionValue, own: FunctionFact): Value =>
    summarizeFunction(state, {
      value,
      args: state.handlers.get(functionKey(file, own.id)) ?? [],
      home: homeOf(state, file, own),
      isEntry: true,
    }).value;
  for (
    let at: FunctionFact | undefined = fact;
    at !== undefined;
    at = at.parent === null ? undefined : facts.functions[at.parent]
  ) {
    const value =
      closureOf(state, file, at.id) ?? (at.parent === null || at.classId !== null ? ownFunction(file, at) : null);
    if (value?.kind !== 'function') continue;
    // `const bring = (bus) => (request, response, next) => { request.bus = bus; next(); }`
    for (const made of alternatives(run(value, at)))
      if (made.kind === 'function' && made.file === file && made.id === fact.id) run(made, fact);
    if (putUnder(state, name) > before) return;
  }
}

/** How much is known to be put under a name. */
function putUnder({ extensions: { values } }: InterpreterState, name: string): number {
  return [...values].reduce(
    (sum, [key, extension]) =>
      key.endsWith(`.${name}`) ? sum + [...extension.values()].flatMap(alternatives).length : sum,
    0,
  );
}

function ownFunction(file: string, { id, classId, isStatic }: FunctionFact): Value {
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

/** What computes or spells out a value gives nothing that works for others. */
const DATA: ReadonlySet<Expression['kind']> = new Set(['string', 'number', 'template', 'other', 'array']);

function makeIndex({ program, catalog }: InterpreterState): Map<string, Site[]> {
  const index = new Map<string, Site[]>();
  for (const { file, functions } of program.files.values()) {
    for (const fact of functions) {
      visitSteps(fact.body, (e) => {
        const name =
          e.kind === 'call'
            ? namePut(catalog, e)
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

/** The name under which a call puts something: `fastify.decorate('bus', bus)`, `server.decorate('request', 'bus', bus)`. */
function namePut(catalog: Catalog, call: Extract<Expression, { kind: 'call' }>): string | null {
  const { callee, args } = call;
  const [first] = args;
  return (
    decoration(call) ??
    (callee.kind === 'member' && catalog.isPut(callee.name) && first?.kind === 'string' ? first.value : null)
  );
}

/** The name that `decorate` is given; null: it is another call. */
export function decoration({ callee, args }: Extract<Expression, { kind: 'call' }>): string | null {
  if (callee.kind !== 'member' || callee.name !== DECORATE) return null;
  const name = args.length > 2 && args[1]?.kind === 'string' ? args[1] : args[0];
  return name?.kind === 'string' ? name.value : null;
}
