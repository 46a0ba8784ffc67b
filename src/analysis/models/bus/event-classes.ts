import type { Value } from '../../domain/values.js';
import type { InterpreterState } from '../../interpreter/state.js';

/** Returns the names of the classes in a value, including those from packages, such as contracts shared by services. */
export function classNamesIn(state: InterpreterState, value: Value): readonly string[] {
  if (value.kind === 'array') return value.items.flatMap((item) => classNamesIn(state, item));
  if (value.kind === 'union') return value.of.flatMap((each) => classNamesIn(state, each));
  const name =
    value.kind === 'class'
      ? state.program.classFact(value.ref).name
      : value.kind === 'symbol'
        ? (value.name.split('.').at(-1) ?? null)
        : null;
  return name === null ? [] : [name];
}
