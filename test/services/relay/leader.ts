import { setTimeout as sleep } from 'node:timers/promises';
import type { DataSource } from 'typeorm';
import { afterEach, expect, it } from 'vitest';
import type { RelayOptions } from '../../../packages/runtime/src/dispatch/relay/read-options.js';
import { createTestRelay, eventually, fakePublisher, storeEvents, type StartedRelay, leadId } from './relay-kit.js';

const routes = { 'order.placed': { transport: 'nest', client: 'ORDERS', pattern: 'order.placed' } } as const;

/** What relays promise with any `OUTBOX_LEADER`. Answers how to start one, and what they have published. */
export function testOneWorks(database: () => DataSource, settings: () => Partial<RelayOptions>) {
  const started: StartedRelay[] = [];
  let published: { readonly relay: number; readonly id: string }[] = [];
  afterEach(async () => {
    await Promise.all(started.splice(0).map(({ relay }) => relay.stop()));
    await database().query('DELETE FROM outbox');
    published = [];
  });
  const start = (relay: number): StartedRelay => {
    const made = createTestRelay(
      database(),
      [
        fakePublisher(async ({ id }) => {
          published.push({ relay, id });
        }),
      ],
      routes,
      { batchSize: 5, ...settings() },
    );
    started.push(made);
    void made.relay.start();
    return made;
  };
  const arrived = (count: number): Promise<unknown> =>
    eventually(
      () => published.length,
      (length) => length >= count,
      10_000,
    );

  it('lets one relay work, and another one as soon as that has stopped', async () => {
    const relays = [0, 1, 2].map(start);
    const first = await storeEvents(database(), 60);
    await arrived(60);
    const [leader] = published;
    expect(published).toEqual(first.map((id) => ({ relay: leader?.relay, id })));
    const isPostgres = database().options.type === 'postgres';
    const lead = isPostgres ? `'${leadId}'` : `UNHEX('${leadId.replaceAll('-', '')}')`;
    const now = isPostgres ? 'now()' : 'UTC_TIMESTAMP(6)';
    const holders = () =>
      database().query(`SELECT aggregate_id FROM outbox WHERE id = ${lead} AND available_at > ${now}`);
    const [holder] = await holders();
    await relays[leader?.relay ?? 0]?.relay.stop();
    expect(await holders()).not.toContainEqual(holder);
    const second = await storeEvents(database(), 5);
    await arrived(65);
    const next = published[60]?.relay;
    expect(next).not.toBe(leader?.relay);
    expect(published.slice(60)).toEqual(second.map((id) => ({ relay: next, id })));
  });
  return { start, started, arrived, count: () => published.length };
}

/** What they promise with `OUTBOX_LEADER=on`, on any database. */
export function testLeader(database: () => DataSource): void {
  const { start, started, arrived, count } = testOneWorks(database, () => ({ leader: 'on' }));

  it('gives up the lead although its row is locked for a moment', async () => {
    const { relay } = start(0);
    await storeEvents(database(), 1);
    await arrived(1);
    const isPostgres = database().options.type === 'postgres';
    const leads = isPostgres ? `id = '${leadId}'` : `id = UNHEX('${leadId.replaceAll('-', '')}')`;
    const { stopped } = await database().transaction(async (manager) => {
      await manager.query(`SELECT id FROM outbox WHERE ${leads} FOR UPDATE`);
      const stopping = relay.stop();
      await sleep(60);
      return { stopped: stopping };
    });
    await stopped;
    const now = isPostgres ? 'now()' : 'UTC_TIMESTAMP(6)';
    expect(await database().query(`SELECT id FROM outbox WHERE ${leads} AND available_at > ${now}`)).toEqual([]);
  });

  it('replaces one that died when its time is over, and leaves alone one that is publishing, however long', async () => {
    start(0);
    await storeEvents(database(), 1);
    await arrived(1);
    await started[0]?.relay.stop();
    const isPostgres = database().options.type === 'postgres';
    const leads = isPostgres ? `id = '${leadId}'` : `id = UNHEX('${leadId.replaceAll('-', '')}')`;
    const soon = isPostgres ? "now() + interval '1 second'" : 'NOW(6) + INTERVAL 1 SECOND';
    await database().query(`UPDATE outbox SET aggregate_id = 'one that died', available_at = ${soon} WHERE ${leads}`);
    start(1);
    await storeEvents(database(), 1);
    await sleep(500);
    expect(count()).toBe(1);
    await arrived(2);

    await started[1]?.relay.stop();
    await database().transaction(async (manager) => {
      await manager.query(`SELECT id FROM outbox WHERE ${leads} FOR UPDATE`);
      start(2);
      await storeEvents(database(), 1);
      await sleep(500);
      expect(count()).toBe(2);
    });
    await arrived(3);
  });
}
