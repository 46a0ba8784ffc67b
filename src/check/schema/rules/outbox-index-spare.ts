import { mendingOf } from '../mending/mending.js';
import { describeIndex, isUsable, nearestIndex } from '../outbox-index.js';
import { isImplied, isPendingOnly } from '../predicate.js';
import { plainName, type SchemaRule } from '../rule.js';

export const outboxIndexSpare: SchemaRule = {
  id: 'outbox-index-spare',
  title: "The planner may prefer a slower index to the relay's",
  severity: 'warning',
  roles: ['outbox'],
  find(table) {
    if (nearestIndex(table)?.fault !== null) return [];
    const spare = table.indexes.filter(
      (index) =>
        isUsable(index) &&
        !index.isUnique &&
        index.keys[0]?.column === 'occurred_at' &&
        (index.predicate === null || (isImplied(index.predicate, table.dialect) && !isPendingOnly(index.predicate))),
    );
    return spare.map((index) => ({
      message: `Index ${describeIndex(index)} sorts as the relay does, but lacks the status: if the planner chooses it, every poll reads past all sent rows.`,
      help: mendingOf(table).dropIndex(table, index),
      index: plainName(index),
    }));
  },
};
