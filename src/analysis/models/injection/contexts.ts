/** Models the request context that a project builds for a framework's handlers: `new ApolloServer({ context: () => ({ db }) })`. */
import type { ExternalName } from '../../../adapters/adapter.js';
import type { Catalog } from '../../../adapters/catalog.js';
import type { ContextMatcher } from '../../../adapters/wiring.js';
import type { Expression, FileFacts, FunctionFact, TypeFact } from '../../../ir/facts.js';
import { dotted, visitExpression, visitSteps } from '../../../ir/visit.js';
import { alternatives, externalOf, union, UNKNOWN, type Value } from '../../domain/values.js';
import { valueAt } from '../../interpreter/allocation-sites.js';
import { writtenAt } from '../../interpreter/arguments.js';
import { memberValue } from '../../interpreter/members.js';
import { moduleFrame } from '../../interpreter/modules.js';
import { homeOf, type InterpreterState } from '../../interpreter/state.js';
import { summarizeFunction } from '../../interpreter/summaries.js';
import { typeValue } from '../../interpreter/typing.js';
import { functionKey } from '../../symbols/keys.js';
import { symbolKey, type Program } from '../../symbols/program.js';
import { variableValue } from '../../symbols/tokens.js';
import { resolveCradleProperty } from './injection.js';
import { injectionState } from './state.js';

/** A place where the project creates the context that a framework passes to handlers. */
interface ContextDefinition {
  readonly file: string;
  readonly home: FunctionFact | null;
  /** The context object, its factory, or a type argument that describes it. */
  readonly of: Expression | { readonly type: TypeFact };
  /** The one property of the context that is defined here, or null for the whole context. */
  readonly member: string | null;
}

/** Context definitions by type, and the argument types of resolvers by function key (null for plain data). */
export interface Contexts {
  readonly made: ReadonlyMap<string, readonly ContextDefinition[]>;
  readonly resolverTypes: ReadonlyMap<string, readonly (ExternalName | null)[]>;
}

type CallLike = Extract<Expression, { kind: 'call' | 'new' }>;

/** How many functions a context may be wrapped in: `createContext: () => makeContext(kafka)`. */
const MAX_DEPTH = 3;

/** Finds context definitions and resolver objects. There are none if the project imports none of the packages. */
export function findContexts(program: Program, catalog: Catalog): Contexts {
  const made = new Map<string, ContextDefinition[]>();
  const given = new Map<string, readonly (ExternalName | null)[]>();
  const imported = program.importedModules();
  const matchers = catalog.contexts.filter(({ packages }) => packages.some((name) => imported.has(name)));
  const note =
    (facts: FileFacts, home: FunctionFact | null) =>
    (e: Expression): void => {
      for (const matcher of matchers) {
        const found = e.kind === 'call' || e.kind === 'new' ? findDefinitions(program, facts.file, matcher, e) : [];
        if (found.length > 0)
          made.set(matcher.type, [
            ...(made.get(matcher.type) ?? []),
            ...found.map((one) => ({ file: facts.file, home, ...one })),
          ]);
        if (e.kind === 'object' && matcher.resolvers !== undefined)
          noteResolvers(program, facts.file, matcher.resolvers, e, given);
      }
    };
  if (matchers.length === 0) return { made, resolverTypes: given };
  for (const facts of program.files.values()) {
    visitSteps(facts.top, note(facts, null));
    for (const fact of facts.functions) visitSteps(fact.body, note(facts, fact));
    const values = facts.classes.flatMap(({ fields }) => fields.flatMap(({ value }) => value ?? []));
    for (const value of values) visitExpression(value, note(facts, null));
  }
  // If no definition of a context was found, its declared type is more precise.
  for (const [fn, gives] of given)
    given.set(
      fn,
      gives.map((name) => (name !== null && made.has(name) ? name : null)),
    );
  return { made, resolverTypes: given };
}

/** Returns the context definitions among a call's arguments, including the properties that a middleware adds: `next({ ctx: { user } })`. */
function findDefinitions(
  program: Program,
  file: string,
  { made, passedBy }: ContextMatcher,
  e: CallLike,
): readonly Pick<ContextDefinition, 'of' | 'member'>[] {
  // A plug-in is called when it is registered: `app.register(mercurius, { context })`.
  const name = dotted(e.callee.kind === 'member' && e.callee.name === 'register' ? (e.args[0] ?? e.callee) : e.callee);
  const passed =
    passedBy !== undefined &&
    (e.callee.kind === 'name' || e.callee.kind === 'member') &&
    e.callee.name === passedBy.call
      ? writtenAt(e.args, passedBy.at)
      : null;
  const symbol = name === null ? null : program.lookup(file, name);
  const callee = symbol?.kind === 'external' ? symbolKey(symbol) : null;
  const found =
    callee === null
      ? []
      : made
          .filter(({ by }) => by.some((one) => one === callee))
          .flatMap(({ from, member = null }): Pick<ContextDefinition, 'of' | 'member'>[] => {
            const of =
              from === 'type'
                ? e.typeArgs[0] === undefined
                  ? null
                  : { type: e.typeArgs[0] }
                : writtenAt(e.args, from);
            return of === null ? [] : [{ of, member }];
          });
  return passed === null ? found : [...found, { of: passed, member: null }];
}

/** Records the argument types of GraphQL resolvers: `{ Mutation: { place(parent, args, context) {…}, cancel } }`. */
function noteResolvers(
  program: Program,
  file: string,
  { roots, gives }: NonNullable<ContextMatcher['resolvers']>,
  e: Extract<Expression, { kind: 'object' }>,
  given: Map<string, readonly (ExternalName | null)[]>,
): void {
  for (const { name, value } of e.properties) {
    if (name === null || !roots.includes(name)) continue;
    for (const fn of functionsIn(program, file, value, 0)) given.set(fn, gives);
  }
}

/** Returns the keys of the functions in an expression, looking into objects, variables and modules: `const Mutation = require('./mutations')`. */
export function functionsIn(program: Program, file: string, e: Expression, depth: number): readonly string[] {
  if (depth > MAX_DEPTH) return [];
  if (e.kind === 'function') return [functionKey(file, e.id)];
  if (e.kind === 'object')
    return e.properties.flatMap(({ value }) =>
      functionsIn(program, file, value.kind === 'spread' ? value.of : value, depth + 1),
    );
  const name = dotted(e);
  const symbol = name === null ? null : program.lookup(file, name);
  if (symbol?.kind === 'function') return [functionKey(symbol.file, symbol.id)];
  if (symbol?.kind === 'namespace') {
    return program.facts(symbol.file).exports.flatMap((entry) => {
      const exported = program.exportOf(symbol.file, entry.name);
      return exported?.kind === 'function' ? [functionKey(exported.file, exported.id)] : [];
    });
  }
  const declaration = symbol?.kind === 'variable' ? variableValue(program, symbol.file, symbol.name) : null;
  return declaration === null || symbol?.kind !== 'variable'
    ? []
    : functionsIn(program, symbol.file, declaration, depth + 1);
}

const definitionValues = new WeakMap<InterpreterState, Map<ContextDefinition, Value>>();

/** Returns a property of a request context or of a cradle (Awilix's object of all services). Null if the type is neither. */
export function injectedMember(state: InterpreterState, file: string, type: string, name: string): Value | null {
  if (state.catalog.isCradle(type)) return resolveCradleProperty(state, file, name);
  return injectionState(state).contexts.has(type) ? contextMember(state, type, name) : null;
}

/** Returns a property, merged over all definitions of the context. A forwarded context, `next({ ctx })`, has only its added properties: `{ ...ctx, user }`. */
function contextMember(state: InterpreterState, type: string, name: string): Value {
  return union(
    UNKNOWN,
    ...(injectionState(state).contexts.get(type) ?? []).flatMap((made) => {
      if (made.member !== null && made.member !== name) return [];
      const value = evaluateDefinition(state, made);
      if (made.member !== null) return [value];
      return alternatives(value).map((each) =>
        each.kind === 'external' && `${each.module}:${each.type}` === type
          ? (each.extra?.get(name) ?? UNKNOWN)
          : memberValue(state, moduleFrame(state, made.file), each, name),
      );
    }),
  );
}

function evaluateDefinition(state: InterpreterState, made: ContextDefinition): Value {
  const values = definitionValues.getOrInsertComputed(state, () => new Map<ContextDefinition, Value>());
  const before = values.get(made);
  if (before !== undefined) return before;
  values.set(made, UNKNOWN); // a cycle ends here
  const { file, home, of } = made;
  const value = unwrapFactory(
    state,
    'kind' in of ? valueAt(state, file, home, of) : typeValue(state, file, of.type),
    0,
  );
  values.set(made, value);
  return value;
}

/** Calls a context factory, and any function that it returns, to get the context. */
function unwrapFactory(state: InterpreterState, value: Value, depth: number): Value {
  if (depth > MAX_DEPTH) return UNKNOWN;
  return union(
    ...alternatives(value).map((each): Value => {
      if (each.kind !== 'function') return each;
      const fact = state.program.functionFact(each.file, each.id);
      return unwrapFactory(
        state,
        summarizeFunction(state, { value: each, args: [], home: homeOf(state, each.file, fact), isEntry: true }).value,
        depth + 1,
      );
    }),
  );
}

/** Converts a framework's argument types to abstract values. */
export function toArgumentValues(gives: readonly (ExternalName | null)[]): readonly Value[] {
  return gives.map((name) => (name === null ? UNKNOWN : externalOf(name)));
}
