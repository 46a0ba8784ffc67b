import { findFaultyIndex } from '../faulty-index.js';
import { describeIndex } from '../outbox-index.js';
import type { SchemaRule } from '../rule.js';

export const outboxIndexCollation: SchemaRule = {
  id: 'outbox-index-collation',
  title: "The relay's index has another collation than its column",
  severity: 'error',
  roles: ['outbox'],
  find: findFaultyIndex(
    'collation',
    (index) =>
      `Index ${describeIndex(index)} is sorted by another collation than its column has: status = 'pending' does not use it.`,
  ),
};
