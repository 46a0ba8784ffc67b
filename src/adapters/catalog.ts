import { oncePerText } from '../core/memo.js';
import type {
  ArgumentPath,
  Database,
  EffectMatcher,
  ExternalName,
  Given,
  HookCall,
  HookMatcher,
  JobFunction,
  OfAdapter,
  StackAdapter,
  StoreMatcher,
  SubscriberMatcher,
  TransactionMatcher,
  Yield,
} from './adapter.js';
import { callsToEffects, isCalledEmitter, isCalledTransactional, prefixFinder, tellingNames } from './telling-names.js';
import type { TypeShape } from './type-shape.js';
import type {
  ContainerMatcher,
  ContextMatcher,
  EntryMatcher,
  HandlerMatcher,
  InterceptorMatcher,
  PlugInMatcher,
  ServiceMatcher,
} from './wiring.js';

/** A subscriber that is a callback. */
export type CallSubscriber = Extract<SubscriberMatcher, { by: 'call' }>;
type DecoratorSubscriber = Extract<SubscriberMatcher, { by: 'decorator' }>;

/** An effect of a library, and the library. */
export interface CatalogEffect {
  readonly matcher: EffectMatcher;
  readonly adapter: string;
}

/** All adapters, indexed by the names they match. Look-ups take a resolved name, never a variable's. */
export interface Catalog {
  /** The name a type is described under: older names and sub-types lead to one. */
  canonical(name: string): string;
  /** The classes of other packages that implement an interface. */
  implementations(name: string): readonly ExternalName[];
  type(name: string): TypeShape | undefined;
  /** A type that nobody imports: `D1Database`. */
  globalType(name: string): ExternalName | undefined;
  /** A variable that a library gives to every file: `strapi`. */
  variable(name: string): ExternalName | undefined;
  /** Folders whose files every other file has under their names. */
  readonly folders: ReadonlyMap<string, ExternalName | 'exports'>;
  /** Files beside a manifest that declare types for every file. */
  readonly declarations: readonly string[];
  result(functionName: string): Yield | undefined;
  /** Whether the functions of a package run those that they are given, until each has called back. */
  isSequencer(module: string): boolean;
  /** Whether the functions of a package describe work, which is done by whoever is given that. */
  isDescriber(module: string): boolean;
  isPipe(functionName: string): boolean;
  /** Whether the functions of a package go over the list that is their first argument. */
  isListHelper(module: string): boolean;
  /** Whether the functions of a package run those that they are given at set times. */
  isScheduler(module: string): boolean;
  /** Whether a package loads the files of a folder. */
  loadsFolders(module: string): boolean;
  /** What an export is that is no function. */
  exported(name: string): ExternalName | undefined;
  effect(type: string, member: string): CatalogEffect | undefined;
  transaction(type: string, member: string): TransactionMatcher | undefined;
  /** The database that an adapter's writes go to, where that is always the same one. */
  databaseOf(adapter: string): Database | undefined;
  /** The function in some SQL that stores a job. */
  jobIn(sql: string): JobFunction | undefined;
  /** Whether a value of this type opens and ends transactions by calls of its own, which no other value has part in. */
  opensByCall(type: string): boolean;
  /** Whether the callback of a transaction is given a value of this type. */
  isHandle(type: string): boolean;
  /** Matchers of functions exported by a module: `module:*` with the function as member. */
  decorator(name: string): Extract<TransactionMatcher, { style: 'decorator' }> | undefined;
  readonly subscriberCalls: readonly CallSubscriber[];
  subscriberCall(type: string, member: string): CallSubscriber | undefined;
  /** The bus of which a loop over a value of this type takes the messages. */
  subscriberLoop(type: string): string | undefined;
  /** Whether a type is a command: something that a client is sent, and that says what is to be done. */
  isCommand(type: string): boolean;
  /** Where a constructor or function says what it makes something for; undefined: in its first argument, if anywhere. */
  madeFor(name: string): readonly ArgumentPath[] | undefined;
  /** Whether a type stands for one queue, topic or table, which whatever makes it names. */
  isForOne(type: string): boolean;
  /** Whether a bus carries its messages no further than the process. */
  isInProcess(bus: string): boolean;
  /** Whether a type is an in-process bus. */
  isEmitter(type: string): boolean;
  subscriberDecorator(name: string): DecoratorSubscriber | undefined;
  /** A function that an ORM calls around a write: by its decorator, or by an interface of its class and its own name. */
  hook(by: string, method: string | null): (HookMatcher & { readonly orm: string }) | undefined;
  /** Whether a call gives an ORM functions that it calls around a write. */
  hookCall(type: string, member: string): (HookCall & { readonly orm: string }) | undefined;
  /** A method of an outbox library that stores messages. */
  outboxStore(type: string, member: string): StoreMatcher | undefined;
  entry(decorator: string): EntryMatcher | undefined;
  /** What the functions that a call gives a framework are given by it. */
  handler(type: string, member: string): HandlerMatcher | undefined;
  /** What a function of this type is given by a framework. */
  givenTo(functionType: string): readonly Given[];
  /** By its decorator. */
  interceptor(decorator: string): InterceptorMatcher | undefined;
  readonly interceptors: readonly InterceptorMatcher[];
  isComposer(functionName: string): boolean;
  /** Whether a function makes a decorator that puts something under a key. */
  isMarker(functionName: string): boolean;
  parameterMaker(functionName: string): ExternalName | undefined;
  continuation(functionName: string): 'failed' | 'either' | undefined;
  /** Whether what a function makes is a decorator that means something by what it was given. */
  makesDecorator(functionName: string): boolean;
  /** Names of calls by which something is put on values of a type for good. */
  isPut(member: string): boolean;
  readonly containers: readonly ContainerMatcher[];
  readonly services: readonly ServiceMatcher[];
  readonly contexts: readonly ContextMatcher[];
  readonly plugIns: readonly PlugInMatcher[];
  /** The container that a value of this type is. */
  container(type: string): ContainerMatcher | undefined;
  /** Whether a value of this type has everything that is in a container, under its name. */
  isCradle(type: string): boolean;
  /** Whether a decorator gives the token of what is injected, and asks for one thing or for everything of it; or says which one of several. */
  injector(decorator: string): 'one' | 'all' | 'which' | undefined;
  /** What a parameter with this decorator is, whatever type it is declared as. */
  injects(decorator: string): ExternalName | undefined;
  /** What this function makes of the tokens that it is given. */
  registers(name: string): ExternalName | undefined;
  isModule(decorator: string): boolean;
  injected(decorator: string): (OfAdapter & { readonly ambient: boolean }) | undefined;
  ambientHandle(type: string, member: string): OfAdapter | undefined;
  /** Whether no adapter knows anything of the package, or of its family. */
  isForeign(module: string): boolean;
  /** Whether what is known of the package is that it publishes: what comes out of it stores nothing. */
  isOnlyBus(module: string): boolean;
  /** Whether what is known of the package is that it stores. */
  isStore(module: string): boolean;
  /** Whether what is known of the package is that it carries messages out of the process. */
  isBroker(module: string): boolean;
  /** Packages that carry the messages of a bus out of the process, where they are imported. */
  carriersOf(bus: string): ReadonlySet<string>;
  /** Names of members that some adapter takes for a publish: what an unresolved receiver is checked against. */
  isPublishName(member: string): boolean;
  /** The adapter whose write a call must be, by its name alone. */
  ownerOfWrite(member: string): string | undefined;
  /** Names of calls that write, publish or open a transaction on some type, or give something that does. */
  isEffectName(member: string): boolean;
}

/** Whether some adapter names a package, or a function, in this list of its. */
function anyLists(
  adapters: readonly StackAdapter[],
  list: 'sequencers' | 'describers' | 'folderLoaders' | 'pipes' | 'listHelpers' | 'schedulers',
): (name: string) => boolean {
  const names = new Set<string>(adapters.flatMap((a) => a[list] ?? []));
  return (name) => names.has(name);
}

/** Builds the index. */
export function buildCatalog(adapters: readonly StackAdapter[]): Catalog {
  const aliases = new Map<string, ExternalName>(adapters.flatMap((a) => Object.entries(a.aliases ?? {})));
  const implementations = Map.groupBy(
    adapters.flatMap((a) => Object.entries(a.implementations ?? {})),
    ([name]) => name,
  );
  const types = new Map<string, TypeShape>(
    adapters.flatMap((a) =>
      Object.entries(a.types ?? {}).map(([name, shape]: [string, TypeShape]) => [name, withOwnNames(shape)] as const),
    ),
  );
  const [functions, exported] = [
    new Map<string, Yield>(adapters.flatMap((a) => Object.entries(a.functions ?? {}))),
    new Map<string, ExternalName>(adapters.flatMap((a) => Object.entries(a.exported ?? {}))),
  ];
  const [effects, globals] = [
    effectsOf(adapters),
    new Map<string, ExternalName>(adapters.flatMap((a) => Object.entries(a.globals ?? {}))),
  ];
  const [named, databases] = [
    new Map<string, readonly ArgumentPath[]>(adapters.flatMap((a) => Object.entries(a.madeFor ?? {}))),
    new Map(adapters.map(({ name, database }) => [name, database] as const)),
  ];
  const transactions = adapters.flatMap((a) => a.transactions ?? []);
  const byCall = new Map<string, TransactionMatcher>(
    transactions.flatMap((t) => membersOf(t).map((key) => [key, t] as const)),
  );
  const runners = new Set<string>(
    transactions.flatMap((t) => (t.style === 'imperative' || t.style === 'statement' ? t.on : [])),
  );
  const isForeign = foreignTo(adapters);
  const decorator = transactionFinder(transactions, isForeign);
  const subscribers = adapters.flatMap((a) => a.subscribers ?? []);
  const calls = new Map<string, CallSubscriber>(
    subscribers.flatMap((s) =>
      s.by === 'call' ? s.on.flatMap((on) => s.call.map((call) => [`${on}.${call}`, s] as const)) : [],
    ),
  );
  const loops = loopsOf(subscribers);
  const decorated = new Map(
    subscribers.flatMap((s) => (s.by === 'decorator' ? [[s.decorator as string, s] as const] : [])),
  );
  const entries = new Map(adapters.flatMap((a) => (a.entries ?? []).map((e) => [e.decorator as string, e] as const)));
  const [handlers, signatures] = [
    handlersOf(adapters),
    new Map<string, readonly Given[]>(adapters.flatMap((a) => Object.entries(a.signatures ?? {}))),
  ];
  const puts = new Set([...types.values()].flatMap((shape) => Object.keys(shape.puts ?? {})));
  const modules = new Set<string>(adapters.flatMap((a) => a.modules ?? []));
  const injected = new Map(adapters.flatMap((a) => (a.injected ?? []).map((i) => [i.decorator as string, i] as const)));
  const handles = new Map<string, OfAdapter>(
    adapters.flatMap((a) => (a.ambientHandles ?? []).map((h) => [`${h.on}.${h.member}`, h] as const)),
  );
  const { buses, stores, brokers } = modulesOf(effects, aliases);
  const forOne = madeForOne([...effects.values()], subscribers, types);
  const inProcess = busesWithin([...effects.values()]);
  const commands = new Set<string>([...effects.values()].flatMap(({ matcher }) => matcher.commands ?? []));
  const byPrefix = prefixFinder(effects, types);
  return {
    canonical: (name) =>
      aliases.get(name) ?? (isCalledEmitter(name) && isForeign(moduleOf(name)) ? 'events:EventEmitter' : name),
    implementations: (name) => implementations.get(name)?.map(([, type]) => type) ?? [],
    type: (name) => types.get(name),
    globalType: (name) => globals.get(name),
    variable: variableFinder(adapters),
    folders: new Map(adapters.flatMap((a) => Object.entries(a.folders ?? {}))),
    declarations: adapters.flatMap((a) => a.declarations ?? []),
    result: (name) => functions.get(name),
    exported: (name) => exported.get(name),
    isSequencer: anyLists(adapters, 'sequencers'),
    isDescriber: anyLists(adapters, 'describers'),
    isPipe: anyLists(adapters, 'pipes'),
    isListHelper: anyLists(adapters, 'listHelpers'),
    isScheduler: anyLists(adapters, 'schedulers'),
    loadsFolders: anyLists(adapters, 'folderLoaders'),
    effect: oncePerMember(
      (type, member) =>
        effects.get(`${type}.${member}`) ?? effects.get(`${type}.${promisified(member)}`) ?? byPrefix(type, member),
    ),
    databaseOf: (name) => databases.get(name),
    jobIn: jobFinder(adapters),
    transaction: oncePerMember(
      (type, member) => byCall.get(`${type}.${member}`) ?? byCall.get(`${type}.${promisified(member)}`),
    ),
    opensByCall: (type) => runners.has(type) && types.get(type)?.isShared !== true,
    decorator,
    isHandle: (type) => transactions.some((t) => t.style === 'callback' && t.handle === type),
    subscriberCalls: [...new Set(calls.values())],
    subscriberCall: (type, member) => calls.get(`${type}.${member}`),
    subscriberLoop: (type) => loops.get(type),
    isInProcess: (bus) => inProcess.names.has(bus),
    isEmitter: (type) => inProcess.types.has(type),
    isForOne: (type) => forOne.has(type),
    madeFor: (name) => named.get(name),
    isCommand: (type) => commands.has(type),
    subscriberDecorator: (name) => decorated.get(name),
    hook: hookFinder(adapters),
    hookCall: hookCallFinder(adapters),
    outboxStore: storeFinder(adapters),
    entry: (name) => entries.get(name),
    ...decoratorFinders(adapters, decorator),
    handler: (type, member) => handlers.get(`${type}.${member}`),
    givenTo: (type) => signatures.get(type) ?? [],
    isPut: (member) => puts.has(member),
    ...injection(adapters),
    isModule: (name) => modules.has(name),
    injected: (name) => injected.get(name),
    ambientHandle: (type, member) => handles.get(`${type}.${member}`),
    isForeign,
    isOnlyBus: (module) => buses.has(module) && !stores.has(module),
    isStore: (module) => stores.has(module),
    isBroker: (module) => brokers.has(module),
    carriersOf: (bus) =>
      new Set(
        [...effects.values()].flatMap(({ matcher }) =>
          'bus' in matcher && matcher.bus === bus ? (matcher.carriedBy ?? []) : [],
        ),
      ),
    ...tellingNames(adapters, [...effects.values()]),
    isEffectName: callsToEffects(types, [...effects.keys(), ...byCall.keys()]),
  };
}

/** Memoizes a lookup that tries several keys, and that the interpreter repeats at every call of a library. */
function oncePerMember<T>(find: (type: string, member: string) => T | undefined): typeof find {
  const findIn = oncePerText((type) => oncePerText((member) => find(type, member) ?? null));
  return (type, member) => findIn(type)(member) ?? undefined;
}

/** A type whose tables are asked for any name that the project calls, `toString` too. */
function withOwnNames(shape: TypeShape): TypeShape {
  const bare = <T>(table: Readonly<Record<string, T>>): Readonly<Record<string, T>> =>
    Object.assign(Object.create(null) as Record<string, T>, table);
  const { gives, targetAt, puts, collects, plugged } = shape;
  return {
    ...shape,
    ...(gives && { gives: bare(gives) }),
    ...(targetAt && { targetAt: bare(targetAt) }),
    ...(puts && { puts: bare(puts) }),
    ...(collects && { collects: bare(collects) }),
    ...(plugged && { plugged: bare(plugged) }),
  };
}

/** Exports of generated clients, and the package that a client is one of. */
export function generatedExports(adapters: readonly StackAdapter[]): ReadonlyMap<string, string> {
  return new Map(
    adapters.flatMap(({ generated = [], enablers }) => generated.map((name) => [name, enablers[0] as string] as const)),
  );
}

/** What paths into packages export as a whole. */
export function pathExports(adapters: readonly StackAdapter[]): ReadonlyMap<string, ExternalName> {
  return new Map(adapters.flatMap(({ paths = {} }) => Object.entries(paths)));
}

function variableFinder(adapters: readonly StackAdapter[]): Catalog['variable'] {
  const variables = new Map<string, ExternalName>(adapters.flatMap((a) => Object.entries(a.variables ?? {})));
  return (name) => variables.get(name);
}

function effectsOf(adapters: readonly StackAdapter[]): ReadonlyMap<string, CatalogEffect> {
  const effects = adapters.flatMap(({ name: adapter, effects: own = [] }) =>
    own.map((matcher): CatalogEffect => ({ matcher, adapter })),
  );
  return new Map(
    effects.flatMap((effect) =>
      effect.matcher.on.flatMap((on) =>
        effect.matcher.call.map((call) => [`${on}.${call}` as string, effect] as const),
      ),
    ),
  );
}

function injection(
  adapters: readonly StackAdapter[],
): Pick<
  Catalog,
  'containers' | 'container' | 'isCradle' | 'injector' | 'injects' | 'registers' | 'services' | 'contexts' | 'plugIns'
> {
  const containers = adapters.flatMap((a) => a.containers ?? []);
  const containerOf = new Map(
    containers.flatMap((container) => container.on.map((on) => [on as string, container] as const)),
  );
  const cradles = new Set<string>(containers.flatMap(({ byName }) => byName?.cradle ?? []));
  const injectors = new Map(
    adapters.flatMap((a) => [
      ...(a.injectors ?? []).map((name) => [name as string, 'one'] as const),
      ...(a.multiInjectors ?? []).map((name) => [name as string, 'all'] as const),
      ...(a.qualifiers ?? []).map((name) => [name as string, 'which'] as const),
    ]),
  );
  const injects = new Map<string, ExternalName>(adapters.flatMap((a) => Object.entries(a.injects ?? {})));
  const registers = new Map<string, ExternalName>(adapters.flatMap((a) => Object.entries(a.registers ?? {})));
  return {
    injects: (name) => injects.get(name),
    registers: (name) => registers.get(name),
    services: adapters.flatMap((a) => a.services ?? []),
    contexts: adapters.flatMap((a) => a.contexts ?? []),
    plugIns: adapters.flatMap((a) => a.plugIns ?? []),
    containers,
    container: (type) => containerOf.get(type),
    isCradle: (type) => cradles.has(type),
    injector: (name) => injectors.get(name),
  };
}

function decoratorFinders(
  adapters: readonly StackAdapter[],
  transaction: Catalog['decorator'],
): Pick<
  Catalog,
  'interceptor' | 'interceptors' | 'isComposer' | 'isMarker' | 'parameterMaker' | 'continuation' | 'makesDecorator'
> {
  const interceptors = adapters.flatMap((a) => a.interceptors ?? []);
  const [composers, markers] = [
    new Set<string>(adapters.flatMap((a) => a.composers ?? [])),
    new Set<string>(adapters.flatMap((a) => a.markers ?? [])),
  ];
  const makers = new Map<string, ExternalName>(adapters.flatMap((a) => Object.entries(a.parameterMakers ?? {})));
  const continuations = new Map<string, 'failed' | 'either'>(
    adapters.flatMap((a) => Object.entries(a.continuations ?? {})),
  );
  const interceptor = (name: string): InterceptorMatcher | undefined =>
    interceptors.find(({ decorator }) => decorator === name);
  const known = new Set<string>([
    ...composers,
    ...markers,
    ...makers.keys(),
    ...interceptors.map(({ decorator }) => decorator),
  ]);
  return {
    interceptor,
    interceptors,
    isComposer: (name) => composers.has(name),
    isMarker: (name) => markers.has(name),
    parameterMaker: (name) => makers.get(name),
    continuation: (name) => continuations.get(name),
    makesDecorator: (name) => known.has(name) || transaction(name) !== undefined,
  };
}

function handlersOf(adapters: readonly StackAdapter[]): ReadonlyMap<string, HandlerMatcher> {
  const handlers = adapters.flatMap((a) => a.handlers ?? []);
  return new Map(
    handlers.flatMap((handler) =>
      handler.on.flatMap((on) => handler.call.map((call) => [`${on}.${call}` as string, handler] as const)),
    ),
  );
}

function storeFinder(adapters: readonly StackAdapter[]): Catalog['outboxStore'] {
  const stores = adapters.flatMap((a) => a.stores ?? []);
  return (type, member) => stores.find(({ on, call }) => on === type && call === member);
}

function hookFinder(adapters: readonly StackAdapter[]): Catalog['hook'] {
  const hooks = new Map(
    adapters.flatMap((a) =>
      (a.hooks ?? []).map((hook) => [`${hook.by}.${hook.method ?? ''}` as string, { ...hook, orm: a.name }] as const),
    ),
  );
  return (by, method) => hooks.get(`${by}.${method ?? ''}`);
}

function hookCallFinder(adapters: readonly StackAdapter[]): Catalog['hookCall'] {
  const hooks = adapters.flatMap(({ name: orm, hookCalls = [] }) => hookCalls.map((hook) => ({ ...hook, orm })));
  const calls = new Map(
    hooks.flatMap((hook) =>
      hook.on.flatMap((on) => hook.call.map((call) => [`${on}.${call}` as string, hook] as const)),
    ),
  );
  return (type, member) => calls.get(`${type}.${member}`);
}

function jobFinder(adapters: readonly StackAdapter[]): Catalog['jobIn'] {
  const jobs = adapters.flatMap((a) => a.jobs ?? []);
  return (sql) => {
    const text = sql.toLowerCase();
    return jobs.find(({ name }) => text.includes(name));
  };
}

/** Types that stand for one queue, topic or table. */
function madeForOne(
  effects: readonly CatalogEffect[],
  subscribers: readonly SubscriberMatcher[],
  types: ReadonlyMap<string, TypeShape>,
): ReadonlySet<string> {
  const tables = [...types.values()].flatMap(({ targetOf = [], members }) =>
    targetOf.flatMap((member) => members[`${member}()`] ?? []),
  );
  const published = effects.flatMap(({ matcher }) =>
    'bus' in matcher && matcher.isForOne !== undefined ? matcher.on : [],
  );
  return new Set([
    ...published,
    ...tables,
    ...subscribers.flatMap((s) => (s.by === 'call' && (s.call.includes('') || s.isForOne === true) ? s.on : [])),
  ]);
}

/** The buses of the types that one loops over to get messages. */
function loopsOf(subscribers: readonly SubscriberMatcher[]): ReadonlyMap<string, string> {
  return new Map(subscribers.flatMap((s) => (s.by === 'loop' ? s.on.map((on) => [on, s.bus] as const) : [])));
}

/** Modules of the things that publish, that store, and that carry messages out of the process: under other names, too. */
function modulesOf(
  effects: ReadonlyMap<string, CatalogEffect>,
  aliases: ReadonlyMap<string, ExternalName>,
): Readonly<Record<'buses' | 'stores' | 'brokers', ReadonlySet<string>>> {
  const those = (isOne: (matcher: EffectMatcher) => boolean): ReadonlySet<string> =>
    new Set([...effects].flatMap(([key, { matcher }]) => (isOne(matcher) ? [moduleOf(key)] : [])));
  const brokers = those((matcher) => 'bus' in matcher && matcher.transport !== 'in-process');
  return {
    buses: those((matcher) => 'bus' in matcher),
    stores: those((matcher) => !('bus' in matcher)),
    brokers: new Set([
      ...brokers,
      ...[...aliases].flatMap(([alias, name]) => (brokers.has(moduleOf(name)) ? [moduleOf(alias)] : [])),
    ]),
  };
}

/** Buses whose messages stay in the process, and the types by which one sends them. */
function busesWithin(effects: readonly CatalogEffect[]): Readonly<Record<'names' | 'types', ReadonlySet<string>>> {
  const matchers = effects.flatMap(({ matcher }) =>
    'bus' in matcher && matcher.transport === 'in-process' ? [matcher] : [],
  );
  return { names: new Set(matchers.map(({ bus }) => bus)), types: new Set(matchers.flatMap(({ on }) => on)) };
}

/** Whether no adapter knows anything of a package, or of its family. */
function foreignTo(adapters: readonly StackAdapter[]): Catalog['isForeign'] {
  const families = new Set(adapters.flatMap((a) => a.enablers.map(familyOf)));
  return oncePerText((module) => !families.has(familyOf(module)));
}

function transactionFinder(
  transactions: readonly TransactionMatcher[],
  isForeign: Catalog['isForeign'],
): Catalog['decorator'] {
  const decorators = new Map(
    transactions.flatMap((t) => (t.style === 'decorator' ? [[t.decorator as string, t] as const] : [])),
  );
  return (name) =>
    decorators.get(name) ??
    (isCalledTransactional(name) && isForeign(moduleOf(name))
      ? { style: 'decorator', decorator: name as ExternalName, joins: 'all' }
      : undefined);
}

/** `@acme/kit` of `@acme/kit:Transactional`. */
function moduleOf(name: string): string {
  return name.slice(0, name.lastIndexOf(':'));
}

/** `@nestjs/core` → `@nestjs`. */
function familyOf(module: string): string {
  return module.split('/')[0] as string;
}

function membersOf(matcher: TransactionMatcher): string[] {
  if (matcher.style === 'decorator') return [];
  const calls =
    matcher.style === 'imperative'
      ? [...(matcher.open === undefined ? [] : [matcher.open]), matcher.commit, matcher.rollback]
      : matcher.call;
  return matcher.on.flatMap((on) => calls.map((call) => `${on}.${call}`));
}

/** What a method is called before Bluebird's `promisifyAll` gives it a sibling that returns a promise: `queryAsync`. */
export function promisified(member: string): string {
  return member.endsWith('Async') ? member.slice(0, -'Async'.length) : member;
}
