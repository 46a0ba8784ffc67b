// Interprets assignments. Locals live in the frame's scope; module variables and class fields accumulate their values in `state.assigned`.
import { ANY_FIELD, type Expression } from '../../ir/facts.js';
import { dotted } from '../../ir/visit.js';
import { apart, putInto, replaceList } from '../domain/lists.js';
import { besides, either, mayBeStatement } from '../domain/strings.js';
import { alternatives, isTold, mayVary, plain, union, UNKNOWN, varying, type Value } from '../domain/values.js';
import { EVENT_TYPE_FIELD } from '../heuristics/buses.js';
import { classKey } from '../symbols/keys.js';
import { runSetter } from './accessors.js';
import { endsWithCallback, isCallback, isLastIndex, replaceArguments } from './argument-lists.js';
import { handOver } from './closures.js';
import { exportKey } from './commonjs.js';
import { constantKey } from './computed-keys.js';
import type { KeyCopy } from './copied-by-key.js';
import { evaluate } from './evaluate.js';
import { ANYTHING, noteExtension } from './extensions.js';
import { modulesByName } from './folders.js';
import { setFunctionProperty } from './function-properties.js';
import { globalKey, globalName } from './globals.js';
import { findHandleProperty, setHandleProperty } from './handle-properties.js';
import { memberValue } from './members.js';
import { markMethodWrapper, overwrite } from './method-wrappers.js';
import { noteMethodAssignment } from './model-methods.js';
import { assignHandles } from './own-handles.js';
import { itemAt } from './parameters.js';
import { bound } from './prototypes.js';
import type { Frame, InterpreterState } from './state.js';
import { staticKey } from './statics.js';
import { collect } from './steps.js';
import { noteStoredHandle } from './stored-handles.js';
import { setTransactionField } from './transaction-fields.js';
import { asObject } from './whole-modules.js';

/** Evaluates an assignment: stores the value in the target and returns it. */
export function assign(state: InterpreterState, frame: Frame, e: Extract<Expression, { kind: 'assign' }>): Value {
  const work = (): Value => evaluate(state, frame, e.value);
  // An object in a field or module variable is shared by all entries, so it is evaluated `apart` from this one: `this.hub ??= new Hub()`.
  const evaluated = mayAllocate(e.value) && !isLocal(frame, e.target) ? apart(state.lists, work) : work();
  const value = plain(
    e.target.kind === 'index' && evaluated.kind === 'unknown'
      ? (modulesByName(state, frame.file, e.value) ?? evaluated)
      : evaluated,
  );
  return assignTo(state, frame, e, value);
}

/**
 * Returns the members copied by `for (const key in source) target[key] = source[key]`, also as
 * `source[key].bind(source, deps)`. Null for any other assignment.
 */
function copiedMembers(
  state: InterpreterState,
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
  if (evaluate(state, frame, from.index).kind === 'string') return null;
  const source = asObject(state, evaluate(state, frame, from.object));
  if (source.kind !== 'object') return null;
  const preset = (binding?.args.slice(1) ?? []).map((arg) => evaluate(state, frame, arg));
  return new Map(
    [...source.fields].map(([name, each]) => [
      name,
      each.kind === 'function' || each.kind === 'method' ? bound(each, preset) : each,
    ]),
  );
}

/** For a loop that copies properties by key, copies those that hold library clients or instances of project classes. */
export function copyCollaborators(state: InterpreterState, frame: Frame, { target, source }: KeyCopy): void {
  if (dotted(target) === null && target.kind !== 'this') return;
  const fields: (readonly [string, Value])[] = [];
  // The loop has already recorded the effects of evaluating `source`.
  collect(frame, () => {
    for (const each of alternatives(evaluate(state, frame, source)))
      if (each.kind === 'object') fields.push(...each.fields);
  });
  for (const [name, value] of fields) {
    if (name === ANY_FIELD || !alternatives(value).some(({ kind }) => kind === 'instance' || kind === 'external'))
      continue;
    const { start, end } = target;
    const member = { start, end, kind: 'member', object: target, name } as const;
    assignTo(state, frame, { start, end, kind: 'assign', target: member, value: source }, value);
  }
}

/** True if an expression is `new`, or has a branch that is. */
function mayAllocate(e: Expression): boolean {
  return e.kind === 'new' || (e.kind === 'choice' && [e.first, ...e.arms].some(mayAllocate));
}

function isLocal({ scope }: Frame, target: Expression): boolean {
  if (target.kind !== 'name') return false;
  for (let at: Frame['scope'] | null = scope; at !== null; at = at.parent) if (at.names.has(target.name)) return true;
  return false;
}

/** Stores an evaluated value in a variable, member, index or pattern. Returns the value of the assignment expression. */
function assignTo(
  state: InterpreterState,
  frame: Frame,
  e: Extract<Expression, { kind: 'assign' }>,
  value: Value,
): Value {
  if (e.target.kind === 'member' || e.target.kind === 'index') noteStoredHandle(state, value);
  if (e.target.kind === 'name')
    assignName(state, frame, e.target.name, value, isAppended(e.target.name, e.value) && mayBeStatement(value));
  else if (e.target.kind === 'member') {
    const { name } = e.target;
    const global = globalName(e.target);
    if (global !== null) noteAssigned(state, globalKey(global), value);
    else if (noteMethodAssignment(state, e.target, value, (part) => evaluate(state, frame, part))) return value;
    const object = evaluate(state, frame, e.target.object);
    if (alternatives(object).filter((each) => runSetter(state, frame, each, { name, value, at: e })).length > 0)
      return value;
    // `ctx.bus = bus`: record the property by name alone, for later reads on receivers of unknown type.
    if (object.kind === 'unknown' || object.kind === 'object')
      noteExtension(state, { file: frame.file, type: ANYTHING, name }, value);
    if (
      object.kind === 'unknown' ||
      object.kind === 'function' ||
      (object.kind === 'instance' && value.kind === 'function')
    )
      handOver(state, [value]);
    // `isFallback` marks `this.events ??= []`, which keeps an existing list or client.
    const before =
      e.isFallback === true && (object.kind === 'instance' || object.kind === 'object')
        ? memberValue(state, frame, object, name)
        : UNKNOWN;
    if (before.kind === 'array' || (object.kind === 'object' && before.kind === 'external')) return before;
    const existing =
      e.isFallback === true && object.kind === 'external' ? findHandleProperty(state, object, name) : undefined;
    if (existing !== undefined) return existing;
    setHandleProperty(state, object, [name, value]);
    if (object.kind === 'instance') assignHandles(state, frame, { object, written: e.target.object }, [[name, value]]);
    for (const each of alternatives(object)) {
      if (each.kind === 'object') setField(each, name, value);
      else if (each.kind === 'instance') setTransactionField(state, each.ref, name, value);
      else if (each.kind === 'namespace') noteAssigned(state, exportKey(each.file, name), value);
      else if (each.kind === 'function') setFunctionProperty(each, name, value);
      else if (each.kind === 'external') state.model.assignment(state, frame, { object: each, name, value, at: e });
    }
    if (object.kind === 'external')
      noteExtension(state, { file: frame.file, type: `${object.module}:${object.type}`, name: e.target.name }, value);
    else if (object.kind === 'class') noteAssigned(state, staticKey(object.ref, e.target.name), value);
    else if (
      object.kind === 'instance' &&
      replaceList(
        state.lists,
        value.kind === 'array' ? memberValue(state, frame, object, e.target.name) : undefined,
        value,
      )
    )
      return value;
    else if (object.kind === 'instance') noteAssigned(state, `${classKey(object.ref)}.${e.target.name}`, value);
  } else if (e.target.kind === 'index') {
    const object = evaluate(state, frame, e.target.object);
    // `args[args.length - 1] = wrappedCallback`
    if (endsWithCallback(object) && isLastIndex(e.target.index) && isCallback(value)) {
      replaceArguments(frame, e.target.object, [...object.items.slice(0, -1), value]);
      return value;
    }
    const members = object.kind === 'object' ? copiedMembers(state, frame, e) : null;
    if (members !== null && object.kind === 'object') {
      for (const [name, member] of members) object.fields.set(name, member);
      return value;
    }
    const key = object.kind === 'instance' ? constantKey(state, frame, e.target.index) : null;
    if (object.kind === 'instance' && key !== null) noteAssigned(state, `${classKey(object.ref)}.${key}`, value);
    const index = evaluate(state, frame, e.target.index);
    if (object.kind === 'external' && index.kind === 'string')
      noteExtension(state, { file: frame.file, type: `${object.module}:${object.type}`, name: index.value }, value);
    if (object.kind === 'namespace')
      noteAssigned(state, exportKey(object.file, index.kind === 'string' ? index.value : ANY_FIELD), value);
    if (index.kind !== 'string') handOver(state, [value]); // a closure under an unknown key escapes
    const before = object.kind === 'object' && index.kind === 'string' ? object.fields.get(index.value) : undefined;
    if (before !== undefined && resetsListeners(before, value)) return before;
    // `for (const name in methods) methods[name] = traced(methods[name])`
    if (mayVary(index) && e.value.kind !== 'index' && e.value.kind !== 'name') markMethodWrapper(value);
    assignIndex(state, object, index, value);
  } else if (e.target.kind === 'object' || e.target.kind === 'array') assignPattern(state, frame, e.target, value);
  else evaluate(state, frame, e.target);
  return value;
}

/** Sets a field. An unknown value never replaces a client or instance, since the assigning callback may be rerun without its arguments. */
function setField({ fields }: Extract<Value, { kind: 'object' }>, name: string, value: Value): void {
  const known = fields.get(name);
  // A tag such as `event.type` may be reassigned on some paths only, so it is then no longer constant.
  if (value.kind === 'string' && EVENT_TYPE_FIELD.test(name))
    fields.set(name, known === undefined ? value : varying(value));
  else if (value.kind !== 'unknown' || (known?.kind !== 'external' && known?.kind !== 'instance'))
    fields.set(name, besides(known, value));
}

/** Assigns to each target of a destructuring pattern: `({ id, ...rest } = order)`, `[first = 1] = items`. */
function assignPattern(
  state: InterpreterState,
  frame: Frame,
  pattern: Extract<Expression, { kind: 'object' | 'array' }>,
  value: Value,
): void {
  const put = (target: Expression, given: Value): void => {
    const to = target.kind === 'assign' || target.kind === 'spread' ? target : null;
    const inner = to === null ? target : to.kind === 'assign' ? to.target : to.of;
    assignTo(
      state,
      frame,
      { start: target.start, end: target.end, kind: 'assign', target: inner, value: inner },
      to?.kind === 'assign' && !isTold(given) ? evaluate(state, frame, to.value) : given,
    );
  };
  if (pattern.kind === 'array')
    pattern.items.forEach((target, index) => put(target, target.kind === 'spread' ? value : itemAt(value, index)));
  else
    for (const { name, value: target } of pattern.properties)
      put(
        target,
        name === null ? value : union(...alternatives(value).map((each) => memberValue(state, frame, each, name))),
      );
}

/** True if an empty array would replace a list of listeners: `handlers[name] ??= []`. The listeners are kept, however the reset is guarded. */
function resetsListeners(before: Value, value: Value): boolean {
  return (
    before.kind === 'array' &&
    value.kind === 'array' &&
    value.items.length === 0 &&
    before.items.some((item) => alternatives(item).some(({ kind }) => kind === 'function' || kind === 'instance'))
  );
}

/** `models[name] = model`, `channels[index] = channel`: under an unknown key, clients, classes, instances and modules are tracked; data is not. */
function assignIndex(state: InterpreterState, object: Value, index: Value, value: Value): void {
  const isTracked = alternatives(value).every(
    ({ kind }) => kind === 'external' || kind === 'class' || kind === 'instance' || kind === 'namespace',
  );
  if (object.kind === 'array' && isTracked) putInto(state.lists, object, [value]);
  if (object.kind !== 'object') return;
  if (index.kind === 'string') object.fields.set(index.value, overwrite(object.fields.get(index.value), value));
  else if (isTracked) object.fields.set(ANY_FIELD, union(object.fields.get(ANY_FIELD) ?? UNKNOWN, value));
}

/** True for `text += more` and `text = text + more`, where the new value contains the old. */
function isAppended(name: string, value: Expression): boolean {
  const [first] = value.kind === 'other' || value.kind === 'template' ? value.parts : [];
  return first?.kind === 'name' && first.name === name;
}

/** Assigns to a variable. A local keeps its old value as an alternative, unless `replaces`: the new value contains it, as after `sql += …`. */
function assignName(state: InterpreterState, frame: Frame, name: string, value: Value, replaces: boolean): void {
  for (let scope: Frame['scope'] | null = frame.scope; scope !== null; scope = scope.parent) {
    const known = scope.names.get(name);
    if (known === undefined) continue;
    scope.names.set(name, known.kind === 'undefined' || replaces ? value : either(known, value));
    return;
  }
  noteAssigned(state, `${frame.file}#${name}`, value);
}

/** Merges a value into those known for a module variable or field. `key?` marks an earlier unknown value, so later ones are not constant. */
function noteAssigned(state: InterpreterState, key: string, value: Value): void {
  const known = state.assigned.get(key);
  const isInformative =
    value.kind === 'unknown' ? value.foreign !== undefined || known !== undefined : value.kind !== 'undefined';
  const unknownKey = `${key}?`;
  if (isInformative)
    state.assigned.set(
      key,
      known !== undefined ? either(known, value) : state.assigned.has(unknownKey) ? varying(value) : value,
    );
  else if (value.kind === 'unknown') state.assigned.set(unknownKey, value);
}
