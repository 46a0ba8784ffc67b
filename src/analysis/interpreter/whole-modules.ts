import type { Value } from '../domain/values.js';
import { valueOfSymbol } from './modules.js';
import type { InterpreterState } from './state.js';

/** Converts a namespace (`import * as orders`) to an object, for `{ ...orders }` and `Object.values(orders)`. Returns other values unchanged. */
export function asObject(state: InterpreterState, value: Value): Value {
  if (value.kind !== 'namespace') return value;
  const names = exportedNames(state, value.file, new Set());
  return {
    kind: 'object',
    fields: new Map([...names].map((name) => [name, valueOfSymbol(state, state.program.exportOf(value.file, name))])),
    id: `exports:${value.file}`,
  };
}

/** Returns the names that a file exports, including those of `export * from`. */
function exportedNames(
  { program }: Pick<InterpreterState, 'program'>,
  file: string,
  seen: Set<string>,
): ReadonlySet<string> {
  if (seen.has(file)) return new Set();
  seen.add(file);
  return new Set(
    program.facts(file).exports.flatMap(({ name, module }) => {
      if (name !== '*') return name === '*default' ? [] : [name]; // `*default` is `module.exports` as a whole
      const from = module === null ? null : program.moduleOf(file, module);
      return from?.kind === 'namespace'
        ? [...exportedNames({ program }, from.file, seen)].filter((each) => each !== 'default')
        : [];
    }),
  );
}
