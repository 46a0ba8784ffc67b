import type { LiveIndex } from '../../sql/live.js';
import { nearestUnique } from './inbox-unique.js';
import { mendingOf } from './mending/mending.js';
import { nearestIndex } from './outbox-index.js';
import { plainName, type SchemaRule } from './rule.js';

/** Returns the search for one fault of the relay's index, or of the inbox's key, that only a new one fixes. */
export function findFaultyIndex(
  fault: 'collation' | 'order' | 'predicate' | 'partial' | 'prefix',
  describe: (index: LiveIndex) => string,
): SchemaRule['find'] {
  return (table) => {
    const isOutbox = table.role === 'outbox';
    const nearest = isOutbox ? nearestIndex(table) : nearestUnique(table);
    if (nearest?.fault !== fault) return [];
    const { index } = nearest;
    const help = mendingOf(table)[isOutbox ? 'replaceIndex' : 'replaceUnique'](table, index);
    return [{ message: describe(index), help, index: plainName(index) }];
  };
}
