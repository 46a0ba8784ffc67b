import { homeFact } from '../program/assignments.js';
import type { Expression, FunctionFact } from '../facts.js';
import { classKey, homeOf, type Frame, type Machine } from '../run/machine.js';
import { symbolKey, type ClassRef, type Program } from '../program/program.js';
import { runFunction } from '../run/run.js';
import { instanceOf } from './instances.js';
import { alternatives, union, UNKNOWN, type FunctionValue, type Value } from './values.js';
import { visitSteps } from '../walk-expressions.js';

const indexes = new WeakMap<
  Program,
  ReadonlyMap<string, readonly { readonly file: string; readonly fact: FunctionFact }[]>
>();

/** What a constant of a module stands for as the key of a member: `context[MANAGER] = manager`. Null: the key is no such constant. */
export function constantKey({ program }: Machine, { file }: Pick<Frame, 'file'>, index: Expression): string | null {
  const symbol = index.kind === 'name' ? program.lookup(file, index.name) : null;
  return symbol?.kind === 'variable' ? `[${symbolKey(symbol)}]` : null;
}

/** What functions, wherever they are, put on instances of a class under a constant. They are run to see. */
export function keyedMember(machine: Machine, frame: Frame, ref: ClassRef, index: Expression): Value {
  const key = constantKey(machine, frame, index);
  if (key === null) return UNKNOWN;
  const name = `${classKey(ref)}.${key}`;
  if (!machine.variables.has(name)) {
    machine.variables.set(name, UNKNOWN); // a cycle ends here
    for (const { file, fact } of settersOf(machine, key)) {
      const owner = fact.classId === null ? null : { file, id: fact.classId };
      const value: FunctionValue = {
        kind: 'function',
        file,
        id: fact.id,
        self: owner === null ? UNKNOWN : fact.isStatic ? { kind: 'class', ref: owner } : instanceOf(owner),
        scope: null,
      };
      runFunction(machine, { value, args: [], home: homeOf(machine, file, fact), isEntry: true });
    }
  }
  const values = alternatives(machine.assigned.get(name) ?? UNKNOWN);
  const handles = values.flatMap((value) =>
    value.kind === 'external' && value.transaction.kind !== 'none' ? [{ ...value, isUncertain: false }] : [],
  );
  return union(...(handles.length > 0 ? handles : values));
}

function settersOf(machine: Machine, key: string): readonly { readonly file: string; readonly fact: FunctionFact }[] {
  let index = indexes.get(machine.program);
  if (index === undefined) indexes.set(machine.program, (index = makeIndex(machine)));
  return index.get(key) ?? [];
}

function makeIndex(machine: Machine): Map<string, { file: string; fact: FunctionFact }[]> {
  const index = new Map<string, { file: string; fact: FunctionFact }[]>();
  for (const facts of machine.program.files.values()) {
    const { file, functions } = facts;
    for (const fact of functions) {
      visitSteps(fact.body, (e) => {
        const key =
          e.kind === 'assign' && e.target.kind === 'index' ? constantKey(machine, { file }, e.target.index) : null;
        if (key === null) return;
        const home = homeFact(facts, fact);
        const setters = index.get(key) ?? [];
        if (!setters.some((setter) => setter.fact === home)) index.set(key, [...setters, { file, fact: home }]);
      });
    }
  }
  return index;
}
