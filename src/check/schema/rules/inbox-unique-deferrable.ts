import { hasExactKeys, nearestUnique } from '../inbox-unique.js';
import { mendingOf } from '../mending/mending.js';
import { plainName, type SchemaRule } from '../rule.js';

export const inboxUniqueDeferrable: SchemaRule = {
  id: 'inbox-unique-deferrable',
  title: "The inbox's unique key is DEFERRABLE",
  severity: 'error',
  roles: ['inbox'],
  find(table) {
    const nearest = nearestUnique(table);
    // ON CONFLICT takes every key on the two columns, and fails when one of them is deferrable.
    const second =
      nearest?.fault === null
        ? table.indexes.find((each) => each.isDeferrable && each.isUnique && hasExactKeys(each))
        : undefined;
    const index = nearest?.fault === 'deferrable' ? nearest.index : second;
    if (index === undefined) return [];
    return [
      {
        message: `Constraint '${index.constraint ?? index.name}' is DEFERRABLE: ON CONFLICT can't use it and fails, and a plain INSERT learns of the duplicate only after the work is done.`,
        help:
          second === undefined
            ? mendingOf(table).replaceUnique(table, index)
            : mendingOf(table).dropIndex(table, second),
        index: plainName(index),
      },
    ];
  },
};
