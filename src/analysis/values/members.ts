import { ownConnection } from './own-handles.js';
import { promisified } from '../../adapters/catalog.js';
import { orBroker, orLater, assignedLater } from './later.js';
import { valueKey } from './keys.js';
import {
  isKnown,
  isEmptyMap,
  isTold,
  alternatives,
  externalOf,
  union,
  UNKNOWN,
  type ExternalValue,
  type FunctionValue,
  type Value,
} from './values.js';
import { valueOfSymbol, moduleFrame } from './modules.js';
import { classOfModel } from '../effects/entities.js';
import { heldField } from './held.js';
import { staticMember } from './statics.js';
import { handleType } from './ambient-handles.js';
import { chainOf, externalBase } from './heritage.js';
import { runAccessor } from './accessors.js';
import { evaluate } from '../run/evaluate.js';
import { ANY_FIELD, type Expression, type FunctionFact } from '../facts.js';
import { extensionOf, orDeclared } from './extensions.js';
import { anyOf, flattened, merged, picked } from './collections.js';
import { bound } from './prototypes.js';
import { isMadeOften } from './sites.js';
import { isEmptied } from '../program/assignments.js';
import { givenMember } from '../injection/contexts.js';
import { moduleNamed } from './folders.js';
import { foreignHandle, unknownOf } from '../effects/foreign.js';
import { injectedValue } from '../injection/injection.js';
import { completed, constructorField } from './constructor-fields.js';
import { exportedLater } from './commonjs.js';
import { hungOn } from './hung.js';
import { linkedValue } from './linked.js';
import { apart, keepList, lookAt } from './lists.js';
import { functionKey, memberKey, type Frame, type Machine } from '../run/machine.js';
import type { ClassRef } from '../program/program.js';
import { handleOr } from './handles.js';
import { findModelMethod, withMethods } from './methods.js';
import { asMethod } from './prototypes.js';
import { instanceOf } from './instances.js';
import { filledByType } from './typing.js';
import type { TransactionRef } from '../effects/effects.js';
import type { Yield } from '../../adapters/adapter.js';
import { findLeft } from '../middlewares/visits.js';
import { findHandleProperty } from './handle-properties.js';

/** Where the libraries put the number of rows that a write changed. */
const COUNTS = new Set([
  'affected',
  'affectedRows',
  'rowCount',
  'modifiedCount',
  'deletedCount',
  'numUpdatedRows',
  'numDeletedRows',
  'count',
  'length',
]);

/** A member of a value. */
export function memberValue(machine: Machine, frame: Frame, value: Value, name: string): Value {
  switch (value.kind) {
    case 'external':
      return (
        findLeft(machine, value, name) ??
        findHandleProperty(machine, value, name) ??
        externalMember(machine, frame, value, name)
      );
    case 'symbol': {
      const symbol = machine.program.member({ ...value, kind: 'external' }, name);
      return symbol === null ? UNKNOWN : valueOfSymbol(machine, symbol);
    }
    case 'namespace': {
      const symbol = machine.program.exportOf(value.file, name);
      return symbol === null ? exportedLater(machine, value.file, name) : valueOfSymbol(machine, symbol);
    }
    case 'function':
      return hungOn(machine, value, name);
    case 'class':
      return staticMember(machine, value.ref, name, frame);
    case 'instance':
      return instanceMember(machine, frame, value, name);
    case 'object':
      return objectMember(machine, frame, value, name);
    case 'string':
    case 'template':
      return name === 'text' || name === 'sql' ? value : UNKNOWN; // of a statement that a tag has made
    case 'event':
      return memberValue(machine, frame, value.of, name);
    case 'written':
      return COUNTS.has(name) ? value : memberValue(machine, frame, value.of, name);
    case 'enum': {
      const member = machine.program
        .facts(value.file)
        .enums.find((e) => e.name === value.name)
        ?.members.find((m) => m.name === name);
      return member?.value == null ? UNKNOWN : { kind: 'string', value: member.value };
    }
    case 'undefined':
      return value.otherwise === undefined
        ? value
        : {
            kind: 'undefined',
            otherwise: union(...alternatives(value.otherwise).map((each) => memberValue(machine, frame, each, name))),
          };
    case 'unknown':
      return (value.foreign === undefined ? undefined : foreignHandle(machine, value.foreign, name)) ?? value;
    default:
      return UNKNOWN;
  }
}

function objectMember(
  machine: Machine,
  frame: Frame,
  { fields }: Extract<Value, { kind: 'object' }>,
  name: string,
): Value {
  const field = fields.get(name);
  if (field === undefined) return named(machine, fields.get(ANY_FIELD) ?? UNKNOWN, name);
  return field.kind === 'function' && machine.program.functionFact(field.file, field.id).isAccessor
    ? runAccessor(machine, frame, field, [], frame.at)
    : field;
}

/** A table that is kept under its name: of many, the one that has it, or one that has none. */
function named(machine: Machine, value: Value, name: string): Value {
  const all = alternatives(value);
  const own = all.find((each) => each.kind === 'external' && each.target === name);
  if (own !== undefined) return own;
  const [first] = all;
  const isOfOneKind =
    first?.kind === 'external' &&
    all.every((each) => each.kind === 'external' && each.module === first.module && each.type === first.type);
  if (!isOfOneKind || (first.target !== null && all.length === 1)) return moduleNamed(value, name);
  return modelNamed(machine, { ...first, target: name }, name);
}

/** A model that is asked for by its name: the class of the project that has it, or else one with the methods that were added to it. */
function modelNamed(machine: Machine, model: ExternalValue, name: string): Value {
  const type = `${model.module}:${model.type}`;
  const own = machine.catalog.type(type)?.isEntity === true ? classOfModel(machine, type, name) : null;
  return own === null ? withMethods(machine, model, name) : { kind: 'class', ref: own };
}

function externalMember(machine: Machine, frame: Frame, value: ExternalValue, name: string): Value {
  const added = value.extra?.get(name) ?? value.extra?.get(promisified(name));
  const type = `${value.module}:${value.type}`;
  const shape = machine.catalog.type(type);
  const isDeclared = shape?.puts !== undefined && shape.typed?.[name] === undefined && shape.typed?.[''] !== undefined;
  if (added !== undefined && !isDeclared) return asMethod(machine, added, value);
  const handle = machine.catalog.ambientHandle(type, name);
  if (handle !== undefined) return externalOf(handleType(machine, handle), { transaction: { kind: 'ambient' } });
  const yields = shape !== undefined && Object.hasOwn(shape.members, name) ? shape.members[name] : undefined;
  if (yields !== undefined) return yieldValue(yields, value, []);
  const hasEffect =
    machine.catalog.effect(type, name) !== undefined || machine.catalog.transaction(type, name) !== undefined;
  if (hasEffect) return { kind: 'method', object: value, name };
  const ofModel = shape?.collects === undefined ? findModelMethod(machine, value, name) : undefined;
  if (ofModel !== undefined) return asMethod(machine, ofModel, value);
  if (shape?.puts !== undefined) {
    const own = lookAt(machine.lists, orDeclared(value, name, extensionOf(machine, { file: frame.file, type, name })));
    const plugged = shape.plugged?.[name];
    return isKnown(own) || plugged === undefined ? own : externalOf(plugged);
  }
  if (type === 'database:Row' && value.target !== null) return { kind: 'unknown', column: value.target };
  const any = shape?.anyMember;
  if (any === undefined)
    return (
      givenMember(machine, frame.file, type, name) ??
      foreignHandle(machine, value.module, name) ??
      unknownOf(machine, value.module)
    );
  return modelNamed(
    machine,
    { ...externalOf(any), transaction: value.transaction, isUncertain: value.isUncertain, target: name },
    name,
  );
}

/** What an adapter says a member yields; what the receiver carries goes along. */
export function yieldValue(yields: Yield, receiver: ExternalValue | null, args: readonly Value[]): Value {
  const carried =
    receiver === null
      ? {}
      : {
          transaction: receiver.transaction,
          target: receiver.target,
          token: receiver.token,
          isUncertain: receiver.isUncertain,
          ...(receiver.entity === undefined ? {} : { entity: receiver.entity }),
        };
  if (yields === 'this') return receiver ?? UNKNOWN;
  if (yields === 'entity') return UNKNOWN;
  if (yields.startsWith('list:')) return { kind: 'array', items: [externalOf(yields.slice('list:'.length), carried)] };
  if (yields === 'merged') return merged(args);
  if (yields === 'item') return anyOf(args[0] ?? UNKNOWN);
  if (yields === 'chunks') return { kind: 'array', items: args.slice(0, 1) };
  if (yields === 'flat') return flattened([anyOf(args[0] ?? UNKNOWN)]);
  if (yields === 'picked') return picked(args);
  if (yields.startsWith('in:'))
    return {
      kind: 'object',
      fields: new Map([[yields.slice('in:'.length), args[0] ?? UNKNOWN]]),
      id: `${yields}:${valueKey(args[0] ?? UNKNOWN)}`,
    };
  if (yields === 'bound')
    return args[0]?.kind === 'function' || args[0]?.kind === 'method' ? bound(args[0], args.slice(1)) : UNKNOWN;
  if (yields === 'data') return receiver === null ? UNKNOWN : { kind: 'unknown', foreign: receiver.module };
  if (yields.startsWith('text:')) return { kind: 'template', text: yields.slice('text:'.length) };
  const argument = /^(argument|instance-of):(\d+)$/.exec(yields);
  if (argument === null) return externalOf(yields, carried);
  const given = args[Number(argument[2])] ?? UNKNOWN;
  const transaction = receiver?.transaction ?? { kind: 'none' as const };
  if (argument[1] === 'instance-of')
    return given.kind === 'class'
      ? { kind: 'instance', ref: given.ref, transaction, token: null, isGuess: false }
      : UNKNOWN;
  const rebind = (value: Value): Value =>
    value.kind === 'external' || value.kind === 'instance' ? { ...value, transaction } : value;
  return given.kind === 'union' ? union(...given.of.map(rebind)) : rebind(given);
}

/** A method of a class or of its bases: where it is declared. A static one may share its name with another: `Mail.send(order)` makes a mail and calls its `send()`. */
export function methodOf(
  machine: Machine,
  ref: ClassRef,
  name: string,
  isStatic = false,
): { file: string; id: number } | null {
  const key = memberKey(ref, isStatic ? `static ${name}` : name);
  const known = machine.methods.get(key);
  if (known !== undefined) return known;
  const found = findMethod(machine, ref, name, isStatic) ?? findMethod(machine, ref, name, !isStatic);
  machine.methods.set(key, found);
  return found;
}

function findMethod(
  machine: Machine,
  ref: ClassRef,
  name: string,
  isStatic: boolean,
): { file: string; id: number } | null {
  for (const cls of chainOf(machine, ref)) {
    // Of a pair of accessors, the one that gives the value.
    const method = machine.program.classFact(cls).methods.find((candidate) => {
      if (candidate.name !== name) return false;
      const fact = machine.program.functionFact(cls.file, candidate.id);
      return fact.isStatic === isStatic && !isSetter(fact);
    });
    if (method !== undefined) return { file: cls.file, id: method.id };
  }
  return null;
}

/** Whether a function sets a property. */
export function isSetter({ isAccessor, parameters }: FunctionFact): boolean {
  return isAccessor && parameters.length === 1;
}

function instanceMember(
  machine: Machine,
  frame: Frame,
  value: Extract<Value, { kind: 'instance' }>,
  name: string,
): Value {
  if (name === value.table?.field) return { kind: 'string', value: value.table.name };
  if (name === 'constructor') return value.isGuess ? UNKNOWN : { kind: 'class', ref: value.ref };
  const method = methodOf(machine, value.ref, name);
  if (method !== null) {
    const fact = machine.program.functionFact(method.file, method.id);
    const fn: FunctionValue = { kind: 'function', file: method.file, id: method.id, self: value, scope: null };
    return fact.isAccessor ? runAccessor(machine, frame, fn, [], frame.at) : fn;
  }
  const field =
    heldField(machine, value, name) ??
    handleOr(machine, memberKey(value.ref, name), fieldValue(machine, value.ref, name));
  const own = value.connections?.get(name);
  if (own !== undefined) return ownConnection(machine, own, field);
  if (field.kind === 'array' && value.hasOwnLists !== true) return { ...field, isWhole: false }; // it may be another object than the one that the entry has filled
  if (isKnown(field)) return asMethod(machine, kept(ownAmong(field, value), value.transaction), value);
  const base = externalBase(machine, value.ref);
  return base === null ? UNKNOWN : externalMember(machine, frame, { ...base, transaction: value.transaction }, name);
}

/** Of the functions that the objects of a class have in a field, those that this one was made with. */
function ownAmong(field: Value, { functions }: Extract<Value, { kind: 'instance' }>): Value {
  const own =
    field.kind === 'union' && functions !== undefined
      ? field.of.filter((each) => each.kind === 'function' && functions.includes(functionKey(each.file, each.id)))
      : [];
  return own.length === 0 ? field : union(...own);
}

/** What an object holds that keeps the handle of a transaction: it is in that. */
function kept(field: Value, transaction: TransactionRef): Value {
  if (transaction.kind === 'none') return field;
  if (field.kind === 'union') return union(...field.of.map((each) => kept(each, transaction)));
  return field.kind === 'external' || field.kind === 'instance' ? { ...field, transaction } : field;
}

/** What a field of a class holds: injected, initialised, or assigned in the constructor. */
export function fieldValue(machine: Machine, ref: ClassRef, name: string): Value {
  const assigned = memberKey(ref, name);
  const key = ref.madeAt === undefined ? assigned : `${assigned}@${ref.madeAt}`;
  const known = machine.fields.get(key);
  // What was not known where a cycle ended may have been assigned since.
  if (known !== undefined)
    return lookAt(machine.lists, isTold(known) ? known : (machine.assigned.get(assigned) ?? known));
  machine.fields.set(key, UNKNOWN);
  let value: Value = UNKNOWN;
  for (const cls of chainOf(machine, ref)) {
    value = linkedValue(
      machine,
      { ref, owner: cls, name },
      apart(machine.lists, () =>
        orBroker(machine, ownField(machine, cls, name, ref), {
          file: cls.file,
          target: `this.${name}`,
          key: memberKey(cls, name),
          self: instanceOf(cls),
        }),
      ),
    );
    if (isKnown(value)) break;
  }
  machine.fields.set(
    key,
    keepList(machine.lists, value, {
      isEmptied:
        value.kind === 'array' &&
        chainOf(machine, ref).some(({ file }) => isEmptied(machine.program.facts(file), `this.${name}`)),
    }),
  );
  if (isEmptyMap(value))
    for (const { file, id } of chainOf(machine, ref))
      assignedLater(machine, { file, target: `this.${name}`, key: assigned, self: instanceOf({ file, id }) });
  return lookAt(machine.lists, value);
}

/** Whether the code says more of a field than its type: which functions that object was given, or which steps a list has, `[new Charge(), new Ship()]`. */
function isToldApart(value: Value): boolean {
  return value.kind === 'instance'
    ? value.ref.madeAt !== undefined
    : value.kind === 'array' && value.items.length > 1 && value.items.every(({ kind }) => kind === 'instance');
}

function ownField(machine: Machine, ref: ClassRef, name: string, heir: ClassRef): Value {
  const cls = machine.program.classFact(ref);
  const inFile = (file: string, expression: Expression): Value =>
    evaluate(machine, { ...moduleFrame(machine, file), self: instanceOf(heir) }, expression);
  const field = cls.fields.find((candidate) => !candidate.isStatic && candidate.name === name);
  const declared =
    field === undefined ? UNKNOWN : injectedValue(machine, ref.file, field.type, field.decorators, inFile);
  if (declared.kind === 'array' || (declared.kind === 'instance' && isMadeOften(machine.program, declared.ref))) {
    const own = field?.value == null ? constructorField(machine, ref, name, heir) : inFile(ref.file, field.value);
    return isToldApart(own) ? own : declared;
  }
  // Of a function, the code says more than its type.
  if (
    declared.kind !== 'unknown' &&
    declared.kind !== 'maker' &&
    !isOfSomeOne(machine, declared, field?.value ?? null)
  ) {
    return field?.value == null
      ? completed(machine, declared, () => constructorField(machine, ref, name, heir))
      : declared;
  }
  const initial =
    field?.value == null ? UNKNOWN : filledByType(machine, ref.file, inFile(ref.file, field.value), field.type);
  if (initial.kind !== 'unknown')
    return orLater(machine, initial, {
      file: ref.file,
      target: `this.${name}`,
      key: memberKey(ref, name),
      self: instanceOf(ref),
    });
  const given = constructorField(machine, ref, name, heir);
  // `this.data = {}` waits for what start-up puts there.
  const isEmpty = given.kind === 'object' && given.fields.size === 0;
  if (isTold(given) && !isEmpty) return given;
  const later = assignedLater(machine, {
    file: ref.file,
    target: `this.${name}`,
    key: memberKey(ref, name),
    self: instanceOf(ref),
  });
  if (isEmpty) return isTold(later) && later !== given ? union(given, later) : given;
  return [later, declared, initial, given].find(isKnown) ?? UNKNOWN;
}

/** A queue, topic, table or router whose declared type does not say which one, or an in-process bus that is made there: what the field is given may. */
function isOfSomeOne({ catalog }: Machine, value: Value, given: Expression | null): boolean {
  if (value.kind !== 'external' || value.token !== null) return false;
  const type = `${value.module}:${value.type}`;
  return (
    (given?.kind === 'new' && catalog.isEmitter(type)) ||
    (value.extra === null && catalog.type(type)?.routing !== undefined) ||
    (value.target === null && catalog.isForOne(type))
  );
}
