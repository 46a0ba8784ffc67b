import { findFaultyIndex } from '../faulty-index.js';
import type { SchemaRule } from '../rule.js';

export const inboxUniquePartial: SchemaRule = {
  id: 'inbox-unique-partial',
  title: "The inbox's unique key is a partial index",
  severity: 'error',
  roles: ['inbox'],
  find: findFaultyIndex(
    'partial',
    (index) =>
      `Unique index '${index.name}' covers only rows where ${index.predicate}: other rows may be there twice, and ON CONFLICT (event_id, consumer) fails.`,
  ),
};
