import type { FunctionRef } from '../../core/finding.js';
import { oncePerObject } from '../../core/memo.js';
import type { FunctionFact } from '../../ir/facts.js';
import { hasKind, kindsOfCall } from '../domain/effects.js';
import { shortened, valueKey } from '../domain/keys.js';
import { endRun, isVariant, keyAtStart, keyNow, repeat, startRun } from '../domain/lists.js';
import { either } from '../domain/strings.js';
import { Names, orElse, UNKNOWN, type FunctionValue, type Scope, type Value } from '../domain/values.js';
import { functionKey, spanKey, spanOf } from '../symbols/keys.js';
import type { ClassRef } from '../symbols/program.js';
import { runWrapped } from './aspects.js';
import { asyncContextKey } from './async-context.js';
import { outlivesEntry } from './budget.js';
import { selfOf } from './commonjs.js';
import { markCalled } from './completions.js';
import { costOf, widenArguments, withCost, type Cost } from './costly-functions.js';
import { genericResult } from './generics.js';
import { resolveLateType } from './late-binding.js';
import { tellHandlesApart } from './handle-parameters.js';
import { recordFailure } from './internal-errors.js';
import { bindParameter } from './parameters.js';
import { simplifyIdleBody } from './push-calls.js';
import { DEPTH_LIMIT, functionRef, homeOf, type Frame, type InterpreterState, type Summary } from './state.js';
import { runSteps } from './steps.js';
import { restoreTransactionFields } from './transaction-fields.js';
import { holdsHandle } from './transaction-handles.js';
import { typeArgumentValue, withReturnTypeArgs } from './type-arguments.js';
import { typeValue } from './typing.js';

const EMPTY_SUMMARY: Summary = { nodes: [], value: UNKNOWN, reads: false };

/** One function in one calling context. `home` is the named function that a closure's code counts as part of. */
export interface Run {
  readonly value: FunctionValue;
  readonly args: readonly Value[];
  readonly options?: Scope['options'];
  readonly home: FunctionRef;
  /** The function has no caller in the project: parameters get the values of their declared types, or are missing. */
  readonly isEntry?: boolean;
  /** A library calls the closure in place, so it counts as part of `home`. */
  readonly isInline?: boolean;
}

/** Returns the function's effect summary, memoized per calling context. A recursive call has no effects. */
export function summarizeFunction(state: InterpreterState, run: Run): Summary {
  const cost = costOf(state, state.program.functionFact(run.value.file, run.value.id));
  const { needsData } = cost;
  const args = run.isEntry === true ? run.args : widenArguments(state, cost, run.args);
  const shared = findOrMakeSummary(state, args === run.args ? run : { ...run, args }, cost);
  // Without its data, the function takes branches that this call may not.
  const summary = args !== run.args && cost.needsData !== needsData ? findOrMakeSummary(state, run, cost) : shared;
  if (run.value.scope !== null) results.set(run.value, summary.value);
  return summary;
}

const results = new WeakMap<FunctionValue, Value>();

/** Returns what a closure has given when it last ran; undefined if it has not. */
export function findLastResult(closure: FunctionValue): Value | undefined {
  return results.get(closure);
}

function findOrMakeSummary(state: InterpreterState, run: Run, cost: Cost): Summary {
  const { value, args } = run;
  const fact = state.program.functionFact(value.file, value.id);
  markCalled(value);
  const selfKey = value.self.kind === 'object' ? value.self.id : valueKey(value.self);
  const argKeys = args.map((arg) => valueKey(arg));
  const key = shortened(
    `${numberOf(fact)}${value.isBare === true ? '-' : ''}(${selfKey};${argKeys.join()})${run.isEntry === true ? '!' : ''}${run.options === undefined ? '' : [...run.options].join()}${asyncContextKey(state)}`,
  );
  const scopes = scopesIn([value, ...args]);
  // `memoKey` is the memo key. A closure's summary is valid until a captured variable changes. The next entry creates new closures.
  const memoKey = scopes.length === 0 ? key : `${key}~${scopes.map(versionOf).join()}`;
  const memory = scopes.every((scope) => outlivesEntry(state, scope)) ? state.summaries : state.closureSummaries;
  const known = findMemoized(state, memory, memoKey);
  if (known !== undefined) return known;
  // A closure that captures other functions is not a recursive call: `traced('save', () => traced('notify', notify))`.
  const capturedKey = value.scope === null ? '' : functionsSeenBy(value.scope);
  // Recursion through a callback ends when the key repeats. A self-call omits its closures: a new one each time would never repeat.
  const callbacksKey =
    state.caller !== null && isWithin(state, state.caller, value) ? '' : scopesIn(args).map(functionsSeenBy).join();
  const [current, nesting] = [
    `${key}~${capturedKey}~${callbacksKey}`,
    `${nestingKey(run, fact, { selfKey, argKeys })}~${capturedKey}`,
  ];
  const nested = state.nested.get(nesting) ?? 0;
  const isRecursive = state.running.has(current) || nested >= NESTING_LIMIT;
  const isOverLimit = state.depth >= DEPTH_LIMIT || state.budget <= 0;
  cost.isRecursive ||= nested > 0;
  if (!isRecursive && isOverLimit) {
    state.cuts += 1;
    state.cut.set(functionKey(run.home.file, run.home.span.start), run.home);
    state.unfollowed.add(spanKey(spanOf(value.file, fact)));
  }
  if (isRecursive && value.scope !== null) state.recursions += 1;
  if (isRecursive || isOverLimit) return { ...EMPTY_SUMMARY, value: declaredReturnValue(state, value.file, fact) };
  const { caller } = state;
  state.caller = value;
  state.running.add(current);
  state.nested.set(nesting, nested + 1);
  state.depth += 1;
  const { changes, handleUses, values } = state.asyncContext;
  const start = startRun(state.lists);
  const done = withCost(state, cost, () => runIsolated(state, run, fact));
  restoreTransactionFields(state, values);
  const lists = endRun(state.lists, start);
  const summary: Summary = {
    nodes: done.nodes,
    value: done.value,
    reads: done.reads,
    isCut: done.isCut,
    lists: lists ?? done.lists,
  };
  state.depth -= 1;
  if (nested === 0) state.nested.delete(nesting);
  else state.nested.set(nesting, nested);
  state.running.delete(current);
  state.caller = caller;
  if (state.asyncContext.handleUses !== handleUses && ownsTransaction(state, run, summary))
    state.asyncContext.handleUses = handleUses;
  // A run that changed the async context is not reused.
  if (state.asyncContext.changes === changes && state.asyncContext.handleUses === handleUses)
    memoize(state, memory, memoKey, summary);
  return summary;
}

/** Whether a run opens a transaction, and is neither given a handle nor returns one. */
function ownsTransaction(state: InterpreterState, { value, args }: Run, summary: Summary): boolean {
  const isShared = [value.self, ...args, summary.value].some((each) => holdsHandle(state, each));
  return value.scope === null && !isShared && hasKind(kindsOfCall(summary.nodes), 'transaction');
}

/** Runs a function; an internal error ends only this run. A stack overflow is left to the entry. */
function runIsolated(state: InterpreterState, run: Run, fact: FunctionFact): Summary {
  try {
    return runWrapped(state, run, fact) ?? runBody(state, run, fact);
  } catch (error) {
    if (error instanceof RangeError) throw error;
    return { ...EMPTY_SUMMARY, nodes: [recordFailure(state, functionRef(state, run.value.file, fact), error)] };
  }
}

/** Returns the value of the declared return type, which may refer to itself: `get oars(): Shed['oars']`. */
function declaredReturnValue(state: InterpreterState, file: string, { id, returns }: FunctionFact): Value {
  const key = `:${functionKey(file, id)}`;
  if (state.running.has(key)) return UNKNOWN;
  state.running.add(key);
  const value = typeValue(state, file, returns);
  state.running.delete(key);
  return value;
}

/** Whether a function is `outer` or is nested in it. */
function isWithin({ program }: InterpreterState, { file, id }: FunctionValue, outer: FunctionValue): boolean {
  if (file !== outer.file) return false;
  for (let at: number | null = id; at !== null; at = program.functionFact(file, at).parent)
    if (at === outer.id) return true;
  return false;
}

/** Returns a version key that changes whenever a variable in the scope chain does. */
function versionOf(scope: Scope): string {
  return scope.parent === null ? scope.names.mark : `${scope.names.mark}<${versionOf(scope.parent)}`;
}

const functionsSeen = new WeakMap<Scope, { readonly mark: string; readonly keys: string }>();

/** Returns a key that is equal for scopes whose variables hold the same functions. */
function functionsSeenBy(scope: Scope): string {
  const { mark } = scope.names;
  let known = functionsSeen.get(scope);
  if (known?.mark !== mark) {
    known = {
      mark,
      keys: shortened(
        [...scope.names.values()]
          .filter(({ kind }) => kind === 'function')
          .map((value) => valueKey(value))
          .join(),
      ),
    };
    functionsSeen.set(scope, known);
  }
  return scope.parent === null ? known.keys : `${known.keys}<${functionsSeenBy(scope.parent)}`;
}

/** After this many runs exhaust the budget, the partial summary is memoized: another try would get no further. */
const MAX_CUT_RUNS = 2;

/** Returns the memoized summary, if any, and replays its changes to lists. */
function findMemoized(state: InterpreterState, memory: ReadonlyMap<string, Summary>, key: string): Summary | undefined {
  const latest = memory.get(key) ?? state.account.givenUp.get(key);
  const lists = latest?.lists;
  const known =
    lists === undefined
      ? latest
      : (memory.get(keyNow(key, lists)) ?? (isVariant(state.lists, key) ? undefined : latest));
  if (known?.lists !== undefined) repeat(state.lists, known.lists);
  if (known?.isCut === true) state.cuts += 1;
  return known;
}

/** Memoizes a summary. One that exhausted the budget is first retried, since the next entry may complete it. */
function memoize(state: InterpreterState, memory: Map<string, Summary>, key: string, summary: Summary): void {
  if (state.budget > 0) {
    memory.set(key, summary);
    if (summary.lists !== undefined) memory.set(keyAtStart(key, summary.lists), summary);
    return;
  }
  const { account } = state;
  const lost = (account.cutCounts.get(key) ?? 0) + 1;
  account.cutCounts.set(key, lost);
  // Another service has a budget of its own, and tries again.
  if (lost >= MAX_CUT_RUNS)
    (memory === state.summaries ? account.givenUp : memory).set(key, { ...summary, isCut: true });
}

/** Returns the scopes captured by closures among the values or in their fields. */
function scopesIn(values: readonly Value[], found: Scope[] = []): readonly Scope[] {
  for (const value of values) {
    if (value.kind === 'function' && value.scope !== null) found.push(value.scope);
    if (value.kind === 'union') scopesIn(value.of, found);
    if (value.kind !== 'object') continue;
    for (const field of value.fields.values())
      if (field.kind === 'function' && field.scope !== null) found.push(field.scope);
  }
  return found;
}

/** How many levels of recursion with different data are followed. A tree walk, say, has the same effects at each level. */
const NESTING_LIMIT = 2;

/** Returns a key that is equal for calls of one function with the same receiver and callable arguments. */
function nestingKey(
  { value: { self }, args }: Run,
  fact: FunctionFact,
  { selfKey, argKeys }: { readonly selfKey: string; readonly argKeys: readonly string[] },
): string {
  const callables = argKeys.filter((_, index) => CALLABLE.has((args[index] as Value).kind));
  return `${numberOf(fact)}(${self.kind === 'object' ? valueKey(self) : selfKey};${callables.join()})`;
}

const CALLABLE: ReadonlySet<Value['kind']> = new Set(['function', 'instance', 'external', 'method']);

let numbered = 0;

/** Returns a short id for a function, since the key of a calling context is hashed on every call. */
const numberOf = oncePerObject<FunctionFact, string>(() => String((numbered += 1)));

/** Interprets a function's body in a new frame, and returns its summary. */
function runBody(state: InterpreterState, run: Run, fact: FunctionFact): Summary {
  const { value } = run;
  state.budget -= 1 + fact.body.length;
  if (value.scope !== null) state.notRun.set(fact, null);
  const scope: Scope = {
    parent: value.scope,
    names: new Names(),
    definitions: new Map(),
    isBoundary: run.isInline !== true,
    given: fact.isArrow ? undefined : run.args,
    parameters: parameterIndexes(fact),
    options: run.options,
  };
  const frame: Frame = {
    file: value.file,
    ref: run.isInline === true ? run.home : functionRef(state, value.file, fact),
    home: value.scope === null ? homeOf(state, value.file, fact) : run.home,
    classRef: classAround(state, value.file, fact),
    self: selfOf(state, value),
    scope,
    returns: [],
    nodes: [],
    reads: false,
    tries: 0,
    at: null,
    registers: false,
    atEnd: [],
    batches: [],
  };
  if (fact.selfName !== undefined && value.preset === undefined && value.isBare !== true)
    scope.names.set(fact.selfName, value);
  fact.parameters.forEach((parameter, index) => bindParameter(state, frame, parameter, run, index));
  if (run.isEntry === true && scope.names.size > 1) tellHandlesApart(state, frame);
  runSteps(state, frame, fact.body);
  if (frame.atEnd.length > 0)
    frame.nodes = [{ kind: 'try', block: frame.nodes, handler: null, finalizer: frame.atEnd }];
  // The result is the receiver's type argument, or the returned values, or else what the declared return type gives.
  const bodyValue = typeArgumentValue(state, value.self, fact.returns) ?? either(...frame.returns);
  const returned =
    bodyValue.kind === 'unknown' && fact.returns !== null
      ? genericResult(state, value.file, fact, run.args)
      : bodyValue;
  const result =
    returned.kind === 'unknown'
      ? orElse(resolveLateType(frame, fact.returns) ?? typeValue(state, value.file, fact.returns), bodyValue)
      : returned;
  state.model.finish(state, frame, fact);
  const { nodes } = frame;
  return {
    nodes: value.scope === null && run.isEntry !== true ? simplifyIdleBody(nodes) : nodes,
    value: withReturnTypeArgs(state, value.file, fact.returns, result),
    reads: frame.reads,
  };
}

const parameterIndexes = oncePerObject(
  ({ parameters }: FunctionFact): Scope['parameters'] =>
    new Map(
      parameters.flatMap(({ binding }, index) => (binding.kind === 'name' ? [[binding.name, index] as const] : [])),
    ),
);

/** Returns the function's class. An arrow function inherits it, and so `super`, from the enclosing method. */
function classAround(state: InterpreterState, file: string, fact: FunctionFact): ClassRef | null {
  if (fact.classId !== null) return { file, id: fact.classId };
  return fact.isArrow && fact.parent !== null
    ? classAround(state, file, state.program.functionFact(file, fact.parent))
    : null;
}
