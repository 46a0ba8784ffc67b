// Tracks, in an instance's `connections`, which of its fields hold a transaction handle or a connection. Other fields have one value per class.
import type { Expression, Step } from '../../ir/facts.js';
import { allSteps, dotted, stepsBelow } from '../../ir/visit.js';
import { truthOf, UNDEFINED, UNKNOWN, type InstanceValue, type Value } from '../domain/values.js';
import { assignersOf, isMerge } from '../symbols/assignments.js';
import { classKey } from '../symbols/keys.js';
import type { ClassRef } from '../symbols/program.js';
import { chainOf } from './class-hierarchy.js';
import { evaluate } from './evaluate.js';
import { instanceOf } from './instances.js';
import { spreadOut } from './language-calls.js';
import { moduleFrame } from './modules.js';
import { bind } from './parameters.js';
import { functionRef, homeOf, type Frame, type InterpreterState } from './state.js';
import { changeReceiver, holdsHandle } from './transaction-handles.js';

type Field = readonly [name: string, value: Value];

/** Keys put into `state.running` as a depth counter: nested constructor calls are analysed two levels deep. */
const DEPTH_KEYS = ['handles:outer', 'handles:inner'];

/** Returns the instance with the fields that its constructor sets to a handle or to a library object passed in: `new Orders(client, pool)`. */
export function withConstructorHandles(
  state: InterpreterState,
  instance: InstanceValue,
  args: readonly Value[],
): InstanceValue {
  const level = DEPTH_KEYS.find((each) => !state.running.has(each));
  if (level === undefined) return { ...instance, connections: new Map() };
  state.running.add(level);
  const fields = [...new Map(constructorFields(state, instance.ref, args))];
  state.running.delete(level);
  const isTracked = (value: Value): boolean =>
    holdsHandle(state, value) || (value.kind === 'external' && args.includes(value));
  return {
    ...instance,
    connections: new Map(
      fields.filter(([name, value]) => isTracked(value) && !isSetElsewhere(state, instance.ref, name)),
    ),
  };
}

/** True if a method other than the one being interpreted (`state.caller`) may reassign the field, such as `reset()`. */
function isSetElsewhere(state: InterpreterState, ref: ClassRef, name: string): boolean {
  const { caller, program } = state;
  return chainOf(state, ref).some(({ file, id }) =>
    assignersOf(program.facts(file), `this.${name}`).some(
      (fact) => fact.classId === id && fact.name !== 'constructor' && !(caller?.file === file && caller.id === fact.id),
    ),
  );
}

/** Flattens steps and marks those that always run. A test such as `if (tx)` is decided from the known values. */
function stepsOf(
  steps: readonly Step[],
  valueOf: (e: Expression) => Value,
): readonly { readonly step: Step; readonly isSure: boolean }[] {
  return steps.flatMap((step) => {
    if (step.kind !== 'if') return [{ step, isSure: true }, ...stepsOf(stepsBelow(step), valueOf)];
    const truth = dotted(step.test) === null ? null : truthOf(valueOf(step.test));
    return truth === null
      ? allSteps(stepsBelow(step)).map((each) => ({ step: each, isSure: false }))
      : stepsOf(truth ? step.then : step.otherwise, valueOf);
  });
}

/** Whether the expression is in a branch of the current function that may not run. */
function isConditional(state: InterpreterState, frame: Frame, at: Expression): boolean {
  const body = state.caller === null ? [] : state.program.functionFact(state.caller.file, state.caller.id).body;
  return stepsOf(body, (e) => evaluate(state, { ...frame, nodes: [] }, e)).some(
    ({ step, isSure }) =>
      !isSure && step.kind === 'expression' && step.expression.start <= at.start && step.expression.end >= at.end,
  );
}

/** Returns the instance after field assignments, unchanged unless they add or remove a handle. */
function withAssigned(state: InterpreterState, object: InstanceValue, fields: readonly Field[]): InstanceValue {
  const changes = fields.filter(
    ([name, value]) =>
      holdsHandle(state, value) || (object.connections?.has(name) === true && value.kind === 'external'),
  );
  return changes.length === 0
    ? object
    : { ...object, connections: new Map([...(object.connections ?? []), ...changes]) };
}

/** Returns the instance after `copy.db = tx`, and updates `written`, the source of `copy`. Skips conditional handles and reassigned fields. */
export function assignHandles(
  state: InterpreterState,
  frame: Frame,
  { object, written }: { readonly object: InstanceValue; readonly written: Expression | null },
  fields: readonly Field[],
): InstanceValue {
  const changed = withAssigned(state, object, fields);
  if (changed === object || fields.some(([name]) => isSetElsewhere(state, object.ref, name))) return object;
  if (written !== null && fields.some(([, value]) => holdsHandle(state, value)) && isConditional(state, frame, written))
    return object;
  if (written?.kind === 'this') frame.self = changed;
  else changeReceiver(frame, { receiver: written?.kind === 'cast' ? written.of : written }, () => changed);
  return changed;
}

/** Merges a field's value in this instance with the value shared by its class, which supplies the other members of `{ tx, bus }`. */
export function mergeWithClassField(state: InterpreterState, own: Value, ofClass: Value): Value {
  // Of two library objects of one type, the instance's matters only if it carries a transaction.
  if (own.kind === 'external' && ofClass.kind === 'external')
    return own.type === ofClass.type && own.transaction.kind === 'none'
      ? ofClass
      : { ...own, target: own.target ?? ofClass.target };
  if (own.kind !== 'object' || ofClass.kind !== 'object') return own;
  return {
    ...own,
    fields: new Map([
      ...own.fields,
      ...[...ofClass.fields].filter(([name]) => !holdsHandle(state, own.fields.get(name) ?? UNDEFINED)),
    ]),
  };
}

/** Returns the fields that the constructors of a class and its bases assign for these arguments. */
function constructorFields(state: InterpreterState, ref: ClassRef, args: readonly Value[]): readonly Field[] {
  const key = `handles:${classKey(ref)}`;
  if (state.running.has(key)) return [];
  state.running.add(key);
  const { constructorId } = state.program.classFact(ref);
  const fields =
    constructorId === null
      ? baseConstructorFields(state, ref, args)
      : setByConstructor(state, ref, constructorId, args);
  state.running.delete(key);
  return fields;
}

function baseConstructorFields(state: InterpreterState, ref: ClassRef, args: readonly Value[]): readonly Field[] {
  const base = state.program.baseOf(ref);
  return base?.kind === 'class' ? constructorFields(state, base, args) : [];
}

function setByConstructor(
  state: InterpreterState,
  ref: ClassRef,
  id: number,
  args: readonly Value[],
): readonly Field[] {
  const fact = state.program.functionFact(ref.file, id);
  const frame: Frame = {
    ...moduleFrame(state, ref.file),
    ref: functionRef(state, ref.file, fact),
    home: homeOf(state, ref.file, fact),
  };
  const fields: Field[] = [];
  const valueOf = (e: Expression): Value =>
    evaluate(state, { ...frame, self: withAssigned(state, instanceOf(ref), fields) }, e);
  fact.parameters.forEach(({ binding, isField, rest }, index) => {
    const value: Value = rest ? { kind: 'array', items: args.slice(index) } : (args[index] ?? UNDEFINED);
    bind(state, frame, binding, value);
    if (isField && binding.kind === 'name') fields.push([binding.name, value]);
  });
  for (const { step, isSure } of stepsOf(fact.body, valueOf)) {
    if (step.kind === 'declare' && step.value !== null) bind(state, frame, step.binding, valueOf(step.value));
    const e = step.kind === 'expression' ? step.expression : null;
    if (e?.kind === 'assign' && e.target.kind === 'member' && e.target.object.kind === 'this')
      fields.push([e.target.name, isSure ? valueOf(e.value) : UNKNOWN]);
    if (e?.kind !== 'call') continue;
    if (e.callee.kind === 'super')
      fields.push(...baseConstructorFields(state, ref, spreadOut(e, e.args.map(valueOf)).args));
    if (e.callee.kind === 'member' && isMerge(e.callee.name) && e.args[0]?.kind === 'this')
      fields.push(...fieldsAmong(e.args.map(valueOf)));
  }
  return fields;
}

/** The fields of the object literals among some values. */
export function fieldsAmong(values: readonly Value[]): readonly Field[] {
  return values.flatMap((value) => (value.kind === 'object' ? [...value.fields] : []));
}
