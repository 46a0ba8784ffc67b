import { execFile, spawn } from 'node:child_process';
import { randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { installRuntime } from '../../../scripts/installed-runtime.mjs';
import { outboxify } from '../../cli/in-process.js';
import { temporaryProject } from '../../project.js';
import { linkPackages } from '../../tools/link.js';
import { repetitions, withoutRerun } from '../../repetitions.js';
import { service } from '../service.js';

const mongodb = await service('mongodb');
const mongoose5 = await service('mongoose-5');
const ago = (days: number): Date => new Date(Date.now() - days * 86_400_000);

describe.skipIf(!mongodb.available).each(mongoose5.available ? [...withoutRerun('8'), ...repetitions('5.13')] : ['8'])(
  'a JavaScript service on Mongoose %s that publishes through a package',
  { timeout: 400_000 },
  (version) => {
    const cwd = temporaryProject({
      'package.json': JSON.stringify({
        name: 'orders',
        dependencies: { '@shop/events': '^1', mongoose: `^${version}` },
      }),
      'src/orders.js': `const mongoose = require('mongoose');
const { publishEvent } = require('@shop/events');

const Order = mongoose.model('Order', new mongoose.Schema({ number: Number }));

async function place(number) {
  await Order.create({ number });
  await publishEvent({ number });
}

module.exports = { place, Order };
`,
      'src/node_modules/@shop/events/index.js':
        "exports.publishEvent = async (event) => require('node:fs').appendFileSync('sent', event.number + ' ');",
      'test/orders.test.js':
        "const { place } = require('../src/orders');\nit('announces', async () => {\n  await place(1);\n  expect(publishEvent).toHaveBeenCalled();\n});\n",
    });
    const env = { DATABASE_URL: '', OUTBOX_CLEAR_SENT: 'off' };
    let client;
    let database;
    const run = async (line: string, code = 0) => {
      const result = await outboxify([...line.split(' '), '--format', 'json'], { cwd, env });
      expect(result.code, `${line}\n${result.stdout}${result.stderr}`).toBe(code);
      return JSON.parse(result.stdout);
    };
    const inService = async (code: string): Promise<string> => {
      const main = `const mongoose = require('mongoose'); const { place, Order } = require('./src/orders');
      mongoose.connect(process.env.DATABASE_URL).then(async () => { await Order.init(); ${code}; await mongoose.disconnect(); });`;
      return (await promisify(execFile)(process.execPath, ['-e', main], { cwd, env })).stdout;
    };
    const rules = async (code: number) =>
      (await run('check --db', code)).problems.filter(({ subject }) => subject !== 'code');

    beforeAll(async () => {
      const url = new URL(mongodb.url);
      url.pathname = `/orders_${randomBytes(4).toString('hex')}`;
      env.DATABASE_URL = url.href;
      if (version === '8') linkPackages(cwd, 'mongodb-6');
      else symlinkSync(mongoose5.url, path.join(cwd, 'node_modules'), 'junction');
      installRuntime(path.join(cwd, 'src'));
      client = new (createRequire(path.join(cwd, 'package.json'))('mongodb').MongoClient)(url.href);
      await client.connect();
      database = client.db();
    });
    afterAll(async () => {
      await database.dropDatabase();
      await client.close();
    });

    test('reaches outbox-only without --force', async () => {
      await run('init');
      for (const role of ['outbox', 'inbox']) await run(`migration ${role} --write`);
      expect(await rules(1)).toMatchObject([{ rule: 'table-missing' }, { rule: 'table-missing' }]);
      await inService(`await require('./src/outbox/create-outbox').createOutbox(mongoose.connection);
      await require('./src/outbox/create-inbox').createInbox(mongoose.connection)`);
      const { questions } = await run('rewrite place --to dual-publish', 1);
      await run(`rewrite place --to dual-publish --write ${questions.map(({ id }) => `--answer ${id}=yes`).join(' ')}`);
      await inService('await place(1)');
      const closed = await run('rewrite place --to outbox-only --write', 1);
      expect(closed.reasons.map(({ code }) => code)).toEqual(['no-relay', 'gate-not-met']);

      // A row from before recovery is still pending.
      const old = { status: 'pending', sent_at: null, last_error: 'legacy publish: sent' };
      await database.collection('outbox').updateMany({}, { $set: old });
      const { instant, rows } = await run('ops cut-over --write');
      expect(rows).toBe(1);
      await run('relay --repeat --force test --with leader --write');
      const sent = (): string => readFileSync(path.join(cwd, 'sent'), 'utf8');
      const relay = spawn(process.execPath, ['src/outbox/relay/main.js'], {
        cwd,
        env: { ...env, OUTBOX_CUT_OVER_AT: instant, OUTBOX_MONITORING_PORT: '0', OUTBOX_LEADER: 'on' },
        stdio: 'ignore',
      });
      try {
        await inService('await place(2)');
        await vi.waitFor(() => expect(sent()).toBe('1 2 2 '), { timeout: 60_000 });
        const { services, handlers } = await run('status --record');
        expect(services[0]).toMatchObject({
          outbox: { migration: 'src/outbox/create-outbox.js' },
          figures: { outbox: { pending: { count: 0 }, sent: { count: 2 }, cutOver: { count: 1 } } },
        });
        expect(handlers[0].gates.filter(({ met }) => !met)).toEqual([]);
        expect((await outboxify(['plan'], { cwd })).code).toBe(0);
        expect(readFileSync(path.join(cwd, 'OUTBOX-MIGRATION.md'), 'utf8')).toMatch(
          /\[x\] outbox table[^]*\[x\] relay stable/,
        );
        await run('rewrite place --to outbox-only --write');
        const stored = await inService(`await place(3);
        console.log(JSON.stringify(await require('./src/node_modules/@outboxify/runtime/dist/stored-events').storedEvents(mongoose.connection)))`);
        expect(JSON.parse(stored).map(({ payload }) => JSON.stringify(payload).match(/"number":(\d)/)?.[1])).toEqual([
          '1',
          '2',
          '3',
        ]);
        await vi.waitFor(() => expect(sent()).toBe('1 2 2 3 '), { timeout: 60_000 });
      } finally {
        relay.kill();
        if (relay.exitCode === null) await once(relay, 'exit');
      }
      expect((await run('status')).handlers).toMatchObject([{ stage: 'outbox-only' }]);
      await run(`ops cut-over --before ${new Date().toISOString()}`, 2);
    });

    test('ops lists, shows, retries, compares and purges documents', async () => {
      const [failed, old, fresh] = [randomUUID(), randomUUID(), randomUUID()];
      const document = (_id: string, status: string, days: number) => ({
        _id,
        status,
        aggregate_type: 'Order',
        aggregate_id: '7',
        message_type: 'order.paid',
        payload: '{"n":1}',
        occurred_at: ago(days),
        available_at: ago(days),
        sent_at: status === 'sent' ? ago(days) : null,
        attempts: status === 'sent' ? 0 : 10,
        last_error: status === 'sent' ? null : 'refused',
      });
      await database
        .collection('outbox')
        .insertMany([document(failed, 'failed', 12), document(old, 'sent', 12), document(fresh, 'sent', 1)]);
      await database.collection('inbox').insertMany([
        { event_id: old, consumer: 'mail', processed_at: ago(400), duplicates: 0, last_duplicate_at: null },
        { event_id: fresh, consumer: 'mail', processed_at: ago(400), duplicates: 1, last_duplicate_at: ago(1) },
      ]);
      expect(await run('ops lag')).toMatchObject({
        outbox: { types: [{ type: 'order.paid', pending: 0, failed: 1 }] },
        inbox: { consumers: [{ consumer: 'mail', messages: 2, duplicates: 1 }] },
        lag: { medianSeconds: expect.any(Number), rows: expect.toSatisfy((rows: number) => rows >= 2) },
        growth: { rowsInLastDay: expect.any(Number), oldestSentSeconds: expect.closeTo(12 * 86_400, -3) },
        duplicates: { count: 1 },
      });
      expect((await run('ops failed')).messages).toMatchObject([{ id: failed, attempts: 10, lastError: 'refused' }]);
      expect(await run(`ops show ${fresh}`)).toMatchObject({
        outbox: { payload: { n: 1 } },
        inbox: [{ duplicates: 1 }],
      });
      expect((await run('ops parity --type order.paid')).types).toMatchObject([
        { stored: 1, consumers: [{ twice: 1 }] },
      ]);
      const note = 'legacy publish: not confirmed';
      await database.collection('outbox').updateOne({ _id: failed }, { $set: { last_error: `${note}; refused` } });
      expect(await run(`ops retry ${failed} ${old} --write`, 1)).toMatchObject({ rows: 1, unknownIds: [old] });
      const forRelay = {
        ...(await database.collection('outbox').findOne({ _id: failed })),
        _id: randomUUID(),
        last_error: null,
      };
      await database.collection('outbox').insertOne(forRelay);
      expect(await run(`ops retry ${forRelay._id} ${failed} --to-recovery --write`, 1)).toMatchObject({ rows: 1 });
      const handed = { _id: forRelay._id, last_error: `${note}; retried` };
      expect(await database.collection('outbox').deleteOne(handed)).toMatchObject({ deletedCount: 1 });
      const emptied = { ...forRelay, status: 'failed', payload: '{}', delivery: '{"commitNote":{}}' };
      await database.collection('outbox').insertOne(emptied);
      expect(await run(`ops retry ${emptied._id} --write`, 1)).toMatchObject({ rows: 0, emptied: 1 });
      await database.collection('outbox').deleteOne({ _id: emptied._id });
      for (const write of ['', ' --write']) {
        expect((await run(`ops purge --days 10${write}`)).rows).toBe(1);
        expect((await run(`ops purge --table inbox --message-days 7 --retry-days 7 --days 200${write}`)).rows).toBe(1);
      }
      const left = await database
        .collection('outbox')
        .find({ message_type: 'order.paid' })
        .sort({ occurred_at: 1 })
        .toArray();
      expect(left).toMatchObject([
        { _id: failed, status: 'pending', attempts: 0, last_error: `${note}; retried` },
        { _id: fresh },
      ]);
      expect(await database.collection('inbox').distinct('event_id')).toEqual([fresh]);
    });

    test('check --db finds wrong indexes', async () => {
      expect(await rules(0)).toEqual([]);
      for (const name of ['outbox', 'inbox']) {
        await database.collection(name).deleteMany({});
        await database.collection(name).dropIndexes();
      }
      await database.collection('outbox').createIndex({ occurred_at: 1 }, { expireAfterSeconds: 60 });
      await database.collection('outbox').createIndex({ aggregate_id: 1 }, { unique: true });
      await database.collection('inbox').createIndex({ event_id: 1 }, { unique: true });
      const problems = await rules(1);
      expect(problems.map(({ rule }) => rule).sort()).toEqual([
        'inbox-unique',
        'inbox-unique-too-strict',
        'outbox-expires-unsent',
        'outbox-index',
        'outbox-unique-too-strict',
      ]);
      const shell = { getCollection: (name: string) => database.collection(name) };
      for (const { fix } of problems) await new Function('db', `return ${fix}`)(shell);
      expect(await rules(0)).toEqual([]);
    });

    test.each([
      ['mongodb://user:s3cret@127.0.0.1:1/orders?serverSelectionTimeoutMS=200', 'cannot be reached'],
      ['mongodb://user:s3cret@/orders', 'no connection string'],
    ])('says what is wrong with %s, without the password', async (url, text) => {
      const { code, stdout, stderr } = await outboxify(['ops', 'lag', '--db', url], { cwd });
      expect([code, stdout + stderr]).toEqual([2, expect.stringContaining(text)]);
      expect(stdout + stderr).not.toContain('s3cret');
    });
  },
);
