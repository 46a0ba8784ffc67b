// Runs the handlers that 0.11.0 wrote in the explicit form on today's runtime, beside the rows that it left.
import { execFileSync, spawn } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { Queue } from 'bullmq';
import { expect, it, onTestFinished } from 'vitest';
import { tarball } from '../../cli/tarball.js';
import { runOk } from '../../command-line.js';
import { copyProject, eleventhCopyRelease, eleventhPackageRelease, restoreDatabase } from '../../release/fixture.js';
import { query } from '../../query.js';
import { copyPackedRuntime } from '../outbox-code/packed-runtime.js';
import { freshDatabase, ownBroker, service } from '../service.js';

const [database, redis] = await Promise.all([freshDatabase(), service('redis')]);

const calls = [
  "await require('./src/place').placeOrder(5);",
  "await require('./src/import').importOrders(6);",
  "await require('./src/fill').fillOrder(8);",
];
const jobs = ['filled 8', 'imported 3', 'imported 4', 'imported 6', 'imported 7', 'placed 5'];

it.skipIf(!database.available || !redis.available).each([
  { kind: 'package', release: eleventhPackageRelease, byHand: [], offered: [] },
  {
    kind: 'copy',
    release: eleventhCopyRelease,
    byHand: [9, 10].map((id) => `await require('./src/offer').offerOrder(${id}, ${id === 10});`),
    offered: ['offered 10'],
  },
])(
  'with the $kind updated, each order commits with its row and gets one job',
  async ({ kind, release, byHand, offered }) => {
    const root = copyProject({ release });
    if (kind === 'package') await copyPackedRuntime(root);
    await runOk(root, ['update', '--write']);
    const installed = path.join(root, 'node_modules/@outboxify/runtime');
    mkdirSync(installed, { recursive: true });
    if (kind === 'package')
      execFileSync('tar', ['-xzf', tarball, '--strip-components=1', '-C', installed], { cwd: root });
    for (const name of ['bullmq', 'ioredis', 'knex', 'pg'])
      symlinkSync(path.resolve('node_modules', name), path.join(root, 'node_modules', name), 'junction');
    const broker = await ownBroker('redis');
    const queue = new Queue('orders', { connection: { url: broker.url } });
    onTestFinished(() => queue.close().then(() => broker.remove()));
    await restoreDatabase(database.url, release);
    await query(
      database.url,
      `UPDATE outbox SET delivery = jsonb_set(delivery, '{server,address}', '"${new URL(broker.url).host}"');
     ALTER TABLE orders ADD tx bigint; ALTER TABLE orders ALTER tx SET DEFAULT txid_current();
     ALTER TABLE outbox ADD tx bigint; ALTER TABLE outbox ALTER tx SET DEFAULT txid_current()`,
    );
    const script = `require('http').createServer().listen(0, '127.0.0.1', async () => { ${[...calls, ...byHand].join(' ')} });`;
    const env = { DATABASE_URL: database.url, REDIS_URL: broker.url, OUTBOX_CLEAR_SENT: 'off' };
    const child = spawn(process.execPath, ['-e', script], { cwd: root, env, stdio: 'inherit' });
    onTestFinished(() => void child.kill('SIGKILL'));

    const expected = [...jobs, ...offered].sort();
    const listJobs = async () => (await queue.getWaiting()).map(({ name, data }) => `${name} ${data.id}`).sort();
    await expect.poll(listJobs, { timeout: 60_000 }).toEqual(expected);
    const unmatched = `SELECT orders.id, payload FROM orders
    FULL JOIN outbox ON orders.id = (payload ->> 'id')::int AND coalesce(orders.tx, 0) = coalesce(outbox.tx, 0)
    WHERE orders.id IS NULL OR payload IS NULL`;
    expect(await query(database.url, unmatched)).toEqual([]);
  },
);
