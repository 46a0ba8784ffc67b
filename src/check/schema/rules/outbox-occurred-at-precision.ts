import { mendingOf } from '../mending/mending.js';
import { plainName, type SchemaRule } from '../rule.js';

/** Fewer digits than milliseconds have: events of one handler tie. */
const enough = 3;
/** Doctrine maps times to these and no others: with more digits, every diff of the project would take them back. */
const doctrineTimes = /^(?:timestamp\(0\) without time zone|datetime)$/;

export const outboxOccurredAtPrecision: SchemaRule = {
  id: 'outbox-occurred-at-precision',
  title: "The outbox's occurred_at is too coarse to order events",
  severity: 'warning',
  roles: ['outbox'],
  find(table) {
    const column = table.columns.find(({ name }) => name === 'occurred_at');
    if (column === undefined || column.fractionalDigits === null || column.fractionalDigits >= enough) return [];
    if (table.isDoctrine === true && doctrineTimes.test(column.type)) return [];
    return [
      {
        message: `'${plainName(table)}.occurred_at' is '${column.type}': events of the same second have the same time, and their order is left to chance.`,
        help: mendingOf(table).refineTime(table),
      },
    ];
  },
};
