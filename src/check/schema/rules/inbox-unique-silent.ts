import { mendingOf } from '../mending/mending.js';
import { plainName, type SchemaRule } from '../rule.js';

export const inboxUniqueSilent: SchemaRule = {
  id: 'inbox-unique-silent',
  title: "The inbox's unique key replaces or ignores duplicates",
  severity: 'error',
  roles: ['inbox'],
  find(table) {
    const action = table.surroundings?.onConflict ?? null;
    if (action === null) return [];
    return [
      {
        message: `A key of '${plainName(table)}' is ON CONFLICT ${action}: the second INSERT of a message succeeds, so its work is done a second time.`,
        help: mendingOf(table).replaceUnique(table, null),
      },
    ];
  },
};
