// `node host.cjs <folder of the service's code> [by-hand]` runs handlers when its parent asks.
const { randomUUID } = require('node:crypto');
const { createServer } = require('node:http');
const path = require('node:path');
const { atRate } = require('../held-output/at-rate.cjs');

const { pool } = require(path.join(process.argv[2], 'db'));
const { countVisit, placeOrder, queue } = require(path.join(process.argv[2], 'orders'));

/** The same outbox by hand: the row commits with the write, and is marked after the send. */
async function byHand(name, id, write, values) {
  const [client, eventId] = [await pool.connect(), randomUUID()];
  const event = { id, eventId };
  await client.query('BEGIN');
  await client.query(write, values);
  await client.query(
    `INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload, occurred_at, available_at, status)
     VALUES ($1, 'order', $2, $3, $4, now(), now(), 'pending')`,
    [eventId, id, name, JSON.stringify(event)],
  );
  await client.query('COMMIT');
  client.release();
  await queue.add(name, event);
  void pool.query("UPDATE outbox SET status = 'sent', sent_at = now() WHERE id = $1", [eventId]);
}

const [place, visit] =
  process.argv[3] === 'by-hand'
    ? [
        (id) => byHand('placed', id, 'INSERT INTO items (id) VALUES ($1)', [id]),
        (id) => byHand('visited', id, "UPDATE items SET amount = amount + 1 WHERE id = 'seed'"),
      ]
    : [placeOrder, countVisit];

const commands = {
  async placeOrders({ rate, seconds }) {
    const before = process.cpuUsage();
    const times = await atRate(rate, seconds, () => place(randomUUID()));
    const { user, system } = process.cpuUsage(before);
    return { times, cpuMs: (user + system) / 1000 / times.length };
  },
  /** Resolves to how many updates ten requests at a time make in a second. */
  async updateHotRow() {
    const start = performance.now();
    const request = async () => {
      for (let left = 20; left > 0; left -= 1) await visit(randomUUID());
    };
    await Promise.all(Array.from({ length: 10 }, request));
    return (200 * 1000) / (performance.now() - start);
  },
};

createServer().listen(0, '127.0.0.1', () => process.send('ready'));
process.on('message', async (message) => process.send(await commands[message.name](message)));
process.on('disconnect', () => process.exit());
