import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { redisPubSubBus } from '../../packages/runtime/src/brokers/redis/bus.js';
import type { InboxOptions } from '../../packages/runtime/src/inbox/with-inbox.js';
import type { Runtime } from './runtime.js';
import type { TestDatabase } from './server.js';
import type { Insert, Queries } from './stack.js';

/** What the tests of a scope have set up. */
export interface Kit {
  readonly runtime: Runtime;
  readonly database: TestDatabase;
  readonly queries: Queries;
  readonly sent: string[];
  readonly client: { send(text: string): unknown };
  scope<T>(work: () => Promise<T>, options?: object): Promise<T>;
  /** Inserts an item and publishes its id. */
  add(id: string, insert?: Insert): Promise<void>;
  publish(text: string): unknown;
  state(): Promise<Record<string, unknown[]>>;
}

const failure = new Error('no stock');
const ignore = (): undefined => undefined;
const nothing = { items: [], stored: [], sent: [] };

/** The tests of `withInbox` that the driver of every ORM has to pass. */
export function describeInbox(kit: () => Kit, hasSavepoints: boolean): void {
  const message = { eventId: randomUUID() };
  const deliver = <T>(work: () => Promise<T>, options: Partial<InboxOptions> = {}): Promise<T | undefined> =>
    kit().runtime.withInbox({ consumer: 'billing', message, database: () => kit().queries.roots[0], ...options }, work);
  const insert = (id: string) => async (): Promise<string> => {
    await kit().queries.insert(id);
    return id;
  };
  const failAfter = (work: () => Promise<unknown>) => (): Promise<never> => work().then(() => Promise.reject(failure));
  const duplicates = async (): Promise<number[]> =>
    (await kit().database.rows('inbox')).map((row) => Number(row['duplicates']));
  const expectItems = async (...items: string[]): Promise<void> =>
    expect(await kit().state()).toEqual({ ...nothing, items });

  describe('withInbox', () => {
    it('does the work once for each consumer, and reports a duplicate after it is counted', async () => {
      const counts: number[][] = [];
      const onDuplicate = async (): Promise<unknown> => counts.push(await duplicates());
      expect(await deliver(insert('a'), { type: 'order.placed', onDuplicate })).toBe('a');
      expect(await deliver(insert('x'), { onDuplicate })).toBeUndefined();
      expect(await deliver(insert('b'), { consumer: 'stock', onDuplicate })).toBe('b');
      expect(counts).toEqual([[1]]);
      expect(await kit().database.rows('inbox')).toMatchObject([
        { message_type: expect.stringMatching(/^order\.placed \[of \w+\]$/) },
        { consumer: 'stock' },
      ]);
      await expectItems('a', 'b');
    });

    it('runs a job again that is started on purpose, but not after a stall, a late failure, or as a copy', async () => {
      const job = {
        id: '1',
        name: 'warn',
        timestamp: 1,
        opts: { ...message, eventFor: 'bills/warn' },
        stalledCounter: 0,
      };
      const start = (processedOn: number, changes: object, work: () => Promise<string>) =>
        deliver(work, { message: { ...job, processedOn, ...changes } });
      await start(1, {}, insert('a'));
      await start(2, { id: '2' }, insert('copy'));
      await start(3, { stalledCounter: 1 }, insert('stalled'));
      await start(4, { failedReason: 'late' }, insert('retried'));
      await expect(start(5, {}, failAfter(insert('failed')))).rejects.toBe(failure);
      await start(6, { failedReason: 'no stock' }, insert('b'));
      await expectItems('a', 'b');
    });

    it('tells jobs with one id apart by their data, unless an earlier release has recorded that id by itself', async () => {
      const job = (at: string) => ({ id: at, name: 'warn', timestamp: 1, opts: {}, data: { ...message, at } });
      for (const at of ['a', 'b', 'a']) await deliver(insert(at), { message: job(at) });
      await deliver(insert('c'), { consumer: 'stock' });
      await deliver(insert('d'), { consumer: 'stock', message: job('d') });
      // Its records have no fingerprint.
      await kit().database.query?.('UPDATE inbox SET message_type = NULL');
      await kit()
        .database.collection?.('inbox')
        .updateMany({}, { $set: { message_type: null } });
      await deliver(insert('x'), { consumer: 'stock', message: job('a') });
      await expectItems('a', 'b', 'c', 'd');
    });

    it('rolls the record back with the work, whatever names the database', async () => {
      for (const root of kit().queries.roots)
        await expect(deliver(failAfter(insert('x')), { database: () => root })).rejects.toBe(failure);
      await deliver(insert('a'), { database: () => Promise.resolve(kit().queries.roots[0]) });
      expect(await duplicates()).toEqual([0]);
      await expectItems('a');
    });

    it('refuses what is not a database, and asks for none if the message has no id', async () => {
      for (const given of [undefined, 'db', { query: ignore }, Promise.resolve({})])
        await expect(deliver(insert('x'), { database: () => given })).rejects.toThrow("'billing' cannot begin");
      for (const id of ['a', 'b']) await deliver(insert(id), { message: {}, database: () => expect.unreachable() });
      expect(await duplicates()).toEqual([]);
      await expectItems('a', 'b');
    });

    it('lets one of three deliveries at once do the work, after the first has failed', async () => {
      let runs = 0;
      const work = async (): Promise<void> => {
        const run = (runs += 1);
        await kit().queries.insert(`run ${run}`);
        await sleep(15);
        if (run === 1) throw failure;
      };
      const endings = await Promise.allSettled([deliver(work), deliver(work), deliver(work)]);
      expect(endings.filter(({ status }) => status === 'rejected')).toEqual([{ status: 'rejected', reason: failure }]);
      expect(await duplicates()).toEqual([1]);
      await expectItems('run 2');
    });

    it('stores the events of an inner scope with the record, and only defers its own sends', async () => {
      const { scope, add, publish, state } = kit();
      const work = async (): Promise<void> => {
        await scope(() => add('a'));
        publish('plain');
        expect(await state()).toEqual(nothing);
      };
      await expect(deliver(failAfter(work))).rejects.toBe(failure);
      await deliver(work);
      await deliver(work);
      expect(await state()).toEqual({ items: ['a'], stored: ['a'], sent: ['a', 'plain'] });
    });

    it('passes each event that was copied from a message to the next inbox once, with or without an inbox', async () => {
      const { runtime, database, sent } = kit();
      const events = [{ type: 'copy', transport: 'redis-pubsub', destinations: ['copies'] }];
      const redis = { publish: (_: string, text: string): unknown => sent.push(text) };
      const forward = (body: object, name: string): Promise<void> =>
        runtime.withOutbox({ stage: 'dual-publish', events }, async () => {
          await insert(`source ${name}`)();
          runtime.capture(redisPubSubBus, redis).publish('copies', JSON.stringify({ ...body, name }));
        });
      await deliver(() => forward(message, 'a').then(() => forward(message, 'b')));
      await forward(JSON.parse(sent[0] ?? '') as object, 'c');

      const stored = (await database.rows('outbox')).map(({ payload }) =>
        typeof payload === 'string' ? payload : JSON.stringify(payload),
      );
      const processed: unknown[] = [];
      for (const text of [...sent, ...stored])
        await deliver(async () => processed.push(JSON.parse(text).name), { message: text, consumer: 'next' });
      expect(processed).toEqual(['a', 'b', 'c']);
      expect((await duplicates()).sort()).toEqual([0, 1, 1, 1]);
    });

    it.each([message, {}])('logs a stored send that fails after the commit, and goes on: %#', async (given) => {
      const { scope, add, client, runtime, state, sent } = kit();
      const log = vi.spyOn(console, 'error').mockImplementation(ignore);
      const { send } = client;
      client.send = () => Promise.reject(failure);
      onTestFinished(() => void (client.send = send));
      const work = (): Promise<unknown> =>
        scope(() => add('a')).then(() => runtime.afterCommit(() => sent.push('ack')));
      await deliver(work, { message: given });
      expect(log).toHaveBeenCalledExactlyOnceWith('outbox: item.added failed after the commit. no stock');
      expect(await state()).toEqual({ items: ['a'], stored: ['a'], sent: ['ack'] });
    });

    it('joins a scope around it, which cannot commit the record of failed work', async () => {
      const { scope, sent, state } = kit();
      await expect(scope(() => deliver(() => Promise.reject(failure)).catch(ignore))).rejects.toBe(failure);
      await scope(async () => {
        await deliver(insert('a'));
        await deliver(insert('x'), { onDuplicate: () => sent.push('ack') });
        expect(await state()).toEqual(nothing);
      });
      expect(await duplicates()).toEqual([1]);
      expect(await state()).toEqual({ items: ['a'], stored: [], sent: ['ack'] });
    });

    it("does not repeat failed work whose record came 'before'", async () => {
      const work = async (): Promise<void> => expect(await duplicates()).toEqual([0]);
      await expect(deliver(failAfter(work), { record: 'before' })).rejects.toBe(failure);
      expect(await deliver(insert('x'), { record: 'before' })).toBeUndefined();
      await expectItems();
    });

    it('commits after a swallowed database error only with savepoints', async () => {
      const work = (): Promise<unknown> => insert('seed')().catch(insert('a')).catch(ignore);
      await expect(deliver(work)).rejects.toThrow();
      expect(await duplicates()).toEqual([]);
      if (!hasSavepoints) return;
      await deliver(work, { savepoints: true });
      await expectItems('a');
    });
  });
}
