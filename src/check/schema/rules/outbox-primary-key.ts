import { mendingOf } from '../mending/mending.js';
import { hasPrimaryKey, uniqueOnId } from '../outbox-identity.js';
import { plainName, type SchemaRule } from '../rule.js';

export const outboxPrimaryKey: SchemaRule = {
  id: 'outbox-primary-key',
  title: 'The outbox has no primary key on id',
  severity: 'error',
  roles: ['outbox'],
  find(table) {
    if (hasPrimaryKey(table) || uniqueOnId(table) !== null) return [];
    const present = table.indexes.find(({ isPrimary }) => isPrimary);
    const found =
      present === undefined
        ? 'no primary key'
        : `a primary key on (${present.keys.map(({ text }) => text).join(', ')})`;
    return [
      {
        message: `'${plainName(table)}' has ${found}, where one on (id) is expected: an event can be stored twice under one id, and marking a row as sent reads the whole table.`,
        help: mendingOf(table).setPrimaryKey(table),
      },
    ];
  },
};
