import { AsyncResource } from 'node:async_hooks';
import { rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { joined, placeExplicitRuntime, placeRuntime } from '../../drivers/runtime.js';
import { connect, createDatabase } from '../../drivers/server.js';
import { forgetRuntimes } from '../../new-process.js';
import { service } from '../service.js';

const postgres = await service('postgres');
const mariadb = await service('mariadb');
const bus = {
  transport: 'test',
  read: ({ args }, newId) => ({
    messages: [{ id: newId(), payload: JSON.stringify(args), delivery: { destination: 'items', encoding: 'json' } }],
    args,
    result: Promise.resolve(),
  }),
};
const route = { type: 'item.added', transport: 'test', destinations: ['items'] };

const setUps = [
  ['registered', true],
  ['joined', true],
  ['registered', false],
];

describe.skipIf(!postgres.available).for(setUps)(
  'the explicit form with a %s pool, insertsAtCommit: %s',
  ([kind, insertsAtCommit]) => {
    let database, pool, load, runtime, sent;
    const send = async (id) => {
      const isCommitted = (await database.rows('items')).some((row) => row.id === id.replace('+', ''));
      sent.push(isCommitted ? id : `${id} early`);
      return id;
    };
    const publish = (id, client = { send }) => runtime.capture(bus, client).send(id);
    const insert = (on, id) => on.query('INSERT INTO items (id) VALUES ($1)', [id]);
    async function place(id, { db = pool, client = undefined, ...options } = {}) {
      const event = runtime.outboxEvent(route, options);
      await runtime.transaction(db, async (tx) => {
        await insert(tx, id);
        await event.store(tx, () => publish(id, client), { aggregateId: options.aggregateId });
      });
      return event.send();
    }
    /** For each row of the outbox: its message, and whether it has committed with an item. A savepoint has an id of its own. */
    const stored = async () =>
      (
        await database.query(`SELECT payload ->> 0 AS id, EXISTS (SELECT 1 FROM together WHERE together.id = outbox.id) AS whole
        FROM outbox ORDER BY 1`)
      ).map(({ id, whole }) => (whole ? id : `${id} apart`));

    beforeAll(async () => {
      const withJoin = kind === 'joined' ? joined(placeRuntime('pg', 'postgresql')) : null;
      const folder = withJoin?.folder ?? placeExplicitRuntime('pg', 'postgresql');
      if (withJoin === null) forgetRuntimes();
      load = createRequire(`${folder}/package.json`);
      Object.assign(load('./index.js').configuration(), { insertsAtCommit });
      runtime = {
        ...load('./outbox-event.js'),
        ...load('./capture.js'),
        ...load('./scope.js'),
        ...load('./send-notes.js'),
      };
      database = await createDatabase('postgresql', postgres.url);
      await database.query(`ALTER TABLE items ADD writer bigint DEFAULT txid_current(); CREATE TABLE together (id uuid);
      CREATE FUNCTION note() RETURNS trigger AS $$ BEGIN
        INSERT INTO together SELECT NEW.id FROM items WHERE writer = txid_current(); RETURN NEW; END $$ LANGUAGE plpgsql;
      CREATE TRIGGER note AFTER INSERT ON outbox FOR EACH ROW EXECUTE FUNCTION note()`);
      pool = new (load('pg').Pool)({ connectionString: database.url, max: 1 });
      (withJoin?.join ?? load('./register-database.js').registerDatabase)(pool);
      load('./explicit/look-up.js').lookUpLimits.pauseMs = 0;
      await pool.query('SELECT 1');
      return async () => {
        await pool.end();
        await database.drop();
        rmSync(folder, { recursive: true });
      };
    });
    beforeEach(() => ((sent = []), database.reset()));
    afterEach(async () => {
      await runtime.flushSendNotes();
      vi.unstubAllEnvs();
      vi.restoreAllMocks();
      expect(await database.openTransactions()).toBe(0);
    });

    it('stores the aggregate that it is given, and at outbox-only sends nothing', async () => {
      expect(await place('a', { aggregateType: 'item', aggregateId: 7 })).toBe('a');
      await place('b', { storeOnly: true });
      expect([sent, await stored()]).toEqual([['a'], ['a', 'b']]);
      expect((await database.rows('outbox'))[0]).toMatchObject({ aggregate_type: 'item', aggregate_id: '7' });
    });

    it('survives a connection that is lost in the moment of its checkout', async () => {
      const verify = (client, done) => (done(), client.emit('error', new Error('terminating connection')));
      const db = new (load('pg').Pool)({ connectionString: database.url });
      const taken = await db.connect();
      // Only the transaction is to take a connection of this pool.
      Object.assign(db, { query: pool.query.bind(pool) }).options.verify = verify;
      await place('a', { db }).finally(() => (taken.release(), db.end()));
      expect(sent).toEqual(['a']);
    });

    it('survives the end of an idle connection, which recovery keeps in the pool', async () => {
      const { rows } = await pool.query('SELECT pg_backend_pid() AS pid');
      expect(pool.listenerCount('error')).toBe(1);
      await database.query(`SELECT pg_terminate_backend(${rows[0].pid})`);
      await vi.waitFor(() => expect(pool.totalCount).toBe(0), 60_000);
      expect(await place('a')).toBe('a');
    });

    it('waits for a locked outbox once, however many messages and calls store, until it is free again', async () => {
      const other = await connect('postgresql', database.url);
      await other.query('BEGIN; LOCK TABLE outbox');
      const limits = [];
      const storeAll = async (...ids) => {
        const event = runtime.outboxEvent(route);
        await runtime.transaction(pool, async (tx) => {
          const query = (text, values) => (/limit', \$2/.test(text) && limits.push(values[1]), tx.query(text, values));
          const watched = Object.create(tx, { query: { value: query } });
          await insert(tx, ids[0]);
          for (const id of ids) await event.store(watched, () => publish(id));
        });
        await event.send();
      };
      await storeAll('a', 'a+');
      await storeAll('b');
      await other.end();
      await storeAll('c');
      await storeAll('d');
      expect([limits.map(Number), sent]).toEqual([
        [2000, 1, 10, 10, 2000],
        ['a', 'a+', 'b', 'c', 'd'],
      ]);
    });

    const numbers = (count) => Array.from({ length: count }, (_, at) => `n${1000 + at}`);
    /** Runs work in a transaction of the code's own, and resolves to what that has sent. */
    async function byHand(work) {
      const client = await pool.connect();
      const query = vi.spyOn(client, 'query');
      await client.query('BEGIN');
      await work(client);
      await client.query('COMMIT');
      const statements = query.mock.calls.map(([text]) => text);
      query.mockRestore();
      client.release();
      return statements;
    }
    const quietly = (list) => ({ send: async (id) => void list.push(id) });

    it('inserts stores that start together at once, and sends them in their order', async () => {
      const [event, ids, all] = [runtime.outboxEvent(route), numbers(2_500), []];
      const statements = await byHand(async (tx) => {
        await insert(tx, 'a');
        await Promise.all(ids.map((id) => event.store(tx, () => publish(id, quietly(all)))));
      });
      await event.send();
      expect(statements.length).toBeLessThan(20);
      expect([all, await stored()]).toEqual([ids, ids]);
    });

    it('keeps no lock for each store', async () => {
      const event = runtime.outboxEvent(route);
      await byHand(async (tx) => {
        await insert(tx, 'a');
        for (const id of numbers(50)) await event.store(tx, () => publish(id, quietly([])));
        const { rows } = await tx.query(
          "SELECT 1 FROM pg_locks WHERE pid = pg_backend_pid() AND locktype = 'transactionid'",
        );
        expect(rows).toHaveLength(1);
      });
      await event.send();
    });

    it('does not leave its transaction idle during a long loop', async () => {
      const event = runtime.outboxEvent(route, { storeOnly: true });
      const store = (tx, id) => event.store(tx, () => publish(id));
      const { rowCount } = await runtime.transaction(pool, async (tx) => {
        await insert(tx, 'a');
        await store(tx, 'a');
        await new Promise((resolve) => setTimeout(resolve, 250));
        for (let index = 0; index < 100; index += 1) await store(tx, `a${index}`);
        return tx.query('SELECT 1 FROM outbox');
      });
      await event.send();
      expect(rowCount).toBeGreaterThanOrEqual(100);
      expect(await database.rows('outbox')).toHaveLength(101);
    });

    it.for(['new', 'own'])('stores the other rows if a %s transaction has one that is refused', async (form) => {
      const error = vi.spyOn(console, 'error').mockImplementation(() => undefined);
      await database.query(`ALTER TABLE outbox ADD CONSTRAINT picky CHECK (payload ->> 0 <> 'n1037')`);
      onTestFinished(() => database.query('ALTER TABLE outbox DROP CONSTRAINT picky'));
      const [event, ids, all] = [runtime.outboxEvent({ ...route, type: `picky.${form}` }), numbers(100), []];
      const work = async (tx) => {
        await insert(tx, 'a');
        await Promise.all(ids.map((id) => event.store(tx, () => publish(id, quietly(all)))));
      };
      await (form === 'new' ? runtime.transaction(pool, work) : byHand(work));
      await event.send();
      expect([all, await stored()]).toEqual([ids, ids.filter((id) => id !== 'n1037')]);
      expect(String(error.mock.calls)).toContain('picky');
    });

    it('neither fails nor undoes a parallel write if its insert fails', async () => {
      vi.spyOn(console, 'error').mockImplementation(() => undefined);
      const event = runtime.outboxEvent(route);
      await database.withoutOutbox(() =>
        byHand(async (tx) => {
          await insert(tx, 'a');
          const storing = event.store(tx, () => publish('a'));
          for (const id of numbers(6)) await insert(tx, id);
          await storing;
        }),
      );
      await event.send();
      expect([sent, await stored(), (await database.rows('items')).length]).toEqual([['a'], [], 8]);
    });

    it("runs a deferred trigger with the transaction's own lock timeout", async () => {
      await database.query(`CREATE FUNCTION tell() RETURNS trigger AS $$ BEGIN
        INSERT INTO parts (id) VALUES (current_setting('lock_timeout')); RETURN NULL; END $$ LANGUAGE plpgsql;
      CREATE CONSTRAINT TRIGGER tell AFTER INSERT ON items INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION tell()`);
      onTestFinished(() => database.query('DROP FUNCTION tell CASCADE'));
      await place('a');
      expect((await database.rows('parts')).map(({ id }) => id)).toContain('0');
    });

    it.runIf(insertsAtCommit && kind === 'registered')('sends its insert and its commit together', async () => {
      const client = await pool.connect();
      let count = 0;
      const countTrip = () => (count += 1);
      client.connection.on('readyForQuery', countTrip);
      const event = runtime.outboxEvent(route);
      await runtime.transaction(client, async (tx) => {
        await insert(tx, 'a');
        await event.store(tx, () => publish('a'));
      });
      client.connection.off('readyForQuery', countTrip);
      client.release();
      await event.send();
      expect([count, sent, await stored()]).toEqual([3, ['a'], ['a']]);
    });

    it('sends in the order of the commits while one of them is looked up', async () => {
      const all = [];
      const [own, opened] = [runtime.outboxEvent(route), runtime.outboxEvent(route)];
      const store = (event, id) => (tx) => insert(tx, id).then(() => event.store(tx, () => publish(id, quietly(all))));
      // After a rollback to a savepoint, only the database knows which rows are left.
      await byHand((tx) => store(own, 'first')(tx).then(() => tx.query('SAVEPOINT later; ROLLBACK TO later')));
      await runtime.transaction(pool, store(opened, 'second'));
      await Promise.all([own.send(), opened.send()]);
      expect(all).toEqual(['first', 'second']);
    });

    it("stores and sends once for parallel handlers that join a caller's transaction", async () => {
      const all = [];
      const places = (tx) => ['a', 'b', 'c'].map((id) => place(id, { db: tx, client: quietly(all) }));
      await runtime.transaction(pool, (tx) => Promise.all(places(tx)));
      const notes = (await database.rows('outbox')).map((row) => row.last_error);
      expect([all, await stored(), notes.length]).toEqual([['a', 'b', 'c'], ['a', 'b', 'c'], 3]);
    });

    it('sends no message that a savepoint of the code has undone', async () => {
      const event = runtime.outboxEvent(route);
      const store = (tx, id) => insert(tx, id).then(() => event.store(tx, () => publish(id)));
      await byHand(async (tx) => {
        await store(tx, 'a');
        await tx.query('SAVEPOINT inner_part');
        await store(tx, 'b');
        await tx.query('ROLLBACK TO inner_part');
        await store(tx, 'c');
      });
      await event.send();
      expect([sent, await stored()]).toEqual([
        ['a', 'c'],
        ['a', 'c'],
      ]);
    });

    it('deletes all unsent rows after a rejection', async () => {
      const event = runtime.outboxEvent(route);
      const client = { send: () => Promise.reject(new Error('too large')) };
      await byHand(async (tx) => {
        await insert(tx, 'a');
        await Promise.all(numbers(1_500).map((id) => event.store(tx, () => publish(id, client))));
      });
      await expect(event.send()).rejects.toThrow('too large');
      expect(await stored()).toEqual([]);
    });

    it("calls the publisher of 'send' only if no store was reached", async () => {
      vi.spyOn(console, 'warn').mockImplementation(() => undefined);
      const [reached, dropped] = [runtime.outboxEvent(route), runtime.outboxEvent(route)];
      await runtime.transaction(pool, (tx) => insert(tx, 'a').then(() => reached.store(tx, () => publish('a'))));
      await reached.send(() => publish('a+'));
      await insert(pool, 'b');
      expect(await dropped.send(() => publish('b'))).toBe('b');
      expect([sent, await stored()]).toEqual([
        ['a', 'b'],
        ['a', 'b apart'],
      ]);
    });

    it('discards only what was stored since the last send, and nothing that a running send has taken', async () => {
      vi.spyOn(console, 'warn').mockImplementation(() => undefined);
      const [event, dropped] = [runtime.outboxEvent(route), runtime.outboxEvent(route)];
      const save = (id) =>
        runtime.transaction(pool, (tx) => insert(tx, id).then(() => event.store(tx, () => publish(id))));
      await event.discard();
      await save('a');
      await Promise.all([event.send(), event.discard()]);
      await save('b');
      await event.discard();
      await event.send(() => publish('b'));
      await insert(pool, 'c');
      await Promise.all([dropped.send(() => publish('c')), dropped.discard()]);
      expect([sent, await stored()]).toEqual([
        ['a', 'c'],
        ['a', 'c apart'],
      ]);
    });

    it('runs a single statement again after a deadlock, and at last without a transaction', async () => {
      const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
      const lose = (tx) => tx.query("DO $$ BEGIN RAISE 'lost' USING ERRCODE = '40P01'; END $$");
      async function run(id, losses, options, isLate = false) {
        const event = runtime.outboxEvent(route);
        let runs = 0;
        const work = async (tx) => {
          if ((runs += 1) <= losses && !isLate) await lose(tx);
          await insert(tx, id);
          await event.store(tx, () => publish(id));
          if (isLate) await lose(tx);
        };
        return runtime.transaction(pool, work, options).then(
          () => event.send().then(() => runs),
          ({ code }) => `${code} ${runs}`,
        );
      }
      const single = { singleStatement: true };
      expect([await run('a', 1), await run('b', 1, single, true)]).toEqual(['40P01 1', '40P01 1']);
      expect([await run('c', 2, single), await run('d', 10, single)]).toEqual([3, 11]);
      expect([sent, await stored()]).toEqual([
        ['c', 'd'],
        ['c', 'd apart'],
      ]);
      expect(String(warn.mock.calls)).toContain('lost 10 conflicts');
    });

    it('makes an urgent update although the service has filled the pool', async () => {
      const { runUrgently } = load('./pool/alone.js');
      const known = load('./register-database.js').findDatabase();
      const taken = await pool.connect();
      const work = (handle) => handle.runStatement("INSERT INTO items (id) VALUES ('urgent')", []);
      await runUrgently(known, work, 10).finally(() => taken.release());
      expect([(await database.rows('items')).map(({ id }) => id).sort(), pool.totalCount]).toEqual([
        ['seed', 'urgent'],
        1,
      ]);
    });

    it('leaves the lock timeout of the transaction as it was', async () => {
      const event = runtime.outboxEvent(route);
      const { rows } = await runtime.transaction(pool, async (tx) => {
        await tx.query("SET LOCAL lock_timeout = '77s'");
        await event.store(tx, () => publish('seed'));
        return tx.query('SHOW lock_timeout');
      });
      expect(rows).toEqual([{ lock_timeout: '77s' }]);
    });

    it('throws in a transaction that an error has aborted, before or after the store', async () => {
      for (const isBefore of [true, false]) {
        const event = runtime.outboxEvent(route);
        const running = runtime.transaction(pool, async (tx) => {
          const fail = () => insert(tx, 'seed').catch(() => undefined);
          await insert(tx, 'a');
          if (isBefore) await fail();
          await event.store(tx, () => publish('a'));
          await fail();
        });
        await expect(running).rejects.toThrow(/aborted|rolled back/);
        await event.send();
      }
      expect([sent, await stored()]).toEqual([[], []]);
    });

    it("never commits a test's transaction, and sends at once in it", async () => {
      await pool.query('BEGIN');
      await place('a');
      const client = await pool.connect();
      await place('b', { db: client });
      client.release();
      await runtime.flushSendNotes();
      await pool.query('ROLLBACK');
      expect([sent, await stored(), (await database.rows('items')).length]).toEqual([['a early', 'b early'], [], 1]);
    });

    it('sends while the caller still has the only connection', async () => {
      const [client, event] = [await pool.connect(), runtime.outboxEvent(route)];
      await client.query('BEGIN');
      await insert(client, 'a');
      await event.store(client, () => publish('a'));
      await client.query('COMMIT');
      await event.send().finally(() => client.release());
      expect([sent, await stored()]).toEqual([['a'], ['a']]);
    });

    it('runs the write and the publish as they were if it is switched off, or has a mock for a database', async () => {
      const db = { query: vi.fn() };
      const client = { send: vi.fn(async () => 'mocked') };
      expect(await place('a', { db, client })).toBe('mocked');
      expect([db.query.mock.calls.length, client.send.mock.calls]).toEqual([1, [['a']]]);
      vi.spyOn(console, 'warn').mockImplementation(() => undefined);
      for (const [id, setting] of Object.entries({ b: 'off', c: 'off:item.added' })) {
        vi.stubEnv('OUTBOX_SCOPES', setting);
        await place(id);
      }
      vi.stubEnv('OUTBOX_SCOPES', 'on');
      await place('d');
      expect([sent, await stored()]).toEqual([['b', 'c', 'd'], ['d']]);
    });

    it('stores a row by itself for a handle without a transaction, and for a scope with a gap', async () => {
      vi.spyOn(console, 'warn').mockImplementation(() => undefined);
      const event = runtime.outboxEvent(route);
      await insert(pool, 'a');
      await event.store(pool, () => publish('a'));
      await event.send();
      await runtime.dualPublish(route, { protection: 'gap', holds: 'none' }, () =>
        insert(pool, 'b').then(() => publish('b')),
      );
      expect([sent, await stored()]).toEqual([
        ['a', 'b'],
        ['a apart', 'b apart'],
      ]);
    });

    it('lets a publisher that waits before its capture go on at the send', async () => {
      vi.spyOn(console, 'warn').mockImplementation(() => undefined);
      const event = runtime.outboxEvent(route);
      await runtime.transaction(pool, async (tx) => {
        await insert(tx, 'a');
        await event.store(tx, () => pool.query('SELECT 1').then(() => publish('a')));
      });
      expect([await event.send(), sent, await stored()]).toEqual(['a', ['a'], ['a apart']]);
    });

    it.runIf(kind === 'registered')(
      'gives no second connection to a statement that waits for a locked outbox',
      async () => {
        const [other, { limits }] = [await connect('postgresql', database.url), load('./pool/pool.js')];
        const recoverOnce = load('./recovery/start.js').startRecovery({ relay: 'none' });
        load('./recovery/routes.js').recoverRoute(route, { client: 'test', resender: { send } });
        load('./recover-with.js').recoverWith('test', (use) => use({}));
        await recoverOnce();
        const { statementMs } = limits;
        await other.query('BEGIN; LOCK TABLE outbox');
        limits.statementMs = 20;
        await expect(recoverOnce()).rejects.toThrow('no answer within');
        limits.statementMs = statementMs;
        await expect(recoverOnce()).rejects.toThrow('still has no answer');
        expect(pool.waitingCount).toBe(0);
        await other.end();
      },
    );

    describe.runIf(kind === 'joined')('inside a scope', () => {
      const idle = { idleMs: Infinity };

      it("commits with its own write, and leaves the caller's events with theirs", async () => {
        await runtime.dualPublish(route, idle, async () => {
          await insert(pool, 'a');
          await publish('a');
          await place('b');
          await insert(pool, 'c');
          await publish('c');
        });
        expect([sent, await stored()]).toEqual([
          ['a', 'b', 'c'],
          ['a', 'b', 'c'],
        ]);
      });

      it("does not wait for another request's mark while the caller holds its write", async () => {
        const other = runtime.outboxEvent(route);
        await runtime.transaction(pool, async (tx) => {
          await insert(tx, 'a');
          await other.store(tx, () => publish('a', { send: async () => undefined }));
        });
        const sendOther = AsyncResource.bind(() => void other.send());
        await runtime.dualPublish(route, { idleMs: 100, defer: true }, async () => {
          await insert(pool, 'b');
          sendOther();
          await pool.query('SELECT 1');
          const event = runtime.outboxEvent(route);
          await event.store(pool, () => publish('b'));
          await event.send();
          await publish('b+');
        });
        expect(await stored()).toEqual(['a', 'b', 'b+']);
      });

      it("obeys the caller's 'defer', so that a later message shares its write", async () => {
        await runtime.dualPublish(route, { ...idle, defer: true }, () => place('a').then(() => publish('a+')));
        expect([sent, await stored()]).toEqual([
          ['a', 'a+'],
          ['a', 'a+'],
        ]);
      });

      it.for([
        ['new', 'default'],
        ['own', 'default'],
        ['new', 'deferring'],
        ['new', 'one-transaction'],
      ])("discards, and leaves the caller's events: %s transaction, %s scope", async ([form, scope]) => {
        const work = async () => {
          const event = runtime.outboxEvent(route);
          const open = form === 'own' ? byHand : (each) => runtime.transaction(pool, each);
          await insert(pool, 'a');
          await publish('a');
          await open((tx) => insert(tx, 'b').then(() => event.store(tx, () => publish('b'))));
          await event.discard();
          await event.send();
          await insert(pool, 'c');
          await publish('c');
        };
        if (scope === 'one-transaction') await runtime.withOutbox({ stage: 'dual-publish', events: [route] }, work);
        else await runtime.dualPublish(route, scope === 'deferring' ? { ...idle, defer: true } : idle, work);
        expect([sent, await stored(), (await database.rows('items')).length]).toEqual([['a', 'c'], ['a', 'c'], 4]);
      });

      it('is rolled back with a scope of one transaction', async () => {
        const options = { stage: 'dual-publish', events: [route] };
        await expect(
          runtime.withOutbox(options, () => place('a').then(() => Promise.reject(new Error('no')))),
        ).rejects.toThrow('no');
        await runtime.withOutbox(options, () => place('b'));
        expect([sent, await stored()]).toEqual([['b'], ['b']]);
      });
    });
  },
);

it.skipIf(!mariadb.available)("reads the results of its statements past Knex's postProcessResponse", async () => {
  const folder = placeExplicitRuntime('knex', 'mysql');
  forgetRuntimes();
  const load = createRequire(`${folder}/package.json`);
  const database = await createDatabase('mysql', mariadb.url);
  const toUpperCase = (row) =>
    Object.fromEntries(Object.entries(row ?? {}).map(([key, each]) => [key.toUpperCase(), each]));
  const postProcessResponse = (result) => (Array.isArray(result) ? result.map(toUpperCase) : toUpperCase(result));
  const db = load('knex')({ client: 'mysql2', connection: database.url, postProcessResponse });
  onTestFinished(async () => {
    await db.destroy();
    await database.drop();
    rmSync(folder, { recursive: true });
  });
  const [library] = load('./libraries.js').libraries;
  const select = ({ handle }) => handle.runStatement('SELECT 1 AS one', []);

  expect((await select(library.borrow(db))).rows).toEqual([{ one: 1 }]);
  expect((await db.transaction((tx) => select(library.enter(tx)))).rows).toEqual([{ one: 1 }]);
  expect(await db.select(db.raw('1 AS one'))).toEqual([{ ONE: 1 }]);
});
