import { refusesSecond } from '../inbox-unique.js';
import type { LiveIndex, LiveTable } from '../../../sql/live.js';
import { mendingOf } from '../mending/mending.js';
import { describeIndex, nearestIndex } from '../outbox-index.js';
import { plainName, type SchemaRule } from '../rule.js';
import { specFor } from '../../../sql/tables.js';

export const outboxUniqueTooStrict: SchemaRule = {
  id: 'outbox-unique-too-strict',
  title: 'A unique key rejects valid events',
  severity: 'error',
  roles: ['outbox'],
  find(table) {
    const known = specFor('outbox', table.columns).columns.map(({ name }) => name);
    const refusing = table.indexes.filter((index) => {
      const names = index.keys.map(({ column }) => column);
      // An aggregate and its time name one event as well as an id does, and a column of your own may do so, too.
      return (
        refusesSecond(index) &&
        index.isLive &&
        !names.includes('id') &&
        names.every((name) => name !== null && known.includes(name)) &&
        !(names.some((name) => name === 'aggregate_id' || name === 'aggregateid') && names.includes('occurred_at'))
      );
    });
    return refusing.map((index) => ({
      message: `${index.isUnique ? 'Unique key' : 'The EXCLUDE constraint'} ${describeIndex(index)} lets only one event have these values: storing the next one fails, and so does its handler.`,
      help: [...mendingOf(table).dropIndex(table, index), ...replacement(table, index)],
      index: plainName(index),
    }));
  },
};

/** Where the key was what served the relay, an index has to take its place. */
function replacement(table: LiveTable, key: LiveIndex): string[] {
  const without = {
    ...table,
    indexes: table.indexes.filter((index) => index !== key),
    takenNames: table.takenNames.filter(({ name }) => name !== key.name),
  };
  return nearestIndex(table)?.fault === null && nearestIndex(without)?.fault !== null
    ? mendingOf(table).replaceIndex(without, null)
    : [];
}
