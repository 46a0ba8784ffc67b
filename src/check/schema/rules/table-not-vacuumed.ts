import { plainName, sqlName, type SchemaRule } from '../rule.js';

export const tableNotVacuumed: SchemaRule = {
  id: 'table-not-vacuumed',
  title: 'Autovacuum is turned off for the table',
  severity: 'warning',
  roles: ['outbox', 'inbox'],
  find(table) {
    if (table.surroundings?.isVacuumed !== false) return [];
    return [
      {
        message: `'${plainName(table)}' is set to autovacuum_enabled = off: every row that is marked or deleted stays behind as a dead one, and each poll reads past more of them.`,
        help: [`ALTER TABLE ${sqlName(table)} RESET (autovacuum_enabled)`],
      },
    ];
  },
};
