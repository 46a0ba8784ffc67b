import { kindOf } from '../column-kinds.js';
import type { LiveColumn } from '../../../sql/live.js';
import { mendingOf } from '../mending/mending.js';
import { plainName, type SchemaRule } from '../rule.js';
import { specFor } from '../../../sql/tables.js';

export const columnDefault: SchemaRule = {
  id: 'column-default',
  title: 'A column has the wrong default',
  severity: 'error',
  roles: ['outbox', 'inbox'],
  find(table) {
    // A table without any default is filled by the code of its owner.
    const hasDefaults = table.columns.some((column) => column.default != null);
    return specFor(table.role, table.columns).columns.flatMap((spec) => {
      const column = table.columns.find(({ name }) => name === spec.name);
      const effect = effects[`${table.role}.${spec.name}`];
      if (column === undefined || effect === undefined || !isWrong(column, hasDefaults)) return [];
      return [
        {
          message: `'${plainName(table)}.${column.name}' begins ${column.default == null ? 'as NULL' : `with ${column.default}`}, where ${spec.default?.[table.dialect] ?? ''} is expected: ${effect}.`,
          help: mendingOf(table).renewColumn(table, spec),
        },
      ];
    });
  },
};

const effects: Readonly<Record<string, string>> = {
  'outbox.status': 'an event that is stored without a status is never published',
  'outbox.attempts': 'attempts are not counted, or end too early',
  'outbox.occurred_at': 'events that are stored without a time all have the same one',
  'outbox.available_at': 'events that are stored without a time wait for it, or for ever',
  'inbox.duplicates': 'a first delivery is taken for a copy, and its work is never done',
};

/** A column that must be filled and has no default says so by itself. */
function isWrong({ name, type, default: fallback, notNull }: LiveColumn, hasDefaults: boolean): boolean {
  // A status of another type has a rule of its own.
  if (fallback === undefined || (name === 'status' && kindOf(type) === 'number')) return false;
  if (fallback === null) return hasDefaults && !notNull && (name === 'attempts' || name === 'duplicates');
  // A time that lies ahead by hours or days; seconds are a delay that somebody may want.
  if (name === 'available_at' && /\+[^+]*\b(?:hours?|days?|weeks?|mons?|months?|years?)\b/i.test(fallback)) return true;
  if (name.endsWith('_at'))
    return (name === 'occurred_at' ? /^\(*'?(?:\d{4}-|infinity)/ : /^\(*'?(?:[1-9]\d{3}-|infinity)/).test(fallback);
  const value = /^[('"]*([^'"():]*)/.exec(fallback)?.[1];
  return value !== (name === 'status' ? 'pending' : '0');
}
