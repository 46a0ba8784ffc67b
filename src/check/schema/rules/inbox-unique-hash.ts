import { nearestUnique } from '../inbox-unique.js';
import { mendingOf } from '../mending/mending.js';
import { plainName, type SchemaRule } from '../rule.js';

export const inboxUniqueHash: SchemaRule = {
  id: 'inbox-unique-hash',
  title: "The inbox's unique key is a hash, which lookups cannot use",
  severity: 'warning',
  roles: ['inbox'],
  find(table) {
    const nearest = nearestUnique(table);
    const isText = table.columns.some(({ name, type }) => name === 'consumer' && /text|blob/i.test(type));
    if (
      table.dialect !== 'mariadb' ||
      nearest === null ||
      nearest.fault !== null ||
      (nearest.index.method !== 'hash' && !isText)
    )
      return [];
    const { index } = nearest;
    return [
      {
        message: `The unique key '${index.name}' is kept as a hash, as MariaDB does for a column of type text or one that is too long: no lookup can use it, so cleaning up and asking for one message read the whole table.`,
        help: mendingOf(table).replaceUnique(table, index),
        index: plainName(index),
      },
    ];
  },
};
