import { mendingOf } from '../mending/mending.js';
import { describeIndex, nearestIndex } from '../outbox-index.js';
import { plainName, type SchemaRule } from '../rule.js';

export const outboxIndexCollation: SchemaRule = {
  id: 'outbox-index-collation',
  title: "The relay's index has another collation than its column",
  severity: 'error',
  roles: ['outbox'],
  find(table) {
    const nearest = nearestIndex(table);
    if (nearest?.fault !== 'collation') return [];
    const { index } = nearest;
    return [
      {
        message: `Index ${describeIndex(index)} is sorted by another collation than its column has: status = 'pending' does not use it.`,
        help: mendingOf(table).replaceIndex(table, index),
        index: plainName(index),
      },
    ];
  },
};
