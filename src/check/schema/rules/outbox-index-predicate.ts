import { mendingOf } from '../mending/mending.js';
import { describeIndex, nearestIndex } from '../outbox-index.js';
import { plainName, type SchemaRule } from '../rule.js';

export const outboxIndexPredicate: SchemaRule = {
  id: 'outbox-index-predicate',
  title: "The relay's partial index excludes pending rows",
  severity: 'error',
  roles: ['outbox'],
  find(table) {
    const nearest = nearestIndex(table);
    if (nearest?.fault !== 'predicate') return [];
    const { index } = nearest;
    return [
      {
        message: `Index ${describeIndex(index)} covers only rows where ${index.predicate}, and status = 'pending' does not imply that: the relay can't use it.`,
        help: mendingOf(table).replaceIndex(table, index),
        index: plainName(index),
      },
    ];
  },
};
