import { mendingOf } from '../mending/mending.js';
import { describeIndex, isUsable, nearestIndex } from '../outbox-index.js';
import { isImplied, isPendingOnly } from '../predicate.js';
import { plainName, type SchemaRule } from '../rule.js';

export const outboxIndexSpare: SchemaRule = {
  id: 'outbox-index-spare',
  title: 'A second index can lead the planner astray',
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
      message: `Index ${describeIndex(index)} has the order of the relay and not its status: when the planner takes it for the cheaper one, every poll reads past all that was sent.`,
      help: mendingOf(table).dropIndex(table, index),
      index: plainName(index),
    }));
  },
};
