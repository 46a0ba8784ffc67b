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
        message: `'${plainName(table)}.status' is '${column.type}', which pads 'pending' with spaces: a statement that binds the status as text does not use the index, and comparisons in your code fail.`,
        help: mendingOf(table).renewColumn(table, spec),
      },
    ];
  },
};
