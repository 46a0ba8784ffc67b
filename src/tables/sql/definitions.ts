import { isMysql } from '../../sql/tables.js';
import { columnOf, indexOf, keysOf, type Column, type Index, type Key } from '../changes.js';
import { NotRead, type Cursor } from './cursor.js';
import { readType } from './types.js';

/** What may follow the type of a column. */
const CONSTRAINTS = [
  'constraint',
  'not',
  'null',
  'default',
  'primary',
  'unique',
  'key',
  'references',
  'check',
  'collate',
  'character',
  'charset',
  'generated',
  'as',
  'auto_increment',
  'autoincrement',
  'on',
  'comment',
  'first',
  'after',
  'using',
  'deferrable',
  'invisible',
];

/** `name type …`, with the keys that it declares for itself. */
export function readColumn(c: Cursor): { readonly column: Column; readonly indexes: readonly Index[] } {
  const name = c.name();
  const hasType = !c.isDone && !CONSTRAINTS.some((word) => c.is(word) && word !== 'character');
  const isSerial = /^(?:big|small)?serial\d?$/i.test(c.peek()?.text ?? '');
  const type = hasType ? readType(c) : { type: '', fractionalDigits: null };
  return readAttributes(c, columnOf(name, { ...type, default: isSerial ? 'nextval' : null }));
}

/** What stands behind the type of a column. */
export function readAttributes(
  c: Cursor,
  start: Column,
): { readonly column: Column; readonly indexes: readonly Index[] } {
  let column = start;
  let name: string | null = null;
  const indexes: Index[] = [];
  const add = (more: Partial<Index>): void => {
    indexes.push(indexOf(name, keysOf([column.name]), { isUnique: true, isConstraint: true, ...more }));
    name = null;
  };
  while (!c.isDone) {
    if (c.accept('constraint')) name = c.name();
    else if (c.accept('not', 'null')) column = { ...column, notNull: true };
    else if (c.accept('not', 'deferrable')) continue;
    else if (c.accept('primary', 'key') || c.accept('primary')) {
      add({ isPrimary: true });
      // SQLite lets a primary key be NULL, unless it is the number of the row.
      const isRowId = c.dialect === 'sqlite' && column.type === 'integer';
      column = {
        ...column,
        notNull: column.notNull || c.dialect !== 'sqlite' || isRowId,
        ...(isRowId ? { default: 'rowid' } : {}),
      };
    } else if (c.accept('unique')) {
      c.accept('key');
      add({ nullsNotDistinct: c.accept('nulls', 'not', 'distinct') });
    } else if (c.accept('deferrable'))
      indexes.splice(-1, 1, ...indexes.slice(-1).map((index) => ({ ...index, isDeferrable: true })));
    else if (c.accept('collate')) column = { ...column, collation: collationName(c) };
    else if (c.accept('character', 'set') || c.accept('charset')) {
      const charset = c.name().toLowerCase();
      column = {
        ...column,
        collation: column.collation ?? (charset === 'binary' ? 'binary' : `${charset} by default`),
      };
    } else if (
      c.accept('on', 'update', 'current_timestamp') ||
      c.accept('on', 'update', 'now') ||
      c.accept('on', 'update', 'localtimestamp')
    )
      column = { ...column, isSetOnUpdate: true };
    else if (c.accept('default')) column = { ...column, default: readDefault(c) };
    else if (c.oneOf('generated', 'auto_increment', 'autoincrement') !== null)
      column = { ...column, default: 'generated' };
    else if (c.is('(')) c.group();
    else c.skip();
  }
  return { column, indexes };
}

function collationName(c: Cursor): string {
  return c.table().name;
}

/** What comes behind DEFAULT, as SQL; null: NULL. */
export function readDefault(c: Cursor): string | null {
  const from = c.position;
  skipValue(c);
  // A time that lies ahead: `now() + interval '1 hour'`.
  while (c.peek()?.kind === 'sign' && /^[-+*/|]$/.test(c.peek()?.text ?? '')) {
    c.skip();
    skipValue(c);
  }
  const text = c.since(from);
  return /^\(?null\b/i.test(text) ? null : text;
}

/** A value, a call, or something in brackets, with its casts. */
function skipValue(c: Cursor): void {
  if (c.is('(')) c.group();
  else if ((c.oneOf('interval', 'timestamp', 'date', '-') ?? c.skip()?.kind) !== undefined && c.peek()?.kind === 'text')
    c.skip();
  while (c.is('(') || c.is('::') || c.is('.')) {
    if (c.is('(')) c.group();
    else {
      c.skip();
      c.skip();
    }
  }
}

/** A constraint or index among the columns of a table, or behind ADD; null: it is neither (CHECK, FOREIGN KEY …), undefined: it is a column. */
export function readTableIndex(c: Cursor): Index | null | undefined {
  let name = c.accept('constraint')
    ? c.is('unique') || c.is('primary') || c.is('check') || c.is('foreign')
      ? null
      : c.name()
    : null;
  const isPrimary = c.is('primary', 'key');
  if (c.accept('exclude')) return readExclusion(c, name);
  if (
    c.accept('check') ||
    c.accept('foreign', 'key') ||
    c.accept('like') ||
    c.accept('period') ||
    c.accept('fulltext') ||
    c.accept('spatial') ||
    c.accept('partition') ||
    c.accept('vector')
  )
    return null;
  const isUnique = isPrimary || c.is('unique');
  const isPlain = !isUnique && isMysql(c.dialect) && (c.is('index') || c.is('key'));
  if (!isUnique && !isPlain) return undefined;
  if (isPrimary) c.skip();
  c.skip();
  if (!isPrimary && isUnique) c.oneOf('key', 'index');
  const nullsNotDistinct = c.accept('nulls', 'not', 'distinct');
  c.accept('nulls', 'distinct');
  c.accept('if', 'not', 'exists');
  if (!c.is('(') && !c.is('using')) name = c.name();
  if (!c.is('(')) c.skip();
  const keys = c.group().map(readKey);
  return indexOf(name, keys, { isUnique, isPrimary, isConstraint: isUnique, nullsNotDistinct, ...readIndexOptions(c) });
}

/** `EXCLUDE (event_id WITH =)` is a unique key by another name; one that asks for anything else is left aside. */
function readExclusion(c: Cursor, name: string | null): Index | null {
  const method = c.accept('using') ? c.name().toLowerCase() : 'btree';
  const parts = c.group();
  return parts.every((part) => /\bwith\s*=$/i.test(part.text()))
    ? indexOf(name, parts.map(readKey), { isConstraint: true, method, ...readIndexOptions(c) })
    : null;
}

/** What may stand behind the keys. */
export function readIndexOptions(c: Cursor): Partial<Index> {
  const options: { -readonly [K in keyof Index]?: Index[K] } = {};
  while (!c.isDone) {
    if (c.accept('include')) options.included = c.group().map((part) => part.name().toLowerCase());
    else if (c.accept('where')) {
      options.predicate = predicateOf(c.text());
      break;
    } else if (c.accept('not', 'deferrable')) continue;
    else if (c.accept('deferrable')) options.isDeferrable = true;
    else if (c.accept('nulls', 'not', 'distinct')) options.nullsNotDistinct = true;
    else if (c.accept('invisible') || c.accept('ignored')) options.isVisible = false;
    else if (c.accept('not', 'ignored')) continue;
    else if (c.is('(')) c.group();
    else c.skip();
  }
  return options;
}

/** A key of an index: a column, or an expression; its collation, class and order. */
export function readKey(c: Cursor): Key {
  const text = c.text();
  const first = c.peek();
  const next = c.peek(1);
  if (first?.kind === 'hole') throw new NotRead();
  const isColumn =
    (first?.kind === 'word' || first?.kind === 'name') &&
    !(next?.text === '(' && !/^\(\s*\d+\s*\)/.test(text.slice(next.start - first.start))) &&
    !(next?.kind === 'sign' && next.text !== '(');
  const column = isColumn ? c.name() : null;
  const prefix = column !== null && c.is('(') ? Number(c.group()[0]?.text()) : null;
  if (column === null) c.skipTo('collate', 'asc', 'desc', 'nulls');
  let key: Key = {
    column: column?.toLowerCase() ?? null,
    text: column ?? text,
    isDescending: false,
    nullsFirst: false,
    collation: null,
    prefix,
  };
  while (!c.isDone) {
    if (c.accept('collate')) key = { ...key, collation: collationName(c) };
    else if (c.accept('desc')) key = { ...key, isDescending: true, nullsFirst: true };
    else if (c.accept('nulls', 'first')) key = { ...key, nullsFirst: true };
    else if (c.accept('nulls', 'last')) key = { ...key, nullsFirst: false };
    else c.skip();
  }
  return key;
}

/** A condition as PostgreSQL writes it, as far as the rules look at it. */
export function predicateOf(written: string): string {
  const plain = written
    .replace(/["`[\]](\w+)["`[\]]/g, '$1')
    .replace(/\s+/g, ' ')
    .replace(/\s*(<>|!=|=)\s*/g, ' $1 ')
    .replaceAll(' != ', ' <> ')
    .trim()
    .replace(/^\((.*)\)$/, '$1')
    .replace(/::(?:text|character varying|varchar)\b/g, '');
  return plain
    .replace(/^(\(?)status\b/i, '$1status')
    .replace(/\bstatus\s+in\s*\(([^)]*)\)/gi, 'status = ANY (ARRAY[$1])')
    .replace(/\bstatus\s+not\s+in\s*\(([^)]*)\)/gi, 'status <> ALL (ARRAY[$1])')
    .replace(/^status\s+is\s+not\s+null$/i, 'status IS NOT NULL');
}
