import { quote } from '../../../sql/identifiers.js';
import { plainName, sqlName, type SchemaRule } from '../rule.js';

export const tableRewritten: SchemaRule = {
  id: 'table-rewritten',
  title: 'A rule rewrites what is stored',
  severity: 'error',
  roles: ['outbox', 'inbox'],
  find(table) {
    return (table.surroundings?.rewrites ?? [])
      .filter(({ event, isInstead }) => isInstead || (table.role === 'inbox' && event !== 'DELETE'))
      .map(({ name, event, isInstead }) => ({
        message: isInstead
          ? `Rule '${name}' puts something else in the place of every ${event} on '${plainName(table)}': it succeeds, and the row is not what the statement says.`
          : `Rule '${name}' on '${plainName(table)}' adds to every ${event}: PostgreSQL refuses ON CONFLICT on a table with such a rule, so no duplicate can be recognised.`,
        help: [`DROP RULE ${quote(name)} ON ${sqlName(table)}`],
      }));
  },
};
