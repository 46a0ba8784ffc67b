// Evaluates `value.name` for each kind of abstract value. `state.catalog` holds what the adapters say about library types.
import type { Yield } from '../../adapters/adapter.js';
import { promisified } from '../../adapters/catalog.js';
import { ANY_FIELD, type Expression, type FunctionFact } from '../../ir/facts.js';
import type { TransactionRef } from '../domain/effects.js';
import { valueKey } from '../domain/keys.js';
import { apart, keepList, lookAt } from '../domain/lists.js';
import {
  alternatives,
  externalOf,
  isEmptyMap,
  isKnown,
  isTold,
  union,
  UNKNOWN,
  type ExternalValue,
  type FunctionValue,
  type Value,
} from '../domain/values.js';
import { isEmptied } from '../symbols/assignments.js';
import { functionKey, memberKey } from '../symbols/keys.js';
import type { ClassRef } from '../symbols/program.js';
import { runAccessor } from './accessors.js';
import { hasSeveralAllocationSites } from './allocation-sites.js';
import { handleType } from './ambient-handles.js';
import { chainOf, externalBase } from './class-hierarchy.js';
import { anyOf, flattened, assignMembers, pickMembers } from './collections.js';
import { resolveComputedExport } from './commonjs.js';
import { fillFromArguments, constructorField } from './constructor-fields.js';
import { evaluate } from './evaluate.js';
import { extensionOf, orDeclared } from './extensions.js';
import { moduleNamed } from './folders.js';
import { readFunctionProperty } from './function-properties.js';
import { findHandleProperty } from './handle-properties.js';
import { resolveTransactionField } from './handles.js';
import { instanceOf } from './instances.js';
import { assignedLater, preferBroker, withLaterAssignments } from './late-assignments.js';
import { linkedValue } from './linked-fields.js';
import { classOfModel, findModelMethod, withMethods } from './model-methods.js';
import { injectedInto } from './model.js';
import { moduleFrame, valueOfSymbol } from './modules.js';
import { mergeWithClassField } from './own-handles.js';
import { asMethod, bound } from './prototypes.js';
import type { Frame, InterpreterState } from './state.js';
import { staticMember } from './statics.js';
import { readTransactionField } from './transaction-fields.js';
import { heldField } from './type-arguments.js';
import { filledByType, typeValue } from './typing.js';
import { foreignHandle, unknownOf } from './unknown-packages.js';
import { holdsHandle } from './transaction-handles.js';

/** Properties in which libraries report the number of rows that a write changed. */
const ROW_COUNT_FIELDS = new Set([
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

/** Returns the value of `value.name`. A row count, `result.affected`, stays marked as its write's result (`written`). */
export function memberValue(state: InterpreterState, frame: Frame, value: Value, name: string): Value {
  switch (value.kind) {
    case 'external':
      return (
        state.model.member(state, frame, value, name) ??
        findHandleProperty(state, value, name) ??
        externalMember(state, frame, value, name)
      );
    case 'symbol': {
      const symbol = state.program.member({ kind: 'external', module: value.module, name: value.name }, name);
      return symbol === null ? UNKNOWN : valueOfSymbol(state, symbol);
    }
    case 'namespace': {
      const symbol = state.program.exportOf(value.file, name);
      return symbol === null ? resolveComputedExport(state, value.file, name) : valueOfSymbol(state, symbol);
    }
    case 'function':
      return readFunctionProperty(state, value, name);
    case 'class':
      return staticMember(state, value.ref, name, frame);
    case 'instance':
      return instanceMember(state, frame, value, name);
    case 'object':
      return objectMember(state, frame, value, name);
    case 'string':
    case 'template':
      return name === 'text' || name === 'sql' ? value : UNKNOWN; // the text of a tagged SQL template
    case 'event':
      return memberValue(state, frame, value.of, name);
    case 'written':
      return ROW_COUNT_FIELDS.has(name) ? value : memberValue(state, frame, value.of, name);
    case 'enum': {
      const member = state.program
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
            otherwise: union(...alternatives(value.otherwise).map((each) => memberValue(state, frame, each, name))),
          };
    case 'unknown':
      return (value.foreign === undefined ? undefined : foreignHandle(state, value.foreign, name)) ?? value;
    default:
      return UNKNOWN;
  }
}

function objectMember(
  state: InterpreterState,
  frame: Frame,
  { fields }: Extract<Value, { kind: 'object' }>,
  name: string,
): Value {
  // Bluebird's `promisifyAll` adds `saveAsync` beside `save`.
  const field = fields.get(name) ?? fields.get(promisified(name));
  if (field === undefined) return modelByKey(state, fields.get(ANY_FIELD) ?? UNKNOWN, name);
  return field.kind === 'function' && state.program.functionFact(field.file, field.id).isAccessor
    ? runAccessor(state, frame, field, [], frame.at)
    : field;
}

/** Resolves `models.Order` among values stored as `models[key] = …`: the model with that name, or else a model of their common type. */
function modelByKey(state: InterpreterState, value: Value, name: string): Value {
  const all = alternatives(value);
  const own = all.find((each) => each.kind === 'external' && each.target === name);
  if (own !== undefined) return own;
  const [first] = all;
  const isOfOneKind =
    first?.kind === 'external' &&
    all.every((each) => each.kind === 'external' && each.module === first.module && each.type === first.type);
  if (!isOfOneKind || (first.target !== null && all.length === 1)) return moduleNamed(value, name);
  return modelNamed(state, { ...first, target: name }, name);
}

/** Resolves a model by name: the project's class for it, or else the library's model with its added methods. */
function modelNamed(state: InterpreterState, model: ExternalValue, name: string): Value {
  const type = `${model.module}:${model.type}`;
  const own = state.catalog.type(type)?.isEntity === true ? classOfModel(state, type, name) : null;
  return own === null ? withMethods(state, model, name) : { kind: 'class', ref: own };
}

/** Reads a member of a library's object: one that the project added (`extra`), or else what the adapter's type shape describes. */
function externalMember(state: InterpreterState, frame: Frame, value: ExternalValue, name: string): Value {
  const added = value.extra?.get(name) ?? value.extra?.get(promisified(name));
  const type = `${value.module}:${value.type}`;
  const shape = state.catalog.type(type);
  // `puts`: the project may set members, `ctx.db = …`. `typed['']`: a type argument declares them, but a set value wins.
  const isDeclared = shape?.puts !== undefined && shape.typed?.[name] === undefined && shape.typed?.[''] !== undefined;
  // `interface Scoped extends Request { manager: EntityManager }`: only the value that is set knows its transaction.
  if (added !== undefined && shape?.isOfRequest === true) {
    const assigned = extensionOf(state, { file: frame.file, type, name });
    if (holdsHandle(state, assigned)) return assigned;
  }
  if (added !== undefined && !isDeclared) return asMethod(state, added, value);
  const handle = state.catalog.ambientHandle(type, name);
  if (handle !== undefined) return externalOf(handleType(state, handle), { transaction: { kind: 'ambient' } });
  const yields = shape !== undefined && Object.hasOwn(shape.members, name) ? shape.members[name] : undefined;
  if (yields !== undefined) return yieldValue(yields, value, []);
  const hasEffect =
    state.catalog.effect(type, name) !== undefined || state.catalog.transaction(type, name) !== undefined;
  if (hasEffect) return { kind: 'method', object: value, name };
  const ofModel = shape?.collects === undefined ? findModelMethod(state, value, name) : undefined;
  if (ofModel !== undefined) return asMethod(state, ofModel, value);
  if (shape?.puts !== undefined) {
    const own = lookAt(state.lists, orDeclared(value, name, extensionOf(state, { file: frame.file, type, name })));
    const plugged = shape.plugged?.[name];
    return isKnown(own) || plugged === undefined ? own : externalOf(plugged);
  }
  if (type === 'database:Row' && value.target !== null) return { kind: 'unknown', column: value.target };
  const modelType = shape?.anyMember; // any other member is a model of that name: `prisma.order`
  if (modelType === undefined)
    return (
      state.model.unknownMember(state, frame, value, name) ??
      foreignHandle(state, value.module, name) ??
      unknownOf(state, value.module)
    );
  return modelNamed(
    state,
    { ...externalOf(modelType), transaction: value.transaction, isUncertain: value.isUncertain, target: name },
    name,
  );
}

/** Converts a `Yield`, an adapter's notation for a result (`'this'`, `'argument:0'`), to a value with the receiver's transaction and target. */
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
  if (yields === 'merged') return assignMembers(args);
  if (yields === 'item') return anyOf(args[0] ?? UNKNOWN);
  if (yields === 'chunks') return { kind: 'array', items: args.slice(0, 1) };
  if (yields === 'flat') return flattened([anyOf(args[0] ?? UNKNOWN)]);
  if (yields === 'picked') return pickMembers(args);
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

/** Finds a method in a class or its bases. A static and an instance method may share a name: `Mail.send(order)` creates a mail and calls its `send()`. */
export function methodOf(
  state: InterpreterState,
  ref: ClassRef,
  name: string,
  isStatic = false,
): { file: string; id: number } | null {
  const key = memberKey(ref, isStatic ? `static ${name}` : name);
  const known = state.methods.get(key);
  if (known !== undefined) return known;
  const found = findMethod(state, ref, name, isStatic) ?? findMethod(state, ref, name, !isStatic);
  state.methods.set(key, found);
  return found;
}

function findMethod(
  state: InterpreterState,
  ref: ClassRef,
  name: string,
  isStatic: boolean,
): { file: string; id: number } | null {
  for (const cls of chainOf(state, ref)) {
    // Take the getter of an accessor pair.
    const method = state.program.classFact(cls).methods.find((candidate) => {
      if (candidate.name !== name) return false;
      const fact = state.program.functionFact(cls.file, candidate.id);
      return fact.isStatic === isStatic && !isSetter(fact);
    });
    if (method !== undefined) return { file: cls.file, id: method.id };
  }
  return null;
}

/** Whether a function is a setter: `set total(value) {…}`. */
export function isSetter({ isAccessor, parameters }: FunctionFact): boolean {
  return isAccessor && parameters.length === 1;
}

function instanceMember(
  state: InterpreterState,
  frame: Frame,
  value: Extract<Value, { kind: 'instance' }>,
  name: string,
): Value {
  if (name === value.table?.field) return { kind: 'string', value: value.table.name };
  if (name === 'constructor') return value.isGuess ? UNKNOWN : { kind: 'class', ref: value.ref };
  const method = methodOf(state, value.ref, name);
  if (method !== null) {
    const fact = state.program.functionFact(method.file, method.id);
    const fn: FunctionValue = { kind: 'function', file: method.file, id: method.id, self: value, scope: null };
    return fact.isAccessor ? runAccessor(state, frame, fn, [], frame.at) : fn;
  }
  const transaction = readTransactionField(state, value.ref, name);
  if (transaction !== null) return transaction;
  const field =
    heldField(state, value, name) ??
    resolveTransactionField(state, memberKey(value.ref, name), fieldValue(state, value.ref, name));
  const own = value.connections?.get(name);
  if (own !== undefined) return mergeWithClassField(state, own, field);
  if (field.kind === 'array') fillByItemType(state, field, { ref: value.ref, name });
  if (field.kind === 'array' && value.hasOwnLists !== true) return { ...field, isWhole: false }; // the entry may have filled another instance's list
  if (isKnown(field)) return asMethod(state, withTransaction(narrowToPassed(field, value), value.transaction), value);
  const base = externalBase(state, value.ref);
  return base === null ? UNKNOWN : externalMember(state, frame, { ...base, transaction: value.transaction }, name);
}

/** Puts the documented type in place of a list's unknown items, or of those that nobody was seen to add. `list` is the reader's own copy. */
function fillByItemType(
  state: InterpreterState,
  list: Extract<Value, { kind: 'array' }>,
  { ref, name }: { readonly ref: ClassRef; readonly name: string },
): void {
  const known = list.items.filter(({ kind }) => kind !== 'unknown');
  const isUnseen = list.items.length === 0 && list.isWhole !== true;
  if (!isUnseen && known.length === list.items.length) return;
  for (const cls of chainOf(state, ref)) {
    const itemType = state.program.classFact(cls).fields.find((field) => field.name === name)?.itemType;
    if (itemType === undefined) continue;
    list.items.splice(0, list.items.length, ...known, typeValue(state, cls.file, itemType));
    return;
  }
}

/** Narrows a field's possible functions to those passed to this instance's constructor. */
function narrowToPassed(field: Value, { functions }: Extract<Value, { kind: 'instance' }>): Value {
  const own =
    field.kind === 'union' && functions !== undefined
      ? field.of.filter((each) => each.kind === 'function' && functions.includes(functionKey(each.file, each.id)))
      : [];
  return own.length === 0 ? field : union(...own);
}

/** Propagates an object's transaction to the value of its field. */
function withTransaction(field: Value, transaction: TransactionRef): Value {
  if (transaction.kind === 'none') return field;
  if (field.kind === 'union') return union(...field.of.map((each) => withTransaction(each, transaction)));
  return field.kind === 'external' || field.kind === 'instance' ? { ...field, transaction } : field;
}

/** Returns the memoized value of a field, shared by the instances of a class: injected, initialised, or assigned by the class's code. */
export function fieldValue(state: InterpreterState, ref: ClassRef, name: string): Value {
  const assigned = memberKey(ref, name);
  const key = ref.madeAt === undefined ? assigned : `${assigned}@${ref.madeAt}`;
  const known = state.fields.get(key);
  // A value memoized as unknown to break a cycle may have been assigned since.
  if (known !== undefined) return lookAt(state.lists, isTold(known) ? known : (state.assigned.get(assigned) ?? known));
  state.fields.set(key, UNKNOWN);
  let value: Value = UNKNOWN;
  for (const cls of chainOf(state, ref)) {
    value = linkedValue(
      state,
      { ref, owner: cls, name },
      apart(state.lists, () =>
        preferBroker(state, declaredField(state, cls, name, ref), {
          file: cls.file,
          target: `this.${name}`,
          key: memberKey(cls, name),
          self: instanceOf(cls),
        }),
      ),
    );
    if (isKnown(value)) break;
  }
  state.fields.set(
    key,
    keepList(state.lists, value, {
      isEmptied:
        value.kind === 'array' &&
        chainOf(state, ref).some(({ file }) => isEmptied(state.program.facts(file), `this.${name}`)),
    }),
  );
  if (isEmptyMap(value))
    for (const { file, id } of chainOf(state, ref))
      assignedLater(state, { file, target: `this.${name}`, key: assigned, self: instanceOf({ file, id }) });
  return lookAt(state.lists, value);
}

/** True if the value is more precise than the field's type: an instance with an allocation site, or a list such as `[new Charge(), new Ship()]`. */
function isMorePreciseThanType(value: Value): boolean {
  return value.kind === 'instance'
    ? value.ref.madeAt !== undefined
    : value.kind === 'array' && value.items.length > 1 && value.items.every(({ kind }) => kind === 'instance');
}

/** Returns the value that class `ref` itself gives a field, by type, initializer, constructor or method. `selfClass` is the class of `this`. */
function declaredField(state: InterpreterState, ref: ClassRef, name: string, selfClass: ClassRef): Value {
  const cls = state.program.classFact(ref);
  const inFile = (file: string, expression: Expression): Value =>
    evaluate(state, { ...moduleFrame(state, file), self: instanceOf(selfClass) }, expression);
  const field = cls.fields.find((candidate) => !candidate.isStatic && candidate.name === name);
  const declared = field === undefined ? UNKNOWN : injectedInto(state, ref.file, field, inFile);
  if (
    declared.kind === 'array' ||
    (declared.kind === 'instance' && hasSeveralAllocationSites(state.program, declared.ref))
  ) {
    const own = field?.value == null ? constructorField(state, ref, name, selfClass) : inFile(ref.file, field.value);
    return isMorePreciseThanType(own) ? own : declared;
  }
  // For a function, the initializer is more precise than the declared type.
  if (
    declared.kind !== 'unknown' &&
    declared.kind !== 'maker' &&
    !needsInitializer(state, declared, field?.value ?? null)
  ) {
    return field?.value == null
      ? fillFromArguments(state, declared, () => constructorField(state, ref, name, selfClass))
      : declared;
  }
  const initial =
    field?.value == null ? UNKNOWN : filledByType(state, ref.file, inFile(ref.file, field.value), field.type);
  if (initial.kind !== 'unknown')
    return withLaterAssignments(state, initial, {
      file: ref.file,
      target: `this.${name}`,
      key: memberKey(ref, name),
      self: instanceOf(ref),
    });
  const fromConstructor = constructorField(state, ref, name, selfClass);
  // `this.data = {}` is a placeholder that start-up code replaces.
  const isEmpty = fromConstructor.kind === 'object' && fromConstructor.fields.size === 0;
  if (isTold(fromConstructor) && !isEmpty) return fromConstructor;
  const later = assignedLater(state, {
    file: ref.file,
    target: `this.${name}`,
    key: memberKey(ref, name),
    self: instanceOf(ref),
  });
  if (isEmpty) return isTold(later) && later !== fromConstructor ? union(fromConstructor, later) : fromConstructor;
  return [later, declared, initial, fromConstructor].find(isKnown) ?? UNKNOWN;
}

/** True if the initializer may identify what the type does not: which queue, topic, table, router or new in-process bus the field holds. */
function needsInitializer({ catalog }: InterpreterState, value: Value, initializer: Expression | null): boolean {
  if (value.kind !== 'external' || value.token !== null) return false;
  const type = `${value.module}:${value.type}`;
  return (
    (initializer?.kind === 'new' && catalog.isEmitter(type)) ||
    (value.extra === null && catalog.type(type)?.routing !== undefined) ||
    (value.target === null && catalog.isForOne(type))
  );
}
