import { qualified } from '../../../sql/identifiers.js';
import { mendingOf } from '../mending/mending.js';
import { hasPrimaryKey, uniqueOnId } from '../outbox-identity.js';
import { plainName, type SchemaRule } from '../rule.js';

export const outboxUniqueId: SchemaRule = {
  id: 'outbox-unique-id',
  title: "The outbox's id is unique, but not its primary key",
  severity: 'warning',
  roles: ['outbox'],
  find(table) {
    const unique = uniqueOnId(table);
    if (hasPrimaryKey(table) || unique === null) return [];
    return [
      {
        message: `'${plainName(table)}' has a unique key on (id) that is not its primary key: ORMs and logical replication find no identity for its rows.`,
        help: mendingOf(table).promoteKey(table, unique),
        index: qualified(unique.schema, unique.name),
      },
    ];
  },
};
