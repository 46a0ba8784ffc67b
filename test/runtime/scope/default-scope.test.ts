import { randomUUID } from 'node:crypto';
import { mkdtempSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { lastValueFrom, of, throwError } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { amqpBus } from '../../../packages/runtime/src/brokers/amqp/amqplib-bus.js';
import { sqsV2Bus } from '../../../packages/runtime/src/brokers/aws/sdk-v2-bus.js';
import { bullmqBus } from '../../../packages/runtime/src/brokers/bull/bullmq-bus.js';
import { nestBus } from '../../../packages/runtime/src/brokers/nest/bus.js';
import { asOtherProcess } from '../../drivers/other-process.js';
import { compareCalls } from '../../../src/prove/compare.js';
import { readTrace } from '../../../src/prove/read-trace.js';
import { crashFile } from '../../../src/prove/record.js';
import { countOf } from '../../drivers/join-table.js';
import { failure, ignore, useJoinedPool } from '../../drivers/joined-kit.js';
import { service } from '../../services/service.js';

const postgres = await service('postgres');
const events = ['bullmq', 'amqp', 'nest', 'sqs'].map((transport) => ({
  type: transport,
  transport,
  destinations: ['items'],
}));
const nothing = { items: [], stored: [], sent: [] };
const all = (...ids) => ({ items: ids, stored: ids, sent: ids });

describe.skipIf(!postgres.available)('a default scope', { timeout: 60_000 }, () => {
  const kit = useJoinedPool({ orm: 'pg', engine: 'postgresql', url: postgres.url }, ({ runtime, database }) => {
    const db = runtime.join(new (runtime.load('pg').Pool)({ connectionString: database.url, max: 3 }));
    return { db, close: () => db.end() };
  });
  let failing, errors;
  const deliver = (id) => {
    if (id === failing) throw failure;
    kit.sent.push(id);
    return { id: `job ${id}` };
  };
  const queue = { name: 'items', add: (_, { id }) => Promise.resolve(id).then(deliver) };
  const channel = {
    sendToQueue(_, content, __, callback) {
      const { id } = JSON.parse(content);
      if (callback === undefined) return deliver(id);
      queue.add('', { id }).then((job) => callback(null, job), callback);
    },
  };
  const scope = (work, options = {}) => kit.scope(work, { events, quiet: true, idleMs: Infinity, ...options });
  const insert = (id, db = kit.db) => db.query('INSERT INTO items (id) VALUES ($1)', [id]);
  const add = (id, client = queue) => kit.runtime.capture(bullmqBus, client).add('added', { id });
  const place = (id) => insert(id).then(() => add(id));
  const toQueue = (id, ...callback) =>
    kit.runtime.capture(amqpBus, channel).sendToQueue('items', Buffer.from(JSON.stringify({ id })), {}, ...callback);
  const inTransaction = async (begin, work) => {
    const client = await kit.db.connect();
    try {
      await client.query(begin);
      await work(client);
      return await client.query('COMMIT');
    } catch (error) {
      await client.query('ROLLBACK');
      throw error;
    } finally {
      client.release();
    }
  };
  const openPool = (options) => {
    const db = kit.runtime.join(new (kit.runtime.load('pg').Pool)({ connectionString: kit.database.url, ...options }));
    onTestFinished(() => db.end());
    return db;
  };
  const whileLocked = async (table, work) => {
    const other = new (kit.runtime.load('pg').Client)({ connectionString: kit.database.url });
    // It stands for another process.
    await asOtherProcess(() => other.connect().then(() => other.query(`BEGIN; LOCK ${table}`)));
    await work().finally(() => other.end());
  };
  beforeEach(() => {
    failing = null;
    kit.runtime.limits.patienceMs = 30_000;
    errors = vi.spyOn(console, 'error').mockImplementation(ignore);
  });
  afterEach(() => void Object.assign(process.env, { OUTBOX_SCOPES: '', OUTBOX_TRACE: '' }));

  describe('sends in place', () => {
    const observe = (id) => (id === failing ? throwError(() => failure) : of(deliver(id)));
    const request = (input) => ({ promise: () => queue.add('', JSON.parse(input.MessageBody)) });
    const clients = {
      promise: (id) => add(id),
      callback: (id) =>
        new Promise((resolve, reject) => toQueue(id, (error, job) => (error ? reject(error) : resolve(job)))),
      observable: (id) =>
        lastValueFrom(kit.runtime.capture(nestBus, { emit: (_, data) => observe(data.id) }).emit('items', { id })),
      request: (id) =>
        kit.runtime
          .capture(sqsV2Bus, { sendMessage: request })
          .sendMessage({ QueueUrl: 'items', MessageBody: JSON.stringify({ id }) })
          .promise(),
      block: (id) =>
        kit.runtime.captureCall(bullmqBus, { client: queue, method: 'add', args: ['added', { id }] }, (...args) =>
          queue.add(...args),
        ),
    };

    it.each(Object.entries(clients))('and passes on the result and the error of a %s', async (_, send) => {
      failing = 'x';
      expect(await scope(() => insert('a').then(() => send('a')))).toEqual({ id: 'job a' });
      const caught = (error) => kit.state().then((state) => [error, state]);
      expect(await scope(() => send('x').catch(caught), { withdraw: true })).toEqual([failure, all('a')]);
      await scope(() => send('b'), { stage: 'outbox-only' });
      expect(await kit.state()).toEqual({ ...all('a'), stored: ['a', 'b'] });
    });

    it.each(Object.entries(clients))('or first, and still withdraws the row of a failed %s', async (_, send) => {
      const options = { holds: 'none', sendFirst: true, withdraw: true };
      failing = 'x';
      expect(await scope(() => insert('a').then(() => send('a')), options)).toEqual({ id: 'job a' });
      const caught = (error) => kit.state().then((state) => [error, state]);
      expect(await scope(() => send('x').catch(caught), options)).toEqual([failure, all('a')]);
    });

    it('stores synchronous sends together, and makes them before the next query', async () => {
      const work = async () => {
        await insert('a');
        expect(toQueue('a')).toBe(true);
        await Promise.resolve();
        toQueue('b');
      };
      await scope(work, { stage: 'outbox-only' });
      expect(await kit.database.query('SELECT DISTINCT xmin::text FROM outbox')).toHaveLength(1);
      await scope(async () => [
        toQueue('d'),
        toQueue('c'),
        await kit.db.query('SELECT 1'),
        expect(kit.sent).toEqual(['d', 'c']),
      ]);
    });

    it('throws the error of a synchronous send at the next write, unless the code has caught it', async () => {
      failing = 'x';
      const work = (id) => async () => [toQueue('x'), await insert(id)];
      await expect(scope(work('a'))).rejects.toBe(failure);
      await scope(work('b'), { send: 'caught' });
      expect(await kit.state()).toEqual({ items: ['b'], stored: ['x', 'x'], sent: [] });
    });

    it('throws the error of a publisher that is not async from the scope, as nothing awaits that', async () => {
      const call = { method: 'sendToQueue', args: ['items', Buffer.from('{"id":"x"}')] };
      const publish = () => void kit.runtime.captureCall(amqpBus, call, (...args) => channel.sendToQueue(...args));
      failing = 'x';
      await expect(scope(() => insert('a').then(publish))).rejects.toBe(failure);
      expect(await kit.state()).toEqual({ ...nothing, items: ['a'] });
    });

    it('throws at once what a work that is not async throws at once, and keeps the write that it has begun', async () => {
      const work = () => {
        void insert('a');
        throw failure;
      };
      expect(() => scope(work)).toThrow(failure);
      await vi.waitFor(async () => expect((await kit.state()).items).toEqual(['a']), 30_000);
    });

    it('makes a send that is not awaited, without waiting for its answer', async () => {
      const silent = { name: 'items', add: (_, { id }) => new Promise(() => deliver(id)) };
      await scope(async () => [await insert('a'), void add('a', silent)], { send: 'unawaited' });
      await kit.expectOnly('a');
    });

    it('leaves a rejection unhandled that the code does not handle', async () => {
      const listeners = process.listeners('unhandledRejection');
      const unhandled = [];
      process.removeAllListeners('unhandledRejection').on('unhandledRejection', (error) => unhandled.push(error));
      try {
        failing = 'x';
        await scope(async () => [await insert('a'), void add('x'), void add('x').catch(ignore)], { send: 'unawaited' });
        await scope(async () => [await insert('b'), void kit.runtime.waitFor(Promise.reject(failure))]);
        await sleep(5);
      } finally {
        process.removeAllListeners('unhandledRejection');
        for (const listener of listeners) process.on('unhandledRejection', listener);
      }
      expect(unhandled).toEqual([failure, failure]);
      expect((await kit.state()).items).toEqual(['a', 'b']);
    });

    it('stores a message that outlives the scope, and with the write if it waits for that', async () => {
      const late = [];
      const unseen = async () => [expect(await kit.state()).toEqual(nothing), await add('a')];
      const pausing = (send) => (late[late.length] = sleep(20).then(send));
      await scope(async () => [await insert('a'), void kit.runtime.waitFor(pausing(unseen))], { stage: 'outbox-only' });
      await scope(async () => [await insert('b'), void pausing(() => add('b')), void pausing(() => toQueue('c'))]);
      await Promise.all(late);
      await vi.waitFor(
        async () => expect(await kit.state()).toEqual({ items: ['a', 'b'], stored: ['a', 'b', 'c'], sent: ['b', 'c'] }),
        30_000,
      );
    });

    it('sends what it cannot store as it is written, after the commit', async () => {
      const seen = [];
      const client = { name: 'items', add: async (_, data) => seen.push(data, (await kit.state()).items) };
      const data = { id: 1n };
      const send = () => kit.runtime.capture(bullmqBus, client).add('added', data);
      expect(await scope(() => insert('a').then(send), { stage: 'outbox-only' })).toBe(2);
      await scope(() => insert('b').then(send), { events: events.slice(1) });
      expect(seen).toEqual([data, ['a'], data, ['a', 'b']]);
      expect(errors).toHaveBeenCalled();
    });

    it('sends without a row if the handler holds every connection', async () => {
      kit.runtime.limits.patienceMs = 20;
      const before = countOf(kit.runtime, 'unstored_messages', 'store-failed');
      const held = await Promise.all([1, 2, 3].map(() => kit.db.connect()));
      await scope(() => add('a')).finally(() => held.forEach((client) => client.release()));
      expect(await kit.state()).toEqual({ ...nothing, sent: ['a'] });
      expect(countOf(kit.runtime, 'unstored_messages', 'store-failed')).toBe(before + 1);
    });

    it('calls a mock at once, and stores its row only if the scope has used the database', async () => {
      const mock = { name: 'items', add: vi.fn(() => Promise.resolve('mocked')) };
      const work = async () => {
        const adding = add('a', mock);
        expect(mock.add).toHaveBeenLastCalledWith('added', { id: 'a' });
        return adding;
      };
      expect(await scope(work)).toBe('mocked');
      expect(await kit.state()).toEqual(nothing);
      mock.add.mockClear();
      expect(await scope(() => insert('a').then(work), { stage: 'outbox-only' })).toBe('mocked');
      expect(await kit.state()).toEqual({ ...all('a'), sent: [] });
    });
  });

  describe('defers', () => {
    it('until the next send, write, commitSoFar or its end, also after an error', async () => {
      const after = async (id, flush) => {
        await add(id);
        await kit.db.query('SELECT 1');
        expect(kit.sent).not.toContain(id);
        await flush();
        expect(kit.sent).toContain(id);
      };
      const work = async () => {
        await after('a', () => new Promise((resolve) => toQueue('b', resolve)));
        await after('c', () => insert('c'));
        await after('d', () => kit.runtime.commitSoFar());
        await add('e');
        throw failure;
      };
      await expect(scope(work, { defer: ['bullmq'] })).rejects.toBe(failure);
      expect(kit.sent).toEqual(['a', 'b', 'c', 'd', 'e']);
    });

    it('until the backstop commits', async () => {
      await scope(() => add('a').then(() => vi.waitUntil(() => kit.sent.length > 0, 30_000)), {
        defer: true,
        idleMs: undefined,
      });
    });

    it.each([
      [{}, ['a', 'b', 'c', 'x'], ['a']],
      [{ withdraw: true }, ['a'], ['a']],
    ])('and sends nothing behind an awaited send that fails, with %o', async (options, stored, sent) => {
      failing = 'x';
      const work = async () => {
        for (const id of ['a', 'x', 'b']) await add(id);
        return new Promise((resolve) => toQueue('c', resolve));
      };
      expect(await scope(work, { defer: ['bullmq'], ...options })).toBe(failure);
      expect(await kit.state()).toEqual({ items: [], stored, sent });
    });

    it('and throws the error of a send behind a publisher that drops its promise', async () => {
      failing = 'x';
      const call = { client: channel, method: 'sendToQueue', args: ['items', Buffer.from('{"id":"b"}')] };
      const work = async () => {
        await insert('x');
        await add('x');
        kit.runtime.captureCall(amqpBus, call, (...args) => channel.sendToQueue(...args));
      };
      await expect(scope(work, { defer: ['bullmq'], withdraw: true })).rejects.toBe(failure);
      expect(await kit.state()).toEqual({ ...nothing, items: ['x'] });
    });

    it("a call that uses the work's connection", async () => {
      await scope(async () => {
        const client = await kit.db.connect();
        kit.runtime.afterCommit(() => insert('a', client));
        await kit.runtime.commitSoFar().finally(() => client.release());
        await add('a');
      });
      await kit.expectOnly('a');
    });

    it('a call of afterCommit, and withdraws the messages behind it if that fails', async () => {
      const work = (id, call) => async () => [await insert(id), kit.runtime.afterCommit(call), await add(id)];
      await scope(work('a', async () => expect(await kit.state()).toEqual({ ...all('a'), sent: [] })));
      await expect(scope(work('b', () => Promise.reject(failure)))).rejects.toBe(failure);
      expect(await kit.state()).toEqual({ ...all('a'), items: ['a', 'b'] });
    });
  });

  describe('keeps its transaction unnoticed', () => {
    it('by a commit after a hundred reads', async () => {
      const work = (id) => async () => {
        await insert(id);
        for (let at = 0; at <= 100; at += 1) await kit.db.query('SELECT 1');
        expect((await kit.state()).items).toContain(id);
        await add(id);
      };
      for (const id of ['a', 'b']) await scope(work(id));
      expect(kit.earlyCommits('length')).toBe(2);
    });

    it('by giving each write a transaction of its own, and no statement a setting', async () => {
      const returning = "RETURNING txid_current() AS id, current_setting('lock_timeout') AS timeout";
      const write = async (id) => (await kit.db.query(`INSERT INTO items VALUES ($1) ${returning}`, [id])).rows[0];
      await scope(async () => {
        const [first, second] = [await write('a'), await write('b')];
        expect(second).toEqual({ id: expect.not.stringMatching(`^${first.id}$`), timeout: '0' });
        expect((await kit.db.query('SHOW lock_timeout')).rows).toEqual([{ lock_timeout: '0' }]);
      });
    });

    it.each([
      ['repeatable read', []],
      ['serializable', ['a']],
    ])('by leaving a write the default level %s', async (level, committed) => {
      const options = `-c default_transaction_isolation=${level.replace(' ', '\\ ')}`;
      const db = openPool({ options });
      await scope(async () => {
        const { rows } = await db.query(
          "INSERT INTO items VALUES ('a') RETURNING current_setting('transaction_isolation') AS level",
        );
        expect([rows, (await kit.state()).items]).toEqual([[{ level }], committed]);
        await kit.database.query("INSERT INTO items VALUES ('b')");
        expect((await db.query("SELECT id FROM items WHERE id = 'b'")).rowCount).toBe(1);
      });
    });

    it('by a commit before a read that its client may time out', async () => {
      await scope(async () => {
        await insert('a');
        await whileLocked('parts', async () => {
          await expect(kit.db.query({ text: 'SELECT * FROM parts', query_timeout: 20 })).rejects.toThrow('timeout');
          await add('a');
          await kit.expectOnly('a');
        });
      });
      expect(kit.earlyCommits('timeout')).toBe(1);
    });

    it('by letting a write commit after its client has timed out', async () => {
      const query = { text: "INSERT INTO items VALUES ('a')", query_timeout: 20 };
      await whileLocked('items', () => expect(scope(() => kit.db.query(query))).rejects.toThrow('timeout'));
      await vi.waitFor(async () => expect((await kit.state()).items).toEqual(['a']), 30_000);
    });

    it("by committing the code's own transaction after an error that never reached the database", async () => {
      const unwritable = { toPostgres: () => JSON.parse('') };
      const work = (own) => insert('a', own).then(() => own.query('SELECT $1', [unwritable]).catch(ignore));
      await scope(() => inTransaction('BEGIN', work).then(() => add('a')));
      await kit.expectOnly('a');
    });

    it('by checking a deferred constraint where the commit of the code did', async () => {
      kit.runtime.limits.traitsMs = 0;
      await kit.database.query(
        'ALTER TABLE parts ADD CONSTRAINT item FOREIGN KEY (item_id) REFERENCES items INITIALLY DEFERRED',
      );
      const part = (id, db = kit.db) => db.query('INSERT INTO parts VALUES ($1, $1)', [id]);
      const violation = { code: '23503' };
      await scope(async () => {
        await expect(part('x')).rejects.toMatchObject(violation);
        await insert('a');
        await expect(part('x')).rejects.toMatchObject(violation);
        await expect(inTransaction('BEGIN', (client) => part('x', client))).rejects.toMatchObject(violation);
        await inTransaction('BEGIN', (client) => part('b', client).then(() => insert('b', client)));
        await add('b');
      }).finally(() => kit.database.query('ALTER TABLE parts DROP CONSTRAINT item'));
      expect(await kit.state()).toEqual({ ...all('b'), items: ['a', 'b'] });
    });

    it('by failing, without a send, if a deferred constraint is newer than what it knows', async () => {
      const db = openPool({});
      kit.runtime.limits.traitsMs = Infinity;
      await scope(() => insert('a', db).then(() => add('a')));
      await kit.database.query(
        'ALTER TABLE parts ADD CONSTRAINT late FOREIGN KEY (item_id) REFERENCES items INITIALLY DEFERRED',
      );
      onTestFinished(() => kit.database.query('ALTER TABLE parts DROP CONSTRAINT late'));
      const work = () => db.query("INSERT INTO parts VALUES ('x', 'x')").then(() => add('x'));
      await expect(scope(work)).rejects.toMatchObject({ code: '23503' });
      await kit.expectOnly('a');
    });

    it('by a commit before a statement that reads the clock', async () => {
      await scope(async () => {
        await insert('a');
        const [{ time }] = (await kit.db.query('SELECT clock_timestamp()::text AS time')).rows;
        expect((await kit.db.query('SELECT $1::timestamptz < now() AS past', [time])).rows).toEqual([{ past: true }]);
      });
    });

    it('by a commit before what cannot share it, after which it goes on', async () => {
      await scope(async () => {
        await insert('a');
        const client = await kit.db.connect();
        await client.query('SELECT pg_advisory_lock(64)');
        expect((await kit.state()).items).toEqual(['a']);
        await insert('b');
        expect((await client.query('SELECT pg_advisory_unlock(64) AS was')).rows).toEqual([{ was: true }]);
        client.release();
        await inTransaction('BEGIN ISOLATION LEVEL SERIALIZABLE', async (own) => {
          expect((await own.query('SHOW transaction_isolation')).rows).toEqual([
            { transaction_isolation: 'serializable' },
          ]);
          await insert('c', own);
          await add('c');
        });
        expect((await kit.state()).stored).toEqual(['c']);
        await place('d');
      });
      expect(await kit.state()).toEqual({ ...all('c', 'd'), items: ['a', 'b', 'c', 'd'] });
    });

    it("by ending the local settings of the code's own transaction", async () => {
      await scope(async () => {
        await inTransaction('BEGIN', (own) => own.query("SET LOCAL app.tenant = 'one'").then(() => insert('a', own)));
        expect((await kit.db.query("SELECT current_setting('app.tenant', true) AS tenant")).rows).toEqual([
          { tenant: '' },
        ]);
      });
    });

    it("by keeping a query on the pool out of the code's own transaction", async () => {
      const work = async (own) => {
        await insert('x', own);
        expect((await kit.db.query("SELECT id FROM items WHERE id = 'x'")).rows).toEqual([]);
        await place('a');
        throw failure;
      };
      await expect(scope(() => inTransaction('BEGIN', work))).rejects.toBe(failure);
      await kit.expectOnly('a');
    });

    it('by letting parallel transactions end one by one', async () => {
      const branch = (id) =>
        inTransaction('BEGIN', (own) =>
          insert(id, own).then(() => id === 'x' && sleep(20).then(() => Promise.reject(failure))),
        ).then(() => add(id), ignore);
      await scope(() => Promise.all(['x', 'a', 'b'].map(branch)));
      await kit.expectOnly('a', 'b');
    });

    it('by following BEGIN and ROLLBACK on the pool', async () => {
      await scope(async () => {
        for (const step of ['BEGIN', "INSERT INTO items VALUES ('x')", 'ROLLBACK']) await kit.db.query(step);
        await place('a');
      });
      await kit.expectOnly('a');
    });

    it('by joining a transaction that a test has begun on the pool', async () => {
      const db = kit.runtime.join(new (kit.runtime.load('pg').Pool)({ connectionString: kit.database.url, max: 1 }));
      await db.query('BEGIN');
      await scope(() => insert('a', db).then(() => add('a')));
      expect((await db.query('SELECT id FROM outbox')).rows).toHaveLength(1);
      await db.query('ROLLBACK').finally(() => db.end());
      expect(await kit.state()).toEqual({ ...nothing, sent: ['a'] });
    });

    it('by letting a library for tests turn it into a savepoint', async () => {
      const db = kit.runtime.join(new (kit.runtime.load('pg').Pool)({ connectionString: kit.database.url, max: 1 }));
      const replacements = { BEGIN: 'SAVEPOINT test', COMMIT: 'RELEASE SAVEPOINT test' };
      db.on('connect', (client) => {
        const query = client.query.bind(client);
        client.query = (text, ...rest) => query(replacements[String(text).split(' ')[0]] ?? text, ...rest);
      });
      await db.query('SELECT 1');
      const client = await db.connect();
      await new Promise((resolve) => Object.getPrototypeOf(client).query.call(client, 'BEGIN', resolve));
      client.release();
      await scope(() => insert('a', db).then(() => add('a')));
      await kit.runtime.flushSendNotes();
      await db.query('ROLLBACK').finally(() => db.end());
      expect(await kit.state()).toEqual({ ...nothing, sent: ['a'] });
    });

    it('by waiting for a locked outbox only briefly', async () => {
      kit.runtime.limits.patienceMs = 20;
      await inTransaction('BEGIN', (other) => other.query('LOCK outbox').then(() => scope(() => place('a'))));
      expect(await kit.state()).toEqual({ ...all('a'), stored: [] });
    });

    it('by leaving a transaction open that the work hands to its caller', async () => {
      const own = await scope(async () => {
        const client = await kit.db.connect();
        await client.query('BEGIN');
        await insert('a', client);
        await add('a');
        return client;
      });
      expect(await kit.state()).toEqual(nothing);
      await own.query('COMMIT').finally(() => own.release());
      await vi.waitFor(() => kit.expectOnly('a'), 30_000);
    });

    it.each([
      ['in the scope', (begin, work) => scope(() => begin().then(work))],
      ['around it', (begin, work) => begin().then((own) => scope(() => work(own), { inTransaction: true }))],
    ])('by sending once from a transaction %s that the code leaves open', async (place, run) => {
      let own;
      const begin = async () => {
        own = await kit.db.connect();
        return own.query('BEGIN').then(() => own);
      };
      Object.assign(kit.runtime.limits, { idleMs: 20 }, place === 'around it' && { leftOpenMs: 60 });
      await run(begin, (client) => insert('a', client).then(() => add('a')));
      await vi.waitUntil(() => kit.sent.length > 0, 30_000);
      await own.query('COMMIT').finally(() => own.release());
      expect(kit.sent).toEqual(['a']);
    });

    it.each([
      [false, ['a']],
      [true, []],
    ])(
      'by taking the release of an open transaction for a rollback only if it is broken: %s',
      async (isBroken, sent) => {
        const db = openPool({ max: 1 });
        const own = await db.connect();
        await own.query('BEGIN');
        await scope(() => insert('a', own).then(() => add('a')), { inTransaction: true });
        own.release(isBroken);
        await db.query('ROLLBACK');
        expect(await kit.state()).toEqual({ ...nothing, sent });
      },
    );
  });

  it.each([
    ['a pool', (Traced) => Traced],
    [
      'its subclass',
      (Traced) =>
        class extends Traced {
          connect(...args) {
            return super.connect(...args);
          }
        },
    ],
  ])('holds the write of %s whose class a tracer has wrapped', async (_, extend) => {
    class Traced extends kit.runtime.load('pg').Pool {}
    const { connect } = Traced.prototype;
    Traced.prototype.connect = function (...args) {
      return connect.apply(this, args);
    };
    const db = kit.runtime.join(new (extend(Traced))({ connectionString: kit.database.url }));
    onTestFinished(() => db.end());

    const [, during] = await scope(async () => [await insert('a', db), await kit.state(), await add('a')]);

    expect([during, await kit.state()]).toEqual([nothing, all('a')]);
  });

  it.each([{}, { holds: 'none' }])(
    'lets only a third of the pool wait long for a locked outbox, with %j',
    async (options) => {
      kit.runtime.limits.patienceMs = 20_000;
      let orders;
      await whileLocked('outbox', async () => {
        orders = Promise.all([...'abcdef'].map((id) => scope(() => place(id), options)));
        await vi.waitUntil(() => kit.sent.length >= 5, 18_000);
      });

      await orders;
      expect(await kit.state()).toEqual({ ...all(...'abcdef'), stored: [expect.any(String)] });
    },
  );

  it('throws at its end what an unawaited call of afterCommit has thrown, and keeps the message', async () => {
    const answer = () => {
      throw failure;
    };
    const work = async () => [await insert('a'), kit.runtime.afterCommit(answer, 'unawaited'), await add('a')];

    await expect(scope(work)).rejects.toBe(failure);

    await kit.expectOnly('a');
  });

  it('lets slow reads run side by side once they have waited for their turn', async () => {
    kit.runtime.limits.queuedMs = 20;
    const read = async () => (await kit.db.query('SELECT pid, id FROM slow, items')).rows;
    await kit.database.query('CREATE VIEW slow AS SELECT pg_backend_pid() AS pid, pg_sleep(0.05)::text');

    const reads = await scope(() => insert('a').then(() => Promise.all([read(), read(), read()])));

    expect(reads.flat().filter(({ id }) => id === 'a')).toHaveLength(3);
    expect(new Set(reads.flat().map(({ pid }) => pid)).size).toBe(2);
  });

  it('makes no further write after one that the backstop has lost', async () => {
    const work = async (db) => {
      await insert('a', db);
      await vi.waitUntil(() => errors.mock.calls.length > 0, 30_000);
      await insert('b');
    };
    const db = openPool({ max: 1 });
    db.on('connect', (client) => {
      const query = client.query.bind(client);
      client.query = (text, ...rest) =>
        query(text === 'COMMIT' ? 'SELECT pg_terminate_backend(pg_backend_pid())' : text, ...rest);
    });
    await expect(scope(() => work(db), { idleMs: 1 })).rejects.toMatchObject({ code: '57P01' });
    expect(await kit.state()).toEqual(nothing);
  });

  it('fails every statement after a lost write, whoever has caught the error, but for the release of a lock', async () => {
    const outcomes = [];
    const work = async () => {
      await insert('a');
      await kit.database.disconnectOthers();
      await add('a').catch(ignore);
      for (const text of ['SELECT 1', "INSERT INTO items (id) VALUES ('b')", 'BEGIN', 'SELECT pg_advisory_unlock(1)'])
        outcomes.push(
          await kit.db.query(text).then(
            () => 'runs',
            () => 'fails',
          ),
        );
    };
    kit.db.on('error', ignore);
    await expect(scope(work)).rejects.toThrow();
    expect(outcomes).toEqual(['fails', 'fails', 'fails', 'runs']);
    expect(await kit.state()).toEqual(nothing);
  });

  it.each(['größen', '"Größen"', '订单', 'public."заказы"'])(
    'lets a read of %s wait for the held write',
    async (table) => {
      await kit.database.query(`CREATE TABLE ${table} (id text)`);
      kit.runtime.holdLimits.tableMs = 30_000;
      let wake;
      const read = new Promise((resolve) => (wake = resolve)).then(() => kit.db.query(`SELECT id FROM ${table}`));
      await scope(async () => {
        await kit.db.query(`INSERT INTO ${table} VALUES ('a')`);
        wake();
        await Promise.race([read, sleep(100)]);
        await add('a');
      });
      expect((await read).rows).toEqual([{ id: 'a' }]);
    },
  );

  it("sends without a row, and takes no second connection, if it has met no statement of its caller's transaction", async () => {
    await inTransaction('BEGIN', () => scope(() => add('a'), { inTransaction: true }));
    expect(await kit.state()).toEqual({ ...nothing, sent: ['a'] });
  });

  it("holds no write from `commitSoFar({ holds: 'none' })` to its next message, also on a connection that it has", async () => {
    await scope(
      async () => {
        const client = await kit.db.connect();
        await insert('a', client);
        await kit.runtime.commitSoFar({ holds: 'none' });
        await insert('b', client).finally(() => client.release());
        expect((await kit.state()).items).toEqual(['a', 'b']);
        await insert('c');
        await add('c');
        await insert('d');
        expect((await kit.state()).items).toEqual(['a', 'b', 'c']);
      },
      { protection: 'conditional' },
    );
  });

  describe('nests', () => {
    const released = (work) => kit.scope(work, { events });
    const failingAfter = (work) => () => work().then(() => Promise.reject(failure));
    const inbox = (work) =>
      kit.runtime.withInbox({ consumer: 'billing', message: { eventId: randomUUID() }, database: () => kit.db }, work);

    it.each(Object.entries({ released, inbox }))('in a %s scope, whose meaning it takes', async (_, around) => {
      const work = () => scope(() => place('x').then(() => kit.runtime.commitSoFar()));
      await expect(around(failingAfter(work))).rejects.toBe(failure);
      expect(await kit.state()).toEqual(nothing);
    });

    it.each(Object.entries({ released, inbox }))('around a %s scope, which still rolls back', async (_, inner) => {
      await scope(async () => {
        await insert('a');
        await expect(inner(failingAfter(() => scope(() => place('x'))))).rejects.toBe(failure);
        await add('a');
      });
      await kit.expectOnly('a');
      expect(await kit.database.rows('inbox')).toEqual([]);
    });

    it("around a released scope that writes in the work's own transaction", async () => {
      await scope(() =>
        inTransaction('BEGIN', async (own) => {
          await released(() => insert('a', own).then(() => add('a')));
          expect(await kit.state()).toEqual(nothing);
        }),
      );
      await kit.expectOnly('a');
    });

    it("in a default scope whose `defer` holds the inner level's message back for the next one", async () => {
      const work = async () => {
        await scope(() => place('a'));
        expect(await kit.state()).toEqual(nothing);
        toQueue('b');
      };
      await scope(work, { defer: ['bullmq'] });
      expect(await kit.state()).toEqual({ ...all('a', 'b'), items: ['a'] });
    });

    it('in a default scope, with options of its own', async () => {
      await scope(async () => {
        await insert('a');
        await scope(() => insert('b'));
        expect(await kit.state()).toEqual({ ...nothing, items: ['a'] });
        await scope(() => add('b'), { stage: 'outbox-only' });
        await add('a');
      });
      expect(await kit.state()).toEqual({ ...all('a', 'b'), sent: ['a'] });
    });
  });

  it("sends inside the work's own transaction with `inTransaction: false`", async () => {
    const work = async (own) => {
      await insert('a', own);
      await add('a');
      expect(await kit.state()).toMatchObject({ items: [], sent: ['a'] });
    };
    await scope(() => inTransaction('BEGIN', work), { inTransaction: false });
    await kit.expectOnly('a');
  });

  it('sends before the next statement with `sendFirst`, and stores the message even if that fails', async () => {
    const options = { holds: 'none', sendFirst: true };
    const work = async () => {
      await insert('a');
      toQueue('a');
      const job = add('b');
      await Promise.resolve();
      expect(kit.sent).toEqual(['a', 'b']);
      return job;
    };
    expect(await scope(work, options)).toEqual({ id: 'job b' });
    failing = 'x';
    const fail = async () => expect(() => toQueue('x')).toThrow(failure);
    await scope(fail, { ...options, withdraw: true });
    expect((await kit.state()).stored).toEqual(['a', 'b']);
    await scope(fail, options);
    await scope(async () => toQueue('y'), { ...options, stage: 'outbox-only' });
    expect(await kit.state()).toEqual({ items: ['a'], stored: ['a', 'b', 'x', 'y'], sent: ['a', 'b'] });
  });

  it('can be switched off, traced, and put through a crash pass', async () => {
    const traced = async (scopes, id, prepare = ignore as (folder: string) => unknown) => {
      const folder = mkdtempSync(path.join(kit.runtime.folder, 'trace-'));
      Object.assign(process.env, { OUTBOX_SCOPES: scopes, OUTBOX_TRACE: folder });
      prepare(folder);
      await scope(() => inTransaction('BEGIN', (own) => insert(`${id}1`, own)).then(() => add(id)));
      return readTrace(folder);
    };
    const [off, on] = [await traced('off', 'a'), await traced('on', 'b')];
    const crash = await traced('on', 'c', (folder) => writeFileSync(path.join(folder, crashFile), '[]'));
    expect(compareCalls(off, on)).toEqual([]);
    expect(on).toMatchObject([{ earlyCommits: [], messages: [{ isSent: true, isStored: true }] }]);
    expect(crash).toMatchObject([{ messages: [{ isSent: false, row: 'deliverable' }] }]);
    expect(await kit.state()).toEqual({ items: ['a1', 'b1', 'c1'], stored: ['b', 'c'], sent: ['a', 'b'] });
  });
});
