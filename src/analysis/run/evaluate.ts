import { isOnlyNamed } from '../values/methods.js';
import { runAccessor } from '../values/accessors.js';
import { assign } from '../values/assigning.js';
import { evaluateCall } from './calls.js';
import { comparedConstant } from '../values/constants.js';
import { pushSettled } from './chains.js';
import { memberOrHung } from '../values/by-name.js';
import { ANY_FIELD, EXPORTED, type Expression, type Range } from '../facts.js';
import { setByClosures } from '../values/set-by-closures.js';
import { methodOf } from '../values/members.js';
import { moduleValue } from '../values/modules.js';
import { functionKey, type Frame, type Machine } from './machine.js';
import { handOver, makeFunction, noteMade } from './closures.js';
import { globalName, globalValue } from '../values/globals.js';
import { besideWhole, ownExports } from '../values/commonjs.js';
import { taggedService } from '../injection/injection.js';
import { bindService } from '../injection/service-objects.js';
import { asMethod } from '../values/prototypes.js';
import { awaitedValue } from '../effects/queries.js';
import { anyOf, isThing, spreadable } from '../values/collections.js';
import { indexValue } from './indexed.js';
import { besides, concatenated, either, statementOf } from '../values/texts.js';
import { filledByType, typeValue } from '../values/typing.js';
import {
  alternatives,
  externalOf,
  isKnown,
  mapAlternatives,
  MOST_ITEMS,
  Names,
  mayVary,
  NOTHING,
  orElse,
  THERE,
  truthOf,
  UNDEFINED,
  union,
  UNKNOWN,
  varying,
  type ExternalValue,
  type FunctionValue,
  type Value,
} from '../values/values.js';
import { emptyWrite, SENSES, withoutWrite } from './written-tests.js';
import { namedByFolder } from '../values/folder-names.js';
import { newValue } from './new-values.js';
import { awaitThenables } from './thenables.js';

/** What an expression yields; its effects are added to the frame in the order in which they happen. */
export function evaluate(machine: Machine, frame: Frame, e: Expression): Value {
  switch (e.kind) {
    case 'name':
      return nameValue(machine, frame, e.name);
    case 'this':
      return frame.self;
    case 'super':
      return frame.self;
    case 'number':
    case 'boolean':
      return UNKNOWN;
    case 'string':
      return { kind: 'string', value: e.value };
    case 'template':
      return templateValue(machine, frame, e);
    case 'member':
      return memberExpression(machine, frame, e);
    case 'index':
      return indexValue(machine, frame, e);
    case 'call':
      return evaluateCall(machine, frame, e);
    case 'new':
      return newValue(machine, frame, e);
    case 'object':
      return objectValue(machine, frame, e);
    case 'array':
      return { kind: 'array', items: e.items.flatMap((item) => itemsIn(item, evaluate(machine, frame, item))) };
    case 'function':
      return makeFunction(machine, frame, e.id);
    case 'class':
      return { kind: 'class', ref: { file: frame.file, id: e.id } };
    case 'spread':
      return evaluate(machine, frame, e.of);
    case 'await': {
      const value = awaitThenables(machine, frame, { operand: e.of, value: evaluate(machine, frame, e.of) });
      pushSettled(frame, e.of);
      if (e.gives !== undefined && isThing(value))
        frame.returns.push({ kind: 'array', items: [e.gives === 'item' ? value : anyOf(value)] });
      return value.kind === 'class'
        ? (taggedService(machine, frame.file, value.ref) ?? value)
        : awaitedValue(machine, value);
    }
    case 'choice':
      return choiceValue(machine, frame, e);
    case 'assign':
      return assign(machine, frame, e);
    case 'cast': {
      const value = evaluate(machine, frame, e.of);
      const type = typeValue(machine, frame.file, e.type);
      if (value === NOTHING) return value;
      if (value.kind === 'symbol') return orElse(type, value);
      return value.kind === 'unknown' || value.kind === 'undefined'
        ? type
        : filledByType(machine, frame.file, value, e.type);
    }
    case 'other': {
      const parts = e.parts.map((part) => evaluate(machine, frame, part));
      if (e.operator === ',') return parts.at(-1) ?? UNKNOWN;
      if (parts[0] === NOTHING || parts[0] === THERE) return answerTo(e.operator, parts[0] === THERE);
      return e.operator === '+' && parts.length > 1 ? statementOf(parts) : UNKNOWN;
    }
  }
}

/** What a test comes to that asks for something of which it is certain whether it is there: `!audit`, `audit === undefined`. */
function answerTo(operator: string | undefined, isThere: boolean): Value {
  const sense = SENSES.get(operator ?? '');
  return sense === undefined ? UNKNOWN : sense === isThere ? THERE : NOTHING;
}

/** What an item of a list stands for: of one that is spread, its own. */
function itemsIn({ kind }: Expression, value: Value): readonly Value[] {
  return kind !== 'spread'
    ? [value]
    : alternatives(value)
        .flatMap((each) => (each.kind === 'array' ? each.items : [each]))
        .slice(0, MOST_ITEMS);
}

/** A name: a local, then the module, then nothing. */
export function nameValue(machine: Machine, frame: Frame, name: string): Value {
  for (let scope: Frame['scope'] | null = frame.scope; scope !== null; scope = scope.parent) {
    const value = scope.names.get(name);
    if (
      value?.kind === 'undefined' &&
      !scope.parameters.has(name) &&
      setByClosures(machine.program.facts(frame.file)).has(name)
    )
      return UNKNOWN;
    if (value !== undefined) return orOfLibrary(machine, name, value);
  }
  if (name === 'undefined') return UNDEFINED;
  if (name === 'arguments') return givenArguments(frame);
  const value = moduleValue(machine, frame.file, name);
  if (value.kind === 'unknown' && machine.program.lookup(frame.file, name) === null && name !== EXPORTED) {
    const known = orOfLibrary(machine, name, orElse(globalValue(machine, frame.file, name), value));
    return isKnown(known) ? known : orElse(namedByFolder(machine, frame.file, name), known);
  }
  return name === EXPORTED && (value.kind === 'unknown' || (value.kind === 'object' && value.fields.size === 0))
    ? ownExports(machine, frame.file)
    : value;
}

/** The value, or, where it isn't known, what a library puts into a variable of every file, or hands to functions under this name. */
function orOfLibrary({ catalog }: Machine, name: string, value: Value): Value {
  const told = isKnown(value) && value.kind !== 'undefined' ? undefined : catalog.variable(name);
  if (told === undefined) return value;
  return told.endsWith(':*') ? { kind: 'symbol', module: told.slice(0, -':*'.length), name: '*' } : externalOf(told);
}

/** `arguments` of the function around that is no arrow. */
function givenArguments({ scope }: Frame): Value {
  for (let current: Frame['scope'] | null = scope; current !== null; current = current.parent)
    if (current.given !== undefined) return { kind: 'array', items: [...current.given] };
  return UNKNOWN;
}

function templateValue(machine: Machine, frame: Frame, e: Extract<Expression, { kind: 'template' }>): Value {
  return concatenated(e.parts.map((part) => evaluate(machine, frame, part)));
}

function memberExpression(machine: Machine, frame: Frame, e: Extract<Expression, { kind: 'member' }>): Value {
  if (e.object.kind === 'super') return superMember(machine, frame, e);
  if (globalName(e) !== null) return globalValue(machine, frame.file, e.name);
  if (e.name === EXPORTED && e.object.kind === 'name' && e.object.name === 'module')
    return ownExports(machine, frame.file);
  const beside = besideWhole(machine, frame, e);
  if (beside !== null) return beside;
  const object = evaluate(machine, frame, e.object);
  return reading(frame, e, () => mapAlternatives(object, (value) => memberOrHung(machine, frame, value, e.name)));
}

/** What reading a member yields; where an accessor gives it, that is called there. */
export function reading<T>(frame: Frame, at: Range, read: () => T): T {
  const outer = frame.at;
  frame.at = at;
  const value = read();
  frame.at = outer;
  return value;
}

function superMember(machine: Machine, frame: Frame, { name, ...at }: Extract<Expression, { kind: 'member' }>): Value {
  const base = frame.classRef === null ? null : machine.program.baseOf(frame.classRef);
  if (base?.kind !== 'class') return UNKNOWN;
  const method = methodOf(machine, base, name, frame.self.kind === 'class');
  if (method === null) return UNKNOWN;
  const fn: FunctionValue = { kind: 'function', ...method, self: frame.self, scope: null };
  return machine.program.functionFact(method.file, method.id).isAccessor ? runAccessor(machine, frame, fn, [], at) : fn;
}

function objectValue(machine: Machine, frame: Frame, e: Extract<Expression, { kind: 'object' }>): Value {
  const fields = new Map<string, Value>();
  const object: Value = { kind: 'object', fields, id: `${frame.file}:${e.start}` };
  let client: ExternalValue | null = null;
  for (const property of e.properties) {
    const key = property.key === undefined ? null : evaluate(machine, frame, property.key);
    const given =
      property.name === null && key === null
        ? spreadable(machine, evaluate(machine, frame, property.value))
        : evaluate(machine, frame, property.value);
    if (
      machine.contexts.size > 0 &&
      given.kind === 'function' &&
      machine.handlers.has(functionKey(given.file, given.id))
    )
      handOver(machine, [given]);
    const value = property.value.kind === 'function' ? ownMethod(machine, given, object) : given;
    if (key !== null)
      fields.set(
        key.kind === 'string' ? key.value : ANY_FIELD,
        key.kind === 'string' ? value : union(fields.get(ANY_FIELD) ?? UNKNOWN, value),
      );
    else if (property.name !== null) fields.set(property.name, value);
    else if (isOneOfObjects(value))
      for (const [name, field] of fieldsOfAny(alternatives(value), fields)) fields.set(name, field);
    else if (value.kind === 'external') client = value;
    else for (const [name, field] of fields) fields.set(name, isHandle(field) ? field : besides(field, UNKNOWN));
  }
  if (machine.services.size > 0) bindService(machine, frame, e, object);
  return client === null
    ? object
    : { ...client, extra: new Map([...(client.extra ?? []), ...ownMembers(machine, fields)]) };
}

/** Whether it is a client, or works in a transaction: data that is spread behind it has no other one, `{ manager, ...input }`. */
function isHandle(value: Value): boolean {
  return alternatives(value).some(
    (each) =>
      (each.kind === 'external' && each.isRow !== true && each.sql === undefined) ||
      (each.kind === 'instance' && each.transaction.kind !== 'none'),
  );
}

function isOneOfObjects(value: Value): boolean {
  return alternatives(value).every(({ kind }) => kind === 'object');
}

/** What the fields of one of several objects may be; what one of them doesn't have is as it was before. */
function fieldsOfAny(objects: readonly Value[], before: ReadonlyMap<string, Value>): ReadonlyMap<string, Value> {
  const all = objects.flatMap((each) => (each.kind === 'object' ? [each.fields] : []));
  const [only] = all;
  if (only !== undefined && all.length === 1) return only;
  const names = new Set(all.flatMap((fields) => [...fields.keys()]));
  return new Map(
    [...names].map((name) => [name, union(...all.flatMap((fields) => fields.get(name) ?? before.get(name) ?? []))]),
  );
}

/** What is put beside the members of a client, `{ ...db, pool }`. What gets a member of that anew, `get insert() {…}`, gives the same. */
function ownMembers(machine: Machine, fields: ReadonlyMap<string, Value>): readonly (readonly [string, Value])[] {
  return [...fields].filter(
    ([, field]) => field.kind !== 'function' || !machine.program.functionFact(field.file, field.id).isAccessor,
  );
}

/** A function that an object literal has: `this` in it is the object. */
function ownMethod(machine: Machine, value: Value, object: Value): Value {
  const method = value.kind === 'function' ? asMethod(machine, { ...value, self: UNKNOWN }, object) : value;
  if (value.kind !== 'function' || method.kind !== 'function' || method.self.kind !== 'object') return value;
  if (method.scope === null) machine.owners.set(functionKey(method.file, method.id), object);
  else noteMade(machine, method);
  return method;
}

/** `Array.isArray(x) ? x : [x]`: what is a list in the one arm is none in the other. */
function narrowedChoice(
  machine: Machine,
  frame: Frame,
  { first, arms }: Extract<Expression, { kind: 'choice' }>,
): Value | null {
  const [asked] =
    first.kind === 'call' && first.callee.kind === 'member' && first.callee.name === 'isArray' ? first.args : [];
  const value = asked?.kind === 'name' ? nameValue(machine, frame, asked.name) : UNKNOWN;
  if (
    asked?.kind !== 'name' ||
    arms.length !== 2 ||
    value.kind !== 'union' ||
    !value.of.some(({ kind }) => kind === 'array')
  )
    return null;
  const within = (isList: boolean): Frame => {
    const names = new Names([[asked.name, union(...value.of.filter(({ kind }) => (kind === 'array') === isList))]]);
    return { ...frame, scope: { ...frame.scope, parent: frame.scope, names } };
  };
  return union(...arms.map((arm, index) => evaluate(machine, within(index === 0), arm)));
}

/** Whether it is what one writes for nothing, `?? false`, `?? []`, `?? {}`. */
function standsForNothing(e: Expression): boolean {
  switch (e.kind) {
    case 'boolean':
    case 'string':
    case 'number':
      return !e.value;
    case 'array':
      return e.items.length === 0;
    case 'object':
      return e.properties.length === 0;
    case 'name':
      return e.name === 'undefined';
    default:
      return false;
  }
}

function choiceValue(machine: Machine, frame: Frame, e: Extract<Expression, { kind: 'choice' }>): Value {
  const narrowed = e.yieldsFirst ? null : narrowedChoice(machine, frame, e);
  if (narrowed !== null) return narrowed;
  const first = evaluate(machine, frame, e.first);
  const truth = (e.yieldsFirst ? null : comparedConstant(machine, frame, e.first)) ?? truthOf(first);
  const chosen = (arm: Expression): Value =>
    mayVary(first) ? varying(evaluate(machine, frame, arm)) : evaluate(machine, frame, arm);
  if (e.yieldsFirst) {
    // `first || other`, `first ?? other`
    if (truth === true && !isOnlyNamed(machine, first)) return first;
    const [other] = e.arms as [Expression];
    if (first === NOTHING && standsForNothing(other)) return first;
    return truth === false
      ? chosen(other)
      : either(first, branch(machine, frame, { test: null, arms: [other], orNone: true }));
  }
  if (e.arms.length === 1)
    return truth === false ? first : branch(machine, frame, { test: e.first, arms: e.arms, orNone: truth !== true });
  if (truth !== null) return chosen(e.arms[truth ? 0 : 1] as Expression);
  return branch(machine, frame, { test: e.first, arms: e.arms, orNone: false });
}

/** Evaluates expressions of which one runs, or perhaps none. The first of them does so where the test is true. */
function branch(
  machine: Machine,
  frame: Frame,
  {
    test,
    arms,
    orNone,
  }: { readonly test: Expression | null; readonly arms: readonly Expression[]; readonly orNone: boolean },
): Value {
  const outer = frame.nodes;
  const bodies = arms.map((arm) => {
    frame.nodes = [];
    const value = evaluate(machine, frame, arm);
    return { value, nodes: frame.nodes };
  });
  frame.nodes = outer;
  if (bodies.some((body) => body.nodes.length > 0)) {
    const empty = test === null ? null : emptyWrite(machine, frame, test);
    frame.nodes.push({
      kind: 'choice',
      arms: [...bodies.map((body) => body.nodes), ...(orNone ? [[]] : [])].map((nodes, index) =>
        withoutWrite(empty, nodes, index === 0),
      ),
    });
  }
  return either(...bodies.map((body) => body.value));
}
