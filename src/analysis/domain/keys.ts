import { hash } from 'node:crypto';
import { oncePerText } from '../../core/memo.js';
import type { TransactionRef } from './effects.js';
import type { Value } from './values.js';

/** Objects and arrays inside each other are told apart down to here; what lies deeper counts as equal. They may contain themselves. */
const DEEPEST_KEY = 4;
/** Parts that a key may have: what is larger is told apart by its first ones. */
const LARGEST_KEY = 100;

let numbered = 0;

/** Stands for a file or the id of an object in keys, which are shorter so. */
const numberOf = oncePerText(() => String((numbered += 1)));

/** A key that is equal for values that behave the same; closures are told apart by their scope. */
export function valueKey(value: Value): string {
  return keyWithin(value, 0, { parts: LARGEST_KEY });
}

const LONGEST_KEY = 200;

/** A short key for a long one, which may hold pages of SQL and is kept until the scan ends. */
export function shortened(key: string): string {
  return key.length <= LONGEST_KEY ? key : hash('sha1', key, 'base64');
}

/** Keys that tell these values apart as `valueKey` does. Objects and lists take long to spell out, which is done only where there is another one like them. */
export function keysAmong(values: readonly Value[]): readonly (string | Value)[] {
  /** The only value of each origin; null: there are several. */
  const sole = new Map<string, Value | null>();
  for (const value of values) {
    const known = sole.get(originOf(value));
    if (known !== value) sole.set(originOf(value), known === undefined ? value : null);
  }
  return values.map((value) => sole.get(originOf(value)) ?? valueKey(value));
}

/** Values of different origins have different keys. */
function originOf(value: Value): string {
  return value.kind === 'object' ? value.id : value.kind;
}

/** How many more parts a key may have. */
interface Left {
  parts: number;
}

function keyWithin(value: Value, depth: number, left: Left): string {
  left.parts -= 1;
  if (left.parts < 0) return value.kind;
  switch (value.kind) {
    case 'external':
      return `x:${value.module}:${value.type}:${value.target ?? ''}:${transactionKey(value.transaction)}:${value.token ?? ''}:${value.isUncertain ? 1 : 0}:${value.sql?.join('|') ?? ''}${value.madeAt ?? ''}${value.isMade === true ? '!' : ''}${value.isNew === true ? '*' : ''}${value.extra === null ? '' : fieldKeys(value.extra, depth, left)}`;
    case 'symbol':
      return `s:${value.module}:${value.name}`;
    case 'namespace':
      return `n:${numberOf(value.file)}`;
    case 'class':
      return `c:${numberOf(value.ref.file)}:${value.ref.id}`;
    case 'instance':
      return `i:${numberOf(value.ref.file)}:${value.ref.id}:${value.ref.madeAt ?? ''}:${transactionKey(value.transaction)}:${value.isGuess ? 1 : 0}${value.hasOwnLists === true ? '+' : ''}${value.isExact === true ? '=' : ''}${value.isNew === true ? '*' : ''}${value.connections === undefined ? '' : `&${[...value.connections.keys()].join()}${allKeys([...value.connections.values()], depth, left)}`}${value.functions?.join() ?? ''}${value.table === undefined ? '' : `#${value.table.name}`}${value.holds === undefined ? '' : `<${allKeys(value.holds, depth, left)}>`}`;
    case 'function':
      return `f:${numberOf(value.file)}:${value.id}${value.within === undefined ? '' : `@${value.within.id}`}${value.isBare === true ? '-' : ''}${value.isNext === true ? '>' : ''}${allKeys(value.preset, depth, left)}`;
    case 'method':
      return `m:${innerKey(value.object, depth, left)}.${value.name}${allKeys(value.preset, depth, left)}`;
    case 'string':
      return `${value.varies === true ? '~' : ''}"${value.value}${value.isLiteral === true ? '"' : ''}`;
    case 'boolean':
      return `b:${value.value}`;
    case 'template':
      return `t:${value.text}`;
    case 'object':
      return `o:${value.isGuess === true ? '?' : ''}${numberOf(value.id)}${fieldKeys(value.fields, depth, left)}`;
    case 'array':
      return `a:${value.isWhole === true && value.items.length === 0 ? '0' : itemKeys(value.items, depth, left)}`;
    case 'map':
      return `map:${itemKeys([...value.declared, ...value.values, ...[...value.keyed.values()].flat()], depth, left)}`;
    case 'enum':
      return `e:${numberOf(value.file)}:${value.name}`;
    case 'event':
      return `v:${value.id}`;
    case 'maker':
      return `=>${innerKey(value.of, depth, left)}`;
    case 'resolver':
      return `r:${value.id}`;
    case 'written':
      return `${value.isError === true ? '!' : ''}w:${numberOf(value.write.span.file)}:${value.write.span.start}`;
    case 'union':
      return `u:${value.of.map((each) => keyWithin(each, depth, left)).join('|')}`;
    case 'decorated':
      return `@${value.id}`;
    case 'undefined':
      return value.otherwise === undefined
        ? `undefined${value.isCertain === true ? '!' : ''}`
        : `undefined:${innerKey(value.otherwise, depth, left)}`;
    case 'unknown':
      return `?${value.foreign ?? ''}${allKeys(value.runs, depth, left)}`;
  }
}

function innerKey(inner: Value, depth: number, left: Left): string {
  return depth >= DEEPEST_KEY ? inner.kind : keyWithin(inner, depth + 1, left);
}

function allKeys(values: readonly Value[] | undefined, depth: number, left: Left): string {
  return values === undefined ? '' : values.map((value) => innerKey(value, depth, left)).join();
}

function itemKeys(items: readonly Value[], depth: number, left: Left): string {
  let keys = '';
  for (const item of items) {
    if ((left.parts -= 1) < 0) break;
    keys += `${innerKey(item, depth, left)},`;
  }
  return keys;
}

function fieldKeys(fields: ReadonlyMap<string, Value>, depth: number, left: Left): string {
  let keys = '';
  for (const [name, field] of fields) {
    if ((left.parts -= 1) < 0) break;
    keys += `${name}=${field.kind === 'object' ? numberOf(field.id) : innerKey(field, depth, left)},`;
  }
  return `{${keys}}`;
}

/** Key of a transaction reference. */
export function transactionKey(ref: TransactionRef): string {
  return 'transaction' in ref ? `${ref.kind}${ref.transaction.id}` : ref.kind;
}
