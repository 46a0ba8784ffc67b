import { rmSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { withOperations } from '../../src/cli/database.js';
import { defaultTables } from '../../src/sql/tables.js';
import { isLong } from '../repetitions.js';
import { countOf } from './join-table.js';
import { connectPeer } from './peer.js';
import { joined, placeRuntime } from './runtime.js';
import { createDatabase, type Engine } from './server.js';
import type { Stack } from './stack.js';

const bus = {
  transport: 'test',
  read: ({ args }, newId) => ({
    messages: [
      { id: newId(), payload: JSON.stringify({ id: args[0] }), delivery: { destination: 'items', encoding: 'json' } },
    ],
    args,
    result: Promise.resolve('stand-in'),
  }),
};
const events = [{ type: 'item.added', transport: 'test', destinations: ['items'] }];
const failure = new Error('no stock');
const ignore = () => undefined;
const nothing = { items: [], stored: [], sent: [] };

/** The tests that a default scope has to pass on every data layer. Each pool has one connection. */
export function describeQuiet(
  stack: Stack,
  engine: Engine,
  server: { readonly available: boolean; readonly url: string },
) {
  describe.skipIf(!server.available)(`a default scope with ${stack.name} on ${engine}`, { timeout: 60_000 }, () => {
    const isPostgres = engine === 'postgresql';
    let runtime, database, queries, sent, onSend, metrics, limits;
    const client = {
      async send(id) {
        await onSend(id);
        sent.push(id);
        return `job ${id}`;
      },
    };
    const publish = (id) => runtime.capture(bus, client).send(id);
    /** Without the backstop, unless a test asks for it. */
    const scope = (work, options = {}) =>
      runtime.withOutbox({ stage: 'dual-publish', events, quiet: true, idleMs: Infinity, ...options }, work);
    const transaction = (work) => (queries.inSession ?? queries.transaction ?? byHand)(work);
    const byHand = async (work) => {
      const { insert, commit, rollBack } = await queries.begin();
      await work(insert).then(commit, (error) => rollBack().then(() => Promise.reject(error)));
    };
    const items = async () => (await database.rows('items')).map(({ id }) => id).filter((id) => id !== 'seed');
    const stored = async () =>
      (await database.rows('outbox'))
        .map(({ payload }) => (typeof payload === 'string' ? JSON.parse(payload) : payload).id)
        .sort();
    const state = async () => ({ items: await items(), stored: await stored(), sent: [...sent] });
    const earlyCommits = (reason = '') =>
      countOf(runtime, 'early_commits', reason) - countOf({ scopeMetrics: () => metrics }, 'early_commits', reason);
    const withoutOutbox = async (work) => {
      if (engine !== 'mongodb') return database.withoutOutbox(work);
      const validate = (validator) => database.collection('outbox').db.command({ collMod: 'outbox', validator });
      await validate({ attempts: { $lt: 0 } });
      return work().finally(() => validate({}));
    };
    const reset = async () => {
      await runtime.flushSendNotes();
      await database.reset();
      [sent, onSend] = [[], ignore];
    };

    beforeAll(async () => {
      runtime = joined(placeRuntime(stack.orm, engine, stack.tool, stack.hasPostgresJs, stack.name === 'typeorm-0.2'));
      limits = { ...runtime.limits };
      database = await createDatabase(engine, server.url);
      queries = await stack.connect(runtime, database);
    });
    afterAll(async () => {
      await queries.close();
      await database.drop();
      rmSync(runtime.folder, { recursive: true });
    });
    beforeEach(async () => {
      metrics = runtime.scopeMetrics();
      Object.assign(runtime.limits, limits, { patienceMs: 30_000 });
      Object.assign(runtime.holdLimits, { outputMs: 30_000, overdueMs: 30_000, tableMs: 30_000 });
      vi.spyOn(console, 'warn').mockImplementation(ignore);
      await reset();
    });
    afterEach(async () => {
      await runtime.flushSendNotes();
      vi.restoreAllMocks();
      expect(await database.openTransactions()).toBe(0);
    });

    it('commits a write with its message, and then sends that in its place', async () => {
      const seen = [];
      onSend = async () => seen.push(await state());
      const result = await scope(async () => {
        await queries.insert('a');
        seen.push(await queries.count(), await state());
        return publish('a');
      });
      expect(result).toBe('job a');
      expect(seen).toEqual([2, nothing, { items: ['a'], stored: ['a'], sent: [] }]);
      await runtime.flushSendNotes();
      expect((await database.rows('outbox')).map((row) => row.last_error)).toEqual(['legacy publish: sent']);
      expect(earlyCommits()).toBe(0);
    });

    it('notes in each row whether it committed with a write, for the figures of status', async () => {
      for (const id of ['a', 'b', 'c']) await scope(async () => [await queries.insert(id), await publish(id)]);
      for (const id of ['d', 'e'])
        await scope(async () => [await queries.insert(id), await runtime.commitSoFar(), await publish(id)]);
      await scope(async () => [await queries.count(), await publish('f')]);
      const context = { workspace: { root: runtime.folder }, config: { services: [{ root: '.' }] } };
      const target = { url: database.url, tables: defaultTables, service: null };
      const { outbox } = await withOperations(context, target, (all) => all.readFigures(['item.added']));
      expect(outbox.commits).toMatchObject([
        { count: 3, reason: null, scope: expect.stringMatching(/^test.drivers.default-scope-table\.ts:\d+:\d+$/) },
        { count: 2, reason: 'outside-call', at: expect.stringContaining('default-scope-table.ts:') },
        { count: 1, reason: 'no-write' },
      ]);
    });

    it("lets the handler's output follow the commit, which still has the message", async () => {
      const peer = await connectPeer(items);
      await scope(async () => {
        await queries.insert('a');
        peer.socket.write('saved');
        await queries.count();
        await publish('a');
      });
      expect(await peer.seen).toEqual(['a']);
      expect(earlyCommits()).toBe(0);
    });

    it('lets another request that it wakes in memory find its row, on a pool of one connection', async () => {
      let wake;
      const counted = new Promise((resolve) => (wake = resolve)).then(() => queries.count());
      await scope(async () => [await queries.insert('a'), wake(), await nextTurn(), await publish('a')]);
      expect([await counted, earlyCommits()]).toEqual([2, 0]);
    });

    it('commits as soon as the handler waits for its output', async () => {
      const peer = await connectPeer(items);
      await scope(async () => {
        await (engine === 'mongodb' ? queries.insert('a') : transaction((insert) => insert('a')));
        peer.socket.write('saved');
        expect(await peer.seen).toEqual(['a']);
        await publish('a');
      });
      expect(earlyCommits('output')).toBe(1);
    });

    it('holds back only the last write', async () => {
      await scope(async () => {
        for (const id of ['a', 'b', 'c']) await (queries.save ?? queries.insert)(id);
        expect(await items()).toEqual(['a', 'b']);
        await publish('c');
      });
      expect(await state()).toEqual({ items: ['a', 'b', 'c'], stored: ['c'], sent: ['c'] });
      expect(earlyCommits()).toBe(0);
    });

    it.runIf(isPostgres)(
      'gives a write the error of its deferred constraint, and lets its triggers count on the deferral',
      async () => {
        runtime.limits.traitsMs = 0;
        await database.query(`
        CREATE SEQUENCE attempts;
        ALTER TABLE parts ADD CONSTRAINT item FOREIGN KEY (item_id) REFERENCES items INITIALLY DEFERRED;
        CREATE FUNCTION add_part() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
          INSERT INTO parts VALUES (nextval('attempts'), CASE NEW.id WHEN 'x' THEN 'none' ELSE NEW.id END); RETURN NEW; END $$;
        CREATE TRIGGER add_part BEFORE INSERT ON items FOR EACH ROW EXECUTE FUNCTION add_part()`);
        onTestFinished(() =>
          database.query(
            'DROP FUNCTION add_part CASCADE; DROP SEQUENCE attempts; ALTER TABLE parts DROP CONSTRAINT item',
          ),
        );
        const violate = () =>
          Promise.resolve(queries.insert('x')).then(ignore, (error) => `${error.name} ${error.code}`);
        const legacy = await violate();
        await scope(async () => {
          expect(await violate()).toBe(legacy);
          await queries.insert('a');
          await publish('a');
        });
        expect(await state()).toEqual({ items: ['a'], stored: ['a'], sent: ['a'] });
        expect(await database.rows('parts')).toMatchObject([{ id: '3' }]);
      },
    );

    it.runIf(engine === 'mongodb')(
      "commits the code's own transaction at its end, after an earlier write",
      async () => {
        await scope(async () => {
          await queries.insert('a');
          await transaction(async (insert) => [await insert('b'), expect(await items()).toEqual(['a'])]);
          expect(await items()).toEqual(['a', 'b']);
          await publish('b');
        });
        expect(await state()).toEqual({ items: ['a', 'b'], stored: ['b'], sent: ['b'] });
        expect(earlyCommits('connection')).toBe(1);
      },
    );

    it.skipIf(engine === 'mongodb')(
      "stores a message that follows the code's own transaction in that transaction",
      async () => {
        await scope(async () => {
          await transaction(async (insert) => [await insert('a'), await insert('b')]);
          expect(await items()).toEqual([]);
          expect(await publish('b')).toBe('job b');
        });
        expect(await state()).toEqual({ items: ['a', 'b'], stored: ['b'], sent: ['b'] });
        expect(earlyCommits()).toBe(0);
      },
    );

    it('does what the code without a scope does, whichever step fails', async () => {
      const handle = async (failing, isCaught) => {
        const pick = (id) => (failing === id ? 'seed' : id);
        const steps = [
          () => queries.insert(pick('a')),
          () => queries.insert(pick('b')),
          () => (failing === 'code' ? Promise.reject(failure) : queries.count()),
          () => publish('one'),
          () => queries.insert('c'),
          () => transaction(async (insert) => [await insert('d'), await insert(pick('e'))]),
          () => publish('two'),
        ];
        onSend = (id) => (id === failing ? Promise.reject(failure) : undefined);
        const results = [];
        const describeError = (error) => (isCaught ? `${error.name} ${error.code}` : Promise.reject(error));
        for (const step of steps)
          results.push(
            await Promise.resolve(step()).then((each) => (typeof each === 'object' ? 'done' : each), describeError),
          );
        return results;
      };
      const observe = async (run) => {
        await reset();
        const outcome = await run().catch((error) => `${error.name} ${error.code}`);
        return { outcome, items: await items(), sent };
      };
      for (const failing of ['a', 'b', 'code', 'one', 'e', 'two'])
        for (const isCaught of [false, true]) {
          const legacy = await observe(() => handle(failing, isCaught));
          expect(await observe(() => scope(() => handle(failing, isCaught))), failing).toEqual(legacy);
          expect(await stored()).toEqual(expect.arrayContaining(sent));
        }
    });

    it('runs every form of a query as it runs without a scope', async () => {
      const observe = async (run) => {
        await reset();
        const result = await run();
        return {
          result: JSON.stringify(result, (_, value) => (typeof value === 'bigint' ? Number(value) : value)),
          rows: await database.rows('items'),
        };
      };
      for (const [name, form] of Object.entries<() => unknown>(queries.forms)) {
        const work = async () => [await queries.insert('a'), await form()][1];
        expect(await observe(() => scope(work)), name).toEqual(await observe(work));
      }
    });

    it("sends a message from inside the code's own transaction after its commit, and not after a rollback", async () => {
      const place = (id, end) =>
        transaction(async (insert) => {
          await insert(id);
          expect(await publish(id)).toBe('stand-in');
          await runtime.commitSoFar();
          expect(await state()).toEqual({ ...nothing, items: ['first'] });
          await end();
        });
      await scope(async () => {
        await queries.insert('first');
        await expect(place('x', () => Promise.reject(failure))).rejects.toBe(failure);
        await place('a', ignore);
      });
      expect(await state()).toEqual({ items: ['a', 'first'], stored: ['a'], sent: ['a'] });
    });

    it("stores in a caller's transaction and sends at once, unless it expects that transaction", async () => {
      const call = (id, options, end) =>
        transaction(async (insert) => {
          await scope(async () => [await insert(id), await publish(id)], options);
          await end();
        });
      const rollBack = () => Promise.reject(failure);
      await expect(call('x', {}, rollBack)).rejects.toBe(failure);
      await expect(call('y', { inTransaction: true }, rollBack)).rejects.toBe(failure);
      expect(await state()).toEqual({ ...nothing, sent: ['x'] });
      await call('a', {}, () => expect(sent).toEqual(['x', 'a']));
      await call('b', { inTransaction: true }, () => expect(sent).toEqual(['x', 'a']));
      expect(await state()).toEqual({ items: ['a', 'b'], stored: ['a', 'b'], sent: ['x', 'a', 'b'] });
    });

    it('lets two writers in opposite order both end as they would without a scope', async () => {
      const second = await stack.connect(runtime, database);
      onTestFinished(() => Promise.resolve(second.close()).then(ignore));
      // Each waits until both hold a write, so the second cannot wait for the first one's commit.
      Object.assign(runtime.holdLimits, { tableMs: 0 });
      let arrived = 0;
      const write = ({ insert }, own, other) =>
        scope(async () => {
          await insert(own);
          arrived += 1;
          await vi.waitUntil(() => arrived === 2, { timeout: 30_000, interval: 1 });
          const error = await Promise.resolve(insert(other)).then(ignore, (each) => each);
          await publish(own);
          return `${error?.name} ${error?.code}`;
        });
      const duplicate = await Promise.resolve(queries.insert('seed')).catch((error) => `${error.name} ${error.code}`);
      expect(await Promise.all([write(queries, 'a', 'b'), write(second, 'b', 'a')])).toEqual([duplicate, duplicate]);
      expect({ ...(await state()), sent: sent.sort() }).toEqual({
        items: ['a', 'b'],
        stored: ['a', 'b'],
        sent: ['a', 'b'],
      });
    });

    it.each([
      ['last-write', 0],
      [undefined, 1],
    ])(
      'commits when the work waits for something else, and goes on, with the protection %s',
      async (protection, count) => {
        const work = async () => {
          await queries.insert('a');
          await vi.waitUntil(async () => (await items()).length > 0, { timeout: 30_000, interval: 5 });
          await queries.insert('b');
          await publish('b');
        };
        await scope(work, { idleMs: undefined, protection });
        expect(await state()).toEqual({ items: ['a', 'b'], stored: ['b'], sent: ['b'] });
        // The message has committed with its last write alone.
        expect(earlyCommits()).toBe(count);
      },
    );

    it('reports a message that follows the commit of its write', async () => {
      const work = async () => {
        await queries.insert('a');
        await vi.waitUntil(async () => (await items()).length > 0, { timeout: 30_000, interval: 5 });
        await publish('a');
      };
      await scope(work, { idleMs: undefined });
      expect(earlyCommits('idle')).toBe(1);
    });

    it('does not commit early because the event loop is busy', async () => {
      let isBusy = true;
      const hog = async () => {
        for (; isBusy; await nextTurn()) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 4);
      };
      const work = (id) => async () => {
        await queries.insert(id);
        for (let turn = 0; turn < 4; turn += 1) await nextTurn();
        await queries.count();
        await publish(id);
      };
      const hogging = hog();
      await Promise.all(['a', 'b'].map((id) => scope(work(id), { idleMs: undefined }))).finally(() => (isBusy = false));
      await hogging;
      expect(earlyCommits()).toBe(0);
    });

    it.runIf(isLong())('commits fewer than 1 in 1,000 scopes early under load', { timeout: 300_000 }, async () => {
      let left = 2_000;
      const work = (id) => async () => [
        await (queries.save ?? queries.insert)(id),
        await queries.count(),
        await publish(id),
      ];
      const caller = async () => {
        while (left > 0) await scope(work(`item ${(left -= 1)}`), { idleMs: undefined });
      };
      await Promise.all(Array.from({ length: 20 }, caller));
      expect(sent).toHaveLength(2_000);
      expect(earlyCommits()).toBeLessThan(2);
    });

    it('withdraws the row of a failed send before the code gets the error, if it is told to', async () => {
      onSend = () => Promise.reject(failure);
      const work = (id) => async () => {
        await queries.insert(id);
        return publish(id).catch(stored);
      };
      expect(await scope(work('a'))).toEqual(['a']);
      expect(await scope(work('b'), { withdraw: true })).toEqual(['a']);
      expect(await items()).toEqual(['a', 'b']);
    });

    it('stores a message without a write, in the pool of the process', async () => {
      await queries.count();
      expect(await scope(() => publish('a'), { stage: 'outbox-only' })).toBe('stand-in');
      expect(await state()).toEqual({ ...nothing, stored: ['a'] });
    });

    it('keeps the writes and sends at either stage if the row cannot be stored', async () => {
      vi.spyOn(console, 'error').mockImplementation(ignore);
      const before = countOf(runtime, 'unstored_messages', 'store-failed');
      await withoutOutbox(async () => {
        await scope(async () => [await queries.insert('a'), await queries.count(), await publish('a')]);
        await scope(async () => [await transaction((insert) => insert('b')), await publish('b')], {
          stage: 'outbox-only',
        });
      });
      expect(await state()).toEqual({ items: ['a', 'b'], stored: [], sent: ['a', 'b'] });
      expect(countOf(runtime, 'unstored_messages', 'store-failed')).toBe(before + 2);
    });

    it.runIf(engine === 'mongodb')(
      'leaves the same documents after every form of a query if the row is refused',
      async () => {
        vi.spyOn(console, 'error').mockImplementation(ignore);
        const observe = async (run) => {
          await reset();
          await withoutOutbox(run);
          return { rows: await database.rows('items'), sent };
        };
        for (const [name, form] of Object.entries<() => unknown>(queries.forms)) {
          const work = async () => [await form(), await publish('a')];
          expect(await observe(() => scope(work)), name).toEqual(await observe(work));
        }
      },
    );

    it.skipIf(engine === 'mongodb')('leaves neither write nor message, and fails, if its connection dies', async () => {
      for (const method of ['error', 'log'] as const) vi.spyOn(console, method).mockImplementation(ignore);
      const work = async () => {
        await queries.insert('a');
        await database.disconnectOthers();
        await publish('a').catch(ignore);
      };
      await expect(scope(work)).rejects.toThrow();
      expect(await state()).toEqual(nothing);
    });
  });
}
