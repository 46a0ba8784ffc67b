// Runs callbacks passed to library or unknown code. One that is not run here escapes (`handOver`), and is later analysed as an entry.
import type { FunctionFact } from '../../ir/facts.js';
import { expressionsBelow } from '../../ir/visit.js';
import {
  allAlternatives,
  alternatives,
  orElse,
  union,
  UNKNOWN,
  type FunctionValue,
  type Value,
} from '../domain/values.js';
import { CALLBACK_PARAMETER, SHUTDOWN_HOOK, UNSUBSCRIBE_METHOD } from '../heuristics/control-flow.js';
import { functionKey, MODULE } from '../symbols/keys.js';
import type { Call } from './calls.js';
import { handOver } from './closures.js';
import { invoke } from './invoke.js';
import { onlyReturns } from './push-calls.js';
import { homeOf, type Frame, type InterpreterState } from './state.js';
import { collect } from './steps.js';
import { summarizeFunction } from './summaries.js';

/** Runs every function among the arguments in place, with `values` as its first arguments. Returns the union of their results. */
export function runCallbacks(state: InterpreterState, frame: Frame, call: Call, values: readonly Value[]): Value {
  const method = call.method ?? '';
  if (UNSUBSCRIBE_METHOD.test(method)) return UNKNOWN;
  if (frame.registers || SHUTDOWN_HOOK.test(method)) {
    handOver(state, call.args);
    return UNKNOWN;
  }
  // `bot.register({ name: 'join', run: async () => … })`
  handOver(
    state,
    call.args.filter((arg) => arg.kind === 'object' && triedIn(arg) === arg),
  );
  const args = frame.piped?.operator === call.fact ? [frame.piped.value] : values;
  const results: Value[] = [];
  for (const fn of allAlternatives(call.args).map(triedIn))
    if (fn.kind === 'function') results.push(runInPlace(state, frame, fn, call, args));
  return union(...results);
}

/** Defers the effects of a call's callbacks to the end of the current function. */
export function runAtEnd(state: InterpreterState, frame: Frame, call: Call): void {
  const listening = state.program.functionAt(frame.home.span);
  if (listening !== undefined) state.runAtEnd.add(functionKey(frame.home.file, listening.id));
  // This node waits for all pending work, since the response finishes after the later handlers: `response.on('finish', tell); next();`.
  frame.atEnd.push({ kind: 'settled', until: null }, ...collect(frame, () => runCallbacks(state, frame, call, [])));
}

/** Returns the `try` function of `{ try: () => send(order), catch: toFailure }`, or else the argument itself. */
function triedIn(arg: Value): Value {
  return (arg.kind === 'object' ? arg.fields.get('try') : undefined) ?? arg;
}

/** True for a top-level call that wraps functions: `export const place = middy(async () => …)`. False if awaited, since that runs in place. */
export function isTopLevelWrapper(frame: Frame, { fact: { discarded, waited, kept }, args }: Call): boolean {
  return (
    frame.ref.name === MODULE &&
    !discarded &&
    !waited &&
    kept === null &&
    allAlternatives(args).some(({ kind }) => kind === 'function')
  );
}

/**
 * Returns the result of an unknown top-level call that wraps functions: `router({ create: procedure.mutation(…), close: … })`.
 * Each function is an entry of its own; no path leads from one to the next. `fallback` is the fallback result.
 */
export function wrapAtTopLevel(state: InterpreterState, call: Call, fallback: Value): Value {
  handOver(state, call.args);
  const runs = call.fact.discarded ? [] : allAlternatives(call.args).filter((arg) => arg.kind === 'function');
  const returned = union(
    ...runs.map((value) => {
      const fact = state.program.functionFact(value.file, value.id);
      return summarizeFunction(state, {
        value,
        args: fact.parameters.map(() => UNKNOWN),
        home: homeOf(state, value.file, fact),
      }).value;
    }),
  );
  if (fallback.kind !== 'unknown' || runs.length === 0) return orElse(returned, fallback);
  // Unless the functions return something callable, a call of the result is taken to run them (`runs`).
  return alternatives(returned).some(({ kind }) => HOLDS_CODE.has(kind)) ? returned : { ...fallback, runs };
}

/** Kinds of value that may contain something callable. */
const HOLDS_CODE: ReadonlySet<Value['kind']> = new Set(['function', 'object', 'instance', 'class']);

/** Runs a callback passed to a library and returns its result. A closure of the current function is inlined, with no call node. */
export function runInPlace(
  state: InterpreterState,
  frame: Frame,
  fn: FunctionValue,
  call: Call,
  values: readonly Value[],
): Value {
  state.called.add(functionKey(fn.file, fn.id));
  const fact = state.program.functionFact(fn.file, fn.id);
  const isClosure = fn.scope !== null && frame.ref.name !== MODULE && homeOf(state, fn.file, fact) === frame.home;
  // Any other function is invoked with the arguments that the library passes.
  if (!isClosure) {
    let value: Value = UNKNOWN;
    const body = collect(frame, () => {
      ({ value } = invoke(
        state,
        frame,
        fn,
        { ...call, args: values.length > 0 ? values : fact.parameters.map(() => UNKNOWN) },
        false,
      ));
    });
    if (body.length > 0) frame.nodes.push({ kind: 'inline', body });
    return value;
  }
  const params = values.length > 0 ? values : fact.parameters.map(() => UNKNOWN);
  const summary = summarizeFunction(state, {
    value: fn,
    args: [...params, ...fact.parameters.slice(params.length).map(() => UNKNOWN)],
    home: frame.home,
    isInline: true,
  });
  frame.reads ||= summary.reads;
  if (!onlyReturns(summary.nodes)) frame.nodes.push({ kind: 'inline', body: summary.nodes });
  return summary.value;
}

/** Returns a callback passed beyond the declared parameters, which runs after the call: `callbackify(save)(order, (error, saved) => …)`. */
export function findSurplusCallback(
  { args, fact }: Pick<Call, 'args' | 'fact'>,
  { parameters, body }: FunctionFact,
): FunctionValue | null {
  const [last, lastExpression] = [args.at(-1), fact.args.at(-1)];
  const isCallback =
    lastExpression?.kind === 'function' ||
    (lastExpression?.kind === 'name' && CALLBACK_PARAMETER.test(lastExpression.name));
  if (last?.kind !== 'function' || args.length <= parameters.length || parameters.at(-1)?.rest === true || !isCallback)
    return null;
  const readsArguments = expressionsBelow(body).some((e) => e.kind === 'name' && e.name === 'arguments');
  return readsArguments ? null : last;
}

const LOOPS = new Set([
  'forEach',
  'map',
  'filter',
  'flatMap',
  'some',
  'every',
  'find',
  'findLast',
  'findIndex',
  'reduce',
  'reduceRight',
  'sort',
  'mapSeries',
  'each',
]);

/** True if a method of this name iterates over an array. */
export function isLoop(method: string): boolean {
  return LOOPS.has(method);
}

/** Methods that add or remove an event listener, and so do not run it in place: `on`, `once`, `addListener`. */
export const ADDS_OR_REMOVES_LISTENER =
  /^(?:on|off|once|many)(?:Any)?$|^(?:add|prepend|prependOnce|remove)(?:Listener|EventListener|Any|Many)$/;
