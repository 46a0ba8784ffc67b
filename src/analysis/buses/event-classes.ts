import type { Machine } from '../run/machine.js';
import type { Value } from '../values/values.js';

/** The names of classes, also of those that a package has: contracts that several services share. */
export function classNamesIn(machine: Machine, value: Value): readonly string[] {
  if (value.kind === 'array') return value.items.flatMap((item) => classNamesIn(machine, item));
  if (value.kind === 'union') return value.of.flatMap((each) => classNamesIn(machine, each));
  const name =
    value.kind === 'class'
      ? machine.program.classFact(value.ref).name
      : value.kind === 'symbol'
        ? (value.name.split('.').at(-1) ?? null)
        : null;
  return name === null ? [] : [name];
}
