// `node host.cjs <folder of the service's code> [by-hand]` runs handlers when its parent asks.
const { randomUUID } = require('node:crypto');
const { createServer } = require('node:http');
const path = require('node:path');
const { atRate } = require('../held-output/at-rate.cjs');

const { pool, db } = require(path.join(process.argv[2], 'db'));
const handlers = require(path.join(process.argv[2], 'orders'));

const query = (on, text, values) => (db ? on.raw(text.replace(/\$\d/g, '?'), values ?? []) : on.query(text, values));

async function inTransaction(work) {
  if (db) return db.transaction(work);
  const client = await pool.connect();
  await client.query('BEGIN');
  await work(client);
  await client.query('COMMIT');
  client.release();
}

/** The same outbox by hand: the row commits with the write, and the handler waits for its mark. */
async function byHand(name, id, write) {
  const event = { id, eventId: randomUUID() };
  await inTransaction(async (tx) => {
    await write(tx);
    await query(
      tx,
      `INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload, occurred_at, available_at, status)
       VALUES ($1, 'order', $2, $3, $4, now(), now(), 'pending')`,
      [event.eventId, id, name, JSON.stringify(event)],
    );
  });
  await handlers.queue.add(name, event);
  await query(db ?? pool, "UPDATE outbox SET status = 'sent', sent_at = now(), payload = '{}' WHERE id = $1", [event.eventId]);
}

const insert = (id) => (tx) => (db ? tx('items').insert({ id }) : tx.query('INSERT INTO items (id) VALUES ($1)', [id]));
const count = (tx) => (db ? tx('items').where({ id: 'seed' }).increment('amount', 1) : tx.query("UPDATE items SET amount = amount + 1 WHERE id = 'seed'"));
const [place, visit] = [(id) => byHand('placed', id, insert(id)), (id) => byHand('visited', id, count)];
const service = process.argv[3] === 'by-hand' ? { placeOrder: place, payOrder: place, countVisit: visit, countPayment: visit } : handlers;

const commands = {
  async placeOrders({ handler, rate, seconds }) {
    const before = process.cpuUsage();
    const times = await atRate(rate, seconds, () => service[handler](randomUUID()));
    const { user, system } = process.cpuUsage(before);
    return { times, cpuMs: (user + system) / 1000 / times.length };
  },
  /** Resolves to how many updates ten requests at a time make in a second. */
  async updateHotRow({ handler }) {
    const start = performance.now();
    const request = async () => {
      for (let left = 20; left > 0; left -= 1) await service[handler](randomUUID());
    };
    await Promise.all(Array.from({ length: 10 }, request));
    return (200 * 1000) / (performance.now() - start);
  },
  async runLoop({ handler, length }) {
    const start = performance.now();
    await service[handler](randomUUID(), length);
    const ms = performance.now() - start;
    await handlers.queue?.drain();
    return ms;
  },
  /** Resolves to the time of one call after the other. */
  async callInTurn({ handler, count }) {
    const start = performance.now();
    for (let left = count; left > 0; left -= 1) await service[handler](randomUUID());
    return performance.now() - start;
  },
};

createServer().listen(0, '127.0.0.1', () => Promise.resolve(handlers.connect?.()).then(() => process.send('ready')));
process.on('message', async (message) => process.send(await commands[message.name](message)));
process.on('disconnect', () => process.exit());
