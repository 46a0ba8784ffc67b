import type { LiveTable } from '../../sql/live.js';
import type { Dialect } from '../../sql/tables.js';
import {
  columnOf,
  indexOf,
  tableOf,
  type Change,
  type Column,
  type Index,
  type Pattern,
  type TableName,
} from '../changes.js';
import { withBeside, nothingBeside, type Beside } from '../beside.js';
import { readAlter, tableOptions } from './alter.js';
import { boundOf, constraintsIn, partitionsIn, readCreateBeside, readDropBeside, tableBeside } from './beside.js';
import { Cursor, NotRead } from './cursor.js';
import { readAttributes, readColumn, readIndexOptions, readKey, readTableIndex } from './definitions.js';
import { readRoutine } from './routines.js';
import type { Statement } from './tokens.js';
import { readType } from './types.js';

/** What a statement changes in the tables of its database. What is no DDL changes nothing; what can't be followed is said to be unknown. */
export function readStatement(statement: Statement, source: string, dialect: Dialect): readonly Change[] {
  const c = new Cursor(statement.tokens, source, dialect);
  try {
    if (c.accept('create')) return readCreate(c);
    if (c.accept('alter')) return readAlter(c);
    if (c.accept('drop')) return readDrop(c);
    if (c.accept('rename', 'table'))
      return c
        .parts()
        .map((part) => ({ kind: 'rename-table', table: part.table(), to: (part.accept('to'), part.table()) }));
    if (c.accept('set', 'search_path')) return readSearchPath(c);
    if (c.accept('use')) return [{ kind: 'use-schema', schema: c.name() }];
    return readRoutine(c, statement, readStatement);
  } catch (error) {
    if (!(error instanceof NotRead)) throw error;
    return [
      {
        kind: 'unknown',
        table: null,
        text: statement.text,
        why: 'its SQL is built at run time, or is not a known statement',
      },
    ];
  }
}

function readSearchPath(c: Cursor): Change[] {
  if (!c.accept('to')) c.accept('=');
  const first = c.skip();
  const name = first?.text.replace(/^'|'$/g, '') ?? '';
  return name === '' || first?.kind === 'hole' ? [] : [{ kind: 'use-schema', schema: name }];
}

function readCreate(c: Cursor): readonly Change[] {
  const beside = readCreateBeside(c);
  if (beside !== null) return beside;
  c.accept('or', 'replace');
  c.oneOf('global', 'local');
  const persistence = { unlogged: 'unlogged', temp: 'temporary', temporary: 'temporary' } as const;
  const word = c.oneOf('unlogged', 'temp', 'temporary') as keyof typeof persistence | null;
  if (c.accept('table')) return readTable(c, word === null ? 'permanent' : persistence[word]);
  const isUnique = c.accept('unique');
  if (c.accept('index')) return readIndex(c, isUnique);
  const isMaterialized = c.accept('materialized');
  c.skipTo('view', 'domain', 'collation', 'as', '(');
  if (c.accept('view')) return readView(c, isMaterialized ? 'materialized view' : 'view');
  if (c.accept('domain')) return readDomain(c);
  return c.accept('collation') && /deterministic\s*=\s*'?(?:false|off|0)/i.test(c.text())
    ? [{ kind: 'define', what: 'loose-collation', name: (c.accept('if', 'not', 'exists'), c.table().name) }]
    : [];
}

function readDomain(c: Cursor): Change[] {
  const { name } = c.table();
  c.accept('as');
  return [
    {
      kind: 'define',
      what: 'domain',
      name,
      column: readAttributes(c, columnOf('', { ...readType(c), default: null })).column,
    },
  ];
}

/** `SELECT * FROM table`, and nothing more: the columns are the table's. */
function selectedFrom(c: Cursor): TableName | null {
  if (!c.accept('select', '*', 'from')) return null;
  const table = c.table();
  return c.isDone || c.oneOf('where', 'with', 'limit', 'order', ')') !== null ? table : null;
}

function readView(c: Cursor, kind: LiveTable['kind']): Change[] {
  c.accept('if', 'not', 'exists');
  const table = c.table();
  c.skipTo('as');
  c.skip();
  const from = selectedFrom(c);
  return [
    {
      kind: 'create-table',
      table,
      isLenient: false,
      made: tableOf({ kind }),
      like: from === null ? null : { table: from, withIndexes: false, withNotNull: true },
    },
  ];
}

function readTable(c: Cursor, persistence: LiveTable['persistence']): Change[] {
  const isLenient = c.accept('if', 'not', 'exists');
  const table = c.table();
  if (c.accept('partition', 'of'))
    return [
      {
        kind: 'create-partition',
        of: c.table(),
        table,
        isUnlogged: persistence === 'unlogged',
        bound: boundOf(c.text()),
      },
    ];
  if (c.accept('like'))
    return [
      {
        kind: 'create-table',
        table,
        isLenient,
        made: tableOf({ persistence }),
        like: { table: c.table(), withIndexes: true, withNotNull: true, withDefaults: true },
      },
    ];
  const isMysql = c.dialect === 'mysql' || c.dialect === 'mariadb';
  const columns: Column[] = [];
  const indexes: Index[] = [];
  let like: Pattern | null = null;
  let beside: Beside = nothingBeside;
  if (c.is('(')) {
    for (const part of c.group()) {
      const written = part.text();
      if (part.accept('like')) {
        const from = part.table();
        like = {
          table: from,
          withIndexes: /including\s+(?:all|indexes)\b/i.test(part.text()) && !/excluding\s+indexes/i.test(part.text()),
          withNotNull: true,
          withDefaults: /including\s+(?:all|defaults)\b/i.test(part.text()),
        };
        continue;
      }
      const index = readTableIndex(part);
      const column = index === undefined ? readColumn(part) : null;
      beside = withBeside(beside, constraintsIn(written, table, column?.column.name ?? null));
      if (index === null) continue;
      if (index !== undefined) indexes.push(index);
      if (column !== null) {
        columns.push(column.column);
        indexes.push(...column.indexes);
      }
    }
  }
  const options = c.text();
  const parts = isMysql ? partitionsIn(options, table) : [];
  const { engine = null, collation = null } = tableOptions(c.text());
  const partitionKey = /\bpartition\s+by\s+(?:\w+\s+)*\w+\s*(\([^)]*\))/i.exec(c.text())?.[1]?.match(/\w+/g) ?? [];
  const parents = /\binherits\s*\(([^)]*)\)/i.exec(c.text())?.[1];
  if (parents !== undefined) return heirOf(c, table, parents);
  beside = withBeside(beside, tableBeside(c.text()));
  c.skipTo('as', 'select');
  c.accept('as');
  if (c.is('(') || c.is('select')) {
    const from = selectedFrom(c.is('(') ? (c.skip(), c) : c);
    if (from === null)
      return [{ kind: 'unknown', table, text: c.source.slice(c.start, c.end), why: 'it is made from a query' }];
    like = { table: from, withIndexes: false, withNotNull: isMysql };
  }
  const keys = indexes.filter(({ isPrimary }) => isPrimary).flatMap((index) => index.keys.map(({ column }) => column));
  const isStrict = c.dialect !== 'sqlite' || /\bwithout\s+rowid\b/i.test(c.text());
  return [
    {
      kind: 'create-table',
      table,
      isLenient,
      like,
      made: tableOf({
        persistence,
        engine,
        collation,
        indexes,
        partitionKey,
        beside,
        kind: partitionKey.length > 0 ? 'partitioned table' : 'table',
        columns: columns.map((column) =>
          isStrict && keys.includes(column.name) ? { ...column, notNull: true } : column,
        ),
      }),
    },
    ...parts,
  ];
}

/** A table that has the columns of others, and none of their keys. */
function heirOf(c: Cursor, table: TableName, parents: string): Change[] {
  const names = parents.split(',').map((parent) => parent.replace(/"/g, '').trim().split('.'));
  return [
    { kind: 'unknown', table, text: c.source.slice(c.start, c.end), why: 'it inherits from another table' },
    ...names.map((parts): Change => ({
      kind: 'set-beside',
      table: { schema: parts.length > 1 ? (parts[0] ?? null) : null, name: parts.at(-1) ?? '' },
      beside: { heirs: [table.name] },
    })),
  ];
}

function readIndex(c: Cursor, isUnique: boolean): Change[] {
  const isConcurrent = c.accept('concurrently');
  const isLenient = c.accept('if', 'not', 'exists');
  const name = c.is('on') ? null : c.name();
  if (c.accept('using')) c.skip();
  if (!c.accept('on')) throw new NotRead();
  const isOnly = c.accept('only');
  const table = c.table();
  const method = c.accept('using') ? c.name().toLowerCase() : 'btree';
  const keys = c.group().map(readKey);
  const isMysql = c.dialect === 'mysql' || c.dialect === 'mariadb';
  // InnoDB makes a btree of whatever is asked for. An index on ONLY the parent is not valid before each partition has its own.
  return [
    {
      kind: 'add-index',
      table,
      isLenient,
      isConcurrent,
      index: indexOf(name, keys, {
        isUnique,
        isConstraint: isUnique && isMysql,
        method: isMysql ? 'btree' : method,
        isValid: !isOnly,
        ...readIndexOptions(c),
      }),
    },
  ];
}

function readDrop(c: Cursor): readonly Change[] {
  const beside = readDropBeside(c);
  if (beside !== null) return beside;
  const kind =
    c.oneOf('table', 'index', 'schema', 'view', 'database') ?? (c.accept('materialized', 'view') ? 'view' : null);
  if (kind === null) return [];
  const isConcurrent = c.accept('concurrently');
  c.accept('if', 'exists');
  if (kind === 'schema' || kind === 'database') return [{ kind: 'drop-schema', schema: c.name() }];
  return c.parts().map((part): Change => {
    const named = part.table();
    if (kind !== 'index') return { kind: 'drop-table', table: named };
    return {
      kind: 'drop-index',
      isConcurrent,
      index: { name: named.name, schema: named.schema, table: part.accept('on') ? part.table() : null },
    };
  });
}
