import { nullableKeys } from '../inbox-unique.js';
import { mendingOf } from '../mending/mending.js';
import { plainName, type SchemaRule } from '../rule.js';

export const inboxUniqueNullable: SchemaRule = {
  id: 'inbox-unique-nullable',
  title: "A column of the inbox's unique key allows NULL",
  severity: 'error',
  roles: ['inbox'],
  find(table) {
    const { columns, nullsNotDistinct } = nullableKeys(table);
    if (columns.length === 0 || nullsNotDistinct) return [];
    const names = columns.map((name) => `'${name}'`).join(' and ');
    return [
      {
        message: `${names} of '${plainName(table)}' may be NULL, and one NULL is never equal to another: the unique key allows duplicates of such rows.`,
        help: mendingOf(table).requireKeys(table, columns),
      },
    ];
  },
};
