import { setterKey, type Range } from '../facts.js';
import { classKey, functionRef, lineAt, spanOf, type Frame, type Machine } from '../run/machine.js';
import { pushCall } from '../run/push-calls.js';
import { isSetter } from './members.js';
import { chainOf } from './heritage.js';
import type { ClassRef } from '../program/program.js';
import { runFunction } from '../run/run.js';
import type { FunctionValue, Value } from './values.js';

/** Runs an accessor; where it is known what reads or assigns, that calls it. */
export function runAccessor(
  machine: Machine,
  frame: Frame,
  fn: FunctionValue,
  args: readonly Value[],
  at: Range | null,
): Value {
  const summary = runFunction(machine, { value: fn, args, home: frame.home });
  const ref = functionRef(machine, fn.file, machine.program.functionFact(fn.file, fn.id));
  if (at !== null && summary.nodes.length > 0) {
    const line = lineAt(machine, frame.file, at.start);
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

/** Runs what an assignment to a member calls, if anything. False: there is no setter. */
export function runSetter(
  machine: Machine,
  frame: Frame,
  object: Value,
  { name, value, at }: { readonly name: string; readonly value: Value; readonly at: Range },
): boolean {
  const setter = setterOf(machine, object, name);
  if (setter !== null) runAccessor(machine, frame, setter, [value], at);
  return setter !== null;
}

function setterOf(machine: Machine, object: Value, name: string): FunctionValue | null {
  if (object.kind === 'object') {
    const setter = object.fields.get(setterKey(name));
    return setter?.kind === 'function' ? setter : null;
  }
  if (object.kind !== 'instance' && object.kind !== 'class') return null;
  const found = findSetter(machine, object.ref, name);
  return found === null ? null : { kind: 'function', ...found, self: object, scope: null };
}

function findSetter(
  machine: Machine,
  ref: ClassRef,
  name: string,
): { readonly file: string; readonly id: number } | null {
  const key = `${classKey(ref)}.${setterKey(name)}`;
  const known = machine.methods.get(key);
  if (known !== undefined) return known;
  let found: { file: string; id: number } | null = null;
  for (const { file, id } of chainOf(machine, ref)) {
    const setter = machine.program
      .classFact({ file, id })
      .methods.find((method) => method.name === name && isSetter(machine.program.functionFact(file, method.id)));
    if (setter !== undefined) found ??= { file, id: setter.id };
  }
  machine.methods.set(key, found);
  return found;
}
