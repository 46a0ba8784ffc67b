import { mendingOf } from '../mending/mending.js';
import { plainName, type SchemaRule } from '../rule.js';
import { outboxTable } from '../../../sql/tables.js';

export const outboxStatusPadded: SchemaRule = {
  id: 'outbox-status-padded',
  title: 'The status is padded with spaces',
  severity: 'warning',
  roles: ['outbox'],
  find(table) {
    const column = table.columns.find(({ name }) => name === 'status');
    const spec = outboxTable.columns.find(({ name }) => name === 'status');
    if (
      column === undefined ||
      spec === undefined ||
      table.dialect !== 'postgresql' ||
      !/^(?:character(?:\(|$)|bpchar)/.test(column.type)
    )
      return [];
    return [
      {
        message: `'${plainName(table)}.status' is '${column.type}', which keeps 'pending' with spaces behind it: a statement that binds the status as text does not use the index, and code that reads it compares in vain.`,
        help: mendingOf(table).renewColumn(table, spec),
      },
    ];
  },
};
