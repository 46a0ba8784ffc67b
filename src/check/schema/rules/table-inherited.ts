import { mendingOf } from '../mending/mending.js';
import { plainName, sqlName, type SchemaRule } from '../rule.js';
import { specFor } from '../../../sql/tables.js';
import { harmOf } from '../triggers.js';

export const tableInherited: SchemaRule = {
  id: 'table-inherited',
  title: "Child tables do not inherit the table's keys",
  severity: 'error',
  roles: ['outbox', 'inbox'],
  find(table) {
    const { heirs = [], triggers = [] } = table.surroundings ?? {};
    if (heirs.length === 0) return [];
    const columns = specFor(table.role, table.columns)
      .columns.filter(({ name }) => table.columns.some((column) => column.name === name))
      .map(({ name }) => name)
      .join(', ');
    const loss =
      table.role === 'outbox'
        ? 'the relay reads all of them, each without the index'
        : 'a message may be in each of them once, and is processed as often';
    return [
      {
        message: `${heirs.map((name) => `'${name}'`).join(', ')} inherit from '${plainName(table)}': keys and indexes hold for one table only, so ${loss}.`,
        help: [
          ...triggers
            .filter((trigger) => harmOf(table, trigger) !== null)
            .flatMap(({ name }) => mendingOf(table).dropTrigger(table, name)),
          ...heirs.flatMap((name) => [
            `INSERT INTO ${sqlName(table)} (${columns}) SELECT ${columns} FROM ONLY ${name} ON CONFLICT DO NOTHING`,
            `ALTER TABLE ${name} NO INHERIT ${sqlName(table)}`,
          ]),
        ],
      },
    ];
  },
};
