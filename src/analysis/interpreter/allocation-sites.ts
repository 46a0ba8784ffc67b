// Infers the values of untyped parameters from the arguments at `new C(…)` and `f(…)` throughout the project.
import { oncePerObject } from '../../core/memo.js';
import type { Expression, FileFacts, FunctionFact, Step } from '../../ir/facts.js';
import { allSteps, dotted, visitExpression, visitSteps } from '../../ir/visit.js';
import { apart } from '../domain/lists.js';
import { alternatives, Names, plain, union, UNKNOWN, type Value } from '../domain/values.js';
import { functionKey } from '../symbols/keys.js';
import { symbolKey, type ClassRef, type Program, type Symbol } from '../symbols/program.js';
import { chainOf } from './class-hierarchy.js';
import { constructorParameter } from './constructor-fields.js';
import { evaluate } from './evaluate.js';
import { instanceOf } from './instances.js';
import { moduleFrame } from './modules.js';
import { bind } from './parameters.js';
import { functionRef, homeOf, type Frame, type InterpreterState } from './state.js';
import { runSteps } from './steps.js';
import { typeValue } from './typing.js';

/** A `new` expression or call site whose callee is resolved by name. */
interface Site {
  readonly file: string;
  /** The enclosing function; null at the top level of a module. */
  readonly home: FunctionFact | null;
  readonly args: readonly Expression[];
  /** `file:offset`. A class reference has the same string as its `madeAt` if the instance was allocated here. */
  readonly key: string;
}

/** Returns the unique key of an allocation site. */
export function siteKey(file: string, { start }: Expression): string {
  return `${file}:${start}`;
}

/** At most this many sites are evaluated. Further ones rarely add information. */
const MOST_SITES = 12;
/** How many levels of callers an argument is traced through. */
const MAX_DEPTH = 4;

/** How far the tracing of an argument has got. `depth` counts the levels of callers followed so far. */
interface Tracing {
  readonly depth: number;
  /** The subclass whose instance is asked about, if the traced argument is in one of its base classes. */
  readonly subclass: ClassRef | null;
}

/** Returns the union of the arguments for parameter `index` of the constructor of `ref`, for instances of `subclass` (which may be `ref` itself). */
export function inferConstructorArgument(
  state: InterpreterState,
  ref: ClassRef,
  index: number,
  subclass: ClassRef = ref,
): Value {
  // Most precise first: the instance's own `new`, then the subclass's sites, then all sites of the class.
  const ownSites =
    subclass.madeAt === undefined ? [] : constructedAt(state.program, ref).filter(({ key }) => key === subclass.madeAt);
  if (ownSites.length > 0) return argumentsAt(state, ownSites, index, { depth: 0, subclass: null });
  const viaSubclass = argumentsAt(state, superCallSites(state, ref, subclass), index, { depth: 0, subclass });
  return viaSubclass.kind === 'unknown'
    ? argumentsAt(state, constructedAt(state.program, ref), index, { depth: 0, subclass: null })
    : viaSubclass;
}

/** Returns the sites that pass arguments from `subclass` to the base constructor: an intermediate `super('order.placed')`, or else `new Subclass(…)`. */
function superCallSites(state: InterpreterState, ref: ClassRef, subclass: ClassRef): readonly Site[] {
  const chain = chainOf(state, subclass);
  const at = chain.findIndex(({ file, id }) => file === ref.file && id === ref.id);
  const intermediate = chain
    .slice(0, Math.max(at, 0))
    .findLast((cls) => state.program.classFact(cls).constructorId !== null);
  if (intermediate !== undefined) return sitesIn(state.program).get(superOf(intermediate)) ?? [];
  return at > 0 ? constructedAt(state.program, subclass) : [];
}

/** True if some `new` omits this constructor argument, so that its default value applies. */
export function isArgumentOmitted(state: InterpreterState, ref: ClassRef, index: number): boolean {
  return constructedAt(state.program, ref).some(
    ({ args }) => args.length <= index && !args.some(({ kind }) => kind === 'spread'),
  );
}

/** True if some `new` may pass this constructor argument. */
export function isArgumentPassed(state: InterpreterState, ref: ClassRef, index: number): boolean {
  return constructedAt(state.program, ref).some(
    ({ args }) => args.length > index || args.some(({ kind }) => kind === 'spread'),
  );
}

/** Returns every allocation site of a class or its subclasses. */
export function allocationSitesOf(
  program: Program,
  ref: ClassRef,
): readonly { readonly file: string; readonly start: number }[] {
  return program
    .concreteClasses({ kind: 'class', ...ref })
    .flatMap((cls) => sitesIn(program).get(symbolKey({ kind: 'class', ...cls })) ?? [])
    .map(({ file, key }) => ({ file, start: Number(key.slice(key.lastIndexOf(':') + 1)) }));
}

/** True if the class is instantiated directly, or a subclass calls its constructor. */
export function isInstantiated(program: Program, ref: ClassRef): boolean {
  return sitesIn(program).has(symbolKey({ kind: 'class', ...ref }));
}

/** True if the class has more than one allocation site. */
export function hasSeveralAllocationSites(program: Program, ref: ClassRef): boolean {
  return constructedAt(program, ref).length > 1;
}

const constructed = new WeakMap<Program, Map<string, readonly Site[]>>();

/** Returns the allocation sites of a class and of its subclasses without a constructor. Memoized, since there may be thousands. */
function constructedAt(program: Program, ref: ClassRef): readonly Site[] {
  const sites = constructed.getOrInsertComputed(program, () => new Map<string, readonly Site[]>());
  const key = symbolKey({ kind: 'class', ...ref });
  let found = sites.get(key);
  if (found === undefined) {
    const subclasses = program
      .concreteClasses({ kind: 'class', ...ref })
      .filter((cls) => program.classFact(cls).constructorId === null);
    const keys = new Set([key, ...subclasses.map((cls) => symbolKey({ kind: 'class', ...cls }))]);
    sites.set(key, (found = [...keys].flatMap((each) => sitesIn(program).get(each) ?? []).slice(0, MOST_SITES)));
  }
  return found;
}

/** Returns the union of the arguments at position `index` of these sites; unknown if all are unknown or `undefined`. */
function argumentsAt(state: InterpreterState, sites: readonly Site[], index: number, asked: Tracing): Value {
  const given = union(...sites.map((site) => plain(argumentAt(state, site, index, asked))));
  return alternatives(given).every(({ kind }) => kind === 'unknown' || kind === 'undefined') ? UNKNOWN : given;
}

function argumentAt(state: InterpreterState, { file, home, args }: Site, index: number, asked: Tracing): Value {
  const arg = args[index];
  return arg === undefined || args.slice(0, index + 1).some(({ kind }) => kind === 'spread')
    ? UNKNOWN
    : valueAt(state, file, home, arg, asked);
}

/** Evaluates an expression outside a run of its function, using only the definitions of the variables that it reads. */
export function valueAt(
  state: InterpreterState,
  file: string,
  home: FunctionFact | null,
  e: Expression,
  asked: Tracing = { depth: 0, subclass: null },
): Value {
  const key = `?${file}:${e.start}:${e.end}`;
  if (state.running.has(key)) return UNKNOWN;
  state.running.add(key);
  const value = apart(state.lists, () =>
    evaluate(state, home === null ? moduleFrame(state, file) : frameAt(state, file, home, { arg: e, asked }), e),
  );
  state.running.delete(key);
  return value.kind === 'undefined' ? UNKNOWN : value;
}

/** Builds a frame for a function, with the scopes of its enclosing functions, that binds only the variables on which `arg` depends. */
function frameAt(
  state: InterpreterState,
  file: string,
  fact: FunctionFact,
  { arg, asked }: { readonly arg: Expression; readonly asked: Tracing },
): Frame {
  const chain: FunctionFact[] = [fact];
  for (let parent = fact.parent; parent !== null && chain[0]?.classId === null; parent = chain[0]?.parent ?? null)
    chain.unshift(state.program.functionFact(file, parent));
  const needed = namesUsedBy(state, file, arg);
  const steps = chain.map(({ body }) => sliceFor(state, file, body, needed));
  const classId = chain[0]?.classId ?? null;
  let frame: Frame = {
    ...moduleFrame(state, file),
    classRef: classId === null ? null : { file, id: classId },
    self: classId === null ? UNKNOWN : instanceOf({ file, id: classId }),
  };
  chain.forEach((current, index) => {
    frame = {
      ...frame,
      ref: functionRef(state, file, current),
      home: homeOf(state, file, current),
      scope: {
        parent: index === 0 ? null : frame.scope,
        names: new Names(),
        definitions: new Map(),
        parameters: new Map(),
        isBoundary: true,
      },
    };
    bindNeededParameters(state, frame, current, { needed, asked });
    runSteps(state, frame, steps[index] ?? []);
  });
  return frame;
}

function bindNeededParameters(
  state: InterpreterState,
  frame: Frame,
  fact: FunctionFact,
  { needed, asked }: { readonly needed: ReadonlySet<string>; readonly asked: Tracing },
): void {
  fact.parameters.forEach((parameter, index) => {
    const { binding } = parameter;
    if (binding.kind === 'name' && !needed.has(binding.name)) return;
    bind(state, frame, binding, parameter.rest ? UNKNOWN : parameterOf(state, frame.file, fact, index, asked));
  });
}

/** Returns a parameter's value: what a framework passes, else its declared type, else the arguments at the call sites. */
function parameterOf(
  state: InterpreterState,
  file: string,
  fact: FunctionFact,
  index: number,
  { depth, subclass }: Tracing,
): Value {
  const parameter = fact.parameters[index];
  if (parameter === undefined) return UNKNOWN;
  const given = (state.model.injectArguments(state, file, fact) ?? state.handlers.get(functionKey(file, fact.id)))?.[
    index
  ];
  if (given !== undefined) return given;
  if (fact.classId !== null)
    return state.program.classFact({ file, id: fact.classId }).constructorId === fact.id
      ? constructorParameter(state, { file, id: fact.classId }, index, subclass ?? undefined)
      : typeValue(state, file, parameter.type);
  const declared = typeValue(state, file, parameter.type);
  return declared.kind !== 'unknown' || depth >= MAX_DEPTH
    ? declared
    : argumentsAt(
        state,
        (sitesIn(state.program).get(`function:${functionKey(file, fact.id)}`) ?? []).slice(0, MOST_SITES),
        index,
        { depth: depth + 1, subclass: null },
      );
}

/** Returns the backward slice of `body` for the `needed` variables, and adds their dependencies to `needed`. */
function sliceFor(state: InterpreterState, file: string, body: readonly Step[], needed: Set<string>): readonly Step[] {
  const all = allSteps(body);
  const chosen = new Set<Step>();
  for (let before = -1; before < chosen.size;) {
    before = chosen.size;
    for (const step of all) {
      if (chosen.has(step) || !definesAny(step, needed)) continue;
      chosen.add(step);
      visitSteps([step], namesInto(state, file, needed));
    }
  }
  return all.filter((step) => chosen.has(step));
}

/** True if the step declares or assigns one of these variables, or assigns one of their properties. */
function definesAny(step: Step, names: ReadonlySet<string>): boolean {
  if (step.kind === 'declare')
    return step.binding.kind === 'name'
      ? names.has(step.binding.name)
      : step.binding.kind === 'object' &&
          step.binding.properties.some(({ binding }) => binding.kind === 'name' && names.has(binding.name));
  if (step.kind !== 'expression' || step.expression.kind !== 'assign') return false;
  let target: Expression = step.expression.target;
  while (target.kind === 'member') target = target.object;
  return target.kind === 'name' && names.has(target.name);
}

/** Returns the variable names that an expression uses, including those in its closures. */
function namesUsedBy(state: InterpreterState, file: string, e: Expression): Set<string> {
  const names = new Set<string>();
  visitExpression(e, namesInto(state, file, names));
  return names;
}

/** Returns a visitor that adds every variable name to `names`, also from inside closures. */
function namesInto(state: InterpreterState, file: string, names: Set<string>): (e: Expression) => void {
  const visit = (e: Expression): void => {
    if (e.kind === 'name') names.add(e.name);
    if (e.kind === 'function') visitSteps(state.program.functionFact(file, e.id).body, visit);
  };
  return visit;
}

const sitesIn = oncePerObject(indexSites);

/** Indexes all calls and `new` expressions by callee. A `super(…)` call is listed twice: under the base class, and under `superOf(cls)` for the class that makes it. */
function indexSites(program: Program): Map<string, Site[]> {
  const index = new Map<string, Site[]>();
  const note =
    (facts: FileFacts, home: FunctionFact | null) =>
    (e: Expression): void => {
      if (e.kind !== 'new' && e.kind !== 'call') return;
      const called = indexEntryOf(program, facts.file, home, e);
      if (called === null) return;
      const superKeys =
        e.callee.kind === 'super' && home?.classId != null ? [superOf({ file: facts.file, id: home.classId })] : [];
      for (const key of [called.key, ...superKeys]) {
        const list = index.get(key) ?? [];
        list.push({ file: facts.file, home, args: called.args, key: siteKey(facts.file, e) });
        index.set(key, list);
      }
    };
  for (const facts of program.files.values()) {
    visitSteps(facts.top, note(facts, null));
    for (const fact of facts.functions) visitSteps(fact.body, note(facts, fact));
    const fields = facts.classes.flatMap((cls) => cls.fields);
    for (const { value } of fields) if (value !== null) visitExpression(value, note(facts, null));
  }
  return index;
}

/** Returns the index key of the `super(…)` calls of a class. */
function superOf(cls: ClassRef): string {
  return `super:${symbolKey({ kind: 'class', ...cls })}`;
}

/** Returns the index key and arguments of a call or `new`, or null if the callee cannot be resolved by name. */
function indexEntryOf(
  program: Program,
  file: string,
  home: FunctionFact | null,
  { callee, args }: Extract<Expression, { kind: 'new' | 'call' }>,
): { readonly key: string; readonly args: readonly Expression[] } | null {
  if (callee.kind === 'super') {
    const base = home?.classId == null ? null : program.baseOf({ file, id: home.classId });
    return base?.kind === 'class' ? { key: symbolKey(base), args } : null;
  }
  // `Base.call(this, db)`
  if (callee.kind === 'member' && callee.name === 'call' && args[0]?.kind === 'this')
    return toIndexEntry(program, file, callee.object, args.slice(1));
  return toIndexEntry(program, file, callee, args); // a function that makes objects may be called without `new`
}

function toIndexEntry(
  program: Program,
  file: string,
  callee: Expression,
  args: readonly Expression[],
): { readonly key: string; readonly args: readonly Expression[] } | null {
  const symbol = symbolOf(program, file, callee);
  if (symbol?.kind === 'class') return { key: symbolKey(symbol), args };
  return symbol?.kind === 'function' ? { key: `function:${functionKey(symbol.file, symbol.id)}`, args } : null;
}

/** Resolves a callee such as `Order`, `lib.Order` or `require('./order')`; null for other expressions. */
function symbolOf(program: Program, file: string, e: Expression): Symbol | null {
  const name = dotted(e);
  if (name !== null) return program.lookup(file, name);
  const [specifier] = e.kind === 'call' ? e.args : [];
  return e.kind === 'call' && e.callee.kind === 'name' && e.callee.name === 'require' && specifier?.kind === 'string'
    ? program.moduleOf(file, specifier.value)
    : null;
}
