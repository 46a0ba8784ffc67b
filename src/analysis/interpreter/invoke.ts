import type { FunctionRef } from '../../core/finding.js';
import { dotted } from '../../ir/visit.js';
import { hasKind, kindsOfCall, type CallNode, type Node } from '../domain/effects.js';
import { mayBeChange } from '../domain/strings.js';
import { givenTo, orElse, UNKNOWN, type FunctionValue, type Value } from '../domain/values.js';
import { HOOK_RUNNER } from '../heuristics/control-flow.js';
import { functionKey, spanOf } from '../symbols/keys.js';
import { alignCallback, alignNames, callsBack } from './argument-lists.js';
import { findSurplusCallback, runCallbacks } from './callbacks.js';
import type { Call } from './calls.js';
import { handOver } from './closures.js';
import { findCompletion, findLostCompletion, functionsBehind } from './completions.js';
import { isCaught, passedParameter } from './definitions.js';
import { resultFromTypeArgument, resultFromKey } from './generics.js';
import { callModel } from './model.js';
import { optionsOf } from './options.js';
import { untilResolved } from './promises.js';
import { hasNoEffects, pushCall, pushChange, pushEffectFreeCall, changeOfSetter } from './push-calls.js';
import { functionRef, homeOf, lineAt, type Frame, type InterpreterState } from './state.js';
import { withStatementOf } from './statement-classes.js';
import { summarizeFunction } from './summaries.js';
import { pushDoubt, pushLeftOut } from './unresolved-calls.js';

/** The runtime's files that wrap a connection pool, by their names and in a copy's folders. */
const POOL_WRAPPER =
  /\/(?:pool|orms\/[\w-]+|core\/connection|scope\/(?:connection|join|quiet|one-write|one-transaction))\/|\/orms\/sql-client\./;

/** Wraps a function's effects in the transaction that it is bound to, if any. */
function withBoundTransaction(
  state: InterpreterState,
  { within }: FunctionValue,
  body: readonly Node[],
): readonly Node[] {
  if (within === undefined || body.length === 0) return body;
  const { file, start } = within.site.span;
  return [{ kind: 'scope', transaction: within, ambient: 'all', body, line: lineAt(state, file, start) }];
}

/** For an interceptor's `next.handle()`, returns whether the interceptor uses the handler's result (`seen`). Undefined for other calls. */
function interceptedOf({ isBare, preset, isUnseen }: FunctionValue): CallNode['intercepted'] {
  if (isBare !== true || preset === undefined) return undefined;
  return isUnseen === true ? 'unseen' : 'seen';
}

/**
 * Calls a project function: summarizes it, adds its effects to the frame, and returns its result.
 * `isGuess`: the callee is one of several implementations. `among`: the receiver's possible classes, and the one chosen.
 */
export function invoke(
  state: InterpreterState,
  frame: Frame,
  fn: FunctionValue,
  original: Call,
  isGuess: boolean,
  among?: CallNode['among'],
): { value: Value; ref: FunctionRef } {
  const fact = state.program.functionFact(fn.file, fn.id);
  const ref = functionRef(state, fn.file, fact);
  const args = alignNames(original, fact) ?? alignCallback(original, fact);
  const call = args === original.args ? original : { ...original, args };
  // A middleware's `next(error)` does not run the next handler.
  if (fn.isNext === true && call.args.length > 0) return { value: UNKNOWN, ref };
  if (fn.isBare !== true && fn.isNext !== true) state.called.add(functionKey(fn.file, fn.id));
  const special = state.special(fn.file, ref.name);
  if (special !== undefined) return { value: callModel(state, frame, { kind: 'special', special }, call), ref };
  // The generated wrappers of connection pools have common method names, so a call on an unknown object can seem to lead there.
  if (POOL_WRAPPER.test(fn.file) && state.isScopeRuntime(fn.file)) return { value: UNKNOWN, ref };
  const [home, preset] = [homeOf(state, fn.file, fact), fn.preset ?? []];
  // Callbacks escape: if the callee stores them and no visible code calls them, they run as entries.
  if (call.fact.args.some(({ kind }) => kind === 'function')) handOver(state, call.args);
  const isOwnBus = state.model.enter(state, frame, fn, call) === true; // the call publishes on the project's own bus
  const { recursions } = state;
  const run = {
    value: fn,
    args: givenTo(fn, state.model.widen(state, call.args) ?? call.args),
    options: optionsOf(state, frame, { fn, call }),
    home,
  };
  const summary = withStatementOf(state, fn.self, () => summarizeFunction(state, run));
  frame.reads ||= summary.reads;
  const writes = hasKind(kindsOfCall(summary.nodes), 'write');
  // Two kinds of callback are run after the call: one beyond the callee's parameters, and one that it was never seen to call.
  const surplusCallback = findSurplusCallback({ fact: call.fact, args: givenTo(fn, call.args) }, fact);
  const uncalledCallback = surplusCallback !== null || isOwnBus ? null : findLostCompletion(state, call);
  const callback = surplusCallback ?? uncalledCallback;
  if (!isOwnBus && findCompletion(state, call) !== null) {
    // A write may precede the error-first callback on a path that was not followed, or that ends at a recursive call.
    if (!writes) pushLeftOut(frame, call, functionsBehind(state, fn, call));
    else if (state.recursions > recursions) pushDoubt(frame, call, 'write', ref.name);
  }
  const awaited = call.fact.awaited || fn.isWaited === true || callback !== null;
  const hasCallback = callsBack(fact, call.args);
  // `promisify` passes the callback, and its promise settles when that is called.
  const isPromisified = hasCallback && call.fact.waited && givenTo(fn, call.args).length < fact.parameters.length;
  const body = withBoundTransaction(
    state,
    fn,
    isPromisified || uncalledCallback !== null ? untilResolved(summary.nodes) : summary.nodes,
  );
  // No call node is needed for a callee that has no effects, or only changes entities in memory.
  const change = changeOfSetter(body);
  if (hasNoEffects(body)) pushEffectFreeCall(frame, body, fact.isAsync && awaited);
  else if (change !== null) pushChange(frame, call.fact, { body, change });
  else {
    const span = spanOf(frame.file, call.fact);
    const { discarded, returned, taken, line } = call.fact;
    pushCall(
      frame,
      awaited === call.fact.awaited ? call.fact : { ...call.fact, awaited, kept: null },
      {
        kind: 'call',
        span,
        line,
        caller: frame.home,
        callee: ref,
        home,
        body,
        isGuess,
        among,
        isOwnBus,
        hasCallback,
        isOnHandle: fn.isOnHandle,
        detached: fact.isAsync && !awaited,
        intercepted: interceptedOf(fn),
        isGivenChange: call.args.some(mayBeChange),
        isCaught: isCaught(frame.scope),
        result: discarded ? 'dropped' : returned === true ? 'returned' : undefined,
        isTaken: taken,
        args: [
          ...preset.map(() => ({ span, parameter: null })),
          ...call.fact.args.map((arg) => ({
            span: spanOf(frame.file, arg),
            parameter: passedParameter(state.program, frame.file, frame.scope, arg),
          })),
        ],
      },
      fact.isAsync,
    );
  }
  // Writes by a bus's listeners do not count for the caller, but an awaited hook may be part of the caller's work.
  if (isOwnBus && writes && call.fact.waited && HOOK_RUNNER.test(`${ref.name} ${dotted(call.fact.callee) ?? ''}`))
    pushDoubt(frame, call, 'write', ref.name);
  if (callback !== null) runCallbacks(state, frame, { ...call, args: [callback] }, [UNKNOWN, summary.value]);
  const value = resultFromTypeArgument(
    state,
    summary.value,
    { file: frame.file, typeArgs: call.fact.typeArgs },
    { file: fn.file, returns: fact.returns },
  );
  return {
    value: value.kind === 'unknown' ? orElse(resultFromKey(state, fn, fact, givenTo(fn, call.args)), value) : value,
    ref,
  };
}
