import { execFileSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { installRuntime } from '../../../scripts/installed-runtime.mjs';
import { outboxify } from '../../cli/in-process.js';
import { repository } from '../../drivers/runtime.js';
import { createDatabase } from '../../drivers/server.js';
import { temporaryProject } from '../../project.js';
import { service } from '../service.js';

// Handlers that fail, pay or emit between their writes do what they did before in a scope that is one transaction, and store what they send.

const [postgres, redis] = await Promise.all([service('postgres'), service('redis')]);

const handlers = `const { EventEmitter2 } = require('eventemitter2');
const { db, queue } = require('./clients');
const bank = require('bank');
const events = new EventEmitter2();
const tell = (id) => queue.add('added', { id });

async function debit(id) {
  await bank.charge(id);
}

events.on('stocked', async function onStocked(id) {
  const [item] = await db('items').where({ id });
  await queue.add('added', { id: item.id });
});

exports.record = async function record(id) {
  try {
    await db('items').insert({ id: 'seed' });
    await tell('seed');
  } catch (error) {
    await db('items').insert({ id });
    await tell(id);
    throw error;
  }
};

exports.count = async function count(id) {
  await db('items').insert({ id });
  if (id !== 'seed') throw new Error('too many');
  await tell(id);
};

exports.pay = async function pay(id) {
  await db('items').insert({ id: id + '-due' });
  // The bank looks the item up.
  await debit(id + '-due');
  await db('items').insert({ id });
  await tell(id);
};

exports.refund = async function refund(id) {
  await db('items').insert({ id: id + '-due' });
  await debit(id + '-due');
  await db('items').insert({ id });
  await tell(id);
};

exports.quote = async function quote(id) {
  await db('items').insert({ id });
  try {
    const price = await bank.price(id);
    await queue.add('added', { id, price });
  } catch (error) {
    console.error(error.message);
  }
};

exports.stock = async function stock(id) {
  await db('items').insert({ id });
  events.emit('stocked', id);
};
`;

const clients = `const knex = require('knex');
const { Queue } = require('bullmq');
exports.db = knex({ client: 'pg', connection: process.env.DATABASE_URL });
exports.queue = new Queue(process.env.QUEUE, { connection: { url: process.env.REDIS_URL } });
`;

const bank = `const { Client } = require('pg');
exports.price = async () => { throw new Error('closed'); };
exports.charge = async (id) => {
  const client = new Client(process.env.DATABASE_URL);
  await client.connect();
  const { rowCount } = await client.query('SELECT 1 FROM items WHERE id = $1', [id]).finally(() => client.end());
  if (rowCount === 0) throw new Error('unknown item');
};
`;

const main = `const { db, queue } = require('./src/clients');
const handlers = require('./src/handlers');
(async () => {
  const errors = [];
  for (const name of Object.keys(handlers)) await handlers[name](name).catch(() => errors.push(name));
  while ((await queue.count()) < 4) await new Promise((resolve) => setTimeout(resolve, 10));
  console.log(JSON.stringify({ errors, sent: (await queue.getJobs()).map(({ data }) => data.id).sort() }));
  await queue.obliterate();
  await Promise.all([queue.close(), db.destroy()]);
})();
`;

test.skipIf(!postgres.available || !redis.available)('rewritten handlers keep what the legacy ones kept', async () => {
  const dependencies = { knex: '3', pg: '8', bullmq: '5', eventemitter2: '6', bank: '1' };
  const cwd = temporaryProject({
    'package.json': JSON.stringify({ name: 'items', dependencies }),
    'src/clients.js': clients,
    'src/handlers.js': handlers,
    'node_modules/bank/index.js': bank,
  });
  const run = async (...args) => JSON.parse((await outboxify([...args, '--format', 'json'], { cwd })).stdout);
  const rewrite = (name, ...answers) =>
    run('rewrite', name, '--to', 'dual-publish', '--write', ...answers.flatMap((answer) => ['--answer', answer]));
  installRuntime(cwd);
  for (const name of ['knex', 'pg', 'bullmq', 'eventemitter2'])
    symlinkSync(path.join(repository, 'node_modules', name), path.join(cwd, 'node_modules', name));
  const outcome = async () => {
    const database = await createDatabase('postgresql', postgres.url);
    try {
      await database.reset();
      const env = {
        DATABASE_URL: database.url,
        REDIS_URL: redis.url,
        QUEUE: path.basename(cwd),
        OUTBOX_CLEAR_SENT: 'off',
      };
      const printed = execFileSync(process.execPath, ['-e', main], { cwd, env, stdio: 'pipe', timeout: 20_000 });
      const items = (await database.rows('items')).map(({ id }) => id).sort();
      const stored = (await database.rows('outbox')).map(({ payload }) => payload.id).sort();
      return { ...JSON.parse(String(printed)), items, stored };
    } finally {
      await database.drop();
    }
  };
  const before = await outcome();
  expect(before).toMatchObject({ errors: ['record', 'count'], sent: ['pay', 'record', 'refund', 'stock'] });
  await run('init');
  await run('migration', 'outbox', '--form', 'captured', '--write');
  const answers = {
    record: ['send:src/handlers.js:record=go-on', 'order:src/handlers.js:record=commit-first'],
    count: ['throw:src/handlers.js:count=keep'],
    pay: ['external:src/handlers.js:pay:debit=commit-before'],
    refund: ['external:src/handlers.js:refund:debit=commit-before'],
    quote: ['external:src/handlers.js:quote:bank.price=inside'],
    stock: ['unawaited:src/handlers.js:stock:events.emit=wait'],
  };
  for (const [name, given] of Object.entries(answers))
    expect(await rewrite(name, 'gap=close', ...given), name).toMatchObject({ outcome: 'written' });
  expect(await outcome()).toEqual({ ...before, stored: before.sent });
});
