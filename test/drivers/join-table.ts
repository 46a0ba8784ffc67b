import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it, vi } from 'vitest';
import type { Kit } from './inbox-table.js';

const failure = new Error('no stock');
const ignore = () => undefined;
const nothing = { items: [], stored: [], sent: [] };

/** Returns the sum of the series of a counter that have a reason. */
export function countOf({ scopeMetrics }, name: 'early_commits' | 'unstored_messages', reason = '') {
  const lines = scopeMetrics().split('\n');
  const own = lines.filter((line) => line.startsWith(`outbox_${name}_total`) && line.includes(`reason="${reason}`));
  return own.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
}

/** What only a joined pool does, for every ORM. */
export function describeJoin(kit: () => Kit, hasSavepoints: boolean) {
  const callersTransaction = (work) => (kit().queries.inSession ?? kit().queries.transaction ?? byHand)(work);
  const byHand = async (work) => {
    const { insert, commit, rollBack } = await kit().queries.begin();
    await work(insert).then(commit, (error) => rollBack().then(() => Promise.reject(error)));
  };

  describe('a joined pool', () => {
    it("stores in the caller's transaction, and sends after that has committed", async () => {
      const { scope, add, state } = kit();
      const placing = (id, after) =>
        callersTransaction(async (insert) => {
          await scope(() => add(id, insert));
          expect(await state()).toEqual(nothing);
          await after();
        });
      await expect(placing('x', () => Promise.reject(failure))).rejects.toBe(failure);
      await placing('a', ignore);
      expect(await state()).toEqual({ items: ['a'], stored: ['a'], sent: ['a'] });
    });

    it('keeps the messages of a scope whose caller catches its error and commits', async () => {
      const { scope, add, state } = kit();
      await callersTransaction((insert) =>
        scope(() => add('a', insert).then(() => Promise.reject(failure))).catch(ignore),
      );
      expect(await state()).toEqual({ items: ['a'], stored: ['a'], sent: ['a'] });
    });

    it('rolls back a parallel write that is still on its way to the pool when the work fails', async () => {
      const { scope, add, state } = kit();
      let late;
      await expect(scope(() => Promise.all([(late = add('x')), Promise.reject(failure)]))).rejects.toBe(failure);
      await late.catch(ignore);
      expect(await state()).toEqual(nothing);
    });

    it('keeps what a failed work has written and published, if it is told to', async () => {
      const { scope, add, state } = kit();
      const failing = (id) => () => add(id).then(() => Promise.reject(failure));
      await expect(scope(failing('a'), { keep: true })).rejects.toBe(failure);
      await expect(scope(() => scope(failing('b'), { keep: true }))).rejects.toBe(failure);
      expect(await state()).toEqual({ items: ['a', 'b'], stored: ['a', 'b'], sent: ['a', 'b'] });
    });

    it.skipIf(!hasSavepoints)('keeps the record of a failed query together with its message', async () => {
      const { scope, add, state } = kit();
      const work = async () => {
        await add('a');
        await add('seed').catch((error) => add('b').then(() => Promise.reject(error)));
      };
      await expect(scope(work, { keep: true, savepoints: true })).rejects.toThrow();
      expect(await state()).toEqual({ items: ['a', 'b'], stored: ['a', 'b'], sent: ['a', 'b'] });
    });

    it('commits the work so far, and the rest in a transaction of its own', async () => {
      const { scope, add, state, runtime } = kit();
      const work = (first, second, last) => async () => {
        await add(first);
        await runtime.commitSoFar();
        expect((await state()).stored).toContain(first);
        await add(second);
        await runtime.commitSoFar({ ifQuiet: true });
        await last();
      };
      await expect(scope(work('a', 'x', () => Promise.reject(failure)))).rejects.toBe(failure);
      await scope(work('b', 'c', ignore));
      const ids = ['a', 'b', 'c'];
      expect(await state()).toEqual({ items: ids, stored: ids, sent: ids });
    });

    it('leaves no record of a delivery whose handler keeps its work and fails', async () => {
      const { scope, add, queries, runtime, database, state } = kit();
      vi.spyOn(console, 'warn').mockImplementation(ignore);
      const options = { consumer: 'billing', message: { eventId: randomUUID() }, database: () => queries.roots[0] };
      const handler = () => scope(() => add('a').then(() => Promise.reject(failure)), { keep: true });
      await expect(runtime.withInbox(options, handler)).rejects.toBe(failure);
      expect(await state()).toEqual({ items: ['a'], stored: ['a'], sent: ['a'] });
      expect(await database.rows('inbox')).toEqual([]);
    });

    it('sends the messages of work that has not written at either stage, and counts them', async () => {
      const { scope, publish, queries, state, runtime } = kit();
      const before = countOf(runtime, 'unstored_messages', 'no-write');
      await scope(async () => [await queries.count(), publish('a')], { stage: 'outbox-only' });
      expect(await state()).toEqual({ ...nothing, sent: ['a'] });
      expect(countOf(runtime, 'unstored_messages', 'no-write')).toBe(before + 1);
    });

    it('commits early when it waits for work outside it that needs its connection or row', async () => {
      const { scope, add, queries, state, runtime, sent, database } = kit();
      const warn = vi.spyOn(console, 'warn').mockImplementation(ignore);
      const before = countOf(runtime, 'early_commits', 'idle');
      const work = async () => {
        await add('a');
        // MongoDB's driver would need its one connection for the commit, too.
        if (database.engine === 'mongodb') await vi.waitUntil(async () => (await database.rows('items')).length > 1);
        else
          await runtime
            .load('./pool/frames.js')
            .outside(() => Promise.resolve(queries.insert('a')))
            .catch(ignore);
        await add('b');
      };
      await scope(work, { idleMs: 30 });
      expect(await state()).toEqual({ items: ['a', 'b'], stored: ['a'], sent: ['a', 'b'] });
      expect(sent).toEqual(['a', 'b']);
      expect(countOf(runtime, 'early_commits', 'idle')).toBe(before + 1);
      expect(warn).toHaveBeenCalledWith(expect.stringContaining("'item.added' committed early"));
    });

    it('records a delivery that has committed early only when the rest of its work succeeds', async () => {
      const { queries, runtime, database } = kit();
      vi.spyOn(console, 'warn').mockImplementation(ignore);
      const options = {
        consumer: 'billing',
        message: { eventId: randomUUID() },
        database: () => queries.roots[0],
        idleMs: 10,
      };
      const deliver = (id, last) =>
        runtime.withInbox(options, async () => {
          await queries.insert(id);
          await vi.waitUntil(async () => (await database.rows('items')).some((item) => item.id === id), {
            interval: 10,
          });
          await last();
        });
      await expect(deliver('a', () => Promise.reject(failure))).rejects.toBe(failure);
      expect(await database.rows('inbox')).toEqual([]);
      await deliver('b', ignore);
      await deliver('x', ignore);
      expect((await kit().state()).items).toEqual(['a', 'b']);
    });

    it.runIf(hasSavepoints)('waits for a transaction that the work has not awaited', async ({ skip }) => {
      const { scope, add, queries, state } = kit();
      if (queries.transaction === undefined) return skip();
      await scope(async () => {
        await add('a');
        await new Promise((started) => {
          void queries.transaction(async (insert) => {
            started(await insert('b'));
            await sleep(20);
            await add('c', insert);
          });
        });
      });
      expect(await state()).toEqual({ items: ['a', 'b', 'c'], stored: ['a', 'c'], sent: ['a', 'c'] });
    });
  });
}
