import type { Value } from '../../domain/values.js';
import type { InterpreterState } from '../../interpreter/state.js';

/** The names of classes, also of those that a package has: contracts that several services share. */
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
