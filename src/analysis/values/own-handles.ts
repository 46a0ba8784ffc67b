/** Fields are known by class. The handle of a transaction is the exception: one object has it, `new Orders({ tx })`, and the others of its class have not. */
import { changeReceiver } from '../effects/call-write.js';
import { holdsHandle } from '../effects/joins.js';
import type { Expression, Step } from '../facts.js';
import { assignersOf, isMerge } from '../program/assignments.js';
import { dotted, type ClassRef } from '../program/program.js';
import { evaluate } from '../run/evaluate.js';
import { spreadOut } from '../run/language-calls.js';
import { classKey, functionRef, homeOf, type Frame, type Machine } from '../run/machine.js';
import { bind } from '../run/parameters.js';
import { allSteps, stepsBelow } from '../walk-expressions.js';
import { chainOf } from './heritage.js';
import { instanceOf } from './instances.js';
import { moduleFrame } from './modules.js';
import { truthOf, UNDEFINED, UNKNOWN, type InstanceValue, type Value } from './values.js';

type Field = readonly [name: string, value: Value];

/** Objects that a constructor makes are looked into, and not those that these make. */
const LEVELS = ['handles:outer', 'handles:inner'];

/** An object whose constructor is given a handle, with the fields that get it and those that get a connection of their own: `new Orders(client, pool)`. */
export function madeWithHandle(machine: Machine, made: InstanceValue, args: readonly Value[]): InstanceValue {
  const level = LEVELS.find((each) => !machine.running.has(each));
  if (level === undefined) return { ...made, connections: new Map() };
  machine.running.add(level);
  const fields = [...new Map(fieldsGiven(machine, made.ref, args))];
  machine.running.delete(level);
  const isOwn = (value: Value): boolean =>
    holdsHandle(machine, value) || (value.kind === 'external' && args.includes(value));
  return {
    ...made,
    connections: new Map(fields.filter(([name, value]) => isOwn(value) && !isSetElsewhere(machine, made.ref, name))),
  };
}

/** Whether a method besides the one under way may give a field another value: `reset()`. */
function isSetElsewhere(machine: Machine, ref: ClassRef, name: string): boolean {
  const { caller, program } = machine;
  return chainOf(machine, ref).some(({ file, id }) =>
    assignersOf(program.facts(file), `this.${name}`).some(
      (fact) => fact.classId === id && fact.name !== 'constructor' && !(caller?.file === file && caller.id === fact.id),
    ),
  );
}

/** The steps that run in any case, and the others. `if (tx)` is decided by what is given. */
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

function isPerhapsRun(machine: Machine, frame: Frame, at: Expression): boolean {
  const body = machine.caller === null ? [] : machine.program.functionFact(machine.caller.file, machine.caller.id).body;
  return stepsOf(body, (e) => evaluate(machine, { ...frame, nodes: [] }, e)).some(
    ({ step, isSure }) =>
      !isSure && step.kind === 'expression' && step.expression.start <= at.start && step.expression.end >= at.end,
  );
}

/** An object after assignments to its fields; the same one where they neither bring a handle nor take one away. */
function withAssigned(machine: Machine, object: InstanceValue, fields: readonly Field[]): InstanceValue {
  const changes = fields.filter(
    ([name, value]) =>
      holdsHandle(machine, value) || (object.connections?.has(name) === true && value.kind === 'external'),
  );
  return changes.length === 0
    ? object
    : { ...object, connections: new Map([...(object.connections ?? []), ...changes]) };
}

/** Notes assignments to the fields of `this` or of a variable: `copy.db = tx`. Gives the object as it is then. */
export function assignHandles(
  machine: Machine,
  frame: Frame,
  { object, written }: { readonly object: InstanceValue; readonly written: Expression | null },
  fields: readonly Field[],
): InstanceValue {
  const changed = withAssigned(machine, object, fields);
  if (changed === object || fields.some(([name]) => isSetElsewhere(machine, object.ref, name))) return object;
  if (
    written !== null &&
    fields.some(([, value]) => holdsHandle(machine, value)) &&
    isPerhapsRun(machine, frame, written)
  )
    return object;
  if (written?.kind === 'this') frame.self = changed;
  else changeReceiver(frame, { receiver: written?.kind === 'cast' ? written.of : written }, () => changed);
  return changed;
}

/** What one object has in a field. What its class says stays true of the rest of a bundle: `{ tx, bus }`. */
export function ownConnection(machine: Machine, own: Value, ofClass: Value): Value {
  if (own.kind === 'external' && ofClass.kind === 'external')
    return own.type === ofClass.type && own.transaction.kind === 'none'
      ? ofClass
      : { ...own, target: own.target ?? ofClass.target };
  if (own.kind !== 'object' || ofClass.kind !== 'object') return own;
  return {
    ...own,
    fields: new Map([
      ...own.fields,
      ...[...ofClass.fields].filter(([name]) => !holdsHandle(machine, own.fields.get(name) ?? UNDEFINED)),
    ]),
  };
}

/** What the constructors of a class and of its bases put into fields when they are given these arguments. */
function fieldsGiven(machine: Machine, ref: ClassRef, args: readonly Value[]): readonly Field[] {
  const key = `handles:${classKey(ref)}`;
  if (machine.running.has(key)) return [];
  machine.running.add(key);
  const { constructorId } = machine.program.classFact(ref);
  const fields =
    constructorId === null ? givenToBase(machine, ref, args) : setByConstructor(machine, ref, constructorId, args);
  machine.running.delete(key);
  return fields;
}

function givenToBase(machine: Machine, ref: ClassRef, args: readonly Value[]): readonly Field[] {
  const base = machine.program.baseOf(ref);
  return base?.kind === 'class' ? fieldsGiven(machine, base, args) : [];
}

function setByConstructor(machine: Machine, ref: ClassRef, id: number, args: readonly Value[]): readonly Field[] {
  const fact = machine.program.functionFact(ref.file, id);
  const frame: Frame = {
    ...moduleFrame(machine, ref.file),
    ref: functionRef(machine, ref.file, fact),
    home: homeOf(machine, ref.file, fact),
  };
  const fields: Field[] = [];
  const valueOf = (e: Expression): Value =>
    evaluate(machine, { ...frame, self: withAssigned(machine, instanceOf(ref), fields) }, e);
  fact.parameters.forEach(({ binding, isField, rest }, index) => {
    const value: Value = rest ? { kind: 'array', items: args.slice(index) } : (args[index] ?? UNDEFINED);
    bind(machine, frame, binding, value);
    if (isField && binding.kind === 'name') fields.push([binding.name, value]);
  });
  for (const { step, isSure } of stepsOf(fact.body, valueOf)) {
    if (step.kind === 'declare' && step.value !== null) bind(machine, frame, step.binding, valueOf(step.value));
    const e = step.kind === 'expression' ? step.expression : null;
    if (e?.kind === 'assign' && e.target.kind === 'member' && e.target.object.kind === 'this')
      fields.push([e.target.name, isSure ? valueOf(e.value) : UNKNOWN]);
    if (e?.kind !== 'call') continue;
    if (e.callee.kind === 'super') fields.push(...givenToBase(machine, ref, spreadOut(e, e.args.map(valueOf)).args));
    if (e.callee.kind === 'member' && isMerge(e.callee.name) && e.args[0]?.kind === 'this')
      fields.push(...fieldsAmong(e.args.map(valueOf)));
  }
  return fields;
}

/** The fields of the object literals among some values. */
export function fieldsAmong(values: readonly Value[]): readonly Field[] {
  return values.flatMap((value) => (value.kind === 'object' ? [...value.fields] : []));
}
