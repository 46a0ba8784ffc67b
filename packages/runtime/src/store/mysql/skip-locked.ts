// Locks outbox rows with SKIP LOCKED, and has a fallback for servers that lack it, such as MySQL 5.7.

import { hasCode } from '../shared/database-errors.js';

const lock = ' FOR UPDATE SKIP LOCKED';
const syntaxError = /^(?:1064|ER_PARSE_ERROR)$/;

/** False once a server has rejected the clause, as MySQL 5.7 does. A syntax error leaves the transaction as it was. */
let canSkip = true;

/**
 * Runs a SELECT on the outbox that ends in `FOR UPDATE SKIP LOCKED`, and whose first column is the id in hexadecimal digits.
 * Without that clause it finds the rows first and then locks them by key. So it waits for a relay, but not for a producer.
 */
export async function lockRows<Row extends object>(
  statement: string,
  run: (statement: string) => Promise<{ readonly rows: readonly Row[] }>,
): Promise<readonly Row[]> {
  if (canSkip) {
    try {
      return (await run(statement)).rows;
    } catch (error) {
      if (!hasCode(error, syntaxError)) throw error;
      canSkip = false;
    }
  }
  const select = statement.slice(0, -lock.length);
  const { rows } = await run(select);
  if (rows.length === 0) return [];
  const [search = '', order] = select.split(' ORDER BY occurred_at');
  const byKey = search.replace(' AS claimed', '$& FORCE INDEX (PRIMARY)');
  const sorted = order === undefined ? '' : ' ORDER BY occurred_at, id';
  return (await run(`${byKey} AND id IN (${rows.map(toIdLiteral).join(', ')})${sorted} FOR UPDATE`)).rows;
}

function toIdLiteral(row: object): string {
  const [id] = Object.values(row) as (string | Uint8Array)[];
  const text = typeof id === 'string' ? id : Buffer.from(id ?? []).toString();
  return `X'${text.replace(/-/g, '')}'`;
}
