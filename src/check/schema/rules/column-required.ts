import type { LiveColumn } from '../../../sql/live.js';
import { mendingOf } from '../mending/mending.js';
import { plainName, type SchemaRule } from '../rule.js';
import { specFor } from '../../../sql/tables.js';

export const columnRequired: SchemaRule = {
  id: 'column-required',
  title: 'A column that starts as NULL is NOT NULL',
  severity: 'error',
  roles: ['outbox', 'inbox'],
  find(table) {
    return specFor(table.role, table.columns).columns.flatMap((spec) => {
      const column = table.columns.find(({ name }) => name === spec.name);
      if (!spec.nullable || column === undefined || !isRefusing(column)) return [];
      return [
        {
          message: `'${plainName(table)}.${column.name}' is NOT NULL, and ${column.default === null ? `a new row has nothing for it: ${table.role === 'outbox' ? 'no event can be stored' : 'no message can be processed'}` : "the relay empties it: a row that was published can't be marked, and its message is published again and again"}.`,
          help: mendingOf(table).renewColumn(table, spec),
        },
      ];
    });
  },
};

/** A default fills the column of a new row. The relay sets last_error to NULL when a message is sent. */
function isRefusing({ name, notNull, default: fallback }: LiveColumn): boolean {
  return notNull && (fallback === null || (fallback !== undefined && name === 'last_error'));
}
