import { nearestUnique } from '../inbox-unique.js';
import type { LiveIndex } from '../../../sql/live.js';
import { mendingOf } from '../mending/mending.js';
import { describeIndex } from '../outbox-index.js';
import { plainName, type SchemaRule } from '../rule.js';

export const inboxUnique: SchemaRule = {
  id: 'inbox-unique',
  title: 'The inbox has no unique key on event and consumer',
  severity: 'error',
  roles: ['inbox'],
  find(table) {
    const nearest = nearestUnique(table);
    if (nearest !== null && nearest.fault !== 'keys') return [];
    const found =
      nearest === null
        ? 'none on either'
        : `${nearest.index.isUnique ? 'the unique key' : 'the index that is not unique'} ${describeIndex(nearest.index)}`;
    return [
      {
        message: `'${plainName(table)}' needs a unique key on exactly event_id and consumer, and has ${found}: ${effect(nearest?.index)}.`,
        help: mendingOf(table).replaceUnique(table, faultyOf(nearest?.index)),
      },
    ];
  },
};

function effect(index: LiveIndex | undefined): string {
  const isShort = index?.isUnique === true && index.keys.length === 1;
  return isShort && index.keys[0]?.column === 'event_id'
    ? 'the event of a second consumer is taken for a duplicate and lost'
    : 'two deliveries of one event are both processed';
}

/** What has to go: an index that is unique by too little or too much, or that has the two keys and is not unique. */
function faultyOf(index: LiveIndex | undefined): LiveIndex | null {
  return index !== undefined && (index.isUnique || index.keys.length === 2) ? index : null;
}
