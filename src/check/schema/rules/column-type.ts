import { kindOf, lengthOf, type ColumnKind } from '../column-kinds.js';
import type { LiveColumn, LiveTable } from '../../../sql/live.js';
import { mendingOf } from '../mending/mending.js';
import { plainName, type SchemaRule } from '../rule.js';
import { specFor } from '../../../sql/tables.js';

export const columnType: SchemaRule = {
  id: 'column-type',
  title: 'A column has an incompatible type',
  severity: 'error',
  roles: ['outbox', 'inbox'],
  find(table) {
    if (table.dialect === 'sqlite') return [];
    return specFor(table.role, table.columns).columns.flatMap((spec) => {
      const column = table.columns.find(({ name }) => name === spec.name);
      if (column === undefined || fits(table, column)) return [];
      return [
        {
          message: `'${plainName(table)}.${column.name}' is '${column.type}', where '${spec.type[table.dialect].replace(/ CHARACTER SET.*/, '')}' is expected: statements on it fail, or the value is cut.`,
          help: mendingOf(table).renewColumn(table, spec),
        },
      ];
    });
  },
};

/** The kinds of type that do. Status and event_id have rules of their own. */
const accepted: Readonly<Record<string, readonly ColumnKind[]>> = {
  'outbox.id': ['uuid'],
  'outbox.aggregate_id': ['text', 'uuid', 'bytes'],
  'outbox.aggregateid': ['text', 'uuid', 'bytes'],
  'outbox.message_type': ['text'],
  'outbox.type': ['text'],
  'outbox.payload': ['json', 'text'],
  'outbox.occurred_at': ['time'],
  'outbox.available_at': ['time'],
  'outbox.attempts': ['number'],
  'outbox.last_error': ['text'],
  'outbox.sent_at': ['time', 'date'],
  'inbox.consumer': ['text', 'bytes'],
  'inbox.processed_at': ['time', 'date'],
  'inbox.duplicates': ['number'],
  'inbox.last_duplicate_at': ['time', 'date'],
};
/** Characters that must fit: what the relay keeps of an answer, a message that is not tiny, and names as people give them. */
const leastLength: Readonly<Record<string, number>> = {
  'outbox.last_error': 2000,
  'outbox.payload': 4000,
  'outbox.message_type': 20,
  'outbox.type': 20,
  'inbox.consumer': 20,
};

/** An unknown type is not judged. MySQL and MariaDB have many ways to keep an id or a document, and no relay of ours reads them. */
function fits({ role, dialect }: LiveTable, { name, type }: LiveColumn): boolean {
  const kind = kindOf(type);
  const kinds = accepted[`${role}.${name}`];
  if (kind === null || kinds === undefined) return true;
  const isAnyKind = dialect !== 'postgresql' && (name === 'id' || name === 'payload');
  return (isAnyKind || kinds.includes(kind)) && (lengthOf(type) ?? Infinity) >= (leastLength[`${role}.${name}`] ?? 0);
}
