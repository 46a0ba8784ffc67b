/** Resolves the values that dependency injection provides. Tokens are looked up by `tokenKey`; a string token's key starts with `"`. */
import type { ExternalName } from '../../../adapters/adapter.js';
import type { ContainerMatcher } from '../../../adapters/wiring.js';
import type { DecoratorFact, Expression, FunctionFact, TypeFact } from '../../../ir/facts.js';
import { commonFolders } from '../../../ir/modules.js';
import { dotted } from '../../../ir/visit.js';
import { alternatives, externalOf, union, UNKNOWN, type Value } from '../../domain/values.js';
import { valueAt } from '../../interpreter/allocation-sites.js';
import { handleType } from '../../interpreter/ambient-handles.js';
import type { Call } from '../../interpreter/calls.js';
import { externalBase } from '../../interpreter/class-hierarchy.js';
import { evaluate } from '../../interpreter/evaluate.js';
import { instancesOf } from '../../interpreter/instances.js';
import { moduleFrame, valueOfSymbol } from '../../interpreter/modules.js';
import { homeOf, type InterpreterState } from '../../interpreter/state.js';
import { summarizeFunction } from '../../interpreter/summaries.js';
import { externalType, typeValue } from '../../interpreter/typing.js';
import { functionKey } from '../../symbols/keys.js';
import { symbolKey, type ClassRef, type Program, type Symbol } from '../../symbols/program.js';
import { constantText, tokenKey, unwrapped } from '../../symbols/tokens.js';
import { namedKey, qualifiersIn } from './containers.js';
import { injectionState, type Provider } from './state.js';

/** A request to a container: the token, qualifiers that select among its bindings (`names`), and whether it wants a list of all. */
interface Lookup {
  readonly token: Expression | null;
  readonly names: readonly string[];
  readonly isAll: boolean;
}

type Evaluate = (file: string, expression: Expression) => Value;

/** Returns the value injected into a parameter or field: `@Inject(ORDERS) orders: OrderStore`. */
export function injectedValue(
  state: InterpreterState,
  file: string,
  type: TypeFact | null,
  decorators: readonly DecoratorFact[],
  inFile: Evaluate,
): Value {
  const asked: { token: Expression | null; names: string[]; isAll: boolean } = { token: null, names: [], isAll: false };
  let fallbackType: ExternalName | undefined;
  // `@InjectRepository(Order)` also names a class, but does not inject an instance of it.
  let isForClass = false;
  for (const decorator of decorators) {
    const symbol = resolveDecorator(state.program, file, decorator.name);
    if (symbol?.kind !== 'external') continue;
    const name = symbolKey(symbol);
    const fixedType = state.catalog.injected(name);
    if (fixedType !== undefined)
      return externalOf(handleType(state, fixedType), fixedType.ambient ? { transaction: { kind: 'ambient' } } : {});
    fallbackType ??= state.catalog.injects(name);
    const asks = state.catalog.injector(name);
    // `which` is a qualifier such as `@named('cold')`; `one` and `all` give the token.
    if (asks === 'which') asked.names.push(...qualifiersIn(state.program, file, decorator.args));
    else if (asks !== undefined) {
      asked.token = decorator.args[0] ?? null;
      asked.isAll = asks === 'all';
      isForClass = symbol.name.toLowerCase() === 'inject';
    }
  }
  const found = resolveLookup(state, file, type, asked, inFile);
  if (found.kind !== 'unknown') return found;
  if (asked.token !== null) fallbackType ??= state.catalog.injects(tokenKey(state.program, file, asked.token) ?? '');
  if (fallbackType === undefined)
    return asked.token !== null && isForClass ? valueOfToken(state, file, asked.token) : found;
  return externalOf(
    fallbackType,
    asked.token === null ? {} : { token: constantText(state.program, file, asked.token) ?? dotted(asked.token) },
  );
}

/** Resolves a decorator, looking through a wrapper that forwards its arguments: `function FromPort(token) { return Inject(token); }`. */
function resolveDecorator(program: Program, file: string, name: string): Symbol | null {
  const symbol = program.lookup(file, name);
  if (symbol?.kind !== 'function') return symbol;
  const {
    body: [step],
    parameters,
  } = program.functionFact(symbol.file, symbol.id);
  const returned = step?.kind === 'return' ? step.value : null;
  if (returned?.kind !== 'call' || returned.args.length === 0) return symbol;
  const isHandedOn = returned.args.every(
    (arg, index) =>
      arg.kind === 'name' && parameters[index]?.binding.kind === 'name' && parameters[index].binding.name === arg.name,
  );
  return isHandedOn ? program.lookup(symbol.file, dotted(returned.callee) ?? '') : symbol;
}

/** Returns the value bound to a token, or else the declared type's value. A declared library type wins, unless the bound value extends it. */
function resolveLookup(
  state: InterpreterState,
  file: string,
  type: TypeFact | null,
  { token, names, isAll }: Lookup,
  inFile: Evaluate,
): Value {
  const declared = typeValue(state, file, type);
  const key = token === null ? classToken(state, file, type) : tokenKey(state.program, file, token);
  if (key !== null && isAll) return listOf(boundValues(state, file, namedKey(key, names), inFile, 0), declared);
  const bound = key === null ? UNKNOWN : boundValue(state, file, namedKey(key, names), inFile);
  if (
    bound.kind === 'array' &&
    declared.kind === 'array' &&
    bound.items.length > 0 &&
    bound.items.every(({ kind }) => kind === 'unknown')
  )
    return declared;
  if (bound.kind !== 'unknown' && !alternatives(declared).some((value) => value.kind === 'external')) return bound;
  if (bound.kind !== 'unknown' && alternatives(bound).every((value) => extendsDeclared(state, value, declared)))
    return bound;
  const text = token === null ? null : (constantText(state.program, file, token) ?? dotted(token));
  const withToken = alternatives(declared).map((value): Value =>
    value.kind === 'external' ? { ...value, token: text } : value,
  );
  const result = union(...withToken);
  return result.kind === 'unknown' ? bound : result;
}

/** Returns the result of a lookup such as `container.get(TYPES.Orders)`, or null for any other call. */
export function callContainer(state: InterpreterState, file: string, type: string, call: Call): Value | null {
  const container = state.catalog.container(type);
  const gives = container?.gives[call.method as string];
  const [token, name] = call.fact.args;
  const [given = UNKNOWN] = call.args;
  if (container === undefined || gives === undefined || token === undefined) return null;
  // This kind of method instantiates its argument instead of looking up a token.
  if (gives === 'made') return instantiate(state, { container: { matcher: container, receiver: null } }, given);
  const [of] = call.fact.typeArgs;
  const inFile: Evaluate = (at, expression) => evaluate(state, moduleFrame(state, at), expression);
  const asked = {
    token,
    names: gives === 'named' && name !== undefined ? qualifiersIn(state.program, file, call.fact.args.slice(1)) : [],
    isAll: gives === 'all',
  };
  const found = resolveLookup(state, file, of ?? null, asked, inFile);
  if (found.kind !== 'unknown') return found;
  if (given.kind === 'class') return instancesOf(state, { kind: 'class', ...given.ref });
  const held = container.holds === undefined ? undefined : builtInType(container.holds, given);
  return held === undefined ? found : externalOf(held);
}

/** Returns the type of the framework's built-in binding for a token. */
function builtInType(holds: NonNullable<ContainerMatcher['holds']>, token: Value): ExternalName | undefined {
  const name = token.kind === 'string' ? token.value : token.kind === 'symbol' ? token.name : '';
  return Object.hasOwn(holds, name) ? holds[name] : undefined;
}

/** Returns the arguments that a container injects, by parameter name or by the provider's tokens. Null if it injects none. */
export function resolveInjectedArguments(
  state: InterpreterState,
  file: string,
  fact: FunctionFact,
): readonly Value[] | null {
  const injected = injectionState(state).injected.get(functionKey(file, fact.id));
  if (injected === undefined) return factoryArguments(state, file, fact);
  // Awilix passes one object with all services, the "cradle", or in classic mode one service for each parameter name.
  const cradle = externalOf(injected.matcher.byName?.cradle as string);
  return fact.parameters.map(({ binding, type }, index) => {
    const isNamed =
      injected.isClassic && binding.kind === 'name' && injectionState(state).providers.has(`"${binding.name}`);
    if (isNamed) return resolveCradleProperty(state, file, binding.name);
    return index === 0 && !(injected.isClassic && isService(state, file, type))
      ? { ...cradle, extra: unregistered(state, file, type) }
      : UNKNOWN;
  });
}

/** Resolves a factory's `inject` tokens for the parameters whose types name no service. Null if it is not a factory. */
function factoryArguments(
  state: InterpreterState,
  file: string,
  { id, parameters }: FunctionFact,
): readonly Value[] | null {
  const providers = injectionState(state).factories.get(functionKey(file, id));
  if (providers === undefined) return null;
  const length =
    parameters.at(-1)?.rest === true ? Math.max(...providers.map(({ tokens }) => tokens.length)) : parameters.length;
  return Array.from({ length }, (_, index) =>
    state.variables.getOrInsertComputed(`${functionKey(file, id)}:inject:${index}`, (key) => {
      state.variables.set(key, UNKNOWN); // a cycle ends here
      if (isService(state, file, parameters[index]?.type ?? null)) return UNKNOWN;
      return union(
        ...providers.map(({ file: at, tokens }) =>
          tokens.slice(0, index).some(({ kind }) => kind === 'spread')
            ? UNKNOWN
            : valueOfToken(state, at, tokens[index]),
        ),
      );
    }),
  );
}

/** Returns the value bound to a token, or else an instance if the token is a class. */
function valueOfToken(state: InterpreterState, file: string, token: Expression | undefined): Value {
  if (token === undefined) return UNKNOWN;
  const provided = union(...providedUnder(state, file, tokenKey(state.program, file, token) ?? ''));
  const symbol =
    provided.kind === 'unknown'
      ? state.program.lookup(file, dotted(unwrapped(state.program, file, token)) ?? '')
      : null;
  // Other packages export tokens that are no types: `@Inject(REQUEST)`.
  if (symbol?.kind === 'external' && (state.catalog.isStore(symbol.module) || state.catalog.isBroker(symbol.module)))
    return externalType(state, symbol.module, symbol.name);
  return symbol?.kind === 'class' ? instancesOf(state, symbol) : provided;
}

/** Whether a declared type is a single service rather than a cradle of services. The bindings of a custom container may be unknown. */
function isService(state: InterpreterState, file: string, type: TypeFact | null): boolean {
  return alternatives(typeValue(state, file, type)).some(({ kind }) => kind === 'instance' || kind === 'external');
}

/** Returns the fields of a cradle's declared type that have no known binding. A project may register them through its own builder. */
function unregistered(state: InterpreterState, file: string, type: TypeFact | null): ReadonlyMap<string, Value> | null {
  const declared = typeValue(state, file, type);
  const unbound =
    declared.kind === 'object'
      ? [...declared.fields].filter(([name]) => !injectionState(state).providers.has(`"${name}`))
      : [];
  return unbound.length === 0 ? null : new Map(unbound);
}

/** Returns the value registered under a name. */
export function resolveCradleProperty(state: InterpreterState, file: string, name: string): Value {
  return boundValue(state, file, `"${name}`, (at, expression) => evaluate(state, moduleFrame(state, at), expression));
}

function classToken(state: InterpreterState, file: string, type: TypeFact | null): string | null {
  const symbol = type?.kind === 'reference' ? state.program.lookup(file, type.name) : null;
  return symbol?.kind === 'class' || symbol?.kind === 'external' ? symbolKey(symbol) : null;
}

/** Whether a value extends the declared library type, by subclassing, `{ provide: EventBus, useClass: KafkaEventBus }`, or by added methods, `repository.extend({ … })`. */
function extendsDeclared(state: InterpreterState, value: Value, declared: Value): boolean {
  const base =
    value.kind === 'instance'
      ? externalBase(state, value.ref)
      : value.kind === 'external' && (value.extra?.size ?? 0) > 0
        ? value
        : null;
  return (
    base !== null &&
    alternatives(declared).some(
      (each) => each.kind === 'external' && each.module === base.module && each.type === base.type,
    )
  );
}

/** Maximum length of a chain of token aliases. */
const MAX_ALIAS_DEPTH = 4;

function listOf(values: readonly Bound[], declared: Value): Value {
  return values.length === 0 ? declared : { kind: 'array', items: values.map(({ value }) => value) };
}

interface Bound {
  readonly provider: Provider;
  readonly value: Value;
}

/** Returns the value bound to a token. With several container bindings it is a guess, since the choice is made at run time. */
function boundValue(state: InterpreterState, file: string, key: string, inFile: Evaluate, depth = 0): Value {
  const bound = boundValues(state, file, key, inFile, depth);
  const values = bound.map(({ value }) => value);
  if (bound.length < 2 || bound.every(({ provider }) => provider.container === null)) return union(...values);
  return values.some(({ kind }) => kind === 'unknown') ? UNKNOWN : markAsGuess(union(...values));
}

/** Options by which a tag defines its own service: `extends Effect.Service<Orders>()('Orders', { effect: makeOrders })`. */
const SERVICE_OPTIONS = new Set(['effect', 'scoped', 'succeed', 'sync']);

/** Returns the service for a tag of the Effect library, `yield* Orders`, from a layer or from its type, `extends Context.Tag('Orders')<Orders, OrdersShape>()`. Null if the class is not a tag. */
export function taggedService(state: InterpreterState, file: string, ref: ClassRef): Value | null {
  const provided = union(...providedUnder(state, file, symbolKey({ kind: 'class', ...ref })));
  const { base } = state.program.classFact(ref);
  if (base?.kind !== 'call') return provided.kind === 'unknown' ? null : provided;
  const option = base.args
    .flatMap((arg) => (arg.kind === 'object' ? arg.properties : []))
    .find(({ name }) => name !== null && SERVICE_OPTIONS.has(name));
  if (option !== undefined) {
    const made = valueAt(state, ref.file, null, option.value);
    return made.kind === 'function' ? factoryValue(state, undefined, made) : made;
  }
  const shape = base.typeArgs[1] ?? (base.callee.kind === 'call' ? base.callee.typeArgs[1] : undefined) ?? null;
  // The provider that was found may not be the real implementation, but a stub for a preview, say.
  return shape === null && provided.kind === 'unknown' ? null : union(provided, typeValue(state, ref.file, shape));
}

/** Returns the values bound to a token, as seen from a file. */
export function providedUnder(state: InterpreterState, file: string, token: string): readonly Value[] {
  return !injectionState(state).providers.has(token)
    ? []
    : alternatives(
        boundValue(state, file, token, (from, expression) => evaluate(state, moduleFrame(state, from), expression)),
      );
}

/** Evaluates the providers of a token. Only those nearest to the injecting file count, since services of a monorepo share token names. */
function boundValues(
  state: InterpreterState,
  file: string,
  key: string,
  inFile: Evaluate,
  depth: number,
): readonly Bound[] {
  const all = (injectionState(state).providers.get(key) ?? []).filter((provider) =>
    isBoundOnContainer(state, provider),
  );
  const nearest = Math.max(...all.map((provider) => commonFolders(provider.file, file)));
  return all
    .filter((provider) => commonFolders(provider.file, file) === nearest)
    .map((provider) => ({ provider, value: providedValue(state, provider, inFile, depth) }));
}

function markAsGuess(value: Value): Value {
  return value.kind === 'union'
    ? union(...value.of.map((each): Value => (each.kind === 'instance' ? { ...each, isGuess: true } : each)))
    : value;
}

const isContainerCache = new WeakMap<Provider, boolean>();

/** Whether the receiver of a binding call really is a container. */
function isBoundOnContainer(state: InterpreterState, provider: Provider): boolean {
  const { container } = provider;
  if (container === null || container.receiver === null) return true;
  const { of, file, home } = container.receiver;
  const known = isContainerCache.get(provider);
  if (known !== undefined) return known;
  isContainerCache.set(provider, false); // a cycle ends here
  const isContainer = alternatives(valueAt(state, file, home, of)).some(
    (value) => value.kind === 'external' && container.matcher.on.includes(`${value.module}:${value.type}`),
  );
  isContainerCache.set(provider, isContainer);
  return isContainer;
}

/** Evaluates one binding: `useValue`, `useFactory`, `useExisting` (an alias of another token) or `useClass`. */
function providedValue(state: InterpreterState, provider: Provider, inFile: Evaluate, depth: number): Value {
  const { file, use, of, home } = provider;
  if ('symbol' in of && of.symbol.kind === 'external' && use === 'value')
    return externalType(state, of.symbol.module, of.symbol.name);
  if ('symbol' in of)
    return of.symbol.kind === 'class'
      ? instancesOf(state, of.symbol)
      : instantiate(state, provider, valueOfSymbol(state, of.symbol));
  const evaluateBound = (): Value => (home === null ? inFile(file, of) : valueAt(state, file, home, of));
  if (use === 'value') return evaluateBound();
  if (use === 'factory') return factoryValue(state, provider.container?.matcher, evaluateBound());
  if (use === 'existing') {
    const target = tokenKey(state.program, file, of);
    if (target !== null && depth < MAX_ALIAS_DEPTH && injectionState(state).providers.has(target))
      return boundValue(state, file, target, inFile, depth + 1);
  }
  const name = dotted(of);
  const symbol = name === null ? null : state.program.lookup(file, name);
  if (symbol !== null && symbol.kind !== 'variable') return instancesOf(state, symbol);
  return instantiate(state, provider, evaluateBound());
}

/** Returns an instance of a class, or the result of a factory. */
function instantiate(state: InterpreterState, { container }: Pick<Provider, 'container'>, value: Value): Value {
  return value.kind === 'class'
    ? instancesOf(state, { kind: 'class', ...value.ref })
    : factoryValue(state, container?.matcher, value);
}

/** Returns a factory's result, from its declared return type or by interpreting its body. */
function factoryValue(state: InterpreterState, matcher: ContainerMatcher | undefined, value: Value): Value {
  if (value.kind !== 'function') return UNKNOWN;
  const fact = state.program.functionFact(value.file, value.id);
  const declared = typeValue(state, value.file, fact.returns);
  // If the return type is an object type, such as a port, the factory's body is more precise.
  if (declared.kind !== 'unknown' && declared.kind !== 'object') return declared;
  const args =
    resolveInjectedArguments(state, value.file, fact) ?? (matcher?.factories ?? []).map((name) => externalOf(name));
  const made = summarizeFunction(state, { value, args, home: homeOf(state, value.file, fact), isEntry: true }).value;
  return declared.kind === 'unknown' || made.kind === 'object' ? made : declared;
}
