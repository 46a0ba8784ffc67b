/** What a type keeps, as far as the statements care. */
export type ColumnKind = 'uuid' | 'text' | 'json' | 'time' | 'date' | 'number' | 'bytes' | 'other';

const kinds: readonly (readonly [ColumnKind, RegExp])[] = [
  ['uuid', /^uuid$/],
  ['text', /^(?:character|char\(|varchar|bpchar|text|tinytext|mediumtext|longtext|(?:.*\.)?citext$)/],
  ['json', /^jsonb?$/],
  ['time', /^(?:timestamp|datetime)/],
  ['date', /^(?:date|time|year|interval)/],
  ['number', /^(?:tiny|small|medium|big)?int|^(?:integer|numeric|decimal|double|real|float)/],
  ['bytes', /^(?:bytea|binary|varbinary|\w*blob)/],
  // "char" of PostgreSQL has one letter, and name 63: both cut what is longer.
  ['other', /^(?:boolean|bit|"char"|name|oid|money|xml|inet|point|set\()/],
];

/** Null: a type that is not built in. */
export function kindOf(type: string): ColumnKind | null {
  return kinds.find(([, pattern]) => pattern.test(type.toLowerCase()))?.[0] ?? null;
}

/** Characters that fit into it; null: no limit. */
export function lengthOf(type: string): number | null {
  if (/^tinytext/i.test(type)) return 255;
  const length = /^(?:character varying|character|varchar|char)\((\d+)\)/i.exec(type)?.[1];
  return length === undefined ? null : Number(length);
}
