import { randomUUID } from 'node:crypto';
import { describe, expect, it } from 'vitest';

/** The tests of `skipDuplicates` that the join of every ORM has to pass. */
export function describeClaims(kit) {
  const message = { eventId: randomUUID() };
  const claim = (work) => kit().runtime.skipDuplicates('billing', message, work);
  const record = (work, given = message) =>
    kit().runtime.withInbox({ consumer: 'billing', message: given, database: () => kit().queries.roots[0] }, work);
  const duplicates = async () => (await kit().database.rows('inbox')).map((row) => Number(row.duplicates));

  describe('skipDuplicates', () => {
    it('keeps the writes of failed work, runs the copy that has waited, and skips the next', async () => {
      await kit().queries.insert('a');
      const job = { id: '1', name: 'warn', timestamp: 1, opts: { ...message, eventFor: 'bills/warn' } };
      const start = (changes, work) => kit().runtime.skipDuplicates('billing', { ...job, ...changes }, work);
      let fail;
      const failed = start({ id: '2' }, async () => {
        await kit().queries.insert('b');
        await new Promise((_, reject) => (fail = reject));
      }).catch((error) => error);
      await expect.poll(() => fail, { interval: 5, timeout: 15_000 }).toBeDefined();
      const copy = start({ processedOn: 1 }, async () => (await kit().state()).items);
      fail('no stock');
      expect([await failed, await copy]).toEqual(['no stock', ['a', 'b']]);
      expect(await start({ processedOn: 2 }, () => 'by hand')).toBe('by hand');
      expect(await start({ id: '3' }, () => 'ran')).toBeUndefined();
      expect(await record(async () => 'ran', { ...job, id: '4' })).toBeUndefined();
      expect(await duplicates()).toEqual([2]);
      // The same id, with other content.
      expect([await claim(() => 'ran'), await claim(() => 'ran')]).toEqual(['ran', undefined]);
      expect(await record(async () => 'ran')).toBeUndefined();
      expect(await record(async () => 'ran', { ...message, part: 2 })).toBe('ran');
    });

    it('runs each message of a flood once, also one that shares its id with another', async () => {
      await kit().queries.insert('a');
      const messages = [0, 1, 2, 3].map((part) => ({ eventId: part < 2 ? message.eventId : randomUUID(), part }));
      const started = [];
      const deliver = (each) => kit().runtime.skipDuplicates('billing', { ...each }, () => started.push(each.part));
      await Promise.all([...messages, ...messages].map(deliver));
      expect(started.sort()).toEqual([0, 1, 2, 3]);
      expect(await duplicates()).toEqual([1, 1, 1, 1]);
    });

    it('leaves no claim behind if withInbox has made the record meanwhile', async () => {
      await kit().queries.insert('a');
      expect(await claim(() => record(async () => 'ran'))).toBe('ran');
      expect(await duplicates()).toEqual([0]);
    });

    it('is no record for withInbox, whose own record it respects', async () => {
      await kit().queries.insert('a');
      const inner = claim(async () => Promise.reject(await record(async () => 'ran')));
      await expect(inner).rejects.toBe('ran');
      expect(await claim(() => 'ran')).toBeUndefined();
      expect(await duplicates()).toEqual([1]);
    });
  });
}
