import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { listVerdicts, openProject, openShop, serverFiles, uniqueName } from './shop.js';

test('a kill outranks the stated protection, until the code changes', async ({ skip }) => {
  const shop = (await openShop({ orm: 'pg', broker: 'BullMQ', ids: 'UUIDs' })) ?? skip();
  const write = (file, text) => writeFileSync(path.join(shop.cwd, file), text);
  const git = (...args) => execFileSync('git', args, { cwd: shop.cwd, encoding: 'utf8' });
  await shop.rewrite('patched');
  write('requests.mjs', shop.read('requests.mjs').replace(/\[.*\]/, '["patched"]'));
  write('.gitignore', 'node_modules');
  await shop.run(['check', '--update-baseline']);
  for (const args of ['init -q', 'config user.name A', 'config user.email a@example.org', 'add -A', 'commit -qm shop'])
    git(...args.split(' '));
  expect((await shop.run(['check'])).code).toBe(0);

  const { report } = await shop.crash(['--wait', '1'], { OUTBOX_RECOVERY: 'off' });

  expect(listVerdicts(report)).toEqual(['patched: lost']);
  expect(report.notReached.map(({ name }) => name)).toEqual(['plain']);
  const failed = await shop.run(['check']);
  expect(failed.stdout).toContain("A kill has disproved the protection of 'patched'");
  expect(failed.code).toBe(1);
  expect((await shop.run(['status'])).stdout).toMatch(/not protected, as a kill has shown\s+proof: FAILS IN A CRASH/);
  await shop.run(['plan']);
  expect(shop.read('OUTBOX-MIGRATION.md')).toMatch(/a kill has disproved[^]*FAILS IN A CRASH/);
  await shop.run(['rewrite', 'patched', '--commit', '--allow-dirty']);
  expect(git('log', '-1', '--format=%B')).toContain('FAILS IN A CRASH');

  write('src/handlers.js', shop.read('src/handlers.js').replaceAll('quantity: 1', 'quantity: 2'));
  expect((await shop.run(['check'])).code).toBe(0);
});

const queue = uniqueName();
const shared = `const { Queue } = require('bullmq');
const { Pool } = require('pg');
const connection = { url: process.env.BROKER_URL };
const db = new Pool({ connectionString: process.env.DATABASE_URL });
const queue = new Queue('${queue}', { connection });`;
const open = (files) =>
  openProject(files, { engine: 'postgresql', broker: 'redis', packages: ['pg', 'bullmq', 'ioredis'] });

test('a job that is run again recovers its message, unless it has noted that it is done', async ({ skip }) => {
  const shop =
    (await open({
      ...serverFiles(['order']),
      'src/handlers.js': `${shared}
exports.order = async () => {
  const id = crypto.randomUUID();
  await queue.addBulk(['again', 'once'].map((name) => ({ name, data: { id: name + id } })));
};`,
      'src/worker.js': `${shared}
const out = new Queue('${queue}-out', { connection });
new (require('bullmq').Worker)('${queue}', async ({ name, data: { id } }) => {
  const { rowCount } = await db.query('INSERT INTO items (id) VALUES ($1) ON CONFLICT DO NOTHING', [id]);
  if (rowCount === 1 || name === 'again') await out.add(name, { itemId: id });
}, { connection });`,
    })) ?? skip();

  const { report, stdout } = await shop.crash(['--start', 'node src/main.js', '--start', 'node src/worker.js']);

  const verdicts = report.messages.map(({ unit, verdict }) => `${unit.replace(queue, '')} ${verdict}`);
  expect(verdicts.sort(), stdout).toEqual([
    'POST /order cannot-tell',
    'POST /order cannot-tell',
    'job /again doubled',
    'job /once lost',
  ]);
});

test('a script with fixed data needs a reset, and a later request is no recovery', async ({ skip }) => {
  const shop =
    (await open({
      ...serverFiles(['enrol', 'count']),
      'src/handlers.js': `${shared}
exports.enrol = async () => {
  const { rowCount } = await db.query("INSERT INTO items (id) VALUES ('7') ON CONFLICT DO NOTHING");
  if (rowCount === 1) await queue.add('enrolled', { itemId: 7 });
};
exports.count = async () => {
  await db.query("UPDATE items SET amount = amount + 1 WHERE id = '7'");
  await queue.add('counted', { itemId: 7 });
};`,
      'reset.js': `const db = new (require('pg').Pool)({ connectionString: process.env.DATABASE_URL });
db.query('DELETE FROM items').then(() => db.end());`,
    })) ?? skip();

  const without = await shop.crash(['--wait', '1']);
  const withReset = await shop.crash(['--wait', '1', '--reset', 'node reset.js']);

  expect(listVerdicts(without.report)).toEqual(['count: lost', 'enrol: cannot-tell']);
  expect(without.stderr).toMatch(/did not reach 'POST \/enrol.*' again[^]*--reset/);
  expect(listVerdicts(withReset.report)).toEqual(['count: lost', 'enrol: lost']);
});

test("another request's stored message is no recovery, and a write that is rolled back to a savepoint is none", async ({
  skip,
}) => {
  const shop =
    (await open({
      ...serverFiles(['place', 'cancel', 'undo']),
      'src/handlers.js': `${shared}
let itemId;
const store = (client, message) => client.query('INSERT INTO parts VALUES ($1, $2)', [crypto.randomUUID(), JSON.stringify(message)]);
async function transact(work) {
  const client = await db.connect();
  await client.query('BEGIN');
  await work(client);
  await client.query('COMMIT');
  client.release();
}
exports.place = () => transact(async (client) => {
  itemId = crypto.randomUUID();
  await client.query('INSERT INTO items (id) VALUES ($1)', [itemId]);
  await store(client, { itemId, is: 'new' });
});
exports.cancel = async () => {
  await db.query('UPDATE items SET amount = 1 WHERE id = $1', [itemId]);
  await queue.add('changed', { itemId, is: 'off' });
};
exports.undo = () => transact(async (client) => {
  await client.query('SAVEPOINT before');
  await client.query('UPDATE items SET amount = 2 WHERE id = $1', [itemId]);
  await client.query('ROLLBACK TO SAVEPOINT before');
  await store(client, { itemId, is: 'same' });
});
(async function poll() {
  for (const { id, item_id: text } of (await db.query('SELECT * FROM parts')).rows) {
    await queue.add('changed', JSON.parse(text));
    await db.query('DELETE FROM parts WHERE id = $1', [id]);
  }
  setTimeout(poll, 1000);
})();`,
    })) ?? skip();

  const { report, stdout } = await shop.crash();

  expect(listVerdicts(report), stdout).toEqual(expect.arrayContaining(['cancel: lost', 'place: arrives']));
  expect(report.messages.find(({ unit }) => unit === 'POST /undo').tables).toEqual(['parts']);
});
