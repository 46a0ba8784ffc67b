import type { Dialect } from '../../sql/tables.js';
import type { Column } from '../changes.js';
import type { Cursor } from './cursor.js';

/** Short names of PostgreSQL, as `format_type` spells them. */
const spelled: Readonly<Record<string, string>> = {
  varchar: 'character varying',
  char: 'character',
  bpchar: 'character',
  int: 'integer',
  int4: 'integer',
  int8: 'bigint',
  int2: 'smallint',
  bool: 'boolean',
  decimal: 'numeric',
  float8: 'double precision',
  float4: 'real',
  timestamptz: 'timestamp with time zone',
  timestamp: 'timestamp without time zone',
  timetz: 'time with time zone',
  time: 'time without time zone',
  serial: 'integer',
  bigserial: 'bigint',
};

const MORE = ['varying', 'precision', 'unsigned', 'zerofill', 'large', 'object'];

/** The type that comes next, as the catalog of its database writes it. */
export function readType(c: Cursor): Pick<Column, 'type' | 'fractionalDigits'> {
  let word = c.table().name.toLowerCase();
  let size = '';
  let zone = '';
  for (;;) {
    const more = c.oneOf(...MORE);
    if (more !== null) word += ` ${more}`;
    else if (c.is('('))
      size = `(${c
        .group()
        .map((part) => part.text())
        .join(',')})`;
    else if (c.is('with', 'time') || c.is('without', 'time') || c.is('with', 'local') || c.is('without', 'local'))
      zone = ` ${c.skip()?.text.toLowerCase() ?? ''} ${c.skip()?.text.toLowerCase() ?? ''} ${c.skip()?.text.toLowerCase() ?? ''}`;
    else break;
  }
  let dimensions = '';
  while (c.accept('[')) {
    while (!c.isDone && !c.accept(']')) c.skip();
    dimensions += '[]';
  }
  return typeOf(`${word}${size}${zone}${dimensions}`, c.dialect);
}

/** A type as people write it, `timestamptz(3)`, as the catalog does. */
export function typeOf(written: string, dialect: Dialect): Pick<Column, 'type' | 'fractionalDigits'> {
  const [, word = '', size = '', more = '', rest = ''] =
    /^([^([]*?)\s*(?:(\([^)]*\)))?\s*((?:with|without)[^[]*)?(\[.*)?$/i.exec(written.trim().toLowerCase()) ?? [];
  const digits = /^\((\d+)\)$/.exec(size)?.[1];
  const isTime = /^(?:timestamp|datetime)/.test(word);
  const isPostgres = dialect === 'postgresql';
  const full = isPostgres
    ? (spelled[more === '' ? word : ''] ?? [word, more].filter((part) => part !== '').join(' '))
    : written.trim().toLowerCase().replace(/\s*\(/, '(');
  return {
    type: isPostgres
      ? `${/^time/.test(full) ? full.replace(/^time(?:stamp)?/, `$&${size}`) : `${full}${size}`}${rest}`
      : full,
    fractionalDigits: !isTime || dialect === 'sqlite' ? null : Number(digits ?? (isPostgres ? 6 : 0)),
  };
}
