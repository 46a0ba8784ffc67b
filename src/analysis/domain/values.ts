import type { Receiver } from '../../core/finding.js';
import { oncePerObject } from '../../core/memo.js';
import type { DecoratorFact, Expression } from '../../ir/facts.js';
import { EVENT_TYPE_FIELD } from '../heuristics/buses.js';
import type { ClassRef } from '../symbols/program.js';
import type { Transaction, TransactionRef, WriteEffect } from './effects.js';
import { keysAmong, valueKey } from './keys.js';
import { changesRows } from '../../sql/statements.js';

/** What an expression is, as far as the code tells. */
export type Value =
  /** `foreign`: the package that it came out of, when no adapter describes that; empty: the language. */
  | {
      readonly kind: 'unknown';
      readonly foreign?: string;
      /** Of which table it is a column. */ readonly column?: string;
      /** Functions that a package made it of: whoever calls it runs them. */ readonly runs?: readonly FunctionValue[];
    }
  /** `otherwise`: what there is at other times; code that goes on with it runs then. `isCertain`: whatever a declared type says. */
  | { readonly kind: 'undefined'; readonly otherwise?: Value; readonly isCertain?: boolean }
  /** The handler of a request, or its class, as an interceptor is told of it: all that is asked of it is what its decorators have put there. */
  | {
      readonly kind: 'decorated';
      readonly id: string;
      readonly by: readonly { readonly file: string; readonly decorator: DecoratorFact }[];
    }
  | ExternalValue
  /** A package, or something exported by one. */
  | { readonly kind: 'symbol'; readonly module: string; readonly name: string }
  | { readonly kind: 'namespace'; readonly file: string }
  | { readonly kind: 'class'; readonly ref: ClassRef }
  | InstanceValue
  /** A method of an instance of a package, taken off it: `this.client.emit`. */
  | {
      readonly kind: 'method';
      readonly object: ExternalValue;
      readonly name: string;
      readonly preset?: readonly Value[];
    }
  | FunctionValue
  /** A function of which only its type is known: what it gives. */
  | { readonly kind: 'maker'; readonly of: Value }
  /** `resolve` of `new Promise((resolve) => …)`, and what it was given. */
  | { readonly kind: 'resolver'; readonly given: Value[]; readonly id: number }
  /** `isLiteral`: of a parameter, the call itself says it, so it is that and nothing else. `varies`: it may be another text, of which nothing is known. */
  | { readonly kind: 'string'; readonly value: string; readonly isLiteral?: boolean; readonly varies?: boolean }
  /** Of a parameter: the call itself says it. */
  | { readonly kind: 'boolean'; readonly value: boolean }
  /** Text with `${}` where a part is not known. */
  | { readonly kind: 'template'; readonly text: string }
  /** Fields are filled in as the literal is read; `push` and assignments add to it. `isGuess`: one of several that its declared type allows. */
  | { readonly kind: 'object'; readonly fields: Map<string, Value>; readonly id: string; readonly isGuess?: boolean }
  /** `isWhole`: there is nothing else in it. */
  | { readonly kind: 'array'; readonly items: Value[]; readonly isWhole?: boolean }
  /** A `Map`: what its type says that it holds, and what `set` has put there, under keys that are not known and under others. */
  | {
      readonly kind: 'map';
      readonly declared: readonly Value[];
      readonly values: Value[];
      readonly keyed: Map<string, Value[]>;
    }
  | { readonly kind: 'enum'; readonly file: string; readonly name: string }
  /** What a write gave back: its result, the number of rows in it, or whether there is any. `isError`: why it failed, if it did. `isPrepared`: it is a statement that has yet to be run. */
  | {
      readonly kind: 'written';
      readonly write: WriteEffect;
      readonly of: Value;
      readonly isError?: boolean;
      readonly isPrepared?: boolean;
    }
  /** An integration event; the id says which creation. */
  | { readonly kind: 'event'; readonly id: string; readonly of: Value }
  | { readonly kind: 'union'; readonly of: readonly Value[] };

/** An instance of a type of a package. */
export interface ExternalValue {
  readonly kind: 'external';
  readonly module: string;
  readonly type: string;
  /** Entity or table. */
  readonly target: string | null;
  /** The class of the entity, where the code tells it. */
  readonly entity?: ClassRef;
  readonly transaction: TransactionRef;
  /** The SQL that it was made of: each that it may be. */
  readonly sql?: readonly string[];
  /** Injection token. */
  readonly token: string | null;
  /** Methods added by an object literal; of a command, what it was made with. */
  readonly extra: ReadonlyMap<string, Value> | null;
  /** Might be undefined: a parameter of a function whose callers are not known. */
  readonly isUncertain: boolean;
  /** Set if only its use shows what it is. */
  readonly usedAs?: Receiver['usedAs'];
  /** The class of the project that it is the base of. */
  readonly heir?: ClassRef;
  /** Of an in-process bus or a router, the place where it was made, as far as it can't be another one. */
  readonly madeAt?: string | undefined;
  /** Of a query, what waiting for it gives. */
  readonly row?: Value;
  /** What was found or written, not the model: there may be none. */
  readonly isRow?: boolean;
  /** It was made just now, by `new`. */
  readonly isMade?: boolean;
  /** It was made just now, and is a row of an outbox that nobody has saved yet. */
  readonly isNew?: boolean;
  /** Of a query, that it stores a row which holds an event. */
  readonly hasEvent?: boolean;
}

/** An instance of a class of the project. */
export interface InstanceValue {
  readonly kind: 'instance';
  readonly ref: ClassRef;
  readonly transaction: TransactionRef;
  readonly token: string | null;
  /** One of several implementations that the container may choose. */
  readonly isGuess: boolean;
  /** Its `new` was seen, so it is not null and not of a subclass. */
  readonly isExact?: boolean;
  /** The code that is followed has made it: what its lists hold is known. */
  readonly hasOwnLists?: boolean;
  /** It was made with the handle of a transaction, or was given one since, `new OrderPlacing({ order, session })`: what it has in its fields of that and of other connections. */
  readonly connections?: ReadonlyMap<string, Value>;
  /** It was made just now, and is a row of an outbox. */
  readonly isNew?: boolean;
  /** The table that it was made for, and the field that keeps the name: `new InsertQuery('orders')`. */
  readonly table?: { readonly field: string; readonly name: string };
  /** Keys of the functions that it was made with. */
  readonly functions?: readonly string[];
  /** What its type arguments stand for, where the code says it: a `Result<Order>` has an order. */
  readonly holds?: readonly Value[];
}

export interface FunctionValue {
  readonly kind: 'function';
  readonly file: string;
  readonly id: number;
  readonly self: Value;
  readonly scope: Scope | null;
  /** First arguments that `bind` gave it already. */
  readonly preset?: readonly Value[];
  /** It is given all others as one list, as a proxy does: `apply(target, self, args)`. */
  readonly isGivenList?: boolean;
  /** It handles a request behind the one that calls it, `next()`; an error that it is given, `next(error)`, goes elsewhere. */
  readonly isNext?: boolean;
  /** Each call of it runs in this transaction. */
  readonly within?: Transaction;
  /** The method itself, without what its decorators put around it. */
  readonly isBare?: boolean;
  /** A framework waits for each call of it, though the code doesn't say so. */
  readonly isWaited?: boolean;
  /** It was added to a list on the handle of a transaction. */
  readonly isOnHandle?: boolean;
  /** Whoever calls it does not look at what it gives. */
  readonly isUnseen?: boolean;
}

/** What a function is given by a call with these arguments. */
export function givenTo({ preset = [], isGivenList }: FunctionValue, args: readonly Value[]): readonly Value[] {
  return isGivenList === true
    ? [...preset, { kind: 'array', items: [...args] }]
    : preset.length === 0
      ? args
      : [...preset, ...args];
}

let scopesMade = 0;

/** What the names of a scope stand for; the mark changes with any of them. */
export class Names extends Map<string, Value> {
  /** Later scopes have higher ones. */
  readonly id = (scopesMade += 1);
  private changes = 0;

  get mark(): string {
    return `${this.id}.${this.changes}`;
  }

  override set(name: string, value: Value): this {
    if (this.get(name) !== value) this.changes += 1;
    return super.set(name, value);
  }
}

/** Names that a function sees, and what message tracing needs to know of them. */
export interface Scope {
  readonly parent: Scope | null;
  readonly names: Names;
  /** Index of a name among the parameters of the function whose scope this is. */
  readonly parameters: ReadonlyMap<string, number>;
  /** What a local name was declared as. */
  readonly definitions: Map<string, Expression>;
  /** A call of the function is a step of its own in the tree; closures that a library runs in place are not. */
  readonly isBoundary: boolean;
  /** At the top of a module: what functions see that a loop makes there, which is nothing but the items of its rounds. */
  readonly ofLoop?: Scope;
  /** It is that of a `catch`. */
  readonly isCaught?: boolean;
  readonly options?: Options;
  /** What the function was called with; not of an arrow function. */
  readonly given?: readonly Value[];
}

export const UNKNOWN: Value = { kind: 'unknown' };
export const OF_THE_LANGUAGE: Value = { kind: 'unknown', foreign: '' };
export const UNDEFINED: Value = { kind: 'undefined' };
/** It is certain that there is nothing, or nothing in it. */
export const NOTHING: Value = { kind: 'undefined', isCertain: true };
/** It is certain that there is something, or that a test holds. */
export const THERE: Value = { kind: 'boolean', value: true };
/** The key with which a proxy is asked what it stands for: under it, everything has itself. */
export const WHOLE: Value = { kind: 'template', text: '${}*' };
export const NO_TRANSACTION: TransactionRef = { kind: 'none' };

export function external(
  module: string,
  type: string,
  more: Partial<Omit<ExternalValue, 'kind' | 'module' | 'type'>> = {},
): ExternalValue {
  return {
    kind: 'external',
    module,
    type,
    target: null,
    transaction: NO_TRANSACTION,
    token: null,
    extra: null,
    isUncertain: false,
    ...more,
  };
}

/** `module:Export` → an instance of it. */
export function externalOf(
  name: string,
  more: Partial<Omit<ExternalValue, 'kind' | 'module' | 'type'>> = {},
): ExternalValue {
  const colon = name.lastIndexOf(':');
  return external(name.slice(0, colon), name.slice(colon + 1), more);
}

/** What one value may stand for at the same time. */
export const MOST_ALTERNATIVES = 12;

/** Both values; unknown ones add nothing, except that there may be something where else there is nothing, and another text where there is one. At most a dozen are kept. */
export function union(...values: readonly Value[]): Value {
  if (values.length < 2) return values[0] ?? UNKNOWN;
  const told: Value[] = [];
  const unknown: Value[] = [];
  for (const value of values)
    for (const each of alternatives(plain(value))) (each.kind === 'unknown' ? unknown : told).push(each);
  if (unknown.length > 0 && told.every(({ kind }) => kind === 'undefined')) return unknown[0] as Value;
  const unique = mostTelling(distinct(unknown.length > 0 || told.some(mayVary) ? told.map(varying) : told));
  const foreign = unknown.find((value) => value.kind === 'unknown' && (value.foreign ?? '') !== '');
  if (foreign !== undefined && unique.every(isStub)) return { kind: 'union', of: [...unique, foreign] };
  return unique.length < 2 ? (unique[0] ?? UNKNOWN) : { kind: 'union', of: unique };
}

/** Of values that behave the same, the first, in the place of the last. */
function distinct(values: readonly Value[]): readonly Value[] {
  if (values.length < 2) return values;
  const keys = keysAmong(values);
  const byKey = new Map<unknown, Value>();
  for (let index = values.length - 1; index >= 0; index -= 1) byKey.set(keys[index], values[index] as Value);
  return byKey.size === values.length ? values : [...byKey.values()].reverse();
}

/** Whether it may stand in for what a package gives, `url ? connect(url) : { publish() {} }`: that is not to be forgotten beside it. */
function isStub(value: Value): boolean {
  return (
    value.kind === 'object' &&
    value.fields.size > 0 &&
    [...value.fields.values()].every(({ kind }) => kind === 'function')
  );
}

/** A text of which it isn't told any more that the call itself says it. */
export function plain(value: Value): Value {
  return value.kind === 'string' && value.isLiteral === true ? { kind: 'string', value: value.value } : value;
}

/** Whether it is a text that may be another one at times. */
export function mayVary(value: Value): boolean {
  return value.kind === 'string' && value.varies === true;
}

/** A text that may be another one at times, `process.env.EXCHANGE ?? 'orders'`; an event, `given ?? { type: 'placed' }`; or a bus, `global.bus ?? new EventEmitter()`. */
export function varying(value: Value): Value {
  if (value.kind === 'object') {
    const sure = EVENT_TYPE_FIELD.words.flatMap((name) => {
      const tag = value.fields.get(name);
      return tag?.kind === 'string' && tag.varies !== true ? [[name, varying(tag)] as const] : [];
    });
    return sure.length === 0 ? value : { ...value, fields: new Map([...value.fields, ...sure]) };
  }
  if (value.kind === 'external' && value.madeAt !== undefined) return { ...value, madeAt: undefined };
  return value.kind === 'string' && value.varies !== true
    ? { kind: 'string', value: value.value, varies: true }
    : value;
}

/** At most a dozen of these. Of many statements, one that changes rows is among them; what the code makes goes before what a declared type would allow. */
function mostTelling(values: readonly Value[]): readonly Value[] {
  if (values.length <= MOST_ALTERNATIVES) return values;
  const writes = (value: Value): boolean =>
    (value.kind === 'string' && changesRows(value.value)) || (value.kind === 'template' && changesRows(value.text));
  const allowed = (value: Value): boolean => value.kind === 'instance' && value.isGuess;
  const others = values.filter((value) => !writes(value));
  return [
    ...values.filter(writes).slice(0, 1),
    ...others.filter((value) => !allowed(value)),
    ...others.filter(allowed),
  ].slice(0, MOST_ALTERNATIVES);
}

/** The value, or what is known where it is not. */
export function orElse(value: Value, other: Value): Value {
  return value.kind === 'unknown' && other.kind === 'unknown' ? other : value;
}

/** The possibilities of a value, one by one. */
export function alternatives(value: Value): readonly Value[] {
  return value.kind === 'union' ? value.of : [value];
}

/** The possibilities of all of these values. */
export function allAlternatives(values: readonly Value[]): readonly Value[] {
  return values.some(({ kind }) => kind === 'union') ? values.flatMap(alternatives) : values;
}

/** What becomes of a value, whichever of its possibilities it is. */
export function mapAlternatives(value: Value, map: (each: Value) => Value): Value {
  return value.kind === 'union' ? union(...value.of.map((each) => map(each))) : map(value);
}

/** How many things a list or a map is known to hold: more of them tell nothing new. */
export const MOST_ITEMS = 50;

/** The key of an item of a list, as it was when somebody first asked: lists are compared very often. */
export const itemKey = oncePerObject(valueKey);

/** Adds what is not there yet. */
export function addItem(items: Value[], value: Value): void {
  if (items.length >= MOST_ITEMS || items.includes(value)) return;
  const key = itemKey(value);
  if (!items.some((known) => itemKey(known) === key)) items.push(value);
}

/** A thing, or the things in a list, in a transaction; data is in none. */
export function within(value: Value, transaction: TransactionRef): Value {
  if (transaction.kind === 'none') return value;
  if (value.kind === 'external') return value.type === 'Row' ? value : { ...value, transaction };
  if (value.kind === 'instance') return { ...value, transaction };
  if (value.kind === 'array') return { kind: 'array', items: value.items.map((item) => within(item, transaction)) };
  return value.kind === 'union' ? union(...value.of.map((each) => within(each, transaction))) : value;
}

/** What is known of the truth of a value. */
export function truthOf(value: Value): boolean | null {
  if (value.kind === 'undefined') return false;
  if (value === THERE) return true;
  if (value.kind === 'string') return value.value !== '';
  if (
    value.kind === 'unknown' ||
    value.kind === 'boolean' ||
    value.kind === 'union' ||
    value.kind === 'array' ||
    value.kind === 'written' ||
    value.kind === 'event' ||
    value.kind === 'maker'
  )
    return null;
  return value.kind === 'external' && (value.isUncertain || value.isRow === true) ? null : true;
}

/** Whether it is known at least where a value comes from. */
export function isKnown(value: Value): boolean {
  return value.kind !== 'unknown' || value.foreign !== undefined;
}

/** Whether it is known what a value is. */
export function isTold(value: Value): boolean {
  return value.kind !== 'unknown' && value.kind !== 'undefined';
}

/** A map of which neither its type nor its literal tells what it holds: functions put it there. */
export function isEmptyMap(value: Value): boolean {
  return value.kind === 'map' && value.declared.length + value.values.length + value.keyed.size === 0;
}

/** Options that a call spells out, `save(order, { notify: false })`, by what the callee calls them: `notify`, `options.notify`. */
export type Options = ReadonlyMap<string, boolean>;
