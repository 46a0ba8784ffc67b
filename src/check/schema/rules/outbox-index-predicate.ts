import { findFaultyIndex } from '../faulty-index.js';
import { describeIndex } from '../outbox-index.js';
import type { SchemaRule } from '../rule.js';

export const outboxIndexPredicate: SchemaRule = {
  id: 'outbox-index-predicate',
  title: "The relay's partial index excludes pending rows",
  severity: 'error',
  roles: ['outbox'],
  find: findFaultyIndex(
    'predicate',
    (index) =>
      `Index ${describeIndex(index)} covers only rows where ${index.predicate}, and status = 'pending' does not imply that: the relay can't use it.`,
  ),
};
