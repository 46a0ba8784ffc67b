// A backward slice over the facts: what the value of an expression is made from. It ignores the order of statements and
// block scopes, so it errs towards too many origins.
import { oncePerObject } from '../../core/memo.js';
import type { Span } from '../../core/place.js';
import type { BindingFact, CallFact, Expression, FunctionFact } from '../../ir/facts.js';
import { allSteps, boundNames, expressionsBelow, partsOf } from '../../ir/visit.js';
import { isLoop } from '../interpreter/callbacks.js';
import type { Program } from '../symbols/program.js';
import { encloses, listExpressionsIn, listFunctionsAround, toSpan, type Located } from './site.js';

/** A local variable, a parameter or `this`, with the properties that are read from it. */
export interface Variable {
  /** Tells the variable from all others of the project. */
  readonly id: string;
  readonly path: readonly string[];
  /** The function that declares it. Not set for `this`. */
  readonly of?: Span;
  /** Set for a parameter whose value comes from a caller. */
  readonly parameter?: { readonly file: string; readonly of: FunctionFact; readonly index: number };
}

export interface Origins {
  readonly variables: readonly Variable[];
  /** Every expression that the slice has passed. */
  readonly expressions: readonly Located[];
}

/** Tells whether the slice ends at a call, whose receiver and arguments are then no origins. */
export type IsBoundary = (call: Located<CallFact>) => boolean;

const THIS = 'this';

/** Returns the origins of some expressions, within the functions around them. */
export function findOrigins(program: Program, roots: readonly Located[], isBoundary?: IsBoundary): Origins {
  const variables: Variable[] = [];
  const expressions: Located[] = [];
  const seen = new Set<Expression>();
  const visit = (file: string, fact: Expression, path: readonly string[] = []): void => {
    if (seen.has(fact)) return;
    seen.add(fact);
    expressions.push({ file, fact });
    if (fact.kind === 'member') visit(file, fact.object, [fact.name, ...path]);
    else if (fact.kind === 'cast') visit(file, fact.of, path);
    else if (fact.kind === 'this') variables.push({ id: THIS, path });
    else if (fact.kind === 'name') {
      const found = findVariable(program, { file, fact }, fact.name);
      if (found !== null) variables.push({ ...found.variable, path });
      for (const source of found?.sources ?? []) visit(file, source);
    } else if (fact.kind !== 'call' || isBoundary?.({ file, fact }) !== true)
      for (const part of listInputs(program, { file, fact })) visit(file, part);
  };
  for (const { file, fact } of roots) visit(file, fact);
  return { variables, expressions };
}

/** A call, and the function that it runs if that is known. */
type CallOnWay = Located<CallFact> & { readonly callee?: Span };

/** Returns the origins of some arguments of the last call, followed up through the parameters of the calls before it. */
export function findOriginsAlong(
  program: Program,
  calls: readonly CallOnWay[],
  { args, isBoundary }: { readonly args: readonly Located[]; readonly isBoundary?: IsBoundary },
): Origins {
  let origins = findOrigins(program, args, isBoundary);
  let open = origins.variables;
  for (const call of calls.slice(0, -1).reverse()) {
    const passed = open.filter((variable) => !isSameIn(call, variable));
    const outer = findOrigins(program, listPassed(call, passed), isBoundary);
    open = [...open.filter((variable) => isSameIn(call, variable)), ...outer.variables];
    origins = {
      variables: [...withoutFields(origins).variables, ...open],
      expressions: [...origins.expressions, ...outer.expressions],
    };
  }
  return origins;
}

export function listArguments({ file, fact }: Located<CallFact>): readonly Located[] {
  return fact.args.map((arg) => ({ file, fact: arg }));
}

/** Whether two slices read the same variable, or one a part of what the other reads. */
export function shareVariable(one: Origins, other: Origins): boolean {
  const isPrefix = (a: Variable, b: Variable): boolean => a.path.every((name, index) => b.path[index] === name);
  return one.variables.some((a) => other.variables.some((b) => a.id === b.id && (isPrefix(a, b) || isPrefix(b, a))));
}

/** Returns the origins without the fields of `this`, which are mostly services and settings. */
export function withoutFields(origins: Origins): Origins {
  return { ...origins, variables: origins.variables.filter(({ id }) => id !== THIS) };
}

/** Whether a callee's variable is its caller's too: `this` in a call on `this`, or one that a closure captures. */
function isSameIn({ file, fact, callee }: CallOnWay, { id, of, parameter }: Variable): boolean {
  if (id === THIS) return findReceiver(fact)?.kind === 'this';
  if (callee !== undefined && of !== undefined) return of.file !== callee.file || !encloses(callee, of);
  return parameter?.file === file && encloses(parameter.of, fact);
}

/** Returns what a call passes for the parameters and the `this` among its callee's origins. */
function listPassed({ file, fact }: Located<CallFact>, variables: readonly Variable[]): readonly Located[] {
  const indexes = new Set(variables.flatMap(({ parameter }) => parameter?.index ?? []));
  const isPositional =
    !fact.args.some(({ kind }) => kind === 'spread') &&
    !variables.some(({ parameter }) => parameter?.of.parameters[parameter.index]?.rest === true);
  const args = fact.args.filter((_, index) => !isPositional || indexes.has(index));
  const receiver = variables.some(({ id }) => id === THIS) ? findReceiver(fact) : null;
  return [...args, ...(receiver === null ? [] : [receiver])].map((e) => ({
    file,
    fact: e,
  }));
}

function findReceiver({ callee }: CallFact): Expression | null {
  return callee.kind === 'member' ? callee.object : null;
}

/** The expressions that a value is computed from. A method may read all of its receiver. */
function listInputs(program: Program, { file, fact }: Located): readonly Expression[] {
  if (fact.kind === 'call') return [findReceiver(fact) ?? fact.callee, ...fact.args];
  // The list has each expression before its parts, so `a.b` is met before `a`.
  return fact.kind === 'function' ? listExpressionsIn(program, toSpan({ file, fact })) : partsOf(fact);
}

interface Definition {
  readonly variable: Omit<Variable, 'path'>;
  readonly sources: readonly Expression[];
}

/** Returns the local variable or parameter that a name refers to, with all that may flow into it. Null for a module's. */
function findVariable(program: Program, use: Located, name: string): Definition | null {
  const { file } = use;
  let fn = innermost.getOrInsertComputed(use.fact, () => listFunctionsAround(program, toSpan(use))[0] ?? null);
  for (; fn !== null; fn = fn.parent === null ? null : program.functionFact(file, fn.parent)) {
    const own = fn;
    const found = definitions
      .getOrInsertComputed(own, () => new Map())
      .getOrInsertComputed(name, () => findDefinition(program, { file, fn: own }, name));
    if (found !== null) return found;
  }
  return null;
}

const innermost = new WeakMap<Expression, FunctionFact | null>();
const definitions = new WeakMap<FunctionFact, Map<string, Definition | null>>();
const stepsOf = oncePerObject(({ body }: FunctionFact) => allSteps(body));
const changesIn = new WeakMap<FunctionFact, readonly Expression[]>();

function findDefinition(
  program: Program,
  { file, fn }: { readonly file: string; readonly fn: FunctionFact },
  name: string,
): Definition | null {
  const binds = (binding: BindingFact | null): boolean => binding !== null && boundNames(binding).includes(name);
  const index = fn.parameters.findIndex(({ binding }) => binds(binding));
  const values = stepsOf(fn).flatMap((step) => {
    if (step.kind === 'declare' && binds(step.binding)) return [step.value];
    return step.kind === 'loop' && binds(step.binding) ? [step.over] : [];
  });
  if (index < 0 && values.length === 0) return null;
  const of = { file, start: fn.start, end: fn.end };
  const supplier = index < 0 ? null : findSupplier(program, file, fn);
  const parameter = index < 0 || supplier !== null ? {} : { parameter: { file, of: fn, index } };
  const changes = changesIn
    .getOrInsertComputed(fn, () => listExpressionsIn(program, of).filter((e) => e.kind === 'assign' || isAdding(e)))
    .flatMap((e) => listStoredIn(name, e));
  return {
    variable: { id: `${file}:${fn.id}:${name}`, of, ...parameter },
    sources: [...values, supplier, ...changes].filter((source) => source !== null),
  };
}

/** Returns the list or promise whose values a callback gets: `rows` in `rows.forEach(callback)`. */
function findSupplier(program: Program, file: string, { id, parent }: FunctionFact): Expression | null {
  for (const e of parent === null ? [] : expressionsBelow(program.functionFact(file, parent).body)) {
    if (e.kind !== 'call' || e.callee.kind !== 'member') continue;
    const isCallback = e.args.some((arg) => arg.kind === 'function' && arg.id === id);
    if (isCallback && (isLoop(e.callee.name) || e.callee.name === 'then')) return e.callee.object;
  }
  return null;
}

const ADDING_METHODS: ReadonlySet<string> = new Set(['push', 'unshift', 'add', 'set']);

/** Returns what an expression stores in a variable or in a part of it. */
function listStoredIn(name: string, e: Expression): readonly Expression[] {
  const isPartOf = (target: Expression): boolean =>
    target.kind === 'member' || target.kind === 'index'
      ? isPartOf(target.object)
      : target.kind === 'name' && target.name === name;
  if (e.kind === 'assign') return isPartOf(e.target) ? [e.value] : [];
  return isAdding(e) && isPartOf(e.callee) ? e.args : [];
}

function isAdding(e: Expression): e is CallFact {
  return e.kind === 'call' && e.callee.kind === 'member' && ADDING_METHODS.has(e.callee.name);
}
