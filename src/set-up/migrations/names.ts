import path from 'node:path';
import type { MigrationSource } from './tool.js';

/** How a folder of migrations numbers and names them. */
export interface Naming {
  /** `V` of Flyway. */
  readonly prefix: string;
  /** `date`: YYYYMMDDhhmmss; `milliseconds` and `seconds` since 1970; `number`: one more than the last. */
  readonly version: 'date' | 'milliseconds' | 'seconds' | 'number';
  /** Digits of a number that is padded. */
  readonly width: number;
  readonly separator: string;
  readonly words: 'kebab' | 'snake' | 'camel' | 'pascal';
}

/** A day, or a minute or second of it, with or without separators. */
const DATE = String.raw`(?:19|20)\d\d[-_.]?(?:0[1-9]|1[0-2])[-_.]?(?:0[1-9]|[12]\d|3[01])(?:[-_.T]?(?:[01]\d|2[0-3])(?:[-_.]?[0-5]\d){1,2})?`;
/** Before two underscores, as Flyway has them, one stands for a dot. */
const PARTS = new RegExp(String.raw`^([A-Za-z]?)(\d+(?:[._]\d+)*(?=__)|${DATE}(?!\d)|\d+(?:\.\d+)*)(__|[-_.])(.*)$`);

/** The name of a migration that comes after all others, without its extension. In a folder without any, `usual` decides. */
export function nextName(
  files: readonly MigrationSource[],
  migration: { readonly title: string; readonly now: number },
  usual: Naming,
): string {
  const known = files.flatMap(({ file }) => {
    const [, prefix = '', version = '', separator = '', rest = ''] = PARTS.exec(path.posix.basename(file)) ?? [];
    return version === '' ? [] : [{ prefix, version, separator, words: rest.split('.')[0] ?? '' }];
  });
  const last = known.toSorted((a, b) => compareVersions(a.version, b.version)).at(-1);
  if (last === undefined)
    return `${usual.prefix}${stamp(usual.version, migration.now, usual.version === 'date' ? '0'.repeat(14) : '0'.padStart(usual.width, '0'))}${usual.separator}${toWords(migration.title, usual.words)}`;
  return `${last.prefix}${stamp(kindOf(last.version), migration.now, last.version)}${last.separator}${toWords(
    migration.title,
    wordsOf(
      known.map(({ words }) => words),
      usual.words,
    ),
  )}`;
}

function kindOf(version: string): Naming['version'] {
  if (new RegExp(`^${DATE}$`).test(version)) return 'date';
  if (/^1\d{12}$/.test(version)) return 'milliseconds';
  return /^1\d{9}$/.test(version) ? 'seconds' : 'number';
}

/** In the form of the last one and after it, also when that is from the future: a later run must not find this one out of order. */
function stamp(kind: Naming['version'], now: number, last: string): string {
  switch (kind) {
    case 'date': {
      const digits = [...new Date(Math.max(now, dateAfter(last.replace(/\D/g, '')))).toISOString().replace(/\D/g, '')];
      return last.replace(/\d/g, () => digits.shift() ?? '');
    }
    case 'milliseconds':
      return String(Math.max(now, Number(last) + 1));
    case 'seconds':
      return String(Math.max(Math.floor(now / 1000), Number(last) + 1));
    case 'number':
      return last.replace(/\d+$/, (part) => String(Number(part) + 1).padStart(part.length, '0'));
  }
}

/** The next day, minute or second, whichever the digits end with. */
function dateAfter(digits: string): number {
  const time = Date.parse(
    digits.padEnd(14, '0').replace(/^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)$/, '$1-$2-$3T$4:$5:$6Z'),
  );
  return Number.isNaN(time) ? 0 : time + (digits.length === 8 ? 86_400_000 : digits.length === 12 ? 60_000 : 1000);
}

function compareVersions(a: string, b: string): number {
  const [left, right] = [a.split(/\D+/).map(Number), b.split(/\D+/).map(Number)];
  for (let index = 0; index < Math.max(left.length, right.length); index += 1) {
    const difference = (left[index] ?? 0) - (right[index] ?? 0);
    if (difference !== 0) return difference;
  }
  return 0;
}

function wordsOf(names: readonly string[], usual: Naming['words']): Naming['words'] {
  const telling = names.toReversed().find((name) => /[-_]|[a-z][A-Z]/.test(name)) ?? '';
  if (telling.includes('-')) return 'kebab';
  if (telling.includes('_')) return 'snake';
  if (telling === '') return usual;
  return /^[A-Z]/.test(telling) ? 'pascal' : 'camel';
}

/** `create outbox` in the given style. */
export function toWords(name: string, style: Naming['words']): string {
  const words = name
    .replace(/([a-z\d])([A-Z])/g, '$1 $2')
    .split(/[^A-Za-z\d]+/)
    .filter(Boolean)
    .map((word) => word.toLowerCase());
  const capital = (word: string): string => `${word.charAt(0).toUpperCase()}${word.slice(1)}`;
  switch (style) {
    case 'pascal':
      return words.map(capital).join('');
    case 'camel':
      return words.map((word, index) => (index === 0 ? word : capital(word))).join('');
    case 'kebab':
      return words.join('-');
    case 'snake':
      return words.join('_');
  }
}

/** Returns the name under which code refers to a migration: `createOutbox` for `002-create-outbox`. */
export function toVariableName(stem: string): string {
  return toWords(stem.replace(/^[A-Za-z]?\d[\dT._-]*?[._-](?=[A-Za-z])/, ''), 'camel');
}
