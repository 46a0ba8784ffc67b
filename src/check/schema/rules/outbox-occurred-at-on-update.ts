import { mendingOf } from '../mending/mending.js';
import { plainName, type SchemaRule } from '../rule.js';
import { isReset } from '../triggers.js';

export const outboxOccurredAtOnUpdate: SchemaRule = {
  id: 'outbox-occurred-at-on-update',
  title: "Every UPDATE changes the outbox's occurred_at",
  severity: 'error',
  roles: ['outbox'],
  find(table) {
    const byColumn = table.columns.find(({ name }) => name === 'occurred_at')?.isSetOnUpdate === true;
    const triggers = (table.surroundings?.triggers ?? []).filter((trigger) => isReset(table, trigger, 'occurred_at'));
    if (!byColumn && triggers.length === 0) return [];
    const by = triggers.length === 0 ? '' : `, by the trigger ${triggers.map(({ name }) => `'${name}'`).join(', ')}`;
    return [
      {
        message: `'${plainName(table)}.occurred_at' is reset by every UPDATE of its row${by}: an attempt that fails moves the event behind all others, and what is sent gets the time of sending.`,
        help: [
          ...(byColumn ? mendingOf(table).refineTime(table) : []),
          ...triggers.flatMap(({ name }) => mendingOf(table).dropTrigger(table, name)),
        ],
      },
    ];
  },
};
