// `node host.cjs <folder of the service's code> [by-hand]` serves two pages, and places orders when its parent asks.
const { createHook } = require('node:async_hooks');
const { randomUUID } = require('node:crypto');
const { createServer } = require('node:http');
const path = require('node:path');
const { atRate } = require('./at-rate.cjs');

const { pool } = require(path.join(process.argv[2], 'db'));
const { placeOrder, queue } = require(path.join(process.argv[2], 'orders'));

/** The same outbox by hand: the row commits with the write, and is marked after the send. */
async function placeByHand(id) {
  const [client, eventId] = [await pool.connect(), randomUUID()];
  await client.query('BEGIN');
  await client.query('INSERT INTO items (id) VALUES ($1)', [id]);
  const { rowCount } = await client.query('SELECT id FROM parts WHERE id = $1', [id]);
  const event = { id, parts: rowCount, eventId };
  await client.query(
    `INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload, occurred_at, available_at, status)
     VALUES ($1, 'order', $2, 'placed', $3, now(), now(), 'pending')`,
    [eventId, id, JSON.stringify(event)],
  );
  await client.query('COMMIT');
  client.release();
  await queue.add('placed', event);
  void pool.query("UPDATE outbox SET status = 'sent', sent_at = now() WHERE id = $1", [eventId]);
}

const place = () => (process.argv[3] === 'by-hand' ? placeByHand : placeOrder)(randomUUID());

const commands = {
  async placeOrders({ rate, seconds }) {
    const before = process.cpuUsage();
    const times = await atRate(rate, seconds, place);
    const { user, system } = process.cpuUsage(before);
    return { times, cpuMs: (user + system) / 1000 / times.length };
  },
  async countResources() {
    let count = 0;
    const hook = createHook({ init: () => (count += 1) }).enable();
    for (let left = 100; left > 0; left -= 1) await place();
    hook.disable();
    return Math.round(count / 100);
  },
};

const server = createServer(async ({ url }, response) => {
  const table = url === '/written' ? 'items' : 'parts';
  for (let id = 0; id < 5; id += 1) await pool.query(`SELECT id FROM ${table} WHERE id = $1`, [id]);
  response.end();
}).listen(0, '127.0.0.1', () => process.send(server.address().port));
process.on('message', async (message) => process.send(await commands[message.name](message)));
process.on('disconnect', () => process.exit());
