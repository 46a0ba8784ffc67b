import { quote } from '../../../sql/identifiers.js';
import { plainName, sqlName, type SchemaRule } from '../rule.js';

export const tableRewritten: SchemaRule = {
  id: 'table-rewritten',
  title: 'A PostgreSQL rule rewrites statements on the table',
  severity: 'error',
  roles: ['outbox', 'inbox'],
  find(table) {
    return (table.surroundings?.rewrites ?? [])
      .filter(({ event, isInstead }) => isInstead || (table.role === 'inbox' && event !== 'DELETE'))
      .map(({ name, event, isInstead }) => ({
        message: isInstead
          ? `Rule '${name}' replaces every ${event} on '${plainName(table)}': it succeeds, and the row is not what the statement says.`
          : `Rule '${name}' on '${plainName(table)}' adds to every ${event}: PostgreSQL refuses ON CONFLICT on a table with such a rule, so no duplicate can be recognised.`,
        help: [`DROP RULE ${quote(name)} ON ${sqlName(table)}`],
      }));
  },
};
