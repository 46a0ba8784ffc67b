import { plainName, sqlName, type SchemaRule } from '../rule.js';

export const tableEngine: SchemaRule = {
  id: 'table-engine',
  title: "The table's storage engine has no transactions",
  severity: 'error',
  roles: ['outbox', 'inbox'],
  find(table) {
    if (table.engine === null || /^innodb$/i.test(table.engine)) return [];
    const loss =
      table.role === 'outbox'
        ? 'an event is stored though the handler rolled back'
        : 'a message counts as handled though its work was rolled back';
    return [
      {
        message: `'${plainName(table)}' uses the engine ${table.engine}, which has no transactions: ${loss}.`,
        help: [`ALTER TABLE ${sqlName(table)} ENGINE = InnoDB`],
      },
    ];
  },
};
