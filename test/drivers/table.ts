import { rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import type { Bus } from '../../packages/runtime/src/core/capture/capture.js';
import type { ScopeOptions } from '../../packages/runtime/src/scope/api.js';
import { describeClaims } from './claim-table.js';
import { describeInbox, type Kit } from './inbox-table.js';
import { describeSwitches } from './trace-table.js';
import { describeJoin } from './join-table.js';
import { describePartialInbox } from './partial-inbox-table.js';
import { describeNotes } from './note-table.js';
import { joined, placeRuntime, type Runtime } from './runtime.js';
import { createDatabase, type Engine, type TestDatabase } from './server.js';
import type { Queries, Stack } from './stack.js';

const bus: Bus = {
  transport: 'test',
  read: ({ args }, newId) => ({
    messages: [
      { id: newId(), payload: JSON.stringify({ text: args[0] }), delivery: { destination: 'items', encoding: 'json' } },
    ],
    args,
    result: undefined,
  }),
};
const events = [{ type: 'item.added', transport: 'test', destinations: ['items'] }];
const failure = new Error('no stock');
const ignore = (): undefined => undefined;

/** The tests that the driver of every ORM has to pass. */
export function describeDriver(
  stack: Stack,
  engine: Engine,
  server: { readonly available: boolean; readonly url: string },
  way: 'enlist' | 'joinPool' = 'enlist',
): void {
  const isJoined = way === 'joinPool';
  describe.skipIf(!server.available)(
    `a scope through ${way} and ${stack.name} on ${engine}`,
    { timeout: 15_000 },
    () => {
      let runtime: Runtime;
      let database: TestDatabase;
      let queries: Queries;
      let sent: string[];
      const hasSavepoints = engine !== 'mongodb' && !(engine === 'mysql' && stack.orm === 'prisma');
      const client = { send: (text: string): unknown => sent.push(text) };
      const publish = (text: string): unknown => runtime.capture(bus, client).send(text);
      const scope = <T>(work: () => Promise<T>, options: Partial<ScopeOptions> = {}): Promise<T> =>
        runtime.withOutbox({ stage: 'dual-publish', events, ...options }, work);
      const add = async (id: string, insert = queries.insert): Promise<void> => {
        await insert(id);
        publish(id);
      };
      const storedTexts = async (): Promise<string[]> =>
        (await database.rows('outbox')).map(
          ({ payload }) => ((typeof payload === 'string' ? JSON.parse(payload) : payload) as { text: string }).text,
        );
      const state = async (): Promise<Record<string, unknown[]>> => ({
        items: (await database.rows('items')).map(({ id }) => id).filter((id) => id !== 'seed'),
        stored: (await storedTexts()).sort(),
        sent: [...sent].sort(),
      });
      const expectOnly = async (...ids: string[]): Promise<void> =>
        expect(await state()).toEqual({ items: ids, stored: ids, sent: ids });

      beforeAll(async () => {
        const placed = placeRuntime(stack.orm, engine, stack.tool, stack.hasPostgresJs, stack.name === 'typeorm-0.2');
        runtime = isJoined ? joined(placed) : placed;
        runtime.limits['openMs'] = 100;
        database = await createDatabase(engine, server.url);
        queries = await stack.connect(runtime, database);
      });
      afterAll(async () => {
        await queries.close();
        await database.drop();
        rmSync(runtime.folder, { recursive: true });
      }, 15_000);
      beforeEach(async () => {
        sent = [];
        await database.reset();
      });
      afterEach(async () => {
        await runtime.flushSendNotes();
        vi.restoreAllMocks();
        expect(await database.openTransactions()).toBe(0);
        // The pool has one connection, so this stalls if it has leaked.
        await queries.count();
      }, 15_000);

      it('commits the writes with their rows, and sends afterwards', async () => {
        const result = await scope(async () => {
          await add('a');
          await add('b');
          await expectOnly();
          return queries.count();
        });
        expect(result).toBe(3);
        expect(sent).toEqual(['a', 'b']);
        await expectOnly('a', 'b');
      });

      it('rolls back and sends nothing when the work throws', async () => {
        await expect(scope(() => add('a').then(() => Promise.reject(failure)))).rejects.toBe(failure);
        await expectOnly();
      });

      it('leaves the send to the relay at outbox-only', async () => {
        await scope(() => add('a'), { stage: 'outbox-only' });
        expect(await state()).toEqual({ items: ['a'], stored: ['a'], sent: [] });
      });

      it('runs every form of query as it runs outside a scope, and rolls it back', async () => {
        const tables = async (): Promise<unknown> => [await database.rows('items'), await database.rows('parts')];
        const outcomeOf = async (work: () => Promise<unknown>): Promise<unknown> => {
          await database.reset();
          return { result: JSON.stringify(await work()), tables: await tables() };
        };
        const untouched = await outcomeOf(async () => undefined);
        for (const [name, form] of Object.entries(queries.forms)) {
          const afterWrite = async (): Promise<unknown> => {
            await queries.insert('a');
            return form();
          };
          const expected = await outcomeOf(afterWrite);
          expect(await outcomeOf(() => scope(afterWrite)), name).toEqual(expected);
          expect(await outcomeOf(() => scope(afterWrite, { savepoints: true })), name).toEqual(expected);
          const failing = async (): Promise<unknown> => {
            await form();
            throw failure;
          };
          const rolledBack = await outcomeOf(() => expect(scope(failing), name).rejects.toBe(failure).then(ignore));
          expect(rolledBack, name).toEqual(untouched);
        }
      });

      it('refuses what it cannot enlist, even if the work catches the error', async ({ skip }) => {
        if (queries.refused === undefined || isJoined) return skip();
        for (const [message, call] of Object.entries(queries.refused))
          await expect(scope(() => Promise.resolve().then(call).catch(ignore))).rejects.toThrow(message);
        await expectOnly();
      });

      it('commits nothing after a swallowed database error', async () => {
        const work = async (): Promise<void> => {
          await add('a');
          await queries.insert('b');
          await queries.insert('seed').then(ignore, ignore);
        };
        await expect(scope(work)).rejects.toThrow(/duplicate|unique|validation|failed query/i);
        await expectOnly();
      });

      it.skipIf(!hasSavepoints)('goes on after a swallowed database error with savepoints', async () => {
        const work = async (): Promise<void> => {
          for (const id of ['seed', 'a', 'a', 'b']) await add(id).catch(ignore);
        };
        await scope(work, { savepoints: true });
        await expectOnly('a', 'b');
      });

      it.skipIf(!hasSavepoints)(
        'makes nested transactions savepoints, also in parallel and in each other',
        async ({ skip }) => {
          const { transaction } = queries;
          if (transaction === undefined) return skip();
          await scope(async () => {
            await add('a');
            const failing = transaction(async (insert) => {
              await add('x', insert);
              await insert('seed');
            });
            const nesting = transaction(async (insert) => {
              await add('b', insert);
              await transaction((inner) => add('c', inner));
              await transaction((inner) => add('y', inner).then(() => Promise.reject(failure))).then(ignore, ignore);
            });
            await Promise.all([failing.then(ignore, ignore), nesting, add('d')]);
          });
          // A pool cannot tell which of several parallel branches a message is from, so it loses none of them.
          const messages = ['a', 'b', 'c', 'd', ...(isJoined ? ['x', 'y'] : [])];
          expect(await state()).toEqual({ items: ['a', 'b', 'c', 'd'], stored: messages, sent: messages });
        },
      );

      it.skipIf(!hasSavepoints)('drops the messages of a nested transaction that rolls back', async ({ skip }) => {
        const { transaction } = queries;
        if (transaction === undefined) return skip();
        await scope(async () => {
          for (const id of ['x', 'a', 'y', 'b'])
            await transaction((insert) => add(id, insert).then(() => (id < 'x' ? null : Promise.reject(failure)))).then(
              ignore,
              ignore,
            );
        });
        await expectOnly('a', 'b');
      });

      it('makes a transaction that is ended by hand a savepoint', async ({ skip }) => {
        const { begin } = queries;
        if (begin === undefined) return skip();
        await scope(async () => {
          const kept = await begin();
          await add('a', kept.insert);
          await kept.commit();
          await expectOnly();
          const undone = await begin();
          await add('x', undone.insert);
          await undone.insert('seed').then(ignore, () => undone.rollBack());
          await add('b');
        });
        await expectOnly('a', 'b');
      });

      it('commits nothing if such a transaction is left open, or if its rollback undoes another write', async ({
        skip,
      }) => {
        const { begin } = queries;
        if (begin === undefined) return skip();
        await expect(scope(async () => add('a', (await begin()).insert))).rejects.toThrow('is still open at its end');
        const undoing = async (): Promise<void> => {
          const own = await begin();
          await own.insert('x');
          await queries.insert('a');
          await own.rollBack();
          publish('a');
        };
        await expect(scope(undoing)).rejects.toThrow('may have undone writes');
        await expectOnly();
      });

      it.skipIf(engine !== 'postgresql')(
        'does not report a commit that PostgreSQL turned into a rollback',
        async ({ skip }) => {
          const { transaction } = queries;
          if (transaction === undefined) return skip();
          const work = async (): Promise<void> => {
            let insertLater = queries.insert;
            await transaction((insert) => Promise.resolve((insertLater = insert)).then(() => insert('a')));
            await insertLater('seed').then(ignore, ignore);
          };
          const isCommitted = await scope(work).then(
            () => true,
            () => false,
          );
          expect((await state())['items']).toEqual(isCommitted ? ['a'] : []);
        },
      );

      it('serves more requests than connections, each with reads and parallel queries', async () => {
        const warn = vi.spyOn(process, 'emitWarning');
        const request = (id: string): Promise<unknown> =>
          scope(async () => {
            await queries.count();
            await Promise.all([add(`${id}1`), queries.count(), add(`${id}2`)]);
            if (id === 'c') throw failure;
          });
        await Promise.all(['a', 'b', 'c', 'd'].map((id) => request(id).catch(ignore)));
        await expectOnly('a1', 'a2', 'b1', 'b2', 'd1', 'd2');
        // pg warns when a query is sent while another runs on the connection.
        expect(warn).not.toHaveBeenCalled();
      });

      it("keeps detached work out of the next request's transaction, and logs its late message", async () => {
        const log = vi.spyOn(console, 'error').mockImplementation(ignore);
        let resume: (value?: unknown) => void = ignore;
        let detached = Promise.resolve();
        await scope(async () => {
          await add('a');
          detached = new Promise((resolve) => (resume = resolve)).then(() => add('late'));
        });
        const next = async (): Promise<void> => {
          await add('x');
          resume();
          await sleep(20);
          throw failure;
        };
        await expect(scope(next)).rejects.toBe(failure);
        await detached;
        expect(await state()).toEqual({ items: ['a', 'late'], stored: ['a'], sent: ['a', 'late'] });
        expect(log).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('after its scope had ended'));
      });

      it('waits for unawaited work, and rolls back if that fails', async () => {
        const request = (id: string, later: string): Promise<void> =>
          scope(async () => {
            await add(id);
            void runtime.waitFor(sleep(20).then(() => add(later)));
          });
        await request('a', 'b');
        await expect(request('x', 'seed')).rejects.toThrow();
        await expectOnly('a', 'b');
      });

      it('joins an inner scope, which sends nothing before the outer commit', async () => {
        await scope(async () => {
          await scope(() => add('a'));
          await expectOnly();
          await scope(async () => Promise.reject(publish('x'))).catch(ignore);
          await add('b');
        });
        const swallowing = (): Promise<void> => scope(() => add('y').then(() => Promise.reject(failure))).catch(ignore);
        await expect(scope(swallowing)).rejects.toBe(failure);
        await expectOnly('a', 'b');
      });

      it.runIf(stack.orm === 'prisma' && engine === 'postgresql')("outlasts Prisma's default timeout", async () => {
        await scope(() => add('a').then(() => sleep(5200)), { idleMs: 10_000 });
        await expectOnly('a');
      });

      it.runIf(hasSavepoints)(
        'reports a statement that commits early, and still stores the events',
        async ({ skip }) => {
          const { truncate } = queries;
          if (truncate === undefined) return skip();
          const log = vi.spyOn(console, isJoined ? 'warn' : 'error').mockImplementation(ignore);
          await scope(() => add('a'));
          expect(log).not.toHaveBeenCalled();
          await scope(async () => {
            if (isJoined) await add('b');
            await truncate();
            if (!isJoined) await add('b');
          });
          const reports =
            engine === 'postgresql' ? [] : [[expect.stringMatching(/committed (the transaction )?early/)]];
          expect(log.mock.calls).toEqual(reports);
          await expectOnly('a', 'b');
        },
      );

      it.runIf(engine === 'mysql' || engine === 'mariadb')(
        'sees what others commit only at READ COMMITTED',
        async () => {
          const growth = (id, options) =>
            scope(async () => {
              await queries.insert(id);
              const before = await queries.count();
              await database.query(`INSERT INTO items (id) VALUES ('beside ${id}')`);
              return (await queries.count()) - before;
            }, options);
          expect([await growth('a', { isolation: 'read-committed' }), await growth('b', {})]).toEqual([1, 0]);
        },
      );

      it('passes a test double through', async () => {
        const double = { save: ignore, query: ignore, connect: ignore, manager: {}, order: { create: ignore } };
        expect(await scope(async () => runtime.enlist(double) === double)).toBe(true);
      });

      const kit = (): Kit => ({ runtime, database, queries, sent, client, scope, add, publish, state });
      describeInbox(kit, hasSavepoints);
      describeNotes(kit, bus);
      if (isJoined) describeJoin(kit, hasSavepoints);
      if (isJoined) describeSwitches(kit);
      if (isJoined) describePartialInbox(kit);
      if (isJoined) describeClaims(kit);

      // MikroORM 7 does not return a connection to the pool if its ROLLBACK fails.
      it.skipIf(engine === 'mongodb' || stack.tool === 'mikro-orm-7')(
        'fails, and sends nothing, when the connection is lost before the commit',
        async () => {
          vi.spyOn(console, 'warn').mockImplementation(ignore);
          vi.spyOn(console, 'log').mockImplementation(ignore);
          const work = async (): Promise<void> => {
            await add('a');
            await database.disconnectOthers?.();
            await sleep(20);
          };
          await expect(scope(work)).rejects.toThrow();
          await expectOnly();
        },
      );
    },
  );
}
