import { columnText, createStatements } from '../../../sql/create.js';
import { quoteFor } from '../../../sql/identifiers.js';
import { unknownConsumer } from '../inbox-unique.js';
import type { LiveIndex, LiveTable } from '../../../sql/live.js';
import { freeName } from '../outbox-index.js';
import { sqlName } from '../rule.js';
import { indexName, outboxTable, tableSpecs } from '../../../sql/tables.js';
import type { Mending } from './mending.js';

const outboxColumn = (name: string): (typeof outboxTable.columns)[number] =>
  outboxTable.columns.find((column) => column.name === name) as (typeof outboxTable.columns)[number];

/** MySQL and MariaDB: online where InnoDB can; an inbox is made anew beside the old one, as rows that are there twice have no identity of their own. */
export const mysqlMending: Mending = {
  replaceOther: startOver,
  // The index shrinks with the column that goes.
  addColumns: (table, columns) => [
    ...columns.map((column) => `ALTER TABLE ${sqlName(table)} ADD COLUMN ${columnText(column, table.dialect)}`),
    ...(columns.some(({ name }) => outboxTable.index?.shortColumns.includes(name)) ? replaceIndex(table, null) : []),
  ],
  replaceIndex,
  reviveIndex: (table, index) => [
    `ALTER TABLE ${sqlName(table)} ALTER INDEX ${quoteFor(table.dialect, index.name)} ${table.dialect === 'mariadb' ? 'NOT IGNORED' : 'VISIBLE'}`,
  ],
  dropIndex: (table, index) => [
    index.isPrimary
      ? `ALTER TABLE ${sqlName(table)} DROP PRIMARY KEY`
      : `DROP INDEX ${quoteFor(table.dialect, index.name)} ON ${sqlName(table)}`,
  ],
  setPrimaryKey: (table) => [
    `ALTER TABLE ${sqlName(table)} ${table.indexes.some(({ isPrimary }) => isPrimary) ? 'DROP PRIMARY KEY, ' : ''}ADD PRIMARY KEY (id)`,
  ],
  promoteKey: (table, unique) => [
    `ALTER TABLE ${sqlName(table)} ${table.indexes.some(({ isPrimary }) => isPrimary) ? 'DROP PRIMARY KEY, ' : ''}DROP INDEX ${quoteFor(table.dialect, unique.name)}, ADD PRIMARY KEY (id)`,
  ],
  requireTime: (table) => [
    `UPDATE ${sqlName(table)} SET occurred_at = CURRENT_TIMESTAMP(6) WHERE occurred_at IS NULL`,
    `ALTER TABLE ${sqlName(table)} MODIFY COLUMN ${columnText(outboxColumn('occurred_at'), table.dialect)}`,
  ],
  refineTime: (table) => [
    `ALTER TABLE ${sqlName(table)} MODIFY COLUMN ${columnText(outboxColumn('occurred_at'), table.dialect)}`,
  ],
  replaceUnique: startOver,
  requireKeys: startOver,
  toUuid: startOver,
  renewColumn: (table, column) => [`ALTER TABLE ${sqlName(table)} MODIFY COLUMN ${columnText(column, table.dialect)}`],
  allowNull: (table, columns) => [
    `ALTER TABLE ${sqlName(table)} ${columns.map(({ name, type }) => `MODIFY COLUMN ${quoteFor(table.dialect, name)} ${type} NULL`).join(', ')}`,
  ],
  addPartition: (table) => [
    `ALTER TABLE ${sqlName(table)} ADD PARTITION (PARTITION p_rest VALUES IN (${['pending', 'sent', 'failed']
      .map((status) => `'${status}'`)
      .filter((status) => !(table.surroundings?.partitions?.bounds ?? []).some((bound) => bound.includes(status)))
      .join(', ')}))`,
  ],
  dropTrigger: (table, name) => [`DROP TRIGGER ${sqlName({ ...table, name })}`],
  dropForeignKey: (table, name) => [`ALTER TABLE ${sqlName(table)} DROP FOREIGN KEY ${quoteFor(table.dialect, name)}`],
  // MariaDB names the CHECK of a column after the column, and takes it away with the column's definition.
  dropCheck: (table, name) => {
    const column = tableSpecs[table.role].columns.find((each) => each.name === name);
    return [
      column === undefined
        ? `ALTER TABLE ${sqlName(table)} DROP ${table.dialect === 'mysql' ? 'CHECK' : 'CONSTRAINT'} ${quoteFor(table.dialect, name)}`
        : `ALTER TABLE ${sqlName(table)} MODIFY COLUMN ${columnText(column, table.dialect)}`,
    ];
  },
};

/** DROP INDEX by the usual name, where one has it, and CREATE. */
function replaceIndex(table: LiveTable, faulty: LiveIndex | null): string[] {
  const name = indexName(outboxTable, table.name) ?? '';
  const own = table.indexes.find((index) => index.name === name) ?? (faulty?.isVisible === false ? faulty : undefined);
  return [
    ...(own === undefined ? [] : [`DROP INDEX ${quoteFor(table.dialect, own.name)} ON ${sqlName(table)}`]),
    `CREATE INDEX ${quoteFor(table.dialect, name)} ON ${sqlName(table)} (${(outboxTable.index?.columns ?? []).join(', ')})`,
  ];
}

/** A new table takes the place of the old one at once; rows are copied before and after that, and the old one stays until somebody drops it. */
function startOver(table: LiveTable): string[] {
  const { dialect, role, schema } = table;
  const spec = tableSpecs[role];
  const old = { ...table, name: freeName(table, `${table.name}_old`) };
  const fresh = { ...table, name: freeName(table, `${table.name}_new`) };
  const create = createStatements(spec, { schema, name: fresh.name, dialect });
  const swap = `RENAME TABLE ${sqlName(table)} TO ${sqlName(old)}, ${sqlName(fresh)} TO ${sqlName(table)}`;
  if (table.kind === 'view') return [...create, swap];
  const columns = spec.columns.filter(({ name }) => table.columns.some((column) => column.name === name));
  const isOptional = (name: string): boolean => table.columns.some((column) => column.name === name && !column.notNull);
  const [id = 'id'] = spec.primaryKey.columns;
  const condition = isOptional(id) ? ` WHERE ${id} IS NOT NULL` : '';
  const values = columns.map(({ name }) =>
    name === id
      ? identity(table, name)
      : name === 'consumer' && isOptional(name)
        ? `COALESCE(consumer, '${unknownConsumer}')`
        : name,
  );
  const copy = (to: string, from: string): string =>
    `INSERT IGNORE INTO ${to} (${columns.map(({ name }) => name).join(', ')}) SELECT ${values.join(', ')} FROM ${from}${condition}`;
  return [...create, copy(sqlName(fresh), sqlName(table)), swap, copy(sqlName(table), sqlName(old))];
}

/** An id that is kept as text, with dashes or without. */
function identity(table: LiveTable, column: string): string {
  const type = table.columns.find(({ name }) => name === column)?.type ?? '';
  return /char|text/i.test(type) ? `UNHEX(REPLACE(${column}, '-', ''))` : column;
}
