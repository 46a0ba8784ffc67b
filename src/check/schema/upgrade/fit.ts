import type { ColumnSpec, Dialect } from '../../../sql/tables.js';

type Family = 'identity' | 'text' | 'json' | 'time' | 'number' | 'other';

const families: readonly (readonly [Family, RegExp])[] = [
  ['identity', /^(?:uuid|binary\(16\)|blob)/i],
  ['json', /^(?:json|longtext)/i],
  ['text', /^(?:character|n?char|n?varchar|varbinary|text|citext|mediumtext|clob)/i],
  ['time', /^(?:time|date)/i],
  ['number', /^(?:(?:tiny|small|medium|big)?int|numeric|decimal|serial)/i],
];

const familyOf = (type: string): Family => families.find(([, sign]) => sign.test(type))?.[0] ?? 'other';

/** Whether a column can stay as it is, can be given the type that is wanted without a loss, or neither. */
export function fitOf(column: ColumnSpec, type: string, dialect: Dialect): 'as-it-is' | 'after-change' | 'none' {
  // SQLite keeps any value in any column.
  if (dialect === 'sqlite') return 'as-it-is';
  const [wanted, present] = [familyOf(column.type[dialect]), familyOf(type)];
  if (wanted === present) return isShorter(type, column.type[dialect]) ? 'after-change' : 'as-it-is';
  // An enum has the words of the status; JSON may be kept as text.
  if ((wanted === 'text' && present === 'other') || (wanted === 'json' && present === 'text')) return 'as-it-is';
  const isSafe =
    (wanted === 'identity' && present === 'text') ||
    (wanted === 'text' && (present === 'number' || present === 'identity'));
  return isSafe && dialect === 'postgresql' ? 'after-change' : 'none';
}

/** A text that would be cut off. */
function isShorter(type: string, wanted: string): boolean {
  const [present, least] = [type, wanted].map((each) => Number(/^\D+\((\d+)\)/.exec(each)?.[1] ?? Infinity));
  return familyOf(type) === 'text' && (present ?? 0) < (least ?? 0);
}
