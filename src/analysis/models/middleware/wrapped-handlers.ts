import type { Wrapping } from '../../../adapters/wiring.js';
import {
  alternatives,
  union,
  UNKNOWN,
  type ExternalValue,
  type FunctionValue,
  type Value,
} from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';
import { handOver } from '../../interpreter/closures.js';
import { invoke } from '../../interpreter/invoke.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { spanOf } from '../../symbols/keys.js';
import { noteHooked, type HandlerHook } from './hooked-handlers.js';

/** The key of the handler in a wrapper's `extra`, its map of members. No real member has this name. */
const HANDLER = '(handler)';

/** The hooks added to a wrapper so far, keyed by its map of members. */
const hooksOf = new WeakMap<ReadonlyMap<string, Value>, readonly HandlerHook[]>();

/** Returns the wrapper that a package builds around a handler: `middy(place)`. */
export function toWrapped(state: InterpreterState, wrapper: ExternalValue, handler: Value = UNKNOWN): ExternalValue {
  handOver(state, [handler]);
  return { ...wrapper, extra: new Map([[HANDLER, handler]]) };
}

/** Evaluates a call on a wrapper: `wrapper(event)` (method '') runs the handler; `.use({ after })` and `.handler(fn)` return an updated wrapper. */
export function callWrapped(
  state: InterpreterState,
  frame: Frame,
  { receiver, call, wraps }: { readonly receiver: ExternalValue; readonly call: Call; readonly wraps: Wrapping },
): Value {
  const handler = (call.method === wraps.handler ? call.args[0] : receiver.extra?.get(HANDLER)) ?? UNKNOWN;
  if (call.method === '')
    return union(...functionsIn(handler).map((fn) => invoke(state, frame, fn, call, false).value));
  const given = call.args.flatMap(alternatives).flatMap((arg) => (arg.kind === 'array' ? arg.items : [arg]));
  handOver(state, given);
  // The span covers only this call of the chain.
  const span = spanOf(frame.file, { start: call.fact.callee.end - (call.method ?? '').length, end: call.fact.end });
  const added = [wraps.before, wraps.after].flatMap((name) =>
    given
      .flatMap((each) =>
        functionsIn(
          call.method === name
            ? each
            : call.method === wraps.use && each.kind === 'object'
              ? each.fields.get(name)
              : undefined,
        ),
      )
      .map((value): HandlerHook => ({
        value,
        isBehind: name === wraps.after,
        span,
        line: call.fact.line,
        given: (result) => [{ kind: 'object', id: HANDLER, fields: new Map([[wraps.result, result]]) }],
      })),
  );
  const hooks = [...((receiver.extra === null ? undefined : hooksOf.get(receiver.extra)) ?? []), ...added];
  for (const fn of functionsIn(handler)) for (const hook of hooks) noteHooked(state, fn, hook);
  const extra = new Map([[HANDLER, handler]]);
  hooksOf.set(extra, hooks);
  return { ...receiver, extra };
}

/** Returns the functions that a value may be, including those inside an unknown library wrapper (`runs`). */
function functionsIn(value: Value = UNKNOWN): readonly FunctionValue[] {
  return alternatives(value).flatMap((each) =>
    each.kind === 'function' ? [each] : each.kind === 'unknown' ? (each.runs ?? []) : [],
  );
}
