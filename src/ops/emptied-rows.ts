// A row loses its message when it is marked as sent: `payload` becomes `{}`, and `delivery` keeps only its commit note.
import type { OperatedTable } from './table.js';

/** The condition for such a row. Any other row with an empty object as its body has a destination. */
export function isEmptied(table: OperatedTable): string {
  const { words } = table;
  const hasNoBody = `${words.text('payload')} = '{}'`;
  return hasDelivery(table) ? `${hasNoBody} AND ${words.jsonField('delivery', 'destination')} IS NULL` : hasNoBody;
}

/** The assignments that empty a row. */
export function emptyRow(table: OperatedTable): string {
  const { words, connection } = table;
  if (!hasDelivery(table)) return "payload = '{}'";
  const parts = [`'{"commitNote":'`, words.jsonField('delivery', 'commitNote'), "'}'"];
  const concatenated = `CONCAT(${parts.join(', ')})`;
  const joined = `(${parts.join(' || ')})`;
  const onlyNote = { postgresql: `${joined}::jsonb`, sqlite: joined, mysql: concatenated, mariadb: concatenated };
  return `payload = '{}', delivery = ${onlyNote[connection.dialect]}`;
}

function hasDelivery({ live }: OperatedTable): boolean {
  return live.columns.some(({ name }) => name === 'delivery');
}
