import { assignHandles } from './own-handles.js';
import { runSetter } from './accessors.js';
import { evaluate } from '../run/evaluate.js';
import { ANYTHING, noteExtension } from './extensions.js';
import { ANY_FIELD, type Expression } from '../facts.js';
import { modulesByName } from './folders.js';
import { globalKey, globalName } from './globals.js';
import { constantKey } from './keyed.js';
import { apart, putInto, replaceList } from './lists.js';
import { classKey, type Frame, type Machine } from '../run/machine.js';
import { handOver } from '../run/closures.js';
import { exportKey } from './commonjs.js';
import { hang } from './hung.js';
import { isTold, alternatives, plain, TAGS, union, UNKNOWN, varying, type Value } from './values.js';
import { memberValue } from './members.js';
import { staticKey } from './statics.js';
import { noteMethod } from './methods.js';
import { itemAt } from '../run/parameters.js';
import { asObject } from './whole-modules.js';
import { bound } from './prototypes.js';
import { besides, either, mayBeStatement } from './texts.js';
import { noteLeft } from '../middlewares/visits.js';
import { findHandleProperty, setHandleProperty } from './handle-properties.js';

/** What an assignment yields; the place that is assigned to holds it from then on. */
export function assign(machine: Machine, frame: Frame, e: Extract<Expression, { kind: 'assign' }>): Value {
  const work = (): Value => evaluate(machine, frame, e.value);
  // What is made for a field or a variable of a module is there for all: `this.instance ??= new Hub()`.
  const given = isMade(e.value) && !isLocal(frame, e.target) ? apart(machine.lists, work) : work();
  const value = plain(
    e.target.kind === 'index' && given.kind === 'unknown'
      ? (modulesByName(machine, frame.file, e.value) ?? given)
      : given,
  );
  return assignTo(machine, frame, e, value);
}

/**
 * All members of one thing become those of another, one by one: `for (const key in source) target[key] = source[key]`, also as
 * `source[key].bind(source, deps)`. Null: something else is assigned.
 */
function copied(
  machine: Machine,
  frame: Frame,
  { target, value }: Extract<Expression, { kind: 'assign' }>,
): ReadonlyMap<string, Value> | null {
  const binding =
    value.kind === 'call' && value.callee.kind === 'member' && value.callee.name === 'bind' ? value : null;
  const from = binding?.callee.kind === 'member' ? binding.callee.object : value;
  if (
    target.kind !== 'index' ||
    target.index.kind !== 'name' ||
    from.kind !== 'index' ||
    from.index.kind !== 'name' ||
    from.index.name !== target.index.name
  )
    return null;
  if (evaluate(machine, frame, from.index).kind === 'string') return null;
  const source = asObject(machine, evaluate(machine, frame, from.object));
  if (source.kind !== 'object') return null;
  const preset = (binding?.args.slice(1) ?? []).map((arg) => evaluate(machine, frame, arg));
  return new Map(
    [...source.fields].map(([name, each]) => [
      name,
      each.kind === 'function' || each.kind === 'method' ? bound(each, preset) : each,
    ]),
  );
}

/** Whether an expression makes an object, or may do so. */
function isMade(e: Expression): boolean {
  return e.kind === 'new' || (e.kind === 'choice' && [e.first, ...e.arms].some(isMade));
}

function isLocal({ scope }: Frame, target: Expression): boolean {
  if (target.kind !== 'name') return false;
  for (let at: Frame['scope'] | null = scope; at !== null; at = at.parent) if (at.names.has(target.name)) return true;
  return false;
}

function assignTo(machine: Machine, frame: Frame, e: Extract<Expression, { kind: 'assign' }>, value: Value): Value {
  if (e.target.kind === 'name')
    assignName(machine, frame, e.target.name, value, isAppended(e.target.name, e.value) && mayBeStatement(value));
  else if (e.target.kind === 'member') {
    const { name } = e.target;
    const global = globalName(e.target);
    if (global !== null) noteAssigned(machine, globalKey(global), value);
    else if (noteMethod(machine, e.target, value, (part) => evaluate(machine, frame, part))) return value;
    const object = evaluate(machine, frame, e.target.object);
    if (alternatives(object).filter((each) => runSetter(machine, frame, each, { name, value, at: e })).length > 0)
      return value;
    if (object.kind === 'unknown' || object.kind === 'object')
      noteExtension(machine, { file: frame.file, type: ANYTHING, name }, value);
    if (
      object.kind === 'unknown' ||
      object.kind === 'function' ||
      (object.kind === 'instance' && value.kind === 'function')
    )
      handOver(machine, [value]);
    const before =
      e.isFallback === true && (object.kind === 'instance' || object.kind === 'object')
        ? memberValue(machine, frame, object, name)
        : UNKNOWN;
    if (before.kind === 'array' || (object.kind === 'object' && before.kind === 'external')) return before;
    const existing =
      e.isFallback === true && object.kind === 'external' ? findHandleProperty(machine, object, name) : undefined;
    if (existing !== undefined) return existing;
    setHandleProperty(machine, object, [name, value]);
    if (object.kind === 'instance')
      assignHandles(machine, frame, { object, written: e.target.object }, [[name, value]]);
    for (const each of alternatives(object)) {
      if (each.kind === 'object') setField(each, name, value);
      else if (each.kind === 'namespace') noteAssigned(machine, exportKey(each.file, name), value);
      else if (each.kind === 'function') hang(each, name, value);
      else if (each.kind === 'external') noteLeft(machine, frame, { object: each, name, value, at: e });
    }
    if (object.kind === 'external')
      noteExtension(machine, { file: frame.file, type: `${object.module}:${object.type}`, name: e.target.name }, value);
    else if (object.kind === 'class') noteAssigned(machine, staticKey(object.ref, e.target.name), value);
    else if (
      object.kind === 'instance' &&
      replaceList(
        machine.lists,
        value.kind === 'array' ? memberValue(machine, frame, object, e.target.name) : undefined,
        value,
      )
    )
      return value;
    else if (object.kind === 'instance') noteAssigned(machine, `${classKey(object.ref)}.${e.target.name}`, value);
  } else if (e.target.kind === 'index') {
    const object = evaluate(machine, frame, e.target.object);
    const members = object.kind === 'object' ? copied(machine, frame, e) : null;
    if (members !== null && object.kind === 'object') {
      for (const [name, member] of members) object.fields.set(name, member);
      return value;
    }
    const key = object.kind === 'instance' ? constantKey(machine, frame, e.target.index) : null;
    if (object.kind === 'instance' && key !== null) noteAssigned(machine, `${classKey(object.ref)}.${key}`, value);
    const index = evaluate(machine, frame, e.target.index);
    if (object.kind === 'external' && index.kind === 'string')
      noteExtension(machine, { file: frame.file, type: `${object.module}:${object.type}`, name: index.value }, value);
    if (object.kind === 'namespace')
      noteAssigned(machine, exportKey(object.file, index.kind === 'string' ? index.value : ANY_FIELD), value);
    if (index.kind !== 'string') handOver(machine, [value]);
    const before = object.kind === 'object' && index.kind === 'string' ? object.fields.get(index.value) : undefined;
    if (before !== undefined && isBegunAnew(before, value)) return before;
    assignIndex(machine, object, index, value);
  } else if (e.target.kind === 'object' || e.target.kind === 'array') assignPattern(machine, frame, e.target, value);
  else evaluate(machine, frame, e.target);
  return value;
}

/** Gives a field a value. One of which nothing is known takes no client away: the callback that puts it there may be looked at once more without what it is given. */
function setField({ fields }: Extract<Value, { kind: 'object' }>, name: string, value: Value): void {
  const known = fields.get(name);
  // It may be assigned on some paths only.
  if (value.kind === 'string' && TAGS.includes(name)) fields.set(name, known === undefined ? value : varying(value));
  else if (value.kind !== 'unknown' || (known?.kind !== 'external' && known?.kind !== 'instance'))
    fields.set(name, besides(known, value));
}

/** `({ id, ...rest } = order)`, `[first = 1] = items`. */
function assignPattern(
  machine: Machine,
  frame: Frame,
  pattern: Extract<Expression, { kind: 'object' | 'array' }>,
  value: Value,
): void {
  const put = (target: Expression, given: Value): void => {
    const to = target.kind === 'assign' || target.kind === 'spread' ? target : null;
    const inner = to === null ? target : to.kind === 'assign' ? to.target : to.of;
    assignTo(
      machine,
      frame,
      { start: target.start, end: target.end, kind: 'assign', target: inner, value: inner },
      to?.kind === 'assign' && !isTold(given) ? evaluate(machine, frame, to.value) : given,
    );
  };
  if (pattern.kind === 'array')
    pattern.items.forEach((target, index) => put(target, target.kind === 'spread' ? value : itemAt(value, index)));
  else
    for (const { name, value: target } of pattern.properties)
      put(
        target,
        name === null ? value : union(...alternatives(value).map((each) => memberValue(machine, frame, each, name))),
      );
}

/** Whether a list of those who listen would be an empty one, `handlers[name] ??= []`: they are not forgotten, however the code asks whether there are any. */
function isBegunAnew(before: Value, value: Value): boolean {
  return (
    before.kind === 'array' &&
    value.kind === 'array' &&
    value.items.length === 0 &&
    before.items.some((item) => alternatives(item).some(({ kind }) => kind === 'function' || kind === 'instance'))
  );
}

/** `models[name] = model`, `channels[index] = channel`: things are found again under any name, data is not looked at. */
function assignIndex(machine: Machine, object: Value, index: Value, value: Value): void {
  const isThing = alternatives(value).every(
    ({ kind }) => kind === 'external' || kind === 'class' || kind === 'instance' || kind === 'namespace',
  );
  if (object.kind === 'array' && isThing) putInto(machine.lists, object, [value]);
  if (object.kind !== 'object') return;
  if (index.kind === 'string') object.fields.set(index.value, value);
  else if (isThing) object.fields.set(ANY_FIELD, union(object.fields.get(ANY_FIELD) ?? UNKNOWN, value));
}

/** `text += more`, `text = text + more`: the new one has all of the old. */
function isAppended(name: string, value: Expression): boolean {
  const [first] = value.kind === 'other' || value.kind === 'template' ? value.parts : [];
  return first?.kind === 'name' && first.name === name;
}

function assignName(machine: Machine, frame: Frame, name: string, value: Value, isWhole: boolean): void {
  for (let scope: Frame['scope'] | null = frame.scope; scope !== null; scope = scope.parent) {
    const known = scope.names.get(name);
    if (known === undefined) continue;
    scope.names.set(name, known.kind === 'undefined' || isWhole ? value : either(known, value));
    return;
  }
  noteAssigned(machine, `${frame.file}#${name}`, value);
}

/** A variable of a module, or a field, was given a value. */
function noteAssigned(machine: Machine, key: string, value: Value): void {
  const known = machine.assigned.get(key);
  const isTelling =
    value.kind === 'unknown' ? value.foreign !== undefined || known !== undefined : value.kind !== 'undefined';
  const unclear = `${key}?`;
  if (isTelling)
    machine.assigned.set(
      key,
      known !== undefined ? either(known, value) : machine.assigned.has(unclear) ? varying(value) : value,
    );
  else if (value.kind === 'unknown') machine.assigned.set(unclear, value);
}
