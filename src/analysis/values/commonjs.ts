import { fillersOf, SOME_EXPORT } from '../program/assignments.js';
import { ANY_FIELD, EXPORTED, type Expression, type FileFacts, type Step } from '../facts.js';
import { moduleNamed } from './folders.js';
import type { Frame, Machine } from '../run/machine.js';
import { assignedLater } from './later.js';
import { moduleFrame, valueOfSymbol } from './modules.js';
import { runSteps } from '../run/steps.js';
import { UNKNOWN, type FunctionValue, type Value } from './values.js';

/** What a module exports under a name that is made at run time: `names.forEach((name) => { exports[name] = require(`./${name}`); })`. */
export function exportedLater(machine: Machine, file: string, name: string): Value {
  const looked = exportKey(file, '');
  if (!machine.variables.has(looked)) {
    machine.variables.set(looked, UNKNOWN); // a cycle ends here
    runSteps(machine, moduleFrame(machine, file), fillersOf(machine.program.facts(file), SOME_EXPORT));
    assignedLater(machine, { file, target: SOME_EXPORT, key: looked, self: UNKNOWN });
  }
  return (
    machine.assigned.get(exportKey(file, name)) ??
    moduleNamed(machine.assigned.get(exportKey(file, ANY_FIELD)) ?? UNKNOWN, name)
  );
}

/** Key of what a module exports under a name made at run time. */
export function exportKey(file: string, name: string): string {
  return `${file}#exports[${name}]`;
}

/** What `exports` and `module.exports` stand for. */
export function ownExports(machine: Machine, file: string): Value {
  const whole = machine.program.exportOf(file, '*default');
  return whole === null ? { kind: 'namespace', file } : valueOfSymbol(machine, whole);
}

const exported = new WeakMap<FileFacts, ReadonlySet<number>>();

/** What `this` is in a function: of one that is put on the exports, `exports.close = function () { this.tell(); }`, `module.exports = { close() { this.tell(); } }`, these. */
export function selfOf(machine: Machine, { file, id, self }: FunctionValue): Value {
  if (self.kind !== 'unknown') return self;
  const facts = machine.program.facts(file);
  let ids = exported.get(facts);
  if (ids === undefined)
    exported.set(facts, (ids = new Set(facts.top.flatMap((step) => methodsExported(facts, step)))));
  return ids.has(id) ? ownExports(machine, file) : self;
}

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

/** What a module exports beside the whole, asked for by the name of that: `routes.tell()` of `module.exports = router; module.exports.tell = …`. Null: it is no such member. */
export function besideWhole(machine: Machine, frame: Frame, e: Expression): Value | null {
  if (e.kind !== 'member' || e.object.kind !== 'name') return null;
  const { program } = machine;
  const module = wholesIn(program.facts(frame.file)).get(e.object.name);
  const whole = module === undefined || isLocal(frame, e.object.name) ? null : program.moduleOf(frame.file, module);
  if (whole === null || !('file' in whole) || whole.kind === 'namespace') return null;
  const isBeside = program
    .facts(whole.file)
    .exports.some(({ name, local }) => name === e.name && local === `${EXPORTED}.${name}`);
  return isBeside ? valueOfSymbol(machine, program.exportOf(whole.file, e.name)) : null;
}

const wholes = new WeakMap<FileFacts, ReadonlyMap<string, string>>();

/** Names that stand for all of a module, and which that is. */
function wholesIn(facts: FileFacts): ReadonlyMap<string, string> {
  let found = wholes.get(facts);
  if (found === undefined)
    wholes.set(
      facts,
      (found = new Map(
        facts.imports.flatMap(({ local, module, name }) =>
          name === '*' || name === 'default' ? [[local, module]] : [],
        ),
      )),
    );
  return found;
}

function isLocal({ scope }: Frame, name: string): boolean {
  for (let current: Frame['scope'] | null = scope; current !== null; current = current.parent)
    if (current.names.get(name) !== undefined) return true;
  return false;
}
