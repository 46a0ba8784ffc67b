import { columnText, type NewTable } from '../../../sql/create.js';
import { qualifiedFor, quoteFor } from '../../../sql/identifiers.js';
import { nearestUnique, nullableKeys, tooStrict, unknownConsumer } from '../inbox-unique.js';
import type { LiveIndex, LiveTable } from '../../../sql/live.js';
import { keyName, type ColumnSpec } from '../../../sql/tables.js';
import { fitOf } from './fit.js';
import { definitionOf } from './index-step.js';
import type { TableChange } from './step.js';

/** The key that the table lives by, where it is missing or weaker than it must be. */
export function keySteps(live: LiveTable, wanted: NewTable): TableChange[] {
  return live.role === 'outbox' ? outboxKey(live, wanted) : inboxKey(live, wanted);
}

/** `id`, unless the table has another primary key: then its own unique key tells one event from another. */
function outboxKey(live: LiveTable, wanted: NewTable): TableChange[] {
  const known = live.indexes.some(
    ({ isPrimary, isUnique, isValid, predicate, keys }) =>
      isValid &&
      predicate === null &&
      ((isPrimary && keys.some(({ column }) => column === 'id')) ||
        (isUnique && keys.length === 1 && keys[0]?.column === 'id')),
  );
  if (known) return [];
  const columns = ['id', ...live.partitionKey.filter((name) => name !== 'id')];
  return [exchange([], wanted, { columns, isPrimary: !live.indexes.some(({ isPrimary }) => isPrimary) })];
}

function inboxKey(live: LiveTable, wanted: NewTable): TableChange[] {
  const nearest = nearestUnique(live);
  const strict = tooStrict(live);
  const nullable = nullableKeys(live).columns;
  const isWhole = nearest?.fault === null;
  const unfit = unfitKeys(live, wanted, { isWhole, nullable });
  if (isWhole && strict.length === 0 && nullable.length === 0 && unfit.length === 0) return [];
  const { columns } = wanted.spec.primaryKey;
  const weak = isWhole ? [] : live.indexes.filter((index) => index === nearest?.index && index.isUnique);
  const gone = [...new Set([...weak, ...strict])];
  const hasPrimary = live.indexes.some((index) => index.isPrimary && !gone.includes(index));
  const key = isWhole ? null : { columns, isPrimary: !hasPrimary };
  return [
    ...(nullable.length === 0 ? [] : [requireKeys(wanted, nullable, live)]),
    { up: unfit, down: [] },
    ...(isWhole || strict.length > 0
      ? []
      : [
          {
            up: withoutCopies(live, wanted),
            down: [],
            rows: 'Of several rows for one event and consumer, the first stays.',
          },
        ]),
    exchange(gone, wanted, key),
  ].filter(({ up }) => up.length > 0);
}

/** MySQL: the columns of the key as they are wanted. To the server's default collation, Billing and billing are one consumer. */
function unfitKeys(
  { columns, dialect }: LiveTable,
  { spec, options }: NewTable,
  { isWhole, nullable }: { readonly isWhole: boolean; readonly nullable: readonly string[] },
): string[] {
  if (dialect === 'postgresql' || dialect === 'sqlite') return [];
  const isUnfit = (column: ColumnSpec): boolean =>
    (column.name === 'consumer' && !isWhole) ||
    fitOf(column, columns.find(({ name }) => name === column.name)?.type ?? '', dialect) === 'after-change';
  return spec.columns
    .filter(
      (column) => spec.primaryKey.columns.includes(column.name) && !nullable.includes(column.name) && isUnfit(column),
    )
    .map(
      (column) =>
        `ALTER TABLE ${qualifiedFor(dialect, options.schema, options.name)} MODIFY COLUMN ${columnText(column, dialect)}`,
    );
}

/** A row without an event says of none that it was there. One without a consumer does, and stays. */
function cleanKeys(
  live: LiveTable,
  wanted: NewTable,
  nullable: readonly string[],
): Required<Pick<TableChange, 'up' | 'rows'>> {
  const { dialect, schema, name } = wanted.options;
  const table = qualifiedFor(dialect, schema, name);
  const hasUnique = live.indexes.some(
    ({ isUnique, keys }) => isUnique && keys.some(({ column }) => column === 'consumer'),
  );
  const [event, consumer] = [nullable.includes('event_id'), nullable.includes('consumer')];
  return {
    up: [
      ...(event ? [`DELETE FROM ${table} WHERE event_id IS NULL`] : []),
      // To a unique key, two rows without a consumer differ, and two with the same one don't.
      ...(consumer && hasUnique ? withoutCopies(live, wanted, ' WHERE consumer IS NULL') : []),
      ...(consumer ? [`UPDATE ${table} SET consumer = '${unknownConsumer}' WHERE consumer IS NULL`] : []),
    ],
    rows: [
      ...(event ? ['Rows without an event go: they say nothing.'] : []),
      ...(consumer ? [`Rows without a consumer get '${unknownConsumer}'.`] : []),
    ].join(' '),
  };
}

function requireKeys(wanted: NewTable, nullable: readonly string[], live: LiveTable): TableChange {
  const { dialect, schema, name } = wanted.options;
  const table = qualifiedFor(dialect, schema, name);
  const { up: clean, rows } = cleanKeys(live, wanted, nullable);
  if (dialect === 'postgresql') {
    const alter = (change: string): string =>
      `ALTER TABLE ${table} ${nullable.map((column) => `ALTER COLUMN ${quoteFor(dialect, column)} ${change}`).join(', ')}`;
    // A primary key holds its columns to NOT NULL as well, and is gone by then.
    return { up: [...clean, alter('SET NOT NULL')], down: [alter('DROP NOT NULL')], rows };
  }
  const specs = wanted.spec.columns.filter((column) => nullable.includes(column.name));
  const typeOf = (column: string): string => live.columns.find((each) => each.name === column)?.type ?? '';
  return {
    rows,
    up: [...clean, ...specs.map((column) => `ALTER TABLE ${table} MODIFY COLUMN ${columnText(column, dialect)}`)],
    down: specs.map(
      (column) => `ALTER TABLE ${table} MODIFY COLUMN ${quoteFor(dialect, column.name)} ${typeOf(column.name)} NULL`,
    ),
  };
}

/** Of several rows for one event and consumer the first stays, with all the copies that any of them has turned away. */
function withoutCopies(live: LiveTable, { spec, options: { dialect, schema, name } }: NewTable, where = ''): string[] {
  const table = qualifiedFor(dialect, schema, name);
  if (dialect === 'postgresql') {
    return [
      `WITH ranked AS (
    SELECT ctid AS place, first_value(ctid) OVER same AS kept, row_number() OVER same AS number, duplicates, last_duplicate_at
    FROM ${table}${where} WINDOW same AS (PARTITION BY event_id, consumer ORDER BY processed_at, ctid)
  ), gone AS (
    DELETE FROM ${table} AS inbox USING ranked WHERE inbox.ctid = ranked.place AND ranked.number > 1
  )
  UPDATE ${table} AS inbox SET duplicates = inbox.duplicates + copies.duplicates, last_duplicate_at = greatest(inbox.last_duplicate_at, copies.last_duplicate_at)
  FROM (SELECT kept, sum(duplicates) AS duplicates, max(last_duplicate_at) AS last_duplicate_at FROM ranked WHERE number > 1 GROUP BY kept) AS copies
  WHERE inbox.ctid = copies.kept`,
    ];
  }
  const columns = spec.columns.map((column) => column.name);
  const rest = live.columns.map((column) => column.name).filter((column) => !columns.includes(column));
  const merged = [...columns, ...rest].map((column) => {
    if (column === 'event_id' || column === 'consumer') return column;
    return `${column === 'duplicates' ? 'SUM' : column === 'last_duplicate_at' ? 'MAX' : 'MIN'}(${quoteFor(dialect, column)}) AS ${quoteFor(dialect, column)}`;
  });
  const names = [...columns, ...rest].map((column) => quoteFor(dialect, column)).join(', ');
  return [
    `CREATE TEMPORARY TABLE copies_of_inbox AS SELECT ${merged.join(', ')} FROM ${table}${where} GROUP BY event_id, consumer HAVING COUNT(*) > 1`,
    `DELETE inbox FROM ${table} AS inbox JOIN copies_of_inbox AS copies ON copies.event_id = inbox.event_id AND copies.consumer <=> inbox.consumer`,
    `INSERT INTO ${table} (${names}) SELECT ${names} FROM copies_of_inbox`,
    'DROP TEMPORARY TABLE copies_of_inbox',
  ];
}

interface Key {
  readonly columns: readonly string[];
  readonly isPrimary: boolean;
}

/** Puts a key in the place of others, in one statement: there is no moment without any. */
function exchange(
  gone: readonly LiveIndex[],
  { spec, options: { dialect, schema, name } }: NewTable,
  key: Key | null,
): TableChange {
  const table = qualifiedFor(dialect, schema, name);
  const quote = (column: string): string => quoteFor(dialect, column);
  const isPostgresql = dialect === 'postgresql';
  const ownName = keyName(spec, name);
  const constraint = (given: string): string => (isPostgresql ? `CONSTRAINT ${quote(given)} ` : '');
  const add = (each: Key, given: string): string =>
    `ADD ${each.isPrimary ? `${constraint(given)}PRIMARY KEY` : isPostgresql ? `${constraint(given)}UNIQUE` : `UNIQUE INDEX ${quote(given)}`} (${each.columns.map(quote).join(', ')})`;
  const drop = ({ isPrimary }: Pick<LiveIndex, 'isPrimary'>, given: string): string =>
    isPostgresql ? `DROP CONSTRAINT ${quote(given)}` : isPrimary ? 'DROP PRIMARY KEY' : `DROP INDEX ${quote(given)}`;
  const plain = gone.filter((index) => isPostgresql && index.constraint === null);
  const owned = gone.filter((index) => !plain.includes(index));
  const columnsOf = ({ keys }: LiveIndex): string[] => keys.flatMap(({ column }) => column ?? []);
  const up = [...owned.map((index) => drop(index, index.name)), ...(key === null ? [] : [add(key, ownName)])];
  const down = [
    ...(key === null ? [] : [drop(key, ownName)]),
    ...owned.map(
      (index) =>
        `${add({ columns: columnsOf(index), isPrimary: index.isPrimary }, index.name)}${index.isDeferrable ? ' DEFERRABLE' : ''}`,
    ),
  ];
  const alter = (changes: readonly string[]): string[] =>
    changes.length === 0 ? [] : [`ALTER TABLE ${table} ${changes.join(', ')}`];
  return {
    up: [...plain.map((index) => `DROP INDEX ${qualifiedFor(dialect, schema, index.name)}`), ...alter(up)],
    down: [...alter(down), ...plain.map((index) => definitionOf(index, table, dialect))],
  };
}
