import { mendingOf } from '../mending/mending.js';
import { plainName, type SchemaRule } from '../rule.js';

export const tableKind: SchemaRule = {
  id: 'table-kind',
  title: 'The outbox or inbox is not an ordinary table',
  severity: 'error',
  roles: ['outbox', 'inbox'],
  find(table) {
    if (table.persistence === 'temporary') {
      return [
        {
          message: `'${plainName(table)}' is a temporary table: other connections do not see it, and it is gone when this one closes.`,
          help: [`outboxify migration ${table.role} --write`],
        },
      ];
    }
    if (table.kind === 'table' || table.kind === 'partitioned table' || table.kind === 'partition') return [];
    const message = `'${plainName(table)}' is a ${table.kind}: rows are not stored there in the transaction of the handler, and nothing keeps them unique.`;
    if (table.kind === 'other') return [{ message, help: [`outboxify migration ${table.role} --write`] }];
    return [{ message, help: mendingOf(table).replaceOther(table) }];
  },
};
