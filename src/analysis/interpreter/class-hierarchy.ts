// Resolves base classes: the chain of project classes, and the library type at its top. `heir` always names the subclass.
import { oncePerObject } from '../../core/memo.js';
import type { ClassFact, Expression } from '../../ir/facts.js';
import { alternatives, UNKNOWN, type ExternalValue, type Value } from '../domain/values.js';
import type { ClassRef, Program, Symbol } from '../symbols/program.js';
import { valueAt } from './allocation-sites.js';
import { methodOf } from './members.js';
import { valueOfSymbol } from './modules.js';
import type { Frame, InterpreterState } from './state.js';
import { externalType, withTypeArgs } from './typing.js';
import { foreignBase } from './unknown-packages.js';

/** Returns the class and its bases in the project, nearest first. */
export function chainOf(state: InterpreterState, ref: ClassRef, depth = 0): readonly ClassRef[] {
  const { chain, made } = heritageOf(state, ref);
  if (made === null || depth === MOST_COMPUTED_BASES) return chain;
  // A package's mixin may return a project class: `extends mixin(Stored, [dated])`.
  const baseClass = alternatives(valueOfBase(state, made)).find((value) => value.kind === 'class');
  return baseClass?.kind === 'class' ? [...chain, ...chainOf(state, baseClass.ref, depth + 1)] : chain;
}

/** The most dynamically created base classes that are followed in one chain. */
const MOST_COMPUTED_BASES = 5;

interface Heritage {
  readonly chain: readonly ClassRef[];
  /** What the last class of the chain extends, if that is no project class: an import or a variable. */
  readonly topBase: Symbol | null;
  /** The last class's base expression, if it must be evaluated: `extends mongoose.model('Order', schema)`, or `extends Sequelize.Model` on a parameter. */
  readonly made: { readonly heir: ClassRef; readonly base: Expression } | null;
}

const heritageCache = oncePerObject<Program, Map<ClassFact, Heritage>>(() => new Map());

/** Returns the class, its project bases (nearest first) and what the last one extends. A mixin's argument counts as the mixin's base. */
function heritageOf({ program }: InterpreterState, ref: ClassRef): Heritage {
  const fact = program.classFact(ref);
  let heritage = heritageCache(program).get(fact);
  if (heritage === undefined) heritageCache(program).set(fact, (heritage = findHeritage(program, ref)));
  return heritage;
}

const LONGEST_CHAIN = 20;

/** Returns a class, then the PHP traits of the project that it uses, recursively. `outer` guards against cycles. */
function withTraits(program: Program, ref: ClassRef, outer: readonly ClassFact[] = []): ClassRef[] {
  const fact = program.classFact(ref);
  const traits = outer.includes(fact) ? [] : (fact.traits ?? []).map((trait) => program.classBehind(ref.file, trait));
  return [
    ref,
    ...traits.flatMap((trait) => (trait?.kind === 'class' ? withTraits(program, trait, [...outer, fact]) : [])),
  ];
}

function findHeritage(program: Program, ref: ClassRef): Heritage {
  const chain: ClassRef[] = withTraits(program, ref);
  // The class in whose `extends` clause the base is written; after a mixin, that is not the last of the chain.
  let heir = ref;
  let base = program.classFact(ref).base;
  for (let depth = 1; base !== null && depth < LONGEST_CHAIN; depth += 1) {
    const symbol = program.classBehind(heir.file, base);
    if (symbol?.kind !== 'class') return { chain, topBase: symbol, made: symbol === null ? { heir, base } : null };
    chain.push(...withTraits(program, symbol));
    const mixinArgument = program.givenToMixin(heir.file, base);
    base = mixinArgument ?? program.classFact(symbol).base;
    if (mixinArgument === null) heir = symbol;
  }
  return { chain, topBase: null, made: null };
}

/** Returns the library type that a class extends, at any depth: `class Orders extends Repository<Order>`. Null if there is none. */
export function externalBase(state: InterpreterState, ref: ClassRef): ExternalValue | null {
  const { chain, topBase: base, made } = heritageOf(state, ref);
  if (made !== null) return computedBaseType(state, ref, valueOfBase(state, made));
  if (base?.kind === 'variable' || base?.kind === 'interface' || base?.kind === 'alias')
    return computedBaseType(state, ref, valueOfSymbol(state, base));
  if (base?.kind !== 'external') return null;
  const last = chain.at(-1) as ClassRef;
  const type = withTypeArgs(
    state,
    last.file,
    externalType(state, ...foreignBase(state, base.module, base.name), entityOf(state, chain)),
    state.program.classFact(last).baseArgs,
  );
  return asEntity(state, { ...type, heir: ref }, ref);
}

/** True if neither a class nor its bases in the project extend anything else. */
export function hasOnlyOwnBases(state: InterpreterState, ref: ClassRef): boolean {
  const { chain, made } = heritageOf(state, ref);
  return made === null && state.program.classFact(chain.at(-1) ?? ref).base === null;
}

/** For an Active Record base type, sets this class as its entity. Other types are returned unchanged. */
function asEntity(state: InterpreterState, value: ExternalValue, ref: ClassRef): ExternalValue {
  return state.catalog.type(`${value.module}:${value.type}`)?.isEntity === true
    ? { ...value, target: state.program.classFact(ref).name, entity: ref }
    : value;
}

/** Returns the library type of a computed base: `const Model = mongoose.model('Order', schema); class Order extends Model`. An interface may share its name. */
function computedBaseType(state: InterpreterState, ref: ClassRef, value: Value): ExternalValue | null {
  const candidate = alternatives(value).find(
    (one) => one.kind === 'external' || one.kind === 'symbol' || one.kind === 'class',
  );
  if (candidate === undefined) return null;
  // `compose(withViews, withSearch)(BaseModel)`
  const inner = candidate.kind === 'class' && candidate.ref !== ref ? externalBase(state, candidate.ref) : null;
  if (candidate.kind === 'class') return inner === null ? null : { ...asEntity(state, inner, ref), heir: ref };
  const base = candidate.kind === 'symbol' ? externalType(state, candidate.module, candidate.name) : candidate;
  return { ...asEntity(state, base, ref), heir: ref };
}

/** Returns the value of the `extends` expression, memoized. */
function valueOfBase(state: InterpreterState, { heir: { file, id }, base }: NonNullable<Heritage['made']>): Value {
  const key = `${file}#extends:${base.start}`;
  const known = state.variables.get(key);
  if (known !== undefined) return known;
  state.variables.set(key, UNKNOWN); // a cycle ends here
  const { functions, classes } = state.program.facts(file);
  const { start, end } = classes[id] as ClassFact;
  const home = functions.findLast((fact) => fact.start < start && fact.end >= end) ?? null;
  const value = valueAt(state, file, home, base);
  state.variables.set(key, value);
  return value;
}

/** Returns the entity in the base's type argument, through generic classes too: `Orders extends Store<Order>`, `Store<T> extends Repository<T>`. */
function entityOf(state: InterpreterState, chain: readonly ClassRef[]): string | null {
  let index = 0;
  for (const ref of chain.toReversed()) {
    const { baseArgs, typeParameters } = state.program.classFact(ref);
    const name = baseArgs[index]?.name ?? null;
    if (name === null || !typeParameters.includes(name)) return name;
    index = typeParameters.indexOf(name);
  }
  return null;
}

/** Returns the library base class that handles `super.method()`, in the transaction of `this`. Null if a project base defines the method. */
export function externalSuper(state: InterpreterState, frame: Frame, method: string): ExternalValue | null {
  if (frame.classRef === null) return null;
  const parent = state.program.baseOf(frame.classRef);
  if (parent?.kind === 'class' && methodOf(state, parent, method) !== null) return null;
  const base = externalBase(state, frame.self.kind === 'instance' ? frame.self.ref : frame.classRef);
  return base === null || frame.self.kind !== 'instance' ? base : { ...base, transaction: frame.self.transaction };
}
