import { beforeAll, describe, expect, it, vi } from 'vitest';
import { bullmqBus } from '../../../packages/runtime/src/brokers/bull/bullmq-bus.js';
import { ignore, useJoinedPool } from '../../drivers/joined-kit.js';
import { service } from '../../services/service.js';

const postgres = await service('postgres');
const route = { type: 'item.added', transport: 'bullmq', destinations: ['items'] };

describe.skipIf(!postgres.available)('on a pool of one connection', () => {
  const kit = useJoinedPool({ orm: 'knex', engine: 'postgresql', url: postgres.url }, ({ runtime, database }) => {
    const db = runtime.join(runtime.load('knex')({ client: 'pg', connection: database.url, pool: { min: 0, max: 1 } }));
    return { db, close: () => db.destroy() };
  });
  const work =
    (db, add = async () => undefined) =>
    async () => {
      await db('items').insert({ id: 'a' });
      await kit.runtime.capture(bullmqBus, { name: 'items', add }).add('added', { id: 'a' });
    };
  const oneTransaction = (db, add?, more = {}) => kit.scope(work(db, add), { events: [route], ...more });

  beforeAll(async () => {
    kit.runtime.load('./recovery/start.js').startRecovery({ relay: 'none' });
    // A busy machine must not end a wait.
    kit.runtime.load('./core/sends/wait-for-marks.js').markLimit.ms = 60_000;
    kit.runtime.load('./core/connection/spare-connection.js').spareLimits.connectMs = 60_000;
    await kit.database.query("ALTER TABLE outbox ADD CHECK (status = 'pending' OR pg_sleep(0.1) IS NOT NULL)");
  });

  it.each([
    ['a scope', () => kit.runtime.dualPublish(route, work(kit.db))],
    ['a scope of one transaction', () => oneTransaction(kit.db)],
    [
      "its caller's transaction",
      () => kit.db.transaction((trx) => kit.runtime.dualPublish(route, { inTransaction: true }, work(trx))),
    ],
  ])('a row is marked before %s returns', async (_, run) => {
    kit.runtime.limits.patienceMs = 60_000;

    await run();

    expect(await kit.database.rows('outbox')).toMatchObject([{ status: 'sent' }]);
  });

  it.each([
    ['a scope', (add) => kit.runtime.dualPublish(route, { send: 'caught', defer: true }, work(kit.db, add))],
    ['a scope of one transaction', (add) => oneTransaction(kit.db, add, { send: 'caught' })],
  ])('a row says that %s has only logged its error, which lifts its age limit', async (_, run) => {
    vi.spyOn(console, 'error').mockImplementation(ignore);

    await run(() => Promise.reject(new Error('too large')));

    const note = 'legacy publish: not confirmed; its error was only logged';
    await expect.poll(() => kit.database.rows('outbox'), { timeout: 30_000 }).toMatchObject([{ last_error: note }]);
  });
});
