import type { TablesConfig } from '../../../core/config.js';
import type { LiveTable } from '../../../sql/live.js';
import { mendingOf } from '../mending/mending.js';
import { ownState } from '../own-columns.js';
import { plainName, type Fault, type SchemaRule } from '../rule.js';
import { askedColumns, specFor, type ColumnSpec } from '../../../sql/tables.js';

/** Columns that no generated code needs. */
const optional: readonly string[] = ['inbox.message_type'];

export const columnsMissing: SchemaRule = {
  id: 'columns-missing',
  title: 'The table lacks a column',
  severity: 'error',
  roles: ['outbox', 'inbox'],
  find(table) {
    const missing = missingColumns(table);
    if (missing.length === 0) return [];
    if (isAnother(table)) {
      return [
        {
          message: `'${plainName(table)}' has the columns of some other table: leave it alone, and give the ${table.role} another name.`,
          help: [`outboxify migration ${table.role} --table message_${table.role} --write`],
        },
      ];
    }
    return [describe(table, missing)];
  },
};

/** Columns that only this project's code needs, as its configuration asks for them. */
export function findOwnMissing(table: LiveTable, tables: TablesConfig): readonly Fault[] {
  const missing = askedColumns(tables, table.role).filter(
    ({ name }) => !table.columns.some((column) => column.name === name),
  );
  return missing.length === 0 || columnsMissing.find(table).length > 0 ? [] : [describe(table, missing)];
}

function describe(table: LiveTable, missing: readonly ColumnSpec[]): Fault {
  const names = missing.map(({ name }) => `'${name}'`).join(', ');
  return {
    message: `'${plainName(table)}' has no column ${names}: every statement on it fails. A column that was renamed or dropped took its indexes and constraints along.`,
    help: mendingOf(table).addColumns(table, missing),
  };
}

/**
 * Whether it has less than half of the columns that only a row of ours can fill, in whatever way an ORM writes their names; or a state of its
 * own, or names of its own for most of them: then an application works with it as it is.
 */
function isAnother(table: LiveTable): boolean {
  const { role, columns } = table;
  const plain = (name: string): string => name.replaceAll('_', '').toLowerCase();
  const missing = missingColumns(table);
  const renamed = missing.filter(({ name }) => columns.some((column) => plain(column.name) === plain(name)));
  if (ownState(table) !== null || (renamed.length > 1 && renamed.length < missing.length)) return true;
  const essential = specFor(role, columns).columns.filter(
    ({ nullable, default: fallback }) => !nullable && fallback === null,
  );
  return (
    essential.filter(({ name }) => columns.some((column) => plain(column.name) === plain(name))).length * 2 <
    essential.length
  );
}

function missingColumns(table: LiveTable): readonly ColumnSpec[] {
  const present = new Set(table.columns.map(({ name }) => name));
  return specFor(table.role, table.columns).columns.filter(
    ({ name }) => !present.has(name) && !optional.includes(`${table.role}.${name}`),
  );
}
