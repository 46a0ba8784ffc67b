// Many deliveries at once, as a consumer without a prefetch limit gets them. Each runtime here stands for one replica.
import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { joined, placeRuntime } from '../../drivers/runtime.js';
import { createDatabase } from '../../drivers/server.js';
import { createRandom } from '../../oracle/grammar.js';
import { isLong } from '../../repetitions.js';
import { service } from '../service.js';

const postgres = await service('postgres');

describe.skipIf(!postgres.available)('a flood of deliveries', () => {
  let database, replicas;
  const createMessages = (count: number) => Array.from({ length: count }, () => ({ eventId: randomUUID() }));
  const deliver = (message, work, replica = 0) => replicas[replica].runtime.skipDuplicates('mail', message, work);
  const countRecords = async () => (await database.rows('inbox')).filter((row) => row.duplicates >= 0).length;

  beforeAll(async () => {
    database = await createDatabase('postgresql', postgres.url);
    replicas = [0, 1].map(() => {
      const runtime = joined(placeRuntime('pg', 'postgresql'));
      const { claimLimits } = runtime.load('./inbox/claim-database.js');
      Object.assign(claimLimits, { leaseMs: 600_000, patienceMs: 600_000, renewMs: 20, pollMs: 10 });
      runtime.load('./logger.js').setLogger({ info() {}, warn: console.warn, error: console.error });
      return { runtime, pool: runtime.join(new pg.Pool({ connectionString: database.url })) };
    });
    for (const { pool } of replicas) await pool.query('SELECT 1');
  });
  beforeEach(() => database.reset());
  afterAll(async () => {
    for (const { runtime, pool } of replicas) {
      await pool.end();
      rmSync(runtime.folder, { recursive: true });
    }
    await database.drop();
  });

  const seeds = [...Array(isLong() ? 200 : 12).keys()];
  it.each(seeds)('does each message once, among copies, failures and others with its id: seed %i', async (seed) => {
    const random = createRandom(seed);
    const pick = (...choices) => choices[Math.floor(random() * choices.length)];
    const ids = createMessages(pick(3, 12, 60));
    const deliveries = Array.from({ length: pick(20, 150) }, () => ({
      message: { ...pick(...ids), part: pick(0, 0, 1, 2) },
      replica: pick(0, 1),
      delayMs: pick(0, 0, 0, 2, 5),
      workMs: pick(0, 0, 3),
      fails: pick(false, false, true),
    }));
    const nameOf = ({ message }) => JSON.stringify(message);
    const [running, overlaps, done] = [new Set(), [], []];
    const work = async (name, { workMs, fails }) => {
      if (running.has(name)) overlaps.push(name);
      running.add(name);
      if (workMs > 0) await sleep(workMs);
      running.delete(name);
      if (fails) throw new Error('no stock');
      done.push(name);
    };

    await Promise.allSettled(
      deliveries.map(async (each) => {
        await sleep(each.delayMs);
        await deliver(each.message, () => work(nameOf(each), each), each.replica);
      }),
    );

    const expected = [...new Set(deliveries.filter(({ fails }) => !fails).map(nameOf))].sort();
    expect({ overlaps, done: done.sort() }).toEqual({ overlaps: [], done: expected });
    expect([await countRecords(), (await database.rows('inbox')).length]).toEqual([done.length, done.length]);
  });

  it('is not held up by a record that a transaction has yet to commit', async () => {
    const messages = createMessages(20);
    onTestFinished(() => database.query('ROLLBACK'));
    await database.query(`BEGIN; INSERT INTO inbox (event_id, consumer) VALUES ('${messages[19].eventId}', 'mail')`);

    const results = messages.map((message) => deliver(message, () => 'ran'));

    expect(await Promise.all(results.slice(0, 19))).toEqual(Array(19).fill('ran'));
    await database.query('COMMIT');
    expect(await results[19]).toBeUndefined();
  });

  it('is recorded although one of its claims is locked', async () => {
    const messages = createMessages(20);
    onTestFinished(() => database.query('ROLLBACK'));
    const ends = [];
    const results = messages.map((message) => deliver(message, () => new Promise((resolve) => ends.push(resolve))));
    await expect.poll(() => ends.length, { timeout: 120_000 }).toBe(20);
    await database.query(`BEGIN; SELECT FROM inbox WHERE event_id = '${messages[19].eventId}' FOR UPDATE`);

    for (const end of ends) end();

    await Promise.all(results.slice(0, 19));
    expect(await countRecords()).toBe(19);
    await database.query('COMMIT');
    await results[19];
    expect(await countRecords()).toBe(20);
  });
});
