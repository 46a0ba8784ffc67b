import { nearestUnique } from '../inbox-unique.js';
import { mendingOf } from '../mending/mending.js';
import { plainName, type SchemaRule } from '../rule.js';

export const inboxUniquePartial: SchemaRule = {
  id: 'inbox-unique-partial',
  title: "The inbox's unique key is a partial index",
  severity: 'error',
  roles: ['inbox'],
  find(table) {
    const nearest = nearestUnique(table);
    if (nearest?.fault !== 'partial') return [];
    const { index } = nearest;
    return [
      {
        message: `Unique index '${index.name}' covers only rows where ${index.predicate}: other rows may be there twice, and ON CONFLICT (event_id, consumer) fails.`,
        help: mendingOf(table).replaceUnique(table, index),
        index: plainName(index),
      },
    ];
  },
};
