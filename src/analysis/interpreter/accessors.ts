// Runs the getters and setters of the project's classes and object literals.
import { setterKey, type Range } from '../../ir/facts.js';
import type { FunctionValue, Value } from '../domain/values.js';
import { classKey, spanOf } from '../symbols/keys.js';
import type { ClassRef } from '../symbols/program.js';
import { chainOf } from './class-hierarchy.js';
import { isSetter } from './members.js';
import { pushCall } from './push-calls.js';
import { functionRef, lineAt, type Frame, type InterpreterState } from './state.js';
import { summarizeFunction } from './summaries.js';

/** Runs a getter or setter and returns its value. If the access site `at` is known, records the effects as an awaited call there. */
export function runAccessor(
  state: InterpreterState,
  frame: Frame,
  fn: FunctionValue,
  args: readonly Value[],
  at: Range | null,
): Value {
  const summary = summarizeFunction(state, { value: fn, args, home: frame.home });
  const ref = functionRef(state, fn.file, state.program.functionFact(fn.file, fn.id));
  if (at !== null && summary.nodes.length > 0) {
    const line = lineAt(state, frame.file, at.start);
    const fact = {
      start: at.start,
      end: at.end,
      kind: 'call',
      callee: { start: at.start, end: at.end, kind: 'name', name: ref.name },
      args: [],
      typeArgs: [],
      line,
      awaited: true,
      waited: false,
      discarded: false,
      kept: null,
      tagged: false,
    } as const;
    pushCall(
      frame,
      fact,
      {
        kind: 'call',
        span: spanOf(frame.file, at),
        line,
        caller: frame.home,
        callee: ref,
        home: ref,
        detached: false,
        body: summary.nodes,
        args: [],
        isGuess: false,
      },
      false,
    );
  }
  return summary.value;
}

/** Runs the setter for `object.name = value`. Returns false if there is none. */
export function runSetter(
  state: InterpreterState,
  frame: Frame,
  object: Value,
  { name, value, at }: { readonly name: string; readonly value: Value; readonly at: Range },
): boolean {
  const setter = setterOf(state, object, name);
  if (setter !== null) runAccessor(state, frame, setter, [value], at);
  return setter !== null;
}

/** Returns the setter of a property, or null. An object literal keeps its setters among its fields, under `setterKey(name)`. */
function setterOf(state: InterpreterState, object: Value, name: string): FunctionValue | null {
  if (object.kind === 'object') {
    const setter = object.fields.get(setterKey(name));
    return setter?.kind === 'function' ? setter : null;
  }
  if (object.kind !== 'instance' && object.kind !== 'class') return null;
  const found = findSetter(state, object.ref, name);
  return found === null ? null : { kind: 'function', ...found, self: object, scope: null };
}

/** Returns the nearest setter of this name in a class or its bases, or null. Memoized. */
function findSetter(
  state: InterpreterState,
  ref: ClassRef,
  name: string,
): { readonly file: string; readonly id: number } | null {
  const key = `${classKey(ref)}.${setterKey(name)}`;
  const known = state.methods.get(key);
  if (known !== undefined) return known;
  let found: { file: string; id: number } | null = null;
  for (const { file, id } of chainOf(state, ref)) {
    const setter = state.program
      .classFact({ file, id })
      .methods.find((method) => method.name === name && isSetter(state.program.functionFact(file, method.id)));
    if (setter !== undefined) found ??= { file, id: setter.id };
  }
  state.methods.set(key, found);
  return found;
}
