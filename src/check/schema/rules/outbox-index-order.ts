import { mendingOf } from '../mending/mending.js';
import { describeIndex, nearestIndex } from '../outbox-index.js';
import { plainName, type SchemaRule } from '../rule.js';

export const outboxIndexOrder: SchemaRule = {
  id: 'outbox-index-order',
  title: "The relay's index has the wrong sort order",
  severity: 'error',
  roles: ['outbox'],
  find(table) {
    const nearest = nearestIndex(table);
    if (nearest?.fault !== 'order') return [];
    const { index } = nearest;
    return [
      {
        message: `Index ${describeIndex(index)} has its NULLs where ORDER BY occurred_at does not expect them: the relay sorts the whole backlog at every poll.`,
        help: mendingOf(table).replaceIndex(table, index),
        index: plainName(index),
      },
    ];
  },
};
