/** Models Moleculer services, which are object literals: `{ name: 'orders', actions: { place(ctx) {…} }, events: {…}, methods: {…} }`. */
import type { ExternalName } from '../../../adapters/adapter.js';
import type { Catalog } from '../../../adapters/catalog.js';
import type { ServiceMatcher } from '../../../adapters/wiring.js';
import type { Expression } from '../../../ir/facts.js';
import { visitFile } from '../../../ir/visit.js';
import { alternatives, externalOf, UNKNOWN, type FunctionValue, type Value } from '../../domain/values.js';
import { handOver } from '../../interpreter/closures.js';
import { asMethod } from '../../interpreter/prototypes.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { functionKey, spanKey, spanOf } from '../../symbols/keys.js';
import type { Program } from '../../symbols/program.js';
import { busState, type ServiceAction } from '../bus/state.js';
import { setSubscriber } from '../bus/subscribed.js';
import { noteActionHooks } from '../middleware/action-hooks.js';
import { ormHooks } from '../orm/hooks.js';
import { injectionState } from './state.js';

type ObjectValue = Extract<Value, { kind: 'object' }>;

/** Maximum nesting depth of functions in a group (a property such as `actions`, `events` or `hooks`): `hooks: { before: { create: [check] } }`. */
const MAX_DEPTH = 3;

/** Finds the object literals that a framework turns into services. */
export function findServiceObjects(program: Program, catalog: Catalog): ReadonlyMap<Expression, ServiceMatcher> {
  const found = new Map<Expression, ServiceMatcher>();
  const imported = program.importedModules();
  const matchers = catalog.services.filter(({ packages }) => packages.some((name) => imported.has(name)));
  if (matchers.length === 0) return found;
  for (const facts of program.files.values()) {
    visitFile(facts, (e) => {
      const matcher = e.kind === 'object' ? matchers.find((candidate) => isServiceOf(candidate, e)) : undefined;
      if (matcher !== undefined) found.set(e, matcher);
    });
  }
  return found;
}

function isServiceOf(
  { properties, groups, methods, mixins }: ServiceMatcher,
  { properties: own }: Extract<Expression, { kind: 'object' }>,
): boolean {
  // `{ name: 'orders', mixins: [DbService] }` has the actions of its mixins, `{ name: 'orders', actions: makeActions() }` those that the call returns.
  const isMixed =
    own.some(({ name, value }) => name === 'name' && value.kind !== 'object') &&
    own.some(({ name, value }) => name === mixins && value.kind === 'array');
  const hasGroup =
    isMixed ||
    own.some(
      ({ name, value }) =>
        name !== null && value.kind === 'object' && (name === methods || Object.hasOwn(groups, name)),
    );
  return (
    hasGroup &&
    own.filter(({ name }) => name !== null && properties.includes(name)).length > 1 &&
    own.every(({ name }) => name === null || properties.includes(name) || !UI_PROPERTIES.has(name))
  );
}

/** Properties of UI components and stores, which otherwise look like services. */
const UI_PROPERTIES = new Set([
  'data',
  'computed',
  'components',
  'template',
  'render',
  'props',
  'watch',
  'mutations',
  'getters',
  'state',
  'reducers',
  'initialState',
]);

/** Binds the functions of an object literal to the service that the framework builds from it. */
export function bindService(state: InterpreterState, frame: Frame, e: Expression, object: ObjectValue): void {
  const matcher = injectionState(state).services.get(e);
  if (matcher === undefined) return;
  const named = object.fields.get('name');
  // The members of `this` in the service's functions. `collectMembers` fills them in below.
  const members = new Map<string, Value>();
  const self: Value =
    frame.self.kind === 'instance'
      ? frame.self
      : externalOf(matcher.self, { target: named?.kind === 'string' ? named.value : null, extra: members });
  const service: Service = { state, matcher, self, target: named?.kind === 'string' ? named.value : null };
  for (const [name, value] of object.fields) {
    if (value.kind === 'function')
      object.fields.set(
        name,
        bindFunction(service, value, matcher.afterWrite.names.includes(name) ? { name } : { gives: [] }),
      );
    else if (value.kind === 'object' && (name === matcher.methods || Object.hasOwn(matcher.groups, name)))
      bindGroup(service, name, value);
  }
  collectMembers(service, object, members, 0);
  noteActions(service, frame.file, object, members);
  noteActionHooks(state, { matcher, target: service.target, object, own: members });
}

/** Records the actions that can be called by name. */
function noteActions(
  { state, matcher, target }: Service,
  file: string,
  object: ObjectValue,
  members: ReadonlyMap<string, Value>,
): void {
  if (target === null) return;
  const handlers = members.get(matcher.callable);
  const declared =
    handlers?.kind === 'object'
      ? [...handlers.fields].flatMap(([name, value]) => (value.kind === 'function' ? [[name, value] as const] : []))
      : [];
  const names = new Set(declared.map(([name]) => name));
  const inherited = libraryWriteActions(matcher, object, 0)
    .filter((name) => !names.has(name))
    .map((name) => [name, { orm: matcher.afterWrite.orm, target }] as const);
  // A mixin's write actions can be called on the service too: `this.actions.update(order, { parentCtx: ctx })`
  if (handlers?.kind === 'object')
    for (const [name] of inherited)
      handlers.fields.set(name, { kind: 'method', object: externalOf(matcher.stores.on, { target }), name });
  for (const [name, does] of [...declared, ...inherited])
    noteAction(state, `${target}.${name}`, { file, implementation: does });
}

/** Records an action, replacing one of the same name from the same file. */
export function noteAction(state: InterpreterState, key: string, action: ServiceAction): void {
  const { actions } = busState(state);
  actions.set(key, [...(actions.get(key) ?? []).filter(({ file }) => file !== action.file), action]);
}

/** Returns the names of the write actions that a library supplies, through mixins or as the whole set of actions. */
function libraryWriteActions(matcher: ServiceMatcher, { fields }: ObjectValue, depth: number): readonly string[] {
  const mixins = fields.get(matcher.mixins);
  const given = [...(mixins?.kind === 'array' ? mixins.items : []), fields.get(matcher.callable) ?? UNKNOWN].flatMap(
    alternatives,
  );
  return given.flatMap((value) => {
    if (value.kind === 'object') return depth < MAX_DEPTH ? libraryWriteActions(matcher, value, depth + 1) : [];
    const name =
      value.kind === 'symbol'
        ? `${value.module}:${value.name}`
        : value.kind === 'external'
          ? `${value.module}:${value.type}`
          : '';
    return Object.hasOwn(matcher.stores.names, name) ? (matcher.stores.names[name as ExternalName] ?? []) : [];
  });
}

interface Service {
  readonly state: InterpreterState;
  readonly matcher: ServiceMatcher;
  readonly self: Value;
  /** The service's name, which also stands for its table. */
  readonly target: string | null;
}

/** Binds the functions of one group. In `events`, each also subscribes to the event that its key names. */
function bindGroup(service: Service, name: string, group: ObjectValue): void {
  const { gives = [], subscribes } = service.matcher.groups[name] ?? {};
  for (const [key, value] of group.fields) {
    group.fields.set(key, bindIn(service, value, gives, 0));
    const handler = handlerOf(group.fields.get(key));
    if (subscribes !== undefined && handler !== null) subscribe(service, handler, subscribes, key);
  }
}

/** Binds the functions in a value to the service, including those nested in arrays and objects. */
function bindIn(service: Service, value: Value, gives: readonly ExternalName[], depth: number): Value {
  if (value.kind === 'function') return bindFunction(service, value, { gives });
  if (depth >= MAX_DEPTH) return value;
  if (value.kind === 'array')
    value.items.forEach((item, index) => value.items.splice(index, 1, bindIn(service, item, gives, depth + 1)));
  else if (value.kind === 'object')
    for (const [name, field] of value.fields) value.fields.set(name, bindIn(service, field, gives, depth + 1));
  return value;
}

/** Returns a function with the service as `this`. `how` has its argument types or, for a hook that runs after a write, the hook's name. */
function bindFunction(
  { state, matcher, self, target }: Service,
  value: FunctionValue,
  how: { readonly gives: readonly ExternalName[] } | { readonly name: string },
): FunctionValue {
  const key = functionKey(value.file, value.id);
  const method = asMethod(state, value, self) as FunctionValue;
  if (method.scope === null && method.self === self) state.owners.set(key, self);
  if ('gives' in how && how.gives.length > 0)
    state.handlers.set(
      key,
      how.gives.map((name) => externalOf(name)),
    );
  if ('name' in how) {
    const { start, line } = state.program.functionFact(value.file, value.id);
    const { orm, gives } = matcher.afterWrite;
    ormHooks(state).set(key, {
      file: value.file,
      at: { start, end: start + how.name.length, line },
      target,
      owners: [null],
      matcher: { name: how.name, isInside: false, orm },
      value: { ...method, preset: gives.map((name) => (name === null ? UNKNOWN : externalOf(name))) },
    });
  }
  if (method.scope !== null) handOver(state, [method]);
  return method;
}

function handlerOf(value: Value | undefined): FunctionValue | null {
  const handler = value?.kind === 'object' ? value.fields.get('handler') : value;
  return handler?.kind === 'function' ? handler : null;
}

function subscribe({ state }: Service, value: FunctionValue, bus: string, destination: string): void {
  const fact = state.program.functionFact(value.file, value.id);
  const span = spanOf(value.file, fact);
  setSubscriber(state, spanKey(span), { value, bus, destination, emitter: [], span, line: fact.line });
}

/** Copies an object's methods, retained properties and actions into `members`, after those of its mixins. */
function collectMembers(
  { matcher, target }: Pick<Service, 'matcher' | 'target'>,
  object: ObjectValue,
  members: Map<string, Value>,
  depth: number,
): void {
  const mixins = object.fields.get(matcher.mixins);
  for (const mixin of depth < MAX_DEPTH && mixins?.kind === 'array' ? mixins.items.flatMap(alternatives) : [])
    if (mixin.kind === 'object') collectMembers({ matcher, target }, mixin, members, depth + 1);
  const methods = object.fields.get(matcher.methods);
  for (const [name, value] of methods?.kind === 'object' ? methods.fields : []) members.set(name, value);
  for (const name of matcher.kept) {
    const value = object.fields.get(name);
    if (value !== undefined && value.kind !== 'unknown')
      members.set(name, value.kind === 'external' ? { ...value, target } : value);
  }
  const handlers = object.fields.get(matcher.callable);
  const known = members.get(matcher.callable);
  const fields = new Map<string, Value>(known?.kind === 'object' ? known.fields : []);
  for (const [name, value] of handlers?.kind === 'object' ? handlers.fields : []) {
    const handler = handlerOf(value);
    if (handler !== null)
      fields.set(name, {
        ...handler,
        preset: (matcher.groups[matcher.callable]?.gives ?? []).map((given) => externalOf(given)),
      });
  }
  members.set(matcher.callable, { kind: 'object', fields, id: `${object.id}:${matcher.callable}` });
}
