import { quote } from '../../../sql/identifiers.js';
import { nearestUnique } from '../inbox-unique.js';
import type { LiveTable } from '../../../sql/live.js';
import { mendingOf } from '../mending/mending.js';
import { plainName, sqlName, type Fault, type SchemaRule } from '../rule.js';

export const inboxUniqueCollation: SchemaRule = {
  id: 'inbox-unique-collation',
  title: "The inbox's collation treats different consumer names as equal",
  severity: 'error',
  roles: ['inbox'],
  find(table) {
    const loose = findLoose(table);
    if (loose.length > 0) return loose;
    const nearest = nearestUnique(table);
    if (nearest?.fault !== 'collation') return [];
    const { index } = nearest;
    const keys = index.keys.filter(({ isDeterministic }) => !isDeterministic);
    const names = keys.map(({ column, collation }) => `${column ?? ''} (collation '${collation ?? ''}')`).join(', ');
    const own = keys
      .filter(({ hasOtherCollation }) => !hasOtherCollation)
      .flatMap(({ column }) => (column === null ? [] : [column]));
    return [
      {
        message: `The unique key '${index.name}' compares ${names} by a non-binary collation: consumers that differ in case, accent or trailing spaces count as one, and the second one's messages are lost.`,
        // The key follows its column; where the key has a collation of its own, the key is made anew.
        help:
          own.length > 0 && table.dialect === 'postgresql'
            ? own.map((column) => toDatabaseCollation(table, column))
            : mendingOf(table).replaceUnique(table, index),
        index: plainName(index),
      },
    ];
  },
};

/** Types that compare by less than all bytes, whatever the collation. */
const loose: readonly { readonly type: RegExp; readonly pair: string }[] = [
  { type: /(^|\.)citext$/i, pair: "'Billing' and 'billing'" },
  { type: /^char(?:acter)?(\(|$)|^bpchar/i, pair: "'billing' and 'billing '" },
];

function findLoose(table: LiveTable): Fault[] {
  const column = table.dialect === 'sqlite' ? undefined : table.columns.find(({ name }) => name === 'consumer');
  return loose
    .filter(({ type }) => column !== undefined && type.test(column.type))
    .map(({ pair }) => ({
      message: `'${plainName(table)}.consumer' is of type ${column?.type ?? ''}: ${pair} count as one, and the second one's messages are lost.`,
      help:
        table.dialect === 'postgresql'
          ? [toDatabaseCollation(table, 'consumer')]
          : mendingOf(table).replaceUnique(table, null),
    }));
}

/** A database's own collation is always deterministic. */
function toDatabaseCollation(table: LiveTable, column: string): string {
  return `ALTER TABLE ${sqlName(table)} ALTER COLUMN ${quote(column)} TYPE character varying(190) COLLATE "default"`;
}
