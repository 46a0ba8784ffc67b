import { columnText, createStatements } from '../../../sql/create.js';
import { quote } from '../../../sql/identifiers.js';
import { unknownConsumer } from '../inbox-unique.js';
import type { LiveTable } from '../../../sql/live.js';
import { freeName } from '../outbox-index.js';
import { sqlName } from '../rule.js';
import { indexName, outboxTable, tableSpecs } from '../../../sql/tables.js';
import type { Mending } from './mending.js';

/** SQLite changes no key and no column: the table is made anew beside the old one. Run it in one transaction, with no relay at work. */
export const sqliteMending: Mending = {
  replaceOther: (table) => [
    `DROP VIEW ${sqlName(table)}`,
    ...createStatements(tableSpecs[table.role], { schema: null, name: table.name, dialect: 'sqlite' }),
  ],
  // A column can only be added with a default that is a constant.
  addColumns: (table, columns) =>
    columns.every((column) => column.nullable || /^(?:'[^']*'|\d+)$/.test(column.default?.sqlite ?? ''))
      ? columns.map((column) => `ALTER TABLE ${sqlName(table)} ADD COLUMN ${columnText(column, 'sqlite')}`)
      : startOver(table),
  replaceIndex: (table) => {
    const name = indexName(outboxTable, table.name) ?? '';
    const own = table.indexes.find((index) => index.name === name);
    return [
      ...(own === undefined ? [] : [`DROP INDEX ${quote(name)}`]),
      `CREATE INDEX ${quote(name)} ON ${sqlName(table)} (${(outboxTable.index?.columns ?? []).map(quote).join(', ')})`,
    ];
  },
  reviveIndex: startOver,
  dropIndex: (table, index) => (index.constraint === null ? [`DROP INDEX ${quote(index.name)}`] : startOver(table)),
  setPrimaryKey: startOver,
  promoteKey: startOver,
  requireTime: startOver,
  refineTime: startOver,
  replaceUnique: startOver,
  requireKeys: startOver,
  toUuid: startOver,
  renewColumn: startOver,
  allowNull: startOver,
  addPartition: () => [],
  dropTrigger: (_, name) => [`DROP TRIGGER ${quote(name)}`],
  dropForeignKey: startOver,
  dropCheck: startOver,
};

function startOver(table: LiveTable): string[] {
  const spec = tableSpecs[table.role];
  const old = freeName(table, `${table.name}_old`);
  const columns = spec.columns
    .filter(({ name }) => table.columns.some((column) => column.name === name))
    .map(({ name }) => name);
  const isOptional = (name: string): boolean => table.columns.some((column) => column.name === name && !column.notNull);
  const [id = 'id'] = spec.primaryKey.columns;
  const fallbacks: Readonly<Record<string, string>> = {
    occurred_at: 'CURRENT_TIMESTAMP',
    consumer: `'${unknownConsumer}'`,
  };
  const index = indexName(spec, table.name);
  const values = columns.map((name) =>
    fallbacks[name] !== undefined && isOptional(name) ? `COALESCE(${quote(name)}, ${fallbacks[name]})` : quote(name),
  );
  return [
    `ALTER TABLE ${sqlName(table)} RENAME TO ${quote(old)}`,
    ...(index !== null && table.indexes.some(({ name }) => name === index) ? [`DROP INDEX ${quote(index)}`] : []),
    ...createStatements(spec, { schema: null, name: table.name, dialect: 'sqlite' }),
    `INSERT OR IGNORE INTO ${sqlName(table)} (${columns.map(quote).join(', ')}) SELECT ${values.join(', ')} FROM ${quote(old)}${isOptional(id) ? ` WHERE ${quote(id)} IS NOT NULL` : ''}`,
  ];
}
