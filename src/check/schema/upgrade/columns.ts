import { columnText, type NewTable } from '../../../sql/create.js';
import { qualifiedFor, quoteFor } from '../../../sql/identifiers.js';
import type { LiveColumn, LiveTable } from '../../../sql/live.js';
import type { ColumnSpec } from '../../../sql/tables.js';
import { fitOf } from './fit.js';
import type { TableChange } from './step.js';

/** Columns that are missing, too narrow or of a type that has to change. Rows that are there keep all that they have. */
export function columnSteps(live: LiveTable, wanted: NewTable): TableChange[] {
  return wanted.spec.columns.flatMap((column): TableChange[] => {
    const present = live.columns.find(({ name }) => name === column.name);
    if (present === undefined) return [addition(live, wanted, column)];
    // MySQL has type, collation and NOT NULL in one: the key sees to that.
    const isLater = live.dialect !== 'postgresql' && wanted.spec.primaryKey.columns.includes(column.name);
    const type =
      fitOf(column, present.type, live.dialect) === 'after-change' && !isLater ? [retype(wanted, column, present)] : [];
    return column.name === 'occurred_at' && !present.notNull ? [...type, requireTime(wanted, column, present)] : type;
  });
}

const tableOf = ({ options: { dialect, schema, name } }: NewTable): string => qualifiedFor(dialect, schema, name);

/** Adds a column to a table that has the given ones. */
export function addition(live: Pick<LiveTable, 'columns'>, wanted: NewTable, column: ColumnSpec): TableChange {
  const { dialect } = wanted.options;
  const table = tableOf(wanted);
  const name = quoteFor(dialect, column.name);
  const down = [`ALTER TABLE ${table} DROP COLUMN ${name}`];
  const fallback = column.default?.[dialect] ?? '';
  // PostgreSQL keeps the value of now() for all rows at once; for one that differs from row to row it writes the whole table anew, and locks it for so long.
  const isClock = dialect === 'postgresql' && fallback === 'clock_timestamp()';
  const add = `ALTER TABLE ${table} ADD COLUMN ${isClock ? columnText(column, dialect).replace(fallback, 'now()') : columnText(column, dialect)}`;
  return {
    up: [
      add,
      ...(isClock ? [`ALTER TABLE ${table} ALTER COLUMN ${name} SET DEFAULT ${fallback}`] : []),
      ...(column.name === 'status' ? alreadySent(live, table) : []),
    ],
    down,
  };
}

/** What an older relay has sent must not wait for the new one. */
function alreadySent({ columns }: Pick<LiveTable, 'columns'>, table: string): string[] {
  return columns.some(({ name }) => name === 'sent_at')
    ? [`UPDATE ${table} SET status = 'sent' WHERE sent_at IS NOT NULL`]
    : [];
}

function retype(wanted: NewTable, column: ColumnSpec, present: LiveColumn): TableChange {
  const { dialect } = wanted.options;
  const table = tableOf(wanted);
  const name = quoteFor(dialect, column.name);
  if (dialect !== 'postgresql')
    return { up: [`ALTER TABLE ${table} MODIFY COLUMN ${columnText(column, dialect)}`], down: [] };
  const isWider = /^character/.test(present.type) && /^character/.test(column.type.postgresql);
  const to = (type: string): string =>
    `ALTER TABLE ${table} ALTER COLUMN ${name} TYPE ${type}${isWider ? '' : ` USING ${name}::text::${type}`}`;
  // What has become longer stays so: on the way back it could be cut off.
  return { up: [to(column.type.postgresql)], down: isWider ? [] : [to(present.type)] };
}

function requireTime(wanted: NewTable, column: ColumnSpec, present: LiveColumn): TableChange {
  const { dialect } = wanted.options;
  const table = tableOf(wanted);
  const fill = `UPDATE ${table} SET occurred_at = ${column.default?.[dialect] ?? 'CURRENT_TIMESTAMP'} WHERE occurred_at IS NULL`;
  return dialect === 'postgresql'
    ? {
        up: [fill, `ALTER TABLE ${table} ALTER COLUMN "occurred_at" SET NOT NULL`],
        down: [`ALTER TABLE ${table} ALTER COLUMN "occurred_at" DROP NOT NULL`],
      }
    : {
        up: [fill, `ALTER TABLE ${table} MODIFY COLUMN ${columnText(column, dialect)}`],
        down: [`ALTER TABLE ${table} MODIFY COLUMN occurred_at ${present.type} NULL`],
      };
}
