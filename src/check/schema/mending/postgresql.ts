import { createStatements } from '../../../sql/create.js';
import { qualified, quote } from '../../../sql/identifiers.js';
import { replaceUnique, unknownConsumer } from '../inbox-unique.js';
import type { LiveTable } from '../../../sql/live.js';
import { dropPresent } from '../outbox-identity.js';
import { replaceIndex } from '../outbox-index.js';
import { remainders } from '../../../sql/partitions.js';
import { sqlName } from '../rule.js';
import { inboxTable, keyName, outboxTable, tableSpecs } from '../../../sql/tables.js';
import type { Mending } from './mending.js';

const alterKeyword: Readonly<Partial<Record<LiveTable['kind'], string>>> = {
  view: 'VIEW',
  'materialized view': 'MATERIALIZED VIEW',
  'foreign table': 'FOREIGN TABLE',
};

/** PostgreSQL: CONCURRENTLY where that is to be had, constraints where they are. */
export const postgresqlMending: Mending = {
  replaceOther: (table) => [
    `ALTER ${alterKeyword[table.kind] ?? 'TABLE'} ${sqlName(table)} RENAME TO ${quote(`${table.name}_old`)}`,
    ...createStatements(tableSpecs[table.role], { schema: table.schema, name: table.name }),
  ],
  addColumns: (table, columns) => {
    const renamed = columns.map((column) => ({
      column,
      from: table.columns.find(({ name }) => plain(name) === plain(column.name))?.name,
    }));
    const added = renamed.filter(({ from }) => from === undefined).map(({ column }) => column);
    return [
      ...renamed.flatMap(({ column: { name }, from }) =>
        from === undefined ? [] : [`ALTER TABLE ${sqlName(table)} RENAME COLUMN ${quote(from)} TO ${quote(name)}`],
      ),
      ...added.map(
        ({ name, type, nullable, default: fallback }) =>
          `ALTER TABLE ${sqlName(table)} ADD COLUMN ${quote(name)} ${type.postgresql}${nullable ? '' : ' NOT NULL'}${fallback === null ? '' : ` DEFAULT ${fallback.postgresql}`}`,
      ),
      // PostgreSQL drops an index with any of its columns.
      ...(table.role === 'outbox' && added.some(({ name }) => outboxTable.index?.shortColumns.includes(name))
        ? replaceIndex(table, null)
        : []),
    ];
  },
  replaceIndex,
  reviveIndex: (table, index) =>
    index.method === 'btree' && index.isLive && table.kind !== 'partitioned table'
      ? [`REINDEX INDEX CONCURRENTLY ${qualified(index.schema, index.name)}`]
      : replaceIndex(table, index),
  dropIndex: (table, index) => [
    index.constraint === null
      ? `DROP INDEX${table.kind === 'partitioned table' ? '' : ' CONCURRENTLY'} ${qualified(index.schema, index.name)}`
      : `ALTER TABLE ${sqlName(table)} DROP CONSTRAINT ${quote(index.constraint)}`,
  ],
  setPrimaryKey: (table) => {
    const present = table.indexes.find(({ isPrimary }) => isPrimary);
    return [
      `ALTER TABLE ${sqlName(table)} ${dropPresent(present)}ADD PRIMARY KEY (${['id', ...table.partitionKey.filter((name) => name !== 'id')].map(quote).join(', ')})`,
    ];
  },
  promoteKey: (table, unique) => {
    const present = table.indexes.find(({ isPrimary }) => isPrimary);
    return [
      `ALTER TABLE ${sqlName(table)} ${dropPresent(present)}${unique.constraint === null ? `ADD PRIMARY KEY USING INDEX ${quote(unique.name)}` : `DROP CONSTRAINT ${quote(unique.constraint)}, ADD PRIMARY KEY ("id")`}`,
    ];
  },
  requireTime: (table) => [
    `UPDATE ${sqlName(table)} SET "occurred_at" = clock_timestamp() WHERE "occurred_at" IS NULL`,
    `ALTER TABLE ${sqlName(table)} ALTER COLUMN "occurred_at" SET NOT NULL`,
  ],
  refineTime: (table) => [
    `ALTER TABLE ${sqlName(table)} ALTER COLUMN "occurred_at" TYPE ${(table.columns.find(({ name }) => name === 'occurred_at')?.type ?? '').replace(/\(\d\)/, '(6)')}`,
  ],
  replaceUnique: (table, faulty) => (canHaveUnique(table) ? replaceUnique(table, faulty) : startOver(table)),
  requireKeys: (table, columns) => [
    ...(columns.includes('event_id') ? [`DELETE FROM ${sqlName(table)} WHERE "event_id" IS NULL`] : []),
    // To a unique key, two rows without a consumer differ, and two with the same one don't.
    ...(columns.includes('consumer')
      ? [
          `DELETE FROM ${sqlName(table)} AS copy USING ${sqlName(table)} AS kept WHERE copy."consumer" IS NULL AND kept."event_id" = copy."event_id" AND (kept."consumer" = '${unknownConsumer}' OR (kept."consumer" IS NULL AND kept.ctid < copy.ctid))`,
          `UPDATE ${sqlName(table)} SET "consumer" = '${unknownConsumer}' WHERE "consumer" IS NULL`,
        ]
      : []),
    `ALTER TABLE ${sqlName(table)} ${columns.map((name) => `ALTER COLUMN ${quote(name)} SET NOT NULL`).join(', ')}`,
  ],
  toUuid: (table) => [`ALTER TABLE ${sqlName(table)} ALTER COLUMN "event_id" TYPE uuid USING "event_id"::text::uuid`],
  renewColumn: (table, { name, type, nullable, default: fallback }) => {
    const column = `ALTER COLUMN ${quote(name)}`;
    const to = type.postgresql;
    const optional =
      nullable && table.columns.some((live) => live.name === name && live.notNull) ? `, ${column} DROP NOT NULL` : '';
    // A type that is set again writes the whole table anew.
    if (table.columns.some((live) => live.name === name && live.type === to))
      return [
        `ALTER TABLE ${sqlName(table)} ${column} ${fallback === null ? 'DROP DEFAULT' : `SET DEFAULT ${fallback.postgresql}`}${optional}`,
      ];
    return [
      `ALTER TABLE ${sqlName(table)} ${column} DROP DEFAULT, ${column} TYPE ${to} USING ${converted(table, name)}::${to}${fallback === null ? '' : `, ${column} SET DEFAULT ${fallback.postgresql}`}${optional}`,
    ];
  },
  allowNull: (table, columns) => [
    `ALTER TABLE ${sqlName(table)} ${columns.map(({ name }) => `ALTER COLUMN ${quote(name)} DROP NOT NULL`).join(', ')}`,
  ],
  // Those by hash have none for the rest: each remainder has its own.
  addPartition: (table) => {
    const partition = (name: string | number, values: string): string =>
      `CREATE TABLE ${sqlName({ ...table, name: `${table.name}_${name}` })} PARTITION OF ${sqlName(table)} ${values}`;
    const { by, bounds } = table.surroundings?.partitions ?? { by: 'other', bounds: [] };
    if (by !== 'hash') return [partition('default', 'DEFAULT')];
    const { modulus, missing } = remainders(bounds);
    return missing.map((remainder) =>
      partition(`part_${remainder}`, `FOR VALUES WITH (MODULUS ${modulus}, REMAINDER ${remainder})`),
    );
  },
  dropTrigger: (table, name) => [`DROP TRIGGER ${quote(name)} ON ${sqlName(table)}`],
  dropForeignKey: dropConstraint,
  dropCheck: (table, name) => {
    const domain = table.surroundings?.checks.find((check) => check.name === name)?.domain ?? '-';
    return domain === '-' ? dropConstraint(table, name) : [`ALTER DOMAIN ${domain} DROP CONSTRAINT ${quote(name)}`];
  },
};

function dropConstraint(table: LiveTable, name: string): string[] {
  return [`ALTER TABLE ${sqlName(table)} DROP CONSTRAINT ${quote(name)}`];
}

/** A value as text, from which every type can be made; a number that stands for something else by what it means. */
function converted(table: LiveTable, name: string): string {
  const type = table.columns.find((column) => column.name === name)?.type ?? '';
  if (type === 'bytea') return `convert_from(${quote(name)}, 'UTF8')`;
  if (!/int|numeric|double|real|boolean/.test(type)) return `${quote(name)}::text`;
  if (name === 'status') return `CASE WHEN "sent_at" IS NULL THEN 'pending' ELSE 'sent' END`;
  // Seconds or milliseconds.
  if (/_at$/.test(name))
    return `to_timestamp(CASE WHEN ${quote(name)} > 100000000000 THEN ${quote(name)} / 1000.0 ELSE ${quote(name)} END)`;
  return name === 'id' ? `("payload"::jsonb ->> 'eventId')` : `${quote(name)}::text`;
}

/** `occurredAt` and `Status` are what an ORM makes of `occurred_at` and `status`. */
const plain = (name: string): string => name.replaceAll('_', '').toLowerCase();

/** PostgreSQL wants the whole partition key in every unique key. */
function canHaveUnique({ partitionKey }: LiveTable): boolean {
  return partitionKey.every((name) => inboxTable.primaryKey.columns.includes(name));
}

function startOver(table: LiveTable): string[] {
  const columns = inboxTable.columns
    .filter(({ name }) => table.columns.some((column) => column.name === name))
    .map(({ name }) => quote(name))
    .join(', ');
  const old = `${table.name}_old`;
  const primary = table.indexes.find(({ name }) => name === keyName(inboxTable, table.name));
  return [
    `ALTER TABLE ${sqlName(table)} RENAME TO ${quote(old)}`,
    ...(primary === undefined
      ? []
      : [`ALTER INDEX ${sqlName({ ...table, name: primary.name })} RENAME TO ${quote(`${primary.name}_old`)}`]),
    ...createStatements(inboxTable, { schema: table.schema, name: table.name }),
    `INSERT INTO ${sqlName(table)} (${columns}) SELECT ${columns} FROM ${sqlName({ ...table, name: old })} ON CONFLICT DO NOTHING`,
  ];
}
