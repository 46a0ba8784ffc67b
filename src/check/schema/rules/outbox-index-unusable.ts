import type { LiveIndex } from '../../../sql/live.js';
import { mendingOf } from '../mending/mending.js';
import { nearestIndex } from '../outbox-index.js';
import { plainName, type SchemaRule } from '../rule.js';

export const outboxIndexUnusable: SchemaRule = {
  id: 'outbox-index-unusable',
  title: "The planner cannot use the relay's index",
  severity: 'error',
  roles: ['outbox'],
  find(table) {
    const nearest = nearestIndex(table);
    if (nearest?.fault !== 'unusable') return [];
    const { index } = nearest;
    return [
      {
        message: `Index '${index.name}' has the right keys and ${reason(index, table.kind === 'partitioned table')}: the planner can't use it to sort, and every poll reads the table.`,
        help: mendingOf(table).reviveIndex(table, index),
        index: plainName(index),
      },
    ];
  },
};

function reason(index: LiveIndex, isPartitioned: boolean): string {
  if (!index.isVisible) return 'is hidden from the planner (INVISIBLE or IGNORED)';
  if (index.method !== 'btree') return `is of type '${index.method}', not btree`;
  if (isPartitioned) return 'is INVALID, because a partition has no index attached to it';
  if (!index.isLive) return 'is being dropped (not live)';
  return index.isReady
    ? 'is INVALID, as a CREATE INDEX CONCURRENTLY that failed leaves it'
    : 'is INVALID and not ready, as a CREATE INDEX CONCURRENTLY that failed leaves it';
}
