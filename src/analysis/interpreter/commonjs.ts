// Resolves CommonJS exports. `EXPORTED` is the local name `exports`; the export `*default` is the value of `module.exports = …`.
import { oncePerObject } from '../../core/memo.js';
import { ANY_FIELD, EXPORTED, type Expression, type FileFacts, type Step } from '../../ir/facts.js';
import { UNKNOWN, type FunctionValue, type Value } from '../domain/values.js';
import { fillersOf, SOME_EXPORT } from '../symbols/assignments.js';
import { moduleNamed } from './folders.js';
import { assignedLater } from './late-assignments.js';
import { moduleFrame, valueOfSymbol } from './modules.js';
import type { Frame, InterpreterState } from './state.js';
import { runSteps } from './steps.js';

/** Resolves an export with a computed name: `names.forEach((name) => { exports[name] = require(`./${name}`); })`. */
export function resolveComputedExport(state: InterpreterState, file: string, name: string): Value {
  // Once per file, run the top-level statements and the functions that assign `exports[…]`. The key of the empty name marks that as done.
  const visitedKey = exportKey(file, '');
  if (!state.variables.has(visitedKey)) {
    state.variables.set(visitedKey, UNKNOWN); // a cycle ends here
    runSteps(state, moduleFrame(state, file), fillersOf(state.program.facts(file), SOME_EXPORT));
    assignedLater(state, { file, target: SOME_EXPORT, key: visitedKey, self: UNKNOWN });
  }
  return (
    state.assigned.get(exportKey(file, name)) ??
    moduleNamed(state.assigned.get(exportKey(file, ANY_FIELD)) ?? UNKNOWN, name)
  );
}

/** Returns the key of a computed export in `state.assigned`. */
export function exportKey(file: string, name: string): string {
  return `${file}#exports[${name}]`;
}

/** Returns the value of `exports` and `module.exports` in a file. */
export function ownExports(state: InterpreterState, file: string): Value {
  const moduleExports = state.program.exportOf(file, '*default');
  return moduleExports === null ? { kind: 'namespace', file } : valueOfSymbol(state, moduleExports);
}

const exported = new WeakMap<FileFacts, ReadonlySet<number>>();

/** Returns a function's `this`. It is the exports object in `exports.close = function () {…}` and `module.exports = { close() {…} }`. */
export function selfOf(state: InterpreterState, { file, id, self }: FunctionValue): Value {
  if (self.kind !== 'unknown') return self;
  const facts = state.program.facts(file);
  const ids = exported.getOrInsertComputed(
    facts,
    () => new Set(facts.top.flatMap((step) => methodsExported(facts, step))),
  );
  return ids.has(id) ? ownExports(state, file) : self;
}

/** Returns the ids of the functions that a top-level statement exports as methods. The facts show `exports.close = …` as a declaration. */
function methodsExported({ functions }: FileFacts, step: Step): readonly number[] {
  if (step.kind !== 'declare' || step.binding.kind !== 'name') return [];
  const {
    binding: { name },
    value,
  } = step;
  if (name.startsWith(`${EXPORTED}.`)) return value?.kind === 'function' ? [value.id] : [];
  return name !== EXPORTED || value?.kind !== 'object'
    ? []
    : value.properties.flatMap(({ value: each }) =>
        each.kind === 'function' && functions[each.id]?.isArrow === false ? [each.id] : [],
      );
}

/** Resolves `routes.tell` where the imported module has `module.exports = router; module.exports.tell = …`. Null for other expressions. */
export function findExtraExport(state: InterpreterState, frame: Frame, e: Expression): Value | null {
  if (e.kind !== 'member' || e.object.kind !== 'name') return null;
  const { program } = state;
  const module = moduleImportsIn(program.facts(frame.file)).get(e.object.name);
  const moduleExports =
    module === undefined || isLocal(frame, e.object.name) ? null : program.moduleOf(frame.file, module);
  if (moduleExports === null || !('file' in moduleExports) || moduleExports.kind === 'namespace') return null;
  const isExtraExport = program
    .facts(moduleExports.file)
    .exports.some(({ name, local }) => name === e.name && local === `${EXPORTED}.${name}`);
  return isExtraExport ? valueOfSymbol(state, program.exportOf(moduleExports.file, e.name)) : null;
}

/** Maps the local names of default and namespace imports to their modules. */
const moduleImportsIn = oncePerObject(
  (facts: FileFacts): ReadonlyMap<string, string> =>
    new Map(
      facts.imports.flatMap(({ local, module, name }) => (name === '*' || name === 'default' ? [[local, module]] : [])),
    ),
);

function isLocal({ scope }: Frame, name: string): boolean {
  for (let current: Frame['scope'] | null = scope; current !== null; current = current.parent)
    if (current.names.get(name) !== undefined) return true;
  return false;
}
