/** Finds what each dependency injection token is bound to: `bind(TOKEN).to(Orders)`. A "matcher" is an adapter's description of a container. */
import type { ExternalName } from '../../../adapters/adapter.js';
import type { Catalog } from '../../../adapters/catalog.js';
import type { BindingMatcher, ContainerMatcher, Use } from '../../../adapters/wiring.js';
import type { ClassFact, DecoratorFact, Expression, FileFacts, FunctionFact } from '../../../ir/facts.js';
import { packageName } from '../../../ir/modules.js';
import { dotted, visitExpression, visitSteps } from '../../../ir/visit.js';
import { filesLoaded } from '../../symbols/files-loaded.js';
import { functionKey } from '../../symbols/keys.js';
import { symbolKey, type ClassRef, type Program, type Symbol } from '../../symbols/program.js';
import { constantText, declaredAt, tokenKey } from '../../symbols/tokens.js';
import type { Injected, Provider } from './state.js';

type CallExpression = Extract<Expression, { kind: 'call' }>;
type ObjectBinding = Extract<BindingMatcher, { by: 'object' }>;

/** The project's dependency injection bindings, collected from syntax alone. */
export interface Bindings {
  /** The bindings by `tokenKey`. A string token's key starts with a double quote: `"orders`. */
  readonly providers: Map<string, Provider[]>;
  /** The argument types that a container passes to each callback, by function key. */
  readonly callbackTypes: Map<string, readonly (ExternalName | null)[]>;
  /** Functions and constructors whose parameters a container injects by name, by function key. */
  readonly injected: Map<string, Injected>;
  /** Properties that importing a package adds to a framework's type: maps `type.name` to the property's type. */
  readonly addedProperties: Map<string, ExternalName>;
}

/** State of the search for bindings. */
interface Search extends Bindings {
  readonly program: Program;
  readonly catalog: Catalog;
  /** The containers that the project imports. */
  readonly containers: readonly ContainerMatcher[];
  /** Containers that may be in Awilix's "classic" mode, which injects each parameter by its name. */
  readonly classic: Set<ContainerMatcher>;
  /** For each call in a chain, the qualifiers that later calls add. */
  readonly qualifiers: Map<Expression, readonly string[]>;
  /** Functions that register their arguments with a container, by function key. */
  readonly helpers: Map<string, BindingWrapper[]>;
}

/** A project function that wraps a binding: `function provide(token, value) { container.register(token, { useValue: value }); }`. */
interface BindingWrapper {
  readonly provider: Provider;
  /** The index of the parameter that receives the token. */
  readonly token: number;
  readonly names: readonly string[];
}

/** Returns the key of a named binding: `bind(TOKEN).to(Cold).whenTargetNamed('cold')`. */
export function namedKey(token: string, names: readonly string[]): string {
  return [token, ...names].join('\0');
}

/** Collects the bindings made by calls and decorators. There are none if the project imports no container. */
export function collectBindings(program: Program, catalog: Catalog): Bindings {
  const imported = new Set([...program.importedModules()].flatMap((name) => [name, packageName(name)]));
  const containers = catalog.containers.filter((container) => packagesOf(container).some((name) => imported.has(name)));
  const hung = containers.flatMap((container) =>
    (container.hung ?? []).flatMap(({ module, on, name }) =>
      imported.has(module) ? [[`${on}.${name}`, container.on[0] as ExternalName] as const] : [],
    ),
  );
  const search: Search = {
    program,
    catalog,
    containers,
    providers: new Map(),
    callbackTypes: new Map(),
    injected: new Map(),
    addedProperties: new Map(hung),
    classic: new Set(),
    qualifiers: new Map(),
    helpers: new Map(),
  };
  if (containers.length === 0) return search;
  for (const facts of program.files.values()) {
    visitWithEnclosingFunction(facts, (e, home) => recordExpression(search, facts.file, home, e));
    for (const cls of facts.classes) noteClass(search, facts, cls);
  }
  if (search.helpers.size > 0)
    for (const facts of program.files.values())
      visitWithEnclosingFunction(facts, (e, home) => recordHelperCall(search, facts.file, home, e));
  for (const [key, { matcher }] of search.injected)
    search.injected.set(key, { matcher, isClassic: search.classic.has(matcher) });
  return search;
}

function visitWithEnclosingFunction(facts: FileFacts, visit: (e: Expression, home: FunctionFact | null) => void): void {
  visitSteps(facts.top, (e) => visit(e, null));
  for (const fact of facts.functions) visitSteps(fact.body, (e) => visit(e, fact));
}

/** Returns the packages of a container that is configured by calls or decorators. */
function packagesOf({ on, binds, decorators = [], hung = [], byName, told = [] }: ContainerMatcher): readonly string[] {
  if (binds.length === 0 && told.length === 0) return [];
  const names = [
    ...on,
    ...told.map(({ by }) => by),
    ...decorators.map(({ decorator }) => decorator),
    ...(byName?.functions ?? []),
  ];
  return [...names.map((name) => name.slice(0, name.lastIndexOf(':'))), ...hung.map(({ module }) => module)];
}

function noteClass(search: Search, { file }: FileFacts, { id, decorators, fields }: ClassFact): void {
  for (const { value } of fields)
    if (value !== null) visitExpression(value, (e) => recordExpression(search, file, null, e));
  for (const decorator of decorators) noteDecorator(search, file, { file, id }, decorator);
}

/** Records the bindings of a class decorator, which names the class's token or lists providers: `@registry([{ token, useClass }])`. */
function noteDecorator(search: Search, file: string, cls: ClassRef, { name, args }: DecoratorFact): void {
  const symbol = search.program.lookup(file, name);
  const key = symbol?.kind === 'external' ? symbolKey(symbol) : null;
  for (const matcher of search.containers) {
    const at = { file, home: null, container: { matcher, receiver: null } };
    const places = (matcher.decorators ?? []).flatMap(({ decorator, token }) => (decorator === key ? [token] : []));
    for (const where of places) {
      if (typeof where === 'object' && 'by' in where) noteObjects(search, at, where, args);
      const token =
        typeof where === 'number'
          ? args[where]
          : 'by' in where
            ? undefined
            : propertyOf(args[where.argument], where.property);
      if (token !== undefined && token.kind !== 'object')
        addBinding(search, { ...at, use: 'class', of: { symbol: { kind: 'class', ...cls } } }, token, []);
    }
  }
}

function propertyOf(e: Expression | undefined, name: string): Expression | undefined {
  return e?.kind === 'object' ? e.properties.find((property) => property.name === name)?.value : undefined;
}

/** Records the bindings that one expression makes. `home` is the enclosing function, or null outside any. */
function recordExpression(search: Search, file: string, home: FunctionFact | null, e: Expression): void {
  if (e.kind === 'new') recordCallbackTypes(search, file, e);
  const word = e.kind === 'member' ? e.name : e.kind === 'string' ? e.value : null;
  for (const matcher of search.containers)
    if (word !== null && matcher.byName?.classic.includes(word) === true) search.classic.add(matcher);
  if (e.kind !== 'call') return;
  noteInjected(search, file, e);
  recordExportedBinder(search, file, home, e);
  const method = e.callee.kind === 'member' ? e.callee.name : '';
  if (
    search.containers.some(({ binds }) =>
      binds.some((binding) => binding.by === 'next' && binding.named.includes(method)),
    )
  )
    recordQualifiers(search, file, e);
  for (const matcher of search.containers) {
    for (const binding of matcher.binds) {
      if (binding.by === 'next') noteChain(search, { file, home, matcher, binding }, e);
      else if (e.callee.kind === 'member' && binding.call.includes(e.callee.name))
        noteCall(
          search,
          { file, home, container: { matcher, receiver: { of: e.callee.object, file, home } } },
          binding,
          e,
        );
    }
  }
}

/** Records a binding made by a function that the package exports: `Module('loyalty', { service: Loyalty })`. */
function recordExportedBinder(search: Search, file: string, home: FunctionFact | null, e: CallExpression): void {
  for (const matcher of search.containers) {
    const name = matcher.told === undefined ? null : nameOfCallee(search.program, file, e);
    for (const { by, binding } of matcher.told ?? [])
      if (by === name) noteCall(search, { file, home, container: { matcher, receiver: null } }, binding, e);
  }
}

/** Records the argument types of the callback in `new ContainerModule((bind) => …)`. */
function recordCallbackTypes(
  { program, catalog, callbackTypes }: Search,
  file: string,
  e: Extract<Expression, { kind: 'new' }>,
): void {
  const name = dotted(e.callee);
  const symbol = name === null ? null : program.lookup(file, name);
  const gives =
    symbol?.kind === 'external' ? catalog.handler(catalog.canonical(symbolKey(symbol)), '')?.gives : undefined;
  for (const arg of gives === undefined ? [] : e.args) {
    const named = arg.kind === 'name' ? program.lookup(file, arg.name) : null;
    const fn = arg.kind === 'function' ? { file, id: arg.id } : named?.kind === 'function' ? named : null;
    if (fn !== null && gives !== undefined) callbackTypes.set(functionKey(fn.file, fn.id), gives);
  }
}

type BindingSite = Omit<Provider, 'use' | 'of'>;

/** Records a chained binding, with the qualifiers that follow it: `bind(TOKEN).to(Orders).whenTargetNamed('cold')`. */
function noteChain(
  search: Search,
  {
    file,
    home,
    matcher,
    binding,
  }: {
    file: string;
    home: FunctionFact | null;
    matcher: ContainerMatcher;
    binding: Extract<BindingMatcher, { by: 'next' }>;
  },
  e: CallExpression,
): void {
  const { callee } = e;
  const use =
    callee.kind === 'member' && Object.hasOwn(binding.uses, callee.name) ? binding.uses[callee.name] : undefined;
  if (use === undefined || callee.kind !== 'member') return;
  const bindCall = callee.object.kind === 'await' ? callee.object.of : callee.object;
  const [token] = bindCall.kind === 'call' ? bindCall.args : [];
  if (bindCall.kind !== 'call' || token === undefined) return;
  const receiver =
    bindCall.callee.kind === 'member' && binding.call.includes(bindCall.callee.name)
      ? bindCall.callee.object
      : binding.call.includes('')
        ? bindCall.callee
        : null;
  const expression = use === 'self' ? token : e.args[0];
  if (receiver === null || expression === undefined) return;
  addBinding(
    search,
    {
      file,
      use: use === 'self' ? 'class' : use,
      of: expression,
      home,
      container: { matcher, receiver: { of: receiver, file, home } },
    },
    token,
    search.qualifiers.get(e) ?? [],
  );
}

/** Attaches the qualifier in `whenTargetNamed('cold')` to the earlier calls of the chain, which are visited after it. */
function recordQualifiers({ program, qualifiers }: Search, file: string, e: CallExpression): void {
  const names = [...qualifiersIn(program, file, e.args), ...(qualifiers.get(e) ?? [])];
  for (let at = e.callee; at.kind === 'member' && at.object.kind === 'call'; at = at.object.callee)
    qualifiers.set(at.object, names);
}

/** Returns the arguments of a name or tag qualifier as strings. */
export function qualifiersIn(program: Program, file: string, args: readonly Expression[]): readonly string[] {
  return args.map((arg) => constantText(program, file, arg) ?? tokenKey(program, file, arg) ?? dotted(arg) ?? '');
}

/** Records a binding made by a single call. `binding.by` tells the form of its arguments. */
function noteCall(
  search: Search,
  at: BindingSite,
  binding: Exclude<BindingMatcher, { by: 'next' }>,
  { args }: CallExpression,
): void {
  const [token, second] = args;
  if (binding.by === 'object') noteObjects(search, at, binding, args);
  else if (binding.by === 'names') noteNames(search, at, binding.uses, args);
  else if (binding.by === 'files') noteFiles(search, at, args);
  else if (binding.by === 'each') for (const of of args) addTo(search, binding.token, { ...at, use: 'value', of });
  else if (token !== undefined && !(binding.use === 'class' && second?.kind === 'object'))
    addBinding(search, { ...at, use: second === undefined ? 'class' : binding.use, of: second ?? token }, token, []);
}

/** Records bindings written as objects: `register('Orders', { useClass: Orders })`. */
function noteObjects(
  search: Search,
  at: BindingSite,
  { argument, token, uses }: ObjectBinding,
  args: readonly Expression[],
): void {
  const given = args[argument];
  const objects = given?.kind === 'array' ? given.items : given === undefined ? [] : [given];
  for (const object of objects) {
    const named = token === undefined ? args[0] : propertyOf(object, token);
    if (named === undefined) continue;
    for (const [property, use] of Object.entries<Use>(uses)) {
      const of = propertyOf(object, property);
      if (of !== undefined) addBinding(search, { ...at, use, of }, named, []);
    }
  }
}

/** Records `register({ orders: asClass(Orders).singleton() })`, the same with a constant object, or `register('orders', asClass(Orders))`. */
function noteNames(
  search: Search,
  at: BindingSite,
  uses: Readonly<Record<string, Use>>,
  [first, second]: readonly Expression[],
  depth = 0,
): void {
  const placed = first === undefined ? null : declaredAt(search.program, at.file, first);
  if (placed === null) return;
  const { file, expression } = placed;
  if (expression.kind === 'string' && second !== undefined) noteWrapped(search, at, uses, expression.value, second);
  if (depth > MAX_DEPTH) return;
  if (expression.kind === 'call') noteReturnedNames(search, { ...at, file }, uses, expression, depth);
  if (expression.kind !== 'object') return;
  const objectSite = file === at.file ? at : { ...at, file, home: null };
  for (const { name, value } of expression.properties) {
    if (name === null) noteNames(search, objectSite, uses, [value.kind === 'spread' ? value.of : value], depth + 1);
    else noteWrapped(search, objectSite, uses, name, value);
  }
}

const MAX_DEPTH = 4;

/** Records the bindings in the object that a project function returns: `register({ ...makeStores(config) })`. */
function noteReturnedNames(
  search: Search,
  at: BindingSite,
  uses: Readonly<Record<string, Use>>,
  { callee }: CallExpression,
  depth: number,
): void {
  const name = dotted(callee);
  const symbol = name === null ? null : search.program.lookup(at.file, name);
  if (symbol?.kind !== 'function') return;
  const home = search.program.functionFact(symbol.file, symbol.id);
  for (const step of home.body)
    if (step.kind === 'return' && step.value !== null)
      noteNames(search, { ...at, file: symbol.file, home }, uses, [step.value], depth + 1);
}

/** Binds `name` to the argument of the resolver in a chain such as `asClass(Orders).singleton()`. */
function noteWrapped(
  search: Search,
  at: BindingSite,
  uses: Readonly<Record<string, Use>>,
  name: string,
  written: Expression,
): void {
  let e: Expression = written;
  for (; e.kind === 'call'; e = e.callee.kind === 'member' ? e.callee.object : e.callee) {
    const wrapper = nameOfCallee(search.program, at.file, e);
    const [of] = e.args;
    if (wrapper === null || of === undefined || !Object.hasOwn(uses, wrapper)) continue;
    addTo(search, `"${name}`, { ...at, use: uses[wrapper] as Use, of, container: at.container });
    return;
  }
}

/** Returns the `module:name` of the callee, or null if it is not from a package. */
function nameOfCallee(program: Program, file: string, { callee }: { readonly callee: Expression }): string | null {
  const name = dotted(callee);
  const symbol = name === null ? null : program.lookup(file, name);
  return symbol?.kind === 'external' ? symbolKey(symbol) : null;
}

/** Records the functions whose parameters are injected by name: `asClass(Orders)`, `makeInvoker(makeApi)`. */
function noteInjected(search: Search, file: string, e: CallExpression): void {
  const name = nameOfCallee(search.program, file, e);
  const matcher =
    name === null ? undefined : search.containers.find(({ byName }) => byName?.functions.some((fn) => fn === name));
  const [of] = e.args;
  const loader =
    name === null ? undefined : search.containers.find(({ byName }) => byName?.files.some((fn) => fn === name));
  for (const { file: loaded } of loader === undefined ? [] : filesLoaded(search.program, file, e.args)) {
    for (const { name: exported } of search.program.facts(loaded).exports)
      noteCallable(search, loader as ContainerMatcher, search.program.exportOf(loaded, exported));
  }
  const known = of === undefined ? null : dotted(of);
  const symbol =
    of?.kind === 'function' || of?.kind === 'class'
      ? { kind: of.kind, file, id: of.id }
      : known === null
        ? null
        : search.program.lookup(file, known);
  if (matcher !== undefined && symbol !== null) noteCallable(search, matcher, symbol);
}

/** Records that a container injects by name into a function, or into a class's own or inherited constructor. */
function noteCallable({ program, injected }: Search, matcher: ContainerMatcher, symbol: Symbol | null): void {
  let at = symbol;
  while (at?.kind === 'class' && program.classFact(at).constructorId === null) at = program.baseOf(at);
  if (at?.kind !== 'class' && at?.kind !== 'function') return;
  injected.set(functionKey(at.file, at.kind === 'function' ? at.id : (program.classFact(at).constructorId as number)), {
    matcher,
    isClassic: false,
  });
}

/** Binds each file's default export or `module.exports` (`*default`) to the file's name: `loadModules(['services/…'], { formatName: 'camelCase' })`. */
function noteFiles(search: Search, at: BindingSite, args: readonly Expression[]): void {
  for (const { file, name } of filesLoaded(search.program, at.file, args)) {
    const symbol = search.program.exportOf(file, '*default') ?? search.program.exportOf(file, 'default');
    if (symbol === null || at.container === null) continue;
    noteCallable(search, at.container.matcher, symbol);
    addTo(search, `"${name}`, { ...at, use: 'class', of: { symbol } });
  }
}

/** Adds a binding. If the token is a parameter, records the enclosing function as a `BindingWrapper`, to be resolved at its call sites. */
function addBinding(search: Search, provider: Provider, token: Expression, names: readonly string[]): void {
  const index = parameterIndex(provider.home, token);
  const found = index >= 0 ? null : tokenKey(search.program, provider.file, token);
  if (found !== null) addTo(search, namedKey(found, names), provider);
  if (index < 0 || provider.home === null) return;
  const key = functionKey(provider.file, provider.home.id);
  search.helpers.set(key, [...(search.helpers.get(key) ?? []), { provider, token: index, names }]);
}

function parameterIndex(home: FunctionFact | null, e: Expression): number {
  return e.kind === 'name' && home !== null
    ? home.parameters.findIndex(({ binding }) => binding.kind === 'name' && binding.name === e.name)
    : -1;
}

/** Records the bindings that a call of a helper makes, with the arguments of this call site. */
function recordHelperCall(search: Search, file: string, home: FunctionFact | null, e: Expression): void {
  const name = e.kind === 'call' ? dotted(e.callee) : null;
  const symbol = name === null ? null : search.program.lookup(file, name);
  if (e.kind !== 'call' || symbol?.kind !== 'function') return;
  for (const { provider, token, names } of search.helpers.get(functionKey(symbol.file, symbol.id)) ?? []) {
    const key = e.args[token] === undefined ? null : tokenKey(search.program, file, e.args[token]);
    const index = 'kind' in provider.of ? parameterIndex(provider.home, provider.of) : -1;
    const of = e.args[index];
    if (key !== null)
      addTo(search, namedKey(key, names), of === undefined ? provider : { ...provider, file, home, of });
  }
}

function addTo({ providers }: Search, key: string, provider: Provider): void {
  const list = providers.get(key);
  if (list === undefined) providers.set(key, [provider]);
  else list.push(provider);
}
