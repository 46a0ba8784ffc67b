import { nearestUnique, tooStrict } from '../inbox-unique.js';
import { mendingOf } from '../mending/mending.js';
import { plainName, type SchemaRule } from '../rule.js';

export const inboxUniqueTooStrict: SchemaRule = {
  id: 'inbox-unique-too-strict',
  title: 'A second unique key rejects valid inbox rows',
  severity: 'error',
  roles: ['inbox'],
  find(table) {
    // Where it stands in the place of the right one, that is what is reported.
    if (nearestUnique(table)?.fault === 'keys') return [];
    return tooStrict(table).map((index) => ({
      message: `${index.isUnique ? 'Unique key' : 'The EXCLUDE constraint'} '${index.name}' on (${index.keys.map(({ text, prefix }) => (prefix === null ? text : `${text}(${prefix})`)).join(', ')}) refuses a second ${index.keys.some(({ column }) => column === 'event_id') ? 'consumer of an event' : 'event of a consumer'}: the message fails for ever.`,
      help: mendingOf(table).dropIndex(table, index),
      index: plainName(index),
    }));
  },
};
