import type { LiveTable, Partitions } from '../../../sql/live.js';
import { mendingOf } from '../mending/mending.js';
import { remainders } from '../../../sql/partitions.js';
import { plainName, type SchemaRule } from '../rule.js';

export const tablePartitionMissing: SchemaRule = {
  id: 'table-partition-missing',
  title: 'Some rows have no partition',
  severity: 'error',
  roles: ['outbox', 'inbox'],
  find(table) {
    const partitions = table.surroundings?.partitions ?? null;
    const left = partitions === null ? null : leftOut(table, partitions);
    if (left === null) return [];
    return [
      {
        message: `'${plainName(table)}' has no partition for ${left}: a statement that writes such a row fails, and the transaction around it.`,
        help: mendingOf(table).addPartition(table),
      },
    ];
  },
};

/**
 * Rows that no partition takes, by a key that does not move on. Those by time are made ahead by a job: in a database that just had its
 * migrations there may be none for today, and one that runs out fails loudly. Null: none is missing.
 */
function leftOut({ role, partitionKey: [key] }: LiveTable, { by, bounds }: Partitions): string | null {
  if (bounds.length === 0 || bounds.includes('DEFAULT')) return null;
  if (by === 'list' && key === 'status' && role === 'outbox') {
    const missing = ['pending', 'sent', 'failed'].filter(
      (status) => !bounds.some((bound) => bound.includes(`'${status}'`)),
    );
    return missing.length === 0 ? null : `the status ${missing.map((status) => `'${status}'`).join(' and ')}`;
  }
  return by === 'hash' && remainders(bounds).missing.length > 0 ? 'a part of the keys' : null;
}
