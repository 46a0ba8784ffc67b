import { spawn, spawnSync } from 'node:child_process';
import { randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { outboxify } from '../../cli/in-process.js';
import { temporaryProject } from '../../project.js';
import { linkPackages } from '../../tools/link.js';
import { service } from '../service.js';

const mongodb = await service('mongodb');

const files = {
  'package.json': JSON.stringify({
    name: 'orders',
    dependencies: { '@shop/events': '^1', bullmq: '^5', mongodb: '^6', typeorm: '^0.3.20' },
  }),
  'src/db.js': `const { DataSource, EntitySchema } = require('typeorm');

const Order = new EntitySchema({
  name: 'Order',
  columns: { _id: { type: String, primary: true, objectId: true }, number: { type: Number }, bills: { type: Number } },
});
const db = new DataSource({ type: 'mongodb', url: process.env.DATABASE_URL, entities: [Order] });

module.exports = { db, Order };
`,
  'src/orders.js': `const { publishEvent } = require('@shop/events');
const { Worker } = require('bullmq');
const { db, Order } = require('./db');

const orders = db.getMongoRepository(Order);

async function place(number) {
  await orders.save({ number, bills: 0 });
  const [found, count] = await orders.findAndCountBy({ number });
  await publishEvent({ text: found[0].number + '/' + count });
}

async function cancel(number) {
  await db.transaction((manager) => manager.delete(Order, { number }));
  await publishEvent({ text: 'cancelled' });
}

async function bill(job) {
  await orders.updateOne({ number: job.data.number }, { $inc: { bills: 1 } });
}

const worker = new Worker('bills', bill);

module.exports = { place, cancel, worker };
`,
  'src/node_modules/bullmq/index.js': 'exports.Worker = class { constructor(_, run) { this.run = run; } };',
  'src/node_modules/@shop/events/index.js':
    "exports.publishEvent = async ({ text }) => require('node:fs').appendFileSync('sent', text + ' ');",
};

describe.skipIf(!mongodb.available)('a service that reaches MongoDB through TypeORM', { timeout: 300_000 }, () => {
  const cwd = temporaryProject(files);
  const env = { DATABASE_URL: '', OUTBOX_CLEAR_SENT: 'off', NODE_PATH: path.join(cwd, 'node_modules') };
  let client;
  const run = async (line: string, code = 0) => {
    const result = await outboxify([...line.split(' '), '--format', 'json'], { cwd, env });
    expect(result.code, `${line}\n${result.stdout}${result.stderr}`).toBe(code);
    return JSON.parse(result.stdout);
  };
  const inService = (code: string): string => {
    const main = `const { db } = require('./src/db'); const { place, worker } = require('./src/orders');
      db.initialize().then(async () => { ${code}; await db.destroy(); });`;
    const { status, stderr } = spawnSync(process.execPath, ['--no-warnings', '-e', main], {
      cwd,
      env,
      encoding: 'utf8',
      timeout: 120_000,
    });
    return status === 0 ? '' : `failed: ${stderr}`;
  };
  const sent = (): string => readFileSync(path.join(cwd, 'sent'), 'utf8');
  const orders = (): Promise<unknown> => client.db().collection('order').find().toArray();

  beforeAll(async () => {
    const url = new URL(mongodb.url);
    url.pathname = `/orders_${randomBytes(4).toString('hex')}`;
    env.DATABASE_URL = url.href;
    linkPackages(cwd, 'mongodb-6', ['typeorm']);
    client = new (createRequire(path.join(cwd, 'package.json'))('mongodb').MongoClient)(url.href);
    for (const line of ['init', 'migration outbox --write', 'migration inbox --write']) await run(line);
    const create = `const database = db.mongoManager.mongoQueryRunner.databaseConnection.db();
      await require('./src/outbox/create-outbox').createOutbox(database);
      await require('./src/outbox/create-inbox').createInbox(database)`;
    expect(inService(create)).toBe('');
  }, 300_000);
  afterAll(async () => {
    await client.db().dropDatabase();
    await client.close();
  });

  it('keeps a write whose event cannot be stored, and the relay sends the stored one', async () => {
    const { questions } = await run('rewrite place --to dual-publish', 1);
    const answers = questions.map(({ id, choices }) => `--answer ${id}=${choices[0].value}`);
    await run(`rewrite place --to dual-publish --write ${answers.join(' ')}`);
    expect(inService('await place(1)')).toBe('');
    await client.db().command({ collMod: 'outbox', validator: { status: 'never' } });
    expect(inService('await place(2)')).toBe('');
    await client.db().command({ collMod: 'outbox', validator: {} });
    expect([await orders(), sent()]).toMatchObject([[{ number: 1 }, { number: 2 }], '1/1 2/1 ']);

    // The send has closed its row, which leaves the relay nothing to do.
    const reopened = await client
      .db()
      .collection('outbox')
      .updateMany({ status: 'sent' }, { $set: { status: 'pending', last_error: null } });
    expect(reopened.modifiedCount).toBe(1);
    await run('relay --write');
    const relay = spawn(process.execPath, ['src/outbox/relay/main.js'], {
      cwd,
      env: { ...env, OUTBOX_CUT_OVER_AT: '2020-01-01T00:00:00Z', OUTBOX_MONITORING_PORT: '0' },
      stdio: 'ignore',
    });
    try {
      await vi.waitFor(() => expect(sent()).toBe('1/1 2/1 1/1 '), { timeout: 60_000 });
    } finally {
      relay.kill();
      if (relay.exitCode === null) await once(relay, 'exit');
    }
  });

  it('handles copies of a job once', async () => {
    await run('inbox bill --write');
    const job = JSON.stringify({
      queueName: 'bills',
      id: '1',
      timestamp: 1,
      opts: {},
      data: { number: 1, eventId: randomUUID() },
    });
    expect(inService(`await Promise.all([1, 2, 3].map(() => worker.run(${job})))`)).toBe('');
    expect(await orders()).toMatchObject([
      { number: 1, bills: 1 },
      { number: 2, bills: 0 },
    ]);
  });

  it("cannot close the gap after TypeORM's own transaction, which is none", async () => {
    expect((await run('rewrite cancel --to dual-publish', 1)).questions).toMatchObject([
      { id: 'gap:src/orders.js:cancel' },
    ]);
    expect((await run('rewrite cancel --to dual-publish --answer gap=close', 1)).reasons).toContainEqual(
      expect.objectContaining({ code: 'database-unsupported' }),
    );
  });
});
