import { findFaultyIndex } from '../faulty-index.js';
import { describeIndex } from '../outbox-index.js';
import type { SchemaRule } from '../rule.js';

export const outboxIndexOrder: SchemaRule = {
  id: 'outbox-index-order',
  title: "The relay's index has the wrong sort order",
  severity: 'error',
  roles: ['outbox'],
  find: findFaultyIndex(
    'order',
    (index) =>
      `Index ${describeIndex(index)} has its NULLs where ORDER BY occurred_at does not expect them: the relay sorts the whole backlog at every poll.`,
  ),
};
