import { nullableKeys } from '../inbox-unique.js';
import { mendingOf } from '../mending/mending.js';
import { plainName, type SchemaRule } from '../rule.js';

export const inboxUniqueNullsNotDistinct: SchemaRule = {
  id: 'inbox-unique-nulls-not-distinct',
  title: 'The inbox relies on NULLS NOT DISTINCT',
  severity: 'warning',
  roles: ['inbox'],
  find(table) {
    const { columns, nullsNotDistinct } = nullableKeys(table);
    if (columns.length === 0 || !nullsNotDistinct) return [];
    const names = columns.map((name) => `'${name}'`).join(' and ');
    return [
      {
        message: `${names} of '${plainName(table)}' may be NULL; the unique key is NULLS NOT DISTINCT, so all messages without one count as the same.`,
        help: mendingOf(table).requireKeys(table, columns),
      },
    ];
  },
};
