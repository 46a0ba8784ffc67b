import { mendingOf } from '../mending/mending.js';
import { plainName, type SchemaRule } from '../rule.js';
import { isMysql, type Dialect } from '../../../sql/tables.js';

/** What keeps an id as its 16 bytes. SQLite's types bind nobody. */
const kinds: Readonly<Record<Dialect, RegExp>> = {
  postgresql: /^uuid$/,
  mysql: /^(?:var)?binary\(16\)$/i,
  mariadb: /^(?:(?:var)?binary\(16\)|uuid)$/i,
  sqlite: /^/,
};

export const inboxEventIdType: SchemaRule = {
  id: 'inbox-event-id-type',
  title: "The inbox's event_id is not a uuid",
  severity: 'error',
  roles: ['inbox'],
  find(table) {
    const type = table.columns.find(({ name }) => name === 'event_id')?.type;
    if (type === undefined || kinds[table.dialect].test(type)) return [];
    return [
      {
        message: `'${plainName(table)}.event_id' is '${type}', not ${isMysql(table.dialect) ? 'binary(16)' : 'uuid'}: 'ABC…' and 'abc…', with dashes and without, are one id and count as different messages.`,
        help: mendingOf(table).toUuid(table),
      },
    ];
  },
};
