import { instanceOf } from './instances.js';
import { chainOf, externalBase } from './heritage.js';
import { runAccessor } from './accessors.js';
import type { FieldFact } from '../facts.js';
import { keepList, lookAt } from './lists.js';
import { assignersOf } from '../program/assignments.js';
import { evaluate } from '../run/evaluate.js';
import { classKey, type Frame, type Machine } from '../run/machine.js';
import type { ClassRef } from '../program/program.js';
import { filledByType, typeValue } from './typing.js';
import { UNKNOWN, varying, type FunctionValue, type Value, isTold } from './values.js';
import { assignedLater, mayBeReplaced } from './later.js';
import { memberValue, methodOf } from './members.js';
import { moduleFrame } from './modules.js';

export function staticMember(machine: Machine, ref: ClassRef, name: string, frame: Frame): Value {
  if (name === 'prototype') return instanceOf(ref);
  const method = methodOf(machine, ref, name, true);
  if (method !== null) {
    const fn: FunctionValue = { kind: 'function', ...method, self: { kind: 'class', ref }, scope: null };
    return machine.program.functionFact(method.file, method.id).isAccessor
      ? runAccessor(machine, frame, fn, [], frame.at)
      : fn;
  }
  for (const cls of chainOf(machine, ref)) {
    const field = machine.program
      .classFact(cls)
      .fields.find((candidate) => candidate.isStatic && candidate.name === name);
    const value = field === undefined ? UNKNOWN : initialValue(machine, ref, { cls, field });
    const facts = machine.program.facts(cls.file);
    const told = !isTold(value)
      ? staticGivenLater(machine, cls, name)
      : targetsOf(machine, cls, name).some(
            (target) => assignersOf(facts, target).length > 0 && mayBeReplaced(value, facts, target),
          )
        ? varying(value)
        : value;
    if (field !== undefined || isTold(told)) return isTold(told) ? told : value;
  }
  const base = externalBase(machine, ref);
  // `Order.sequelize`
  if (base !== null && machine.catalog.type(`${base.module}:${base.type}`)?.members[name] !== undefined)
    return memberValue(machine, frame, base, name);
  const className = name === 'name' ? machine.program.classFact(ref).name : null;
  return className === null ? UNKNOWN : { kind: 'string', value: className };
}

/** What a static begins with. It is made once: what is put into a list, a map or an object later on stays there. */
function initialValue(
  machine: Machine,
  ref: ClassRef,
  { cls, field: { name, type, value } }: { readonly cls: ClassRef; readonly field: FieldFact },
): Value {
  if (value === null) return typeValue(machine, cls.file, type);
  const key = staticKey(ref, name);
  if (!machine.fields.has(key)) {
    machine.fields.set(key, UNKNOWN); // a cycle ends here
    const made = evaluate(
      machine,
      { ...moduleFrame(machine, cls.file), classRef: cls, self: { kind: 'class', ref } },
      value,
    );
    machine.fields.set(key, keepList(machine.lists, filledByType(machine, cls.file, made, type)));
  }
  return lookAt(machine.lists, machine.fields.get(key) ?? UNKNOWN);
}

/** What functions put into a static of a class: `Hub.instance = new Hub()`, also as `this.instance` in a static method. */
function staticGivenLater(machine: Machine, ref: ClassRef, name: string): Value {
  const key = staticKey(ref, name);
  if (!machine.variables.has(key)) {
    machine.variables.set(key, UNKNOWN); // a cycle ends here
    for (const target of targetsOf(machine, ref, name))
      assignedLater(machine, { file: ref.file, target, key, self: { kind: 'class', ref } });
  }
  return machine.assigned.get(key) ?? UNKNOWN;
}

/** How a static of a class is written where it is assigned. */
function targetsOf(machine: Machine, ref: ClassRef, name: string): readonly string[] {
  const className = machine.program.classFact(ref).name;
  return className === null ? [] : [`${className}.${name}`, `this.${name}`];
}

/** Key of a static that is assigned. */
export function staticKey(ref: ClassRef, name: string): string {
  return `${classKey(ref)}.static.${name}`;
}
