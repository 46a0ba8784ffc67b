#!/usr/bin/env node
// How much longer a transaction takes that stores an event beside the one row it writes, side by side in one run with one that
// runs an empty statement there, below which nothing can get, and one that inserts one more row of the business:
//   npm run build && node bench/store.mjs [transactions] [at once]
// A commit waits for the disk, as in production: the servers are its own.
import { randomUUID } from 'node:crypto';
import { createRequire } from 'node:module';
import path from 'node:path';
import { buildCode } from './faults/code.mjs';
import { createServers } from './faults/servers.mjs';

const [transactions, atOnce] = [Number(process.argv[2] ?? 2_000), Number(process.argv[3] ?? 1)];
const rounds = 5;
const require = createRequire(import.meta.url);
const servers = createServers({}, { postgresql: { fsync: 'on', synchronous_commit: 'on' } });
const code = buildCode();
const median = (values) => values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)];

async function measure(dialect) {
  const database = await servers.createDatabase(dialect, `store_${process.pid}`);
  const folder = code.folder(dialect, 'rabbitmq');
  require(path.join(folder, 'runtime-settings.js'));
  const generated = (name) => require(path.join(folder, 'node_modules/@outboxify/runtime/dist', name));
  const [{ inTransaction, run }, { store }, { integrationEvent }] = ['database', 'store', 'integration-event'].map(generated);
  const pool = await openPool(database.url);
  if (dialect === 'mariadb') await inTransaction(pool, (transaction) => run(transaction, 'SET GLOBAL innodb_flush_log_at_trx_commit = 1'));
  let order = 0;
  const additions = {
    'one insert': () => undefined,
    'and an empty statement': (transaction) => run(transaction, 'SELECT 1'),
    'and another insert': (transaction, id) => run(transaction, `INSERT INTO effects (consumer, order_id) VALUES ('mail', ${id})`),
    'and an event': (transaction, id) => store(transaction, integrationEvent({ order: id, customer: randomUUID(), note: 'x'.repeat(200) }), { type: 'order.placed', aggregateType: 'Order', aggregateId: id }),
  };
  const place = (add) => inTransaction(pool, async (transaction) => {
    order += 1;
    const id = order;
    await run(transaction, `INSERT INTO orders (id) VALUES (${id})`);
    await add(transaction, id);
  });
  const time = async (add) => {
    const startedAt = performance.now();
    await Promise.all(Array.from({ length: atOnce }, async () => { for (let count = 0; count < transactions / atOnce; count += 1) await place(add); }));
    return (performance.now() - startedAt) / transactions;
  };
  const times = Object.entries(additions).map(([name, add]) => ({ name, add, ms: [] }));
  for (const { add } of times) await time(add); // warms up
  for (let round = 0; round < rounds; round += 1) {
    for (const { add, ms } of times) ms.push(await time(add));
  }
  await pool.end();
  await database.drop();
  return times.map(({ name, ms }) => ({ name, ms: median(ms) }));
}

async function openPool(url) {
  process.env.DATABASE_URL = url;
  return (await import(`./faults/pool.mjs?${new URL(url).protocol}`)).openPool(atOnce);
}

try {
  for (const [dialect, title] of [['postgresql', 'PostgreSQL'], ['mariadb', 'MariaDB']]) {
    const times = await measure(dialect);
    for (const { name, ms } of times) console.log(`${title.padEnd(12)} ${name.padEnd(24)} ${ms.toFixed(3)} ms ${(ms / times[0].ms).toFixed(2)}`);
  }
} finally {
  code.remove();
  await servers.end();
}
