import { plainName, sqlName, type SchemaRule } from '../rule.js';

export const tableRowSecurity: SchemaRule = {
  id: 'table-row-security',
  title: 'Row-level security hides rows',
  severity: 'error',
  roles: ['outbox', 'inbox'],
  find(table) {
    if (table.surroundings?.hasRowSecurity !== true) return [];
    const loss =
      table.role === 'outbox'
        ? 'the relay sees no event of the others, reports nothing and publishes nothing'
        : 'a row that is hidden is no duplicate, and storing it again fails';
    return [
      {
        message: `'${plainName(table)}' has row-level security, and no policy that shows every row to everybody: ${loss}.`,
        help: [`ALTER TABLE ${sqlName(table)} DISABLE ROW LEVEL SECURITY`],
      },
    ];
  },
};
