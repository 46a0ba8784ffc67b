// Adds `doubt` nodes: calls that could not be followed, and that may write or publish.
import type { FunctionFact } from '../../ir/facts.js';
import { dotted } from '../../ir/visit.js';
import type { DoubtEffect } from '../domain/effects.js';
import { alternatives, type Value } from '../domain/values.js';
import { spanOf } from '../symbols/keys.js';
import type { ClassRef } from '../symbols/program.js';
import type { Call } from './calls.js';
import { classesLeftOut } from './instances.js';
import { methodOf } from './members.js';
import type { Frame, InterpreterState } from './state.js';
import { pushUnreadValue } from './unread-calls.js';

/** Records a possible effect for a computed method name on a database client or a bus: `client[method](…)`. */
export function noteComputed(state: InterpreterState, frame: Frame, object: Value, call: Call): void {
  for (const value of alternatives(object)) {
    pushUnreadValue(state, frame, { call, value });
    if (value.kind === 'external' && state.catalog.isOnlyBus(value.module))
      pushDoubt(frame, call, 'publish', '[…]', true);
    else if (
      (value.kind === 'external' && state.catalog.isStore(value.module)) ||
      (value.kind === 'instance' && call.fact.waited)
    )
      pushDoubt(frame, call, 'write', '[…]');
  }
}

/**
 * Records a possible effect for the receiver's classes that were left out of `followed`. A call whose result is used without an
 * `await` is taken to only read.
 */
export function noteLeftOut(
  state: InterpreterState,
  frame: Frame,
  { call, followed }: { readonly call: Call; readonly followed: readonly Value[] },
): void {
  const { method, fact } = call;
  const skipped = classesLeftOut(followed);
  if (method === null || skipped.length === 0 || !(fact.waited || fact.discarded)) return;
  const codeOf = (ref: ClassRef): FunctionFact[] => {
    const found = methodOf(state, ref, method);
    return found === null ? [] : [state.program.functionFact(found.file, found.id)];
  };
  const seen = new Set(followed.flatMap((value) => (value.kind === 'instance' ? codeOf(value.ref) : [])));
  pushLeftOut(
    frame,
    call,
    [...new Set(skipped.flatMap(codeOf))].filter((code) => !seen.has(code)),
  );
}

/** Adds a possible write or publish, which counts only if one of the unfollowed functions in `leftOut` turns out to have that effect. */
export function pushLeftOut(
  frame: Frame,
  { method, fact }: Call,
  leftOut: readonly FunctionFact[],
  advice?: string,
): void {
  const doubt = (may: DoubtEffect['may']): DoubtEffect => ({
    kind: 'doubt',
    may,
    isTold: false,
    text: `${method ?? dotted(fact.callee) ?? ''}(…)`,
    span: spanOf(frame.file, fact),
    line: fact.line,
    awaited: fact.awaited,
    leftOut,
    advice,
  });
  if (leftOut.length > 0) frame.nodes.push({ kind: 'choice', arms: [[doubt('write')], [doubt('publish')]] });
}

/** Records a possible write for a statement whose SQL is unknown. */
export function noteUnknownSql(frame: Frame, call: Call): void {
  pushDoubt(frame, call, 'write', call.method ?? 'query');
}

/** Adds a possible write or publish, displayed as `name(…)`. With `isAlwaysReported`, it is reported even if no write is near. */
export function pushDoubt(
  frame: Frame,
  call: Call,
  may: DoubtEffect['may'],
  name: string,
  isAlwaysReported = false,
): void {
  const { line, awaited } = call.fact;
  frame.nodes.push({
    kind: 'doubt',
    may,
    isTold: isAlwaysReported,
    text: `${name}(…)`,
    span: spanOf(frame.file, call.fact),
    line,
    awaited,
  });
}
