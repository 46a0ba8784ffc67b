import { randomUUID } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import type { Kit } from './inbox-table.js';

const failure = new Error('no stock');

/** An inbox on a joined pool that commits a part of its work. */
export function describePartialInbox(kit: () => Kit) {
  const inboxWith = (options) => {
    const { runtime, queries, scope } = kit();
    const message = { eventId: randomUUID() };
    return (work) =>
      runtime.withInbox({ consumer: 'billing', message, database: () => queries.roots[0], ...options }, () =>
        scope(work),
      );
  };
  const all = (...ids) => ({ items: ids, stored: ids, sent: ids });
  const failing = (id) => () =>
    kit()
      .add(id)
      .then(() => Promise.reject(failure));

  describe('a part of a delivery', () => {
    it('is kept after an error, also one of an inner scope, and runs again', async () => {
      const { scope, add, state } = kit();
      const deliver = inboxWith({ keep: true });
      await expect(deliver(() => scope(failing('a')).catch(failing('b')))).rejects.toBe(failure);
      for (const id of ['c', 'x']) await deliver(() => add(id));
      expect(await state()).toEqual(all('a', 'b', 'c'));
    });

    it('is not recorded by a scope around it that catches the error', async () => {
      const { scope, add, state } = kit();
      const deliver = inboxWith({});
      await scope(
        () =>
          deliver(failing('a'))
            .catch(() => deliver(failing('b')))
            .catch(String),
        { keep: true },
      );
      for (const id of ['c', 'x']) await deliver(() => add(id));
      expect(await state()).toEqual(all('a', 'b', 'c'));
    });

    it('commits before a call, and the rest commits with the record', async () => {
      const { add, state, runtime } = kit();
      const deliver = inboxWith({ record: 'last' });
      const work = (id, rest) => () => add(id).then(runtime.commitSoFar).then(rest);
      await expect(deliver(work('a', failing('x')))).rejects.toBe(failure);
      await deliver(work('b', () => add('c')));
      await deliver(work('y', () => add('z')));
      expect(await state()).toEqual(all('a', 'b', 'c'));
    });

    it('ends as a duplicate if a copy was processed between its commits', async () => {
      const { add, state, runtime } = kit();
      const deliver = inboxWith({ record: 'last', keep: true });
      await deliver(async () => {
        await add('a');
        runtime.afterCommit(() => deliver(() => add('b')));
        await runtime.commitSoFar().catch(() => add('x'));
      });
      expect(await state()).toEqual(all('a', 'b'));
    });
  });
}
