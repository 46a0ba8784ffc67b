// What became of the orders, counted in the database: the orders that are there are the truth, whoever was killed.
import { withConnection } from '../../dist/src/check/schema/connection.js';

export const consumers = ['billing', 'mail'];

const counts = {
  orders: 'SELECT count(*) AS n FROM orders',
  effects: 'SELECT count(*) AS n FROM (SELECT DISTINCT consumer, order_id FROM effects) AS distinct_effects',
  /** Orders whose event had no effect at some consumer. */
  lost: `SELECT count(DISTINCT orders.id) AS n FROM orders CROSS JOIN (${consumers.map((name) => `SELECT '${name}' AS consumer`).join(' UNION ALL ')}) AS consumers
    WHERE NOT EXISTS (SELECT 1 FROM effects WHERE effects.order_id = orders.id AND effects.consumer = consumers.consumer)`,
  twice: 'SELECT count(*) - count(DISTINCT consumer, order_id) AS n FROM effects',
  /** An effect of an order that does not exist. */
  phantom: 'SELECT count(*) AS n FROM effects LEFT JOIN orders ON orders.id = effects.order_id WHERE orders.id IS NULL',
  waiting: "SELECT count(*) AS n FROM outbox WHERE status <> 'sent'",
  sent: "SELECT count(*) AS n FROM outbox WHERE status = 'sent'",
  copies: 'SELECT coalesce(sum(duplicates), 0) AS n FROM inbox',
};

export async function count(url, ...names) {
  return withConnection(url, async (connection) => {
    const found = {};
    for (const name of names) {
      const statement = connection.dialect === 'postgresql' ? counts[name].replace('DISTINCT consumer, order_id)', 'DISTINCT (consumer, order_id))') : counts[name];
      found[name] = Number((await connection.query(statement))[0].n);
    }
    return found;
  });
}
