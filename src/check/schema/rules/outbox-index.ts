import type { LiveTable } from '../../../sql/live.js';
import { mendingOf } from '../mending/mending.js';
import { describeIndex, nearestIndex } from '../outbox-index.js';
import { plainName, type SchemaRule } from '../rule.js';

export const outboxIndex: SchemaRule = {
  id: 'outbox-index',
  title: "The outbox has no index for the relay's query",
  severity: 'error',
  roles: ['outbox'],
  find(table) {
    const nearest = nearestIndex(table);
    if (nearest !== null && nearest.fault !== 'keys') return [];
    const found =
      nearest === null ? 'no index on its status' : `${describeIndex(nearest.index)}, which does not lead with them`;
    return [
      {
        message:
          onPartitionsOnly(table) ??
          `'${plainName(table)}' has ${found}; the relay needs an index whose first keys are status, then occurred_at. Without it every poll reads and sorts the backlog or the whole table.`,
        help: mendingOf(table).replaceIndex(table, nearest?.index ?? null),
      },
    ];
  },
};

/** Returns the message for a partitioned table whose partitions have indexes of their own that serve the relay. */
function onPartitionsOnly(table: LiveTable): string | null {
  const partitions = table.partitionIndexes ?? [];
  const served = partitions.filter((indexes) => nearestIndex({ ...table, indexes })?.fault === null).length;
  if (served === 0) return null;
  const [which, effect] =
    served === partitions.length
      ? ['the partitions', 'It serves the relay today, but']
      : [`${served} of the ${partitions.length} partitions`, 'Every poll reads the others in full, and'];
  return `Only ${which} of '${plainName(table)}' ${served === 1 && partitions.length > 1 ? 'has' : 'have'} the relay's index, not the table itself. ${effect} a new partition will not get it.`;
}
