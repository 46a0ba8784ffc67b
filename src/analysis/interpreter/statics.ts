import type { FieldFact } from '../../ir/facts.js';
import { keepList, lookAt } from '../domain/lists.js';
import { isTold, UNKNOWN, varying, type FunctionValue, type Value } from '../domain/values.js';
import { assignersOf } from '../symbols/assignments.js';
import { classKey } from '../symbols/keys.js';
import type { ClassRef } from '../symbols/program.js';
import { runAccessor } from './accessors.js';
import { chainOf, externalBase } from './class-hierarchy.js';
import { evaluate } from './evaluate.js';
import { instanceOf } from './instances.js';
import { assignedLater, mayBeReplaced } from './late-assignments.js';
import { memberValue, methodOf } from './members.js';
import { moduleFrame } from './modules.js';
import type { Frame, InterpreterState } from './state.js';
import { filledByType, typeValue } from './typing.js';

/** Returns the value of `Class.name`: a static method or field of the class or its bases, or a member of a library base class. */
export function staticMember(state: InterpreterState, ref: ClassRef, name: string, frame: Frame): Value {
  if (name === 'prototype') return instanceOf(ref);
  const method = methodOf(state, ref, name, true);
  if (method !== null) {
    const fn: FunctionValue = {
      kind: 'function',
      file: method.file,
      id: method.id,
      self: { kind: 'class', ref },
      scope: null,
    };
    return state.program.functionFact(method.file, method.id).isAccessor
      ? runAccessor(state, frame, fn, [], frame.at)
      : fn;
  }
  for (const cls of chainOf(state, ref)) {
    const field = state.program
      .classFact(cls)
      .fields.find((candidate) => candidate.isStatic && candidate.name === name);
    const value = field === undefined ? UNKNOWN : initialValue(state, ref, { cls, field });
    const facts = state.program.facts(cls.file);
    // An unknown value may be assigned later; a known one is marked as varying if a function may replace it.
    const current = !isTold(value)
      ? staticAssignedLater(state, cls, name)
      : targetsOf(state, cls, name).some(
            (target) => assignersOf(facts, target).length > 0 && mayBeReplaced(value, facts, target),
          )
        ? varying(value)
        : value;
    if (field !== undefined || isTold(current)) return isTold(current) ? current : value;
  }
  const base = externalBase(state, ref);
  // `Order.sequelize`
  if (base !== null && state.catalog.type(`${base.module}:${base.type}`)?.members[name] !== undefined)
    return memberValue(state, frame, base, name);
  const className = name === 'name' ? state.program.classFact(ref).name : null;
  return className === null ? UNKNOWN : { kind: 'string', value: className };
}

/** Returns a static field's initial value. It is evaluated once, so later additions to a list, map or object persist. */
function initialValue(
  state: InterpreterState,
  ref: ClassRef,
  { cls, field: { name, type, value } }: { readonly cls: ClassRef; readonly field: FieldFact },
): Value {
  if (value === null) return typeValue(state, cls.file, type);
  const key = staticKey(ref, name);
  if (!state.fields.has(key)) {
    state.fields.set(key, UNKNOWN); // a cycle ends here
    const initial = evaluate(
      state,
      { ...moduleFrame(state, cls.file), classRef: cls, self: { kind: 'class', ref } },
      value,
    );
    state.fields.set(key, keepList(state.lists, filledByType(state, cls.file, initial, type)));
  }
  return lookAt(state.lists, state.fields.get(key) ?? UNKNOWN);
}

/** Returns the values that functions assign to a static field: `Hub.instance = new Hub()`, or `this.instance = …` in a static method. */
function staticAssignedLater(state: InterpreterState, ref: ClassRef, name: string): Value {
  const key = staticKey(ref, name);
  if (!state.variables.has(key)) {
    state.variables.set(key, UNKNOWN); // a cycle ends here
    for (const target of targetsOf(state, ref, name))
      assignedLater(state, { file: ref.file, target, key, self: { kind: 'class', ref } });
  }
  return state.assigned.get(key) ?? UNKNOWN;
}

/** Returns the assignment targets that name a static field: `Hub.instance` and `this.instance`. */
function targetsOf(state: InterpreterState, ref: ClassRef, name: string): readonly string[] {
  const className = state.program.classFact(ref).name;
  return className === null ? [] : [`${className}.${name}`, `this.${name}`];
}

/** Returns the key under which a static field's value is stored. */
export function staticKey(ref: ClassRef, name: string): string {
  return `${classKey(ref)}.static.${name}`;
}
