import { mendingOf } from '../mending/mending.js';
import { unfilledColumns } from '../own-columns.js';
import { plainName, type SchemaRule } from '../rule.js';

export const columnUnfilled: SchemaRule = {
  id: 'column-unfilled',
  title: 'An added NOT NULL column makes every INSERT fail',
  severity: 'error',
  roles: ['outbox', 'inbox'],
  find(table) {
    const columns = unfilledColumns(table);
    if (columns.length === 0) return [];
    const names = columns.map(({ name }) => `'${name}'`).join(' and ');
    return [
      {
        message: `${names} of '${plainName(table)}' must be filled and ${columns.length === 1 ? 'has' : 'have'} no default, and generated code doesn't know ${columns.length === 1 ? 'it' : 'them'}: ${table.role === 'outbox' ? 'no event can be stored' : 'no message can be processed'}.`,
        help: mendingOf(table).allowNull(table, columns),
      },
    ];
  },
};
