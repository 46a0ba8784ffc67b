import { nearestUnique } from '../inbox-unique.js';
import { mendingOf } from '../mending/mending.js';
import { plainName, type SchemaRule } from '../rule.js';

export const inboxUniquePrefix: SchemaRule = {
  id: 'inbox-unique-prefix',
  title: "The inbox's unique key covers only a prefix of a column",
  severity: 'error',
  roles: ['inbox'],
  find(table) {
    const nearest = nearestUnique(table);
    if (nearest?.fault !== 'prefix') return [];
    const { index } = nearest;
    const names = index.keys
      .flatMap(({ column, prefix }) => (prefix === null ? [] : [`${column ?? ''}(${prefix})`]))
      .join(', ');
    return [
      {
        message: `The unique key '${index.name}' compares ${names}: two consumers with the same prefix count as one, and the second one's messages are lost.`,
        help: mendingOf(table).replaceUnique(table, index),
        index: plainName(index),
      },
    ];
  },
};
