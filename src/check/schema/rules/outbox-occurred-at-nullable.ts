import { mendingOf } from '../mending/mending.js';
import { plainName, type SchemaRule } from '../rule.js';

export const outboxOccurredAtNullable: SchemaRule = {
  id: 'outbox-occurred-at-nullable',
  title: "The outbox's occurred_at allows NULL",
  severity: 'error',
  roles: ['outbox'],
  find(table) {
    if (table.columns.find(({ name }) => name === 'occurred_at')?.notNull !== false) return [];
    return [
      {
        message: `'${plainName(table)}.occurred_at' may be NULL: such an event sorts behind all others and waits as long as there are any.`,
        help: mendingOf(table).requireTime(table),
      },
    ];
  },
};
