import { kindOf, lengthOf } from '../column-kinds.js';
import { mendingOf } from '../mending/mending.js';
import { plainName, type SchemaRule } from '../rule.js';
import { outboxTable } from '../../../sql/tables.js';

/** The longest state. */
const longest = 'pending';

export const outboxStatusType: SchemaRule = {
  id: 'outbox-status-type',
  title: "The outbox's status is not text",
  severity: 'error',
  roles: ['outbox'],
  find(table) {
    const column = table.columns.find(({ name }) => name === 'status');
    const spec = outboxTable.columns.find(({ name }) => name === 'status');
    if (column === undefined || spec === undefined || table.dialect === 'sqlite') return [];
    const kind = kindOf(column.type);
    const isShort = (lengthOf(column.type) ?? longest.length) < longest.length;
    if (kind === null || (kind === 'text' && !isShort)) return [];
    return [
      {
        message: `'${plainName(table)}.status' is '${column.type}': ${isShort ? `'${longest}' does not fit into it` : "the relay asks for status = 'pending', which is an error or no row, or reads the whole table"}.`,
        help: mendingOf(table).renewColumn(table, spec),
      },
    ];
  },
};
