import type { Change, Column, TableName } from '../changes.js';
import { columnOf } from '../changes.js';
import { NotRead, type Cursor } from './cursor.js';
import { constraintsIn, partitionsIn, readAlterBeside, textsIn } from './beside.js';
import { readAttributes, readColumn, readDefault, readTableIndex } from './definitions.js';
import { readType } from './types.js';

/** ALTER, behind its first word. */
export function readAlter(c: Cursor): readonly Change[] {
  if (c.accept('index')) return readAlterIndex(c);
  if (c.accept('type')) {
    const { name } = c.table();
    return c.accept('add', 'value')
      ? [{ kind: 'define', what: 'enum', name, labels: textsIn(c.text()).slice(0, 1), isMore: true }]
      : [];
  }
  c.oneOf('online', 'ignore');
  if (!c.accept('table') && !c.accept('view') && !c.accept('materialized', 'view')) return [];
  c.accept('if', 'exists');
  c.accept('only');
  const table = c.table();
  c.accept('*');
  return c.parts().flatMap((part) => readAction(part, table));
}

function readAlterIndex(c: Cursor): Change[] {
  c.accept('if', 'exists');
  const index = { table: null, ...c.table() };
  if (c.accept('rename', 'to')) return [{ kind: 'rename-index', index, to: c.name() }];
  return c.accept('attach', 'partition') ? [{ kind: 'change-index', index, change: { isValid: true } }] : [];
}

function readAction(c: Cursor, table: TableName): Change[] {
  if (c.peek()?.kind === 'hole') throw new NotRead();
  const beside = readAlterBeside(c, table);
  if (beside !== null) return [...beside];
  if (c.accept('add')) return readAdd(c, table);
  if (c.accept('drop')) return readDropped(c, table);
  if (c.accept('rename')) return readRename(c, table);
  if (c.accept('alter')) return readAlterColumn(c, table);
  if (c.accept('modify')) return readRedefined(c, table, false);
  if (c.accept('change')) return readRedefined(c, table, true);
  if (c.accept('set', 'unlogged')) return [{ kind: 'set-table', table, persistence: 'unlogged' }];
  if (c.accept('set', 'logged')) return [{ kind: 'set-table', table, persistence: 'permanent' }];
  if (c.accept('set', 'schema')) return [{ kind: 'rename-table', table, to: { schema: c.name(), name: table.name } }];
  if (c.accept('convert', 'to'))
    return [
      { kind: 'change-column', table, name: '*', change: { collation: tableOptions(c.text()).collation ?? null } },
    ];
  const { engine } = tableOptions(c.text());
  return engine === undefined ? [] : [{ kind: 'set-table', table, engine }];
}

/** What MySQL and MariaDB say of a table as a whole. */
export function tableOptions(text: string): { readonly engine?: string; readonly collation?: string } {
  const engine = /\bengine\s*=?\s*['"]?(\w+)/i.exec(text)?.[1];
  const collation = /\bcollate\s*=?\s*['"]?(\w+)/i.exec(text)?.[1];
  const charset = /\b(?:charset|character\s+set)\s*=?\s*['"]?(\w+)/i.exec(text)?.[1];
  const sorted =
    collation ?? (charset === undefined ? undefined : charset === 'binary' ? 'binary' : `${charset} by default`);
  return { ...(engine === undefined ? {} : { engine }), ...(sorted === undefined ? {} : { collation: sorted }) };
}

function readAdd(c: Cursor, table: TableName): Change[] {
  const adopted =
    /^(?:constraint\s+(["`]?)([\w$]+)\1\s+)?(unique|primary\s+key)\s+using\s+index\s+(["`]?)([\w$]+)\4/i.exec(c.text());
  if (adopted !== null)
    return [
      {
        kind: 'adopt-index',
        table,
        index: adopted[5] ?? '',
        name: adopted[2] ?? null,
        isPrimary: /^p/i.test(adopted[3] ?? ''),
        isDeferrable: /(?<!not\s)\bdeferrable\b/i.test(c.text()),
      },
    ];
  const written = c.text();
  if (/^partition\b/i.test(written)) return partitionsIn(written, table);
  const index = readTableIndex(c);
  if (index !== undefined)
    return index === null
      ? [{ kind: 'set-beside', table, beside: constraintsIn(written, table) }]
      : [{ kind: 'add-index', table, index, isLenient: false }];
  c.accept('column');
  c.accept('if', 'not', 'exists');
  const parts = c.is('(') ? c.group() : [c];
  return parts.flatMap((part): Change[] => {
    const own = part.text();
    const read = readColumn(part);
    const beside = constraintsIn(own, table, read.column.name);
    return [
      { kind: 'add-column', table, ...read },
      ...(Object.keys(beside).length === 0 ? [] : [{ kind: 'set-beside', table, beside } as const]),
    ];
  });
}

function readDropped(c: Cursor, table: TableName): Change[] {
  if (c.accept('primary', 'key')) return [{ kind: 'drop-index', index: { table, name: null, isPrimary: true } }];
  const list = c.accept('foreign', 'key') ? 'foreignKeys' : c.accept('check') ? 'checks' : null;
  if (list !== null) return [{ kind: 'drop-beside', table, lists: [list], name: (c.accept('if', 'exists'), c.name()) }];
  if (c.accept('partition')) return [];
  const isIndex = c.oneOf('constraint', 'index', 'key') !== null;
  if (!isIndex) c.accept('column');
  c.accept('if', 'exists');
  const name = c.name();
  return [isIndex ? { kind: 'drop-index', index: { table, name } } : { kind: 'drop-column', table, name }];
}

function readRename(c: Cursor, table: TableName): Change[] {
  if (c.oneOf('constraint', 'index', 'key') !== null) {
    const name = c.name();
    if (!c.accept('to')) throw new NotRead();
    return [{ kind: 'rename-index', index: { table, name }, to: c.name() }];
  }
  if (c.accept('to') || c.accept('as')) {
    const to = c.table();
    return [{ kind: 'rename-table', table, to: { schema: to.schema ?? table.schema, name: to.name } }];
  }
  c.accept('column');
  const name = c.name();
  // MySQL: RENAME other_name.
  if (c.isDone) return [{ kind: 'rename-table', table, to: { schema: table.schema, name } }];
  if (!c.accept('to')) throw new NotRead();
  return [{ kind: 'rename-column', table, name, to: c.name() }];
}

function readAlterColumn(c: Cursor, table: TableName): Change[] {
  if (c.accept('index')) {
    const name = c.name();
    return [
      {
        kind: 'change-index',
        index: { table, name },
        change: { isVisible: c.accept('visible') || c.accept('not', 'ignored') },
      },
    ];
  }
  if (c.accept('constraint')) return [];
  c.accept('column');
  const name = c.name();
  const change = (found: Partial<Column>): Change[] => [{ kind: 'change-column', table, name, change: found }];
  if (c.accept('set', 'not', 'null')) return change({ notNull: true });
  if (c.accept('drop', 'not', 'null')) return change({ notNull: false });
  if (c.accept('set', 'default')) return change({ default: readDefault(c) });
  if (c.accept('drop', 'default') || c.accept('drop', 'identity')) return change({ default: null });
  if (c.accept('add', 'generated')) return change({ default: 'identity' });
  if (!c.accept('type') && !c.accept('set', 'data', 'type')) return [];
  const type = readType(c);
  return change({ ...type, collation: c.accept('collate') ? c.table().name : null });
}

/** MODIFY and CHANGE of MySQL: what is not said again is gone. */
function readRedefined(c: Cursor, table: TableName, isRenamed: boolean): Change[] {
  c.accept('column');
  c.accept('if', 'exists');
  const name = c.name();
  const to = isRenamed ? c.name() : name;
  const beside = constraintsIn(c.text(), table, to);
  const { column, indexes } = readAttributes(c, columnOf(to, { ...readType(c), default: null }));
  return [
    ...(to.toLowerCase() === name.toLowerCase() ? [] : [{ kind: 'rename-column', table, name, to } as const]),
    { kind: 'change-column', table, name: to, change: column },
    ...(Object.keys(beside).length === 0 ? [] : [{ kind: 'set-beside', table, beside } as const]),
    ...indexes.map((index) => ({ kind: 'add-index', table, index, isLenient: false }) as const),
  ];
}
