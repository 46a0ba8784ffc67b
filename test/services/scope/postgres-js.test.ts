import { rmSync } from 'node:fs';
import type * as Library from 'kysely';
import type * as Dialect from 'kysely-postgres-js';
import postgres from 'postgres';
import { expect, it, onTestFinished } from 'vitest';
import { redisPubSubBus } from '../../../packages/runtime/src/brokers/redis/bus.js';
import { findOpenPools, runAlone } from '../../../packages/runtime/src/core/connection/separate-connection.js';
import { joinPostgresJs } from '../../../packages/runtime/src/orms/postgres-js/client.js';
import { placeRuntime } from '../../drivers/runtime.js';
import { createDatabase } from '../../drivers/server.js';
import { service } from '../service.js';

const server = await service('postgres');

// Postgres.js encodes a string for a json parameter once more.
it.skipIf(!server.available).each([1, 3])('stores %i captured messages through Postgres.js', async (count) => {
  const { folder, load, withOutbox, withInbox, enlist, capture } = placeRuntime('kysely', 'postgresql');
  const database = await createDatabase('postgresql', server.url);
  const { Kysely } = load<typeof Library>('kysely');
  const { PostgresJSDialect } = load<typeof Dialect>('kysely-postgres-js');
  const dialect = new PostgresJSDialect({ postgres: postgres(database.url, { max: 1 }) });
  const db = new Kysely<{ items: { id: string } }>({ dialect });
  onTestFinished(async () => {
    await db.destroy();
    await database.drop();
    rmSync(folder, { recursive: true });
  });
  const events = [{ type: 'item.added', transport: 'redis-pubsub', destinations: ['items'] }];
  const client = { publish: (_channel: string, _body: string) => undefined };
  const inbox = { consumer: 'items', message: { eventId: crypto.randomUUID() }, database: () => db };

  await withInbox(inbox, () =>
    withOutbox({ stage: 'outbox-only', events }, async () => {
      await enlist(db).insertInto('items').values({ id: 'a' }).execute();
      for (let at = 0; at < count; at += 1) capture(redisPubSubBus, client).publish('items', '{"id":"a"}');
    }),
  );

  const row = { payload: { id: 'a' }, delivery: { destination: 'items' } };
  expect(await database.rows('outbox')).toMatchObject(Array.from({ length: count }, () => row));
  expect(await database.rows('inbox')).toHaveLength(1);
});

it.skipIf(!server.available)('serves queries after the runtime has lost its connection in a statement', async () => {
  const sql = joinPostgresJs(postgres(server.url, { max: 1 }));
  onTestFinished(() => sql.end({ timeout: 0 }));
  const pool = findOpenPools().at(-1);
  const lose = (runner) => runner.runStatement('SELECT pg_sleep(60) FROM pg_terminate_backend(pg_backend_pid())', []);

  await expect(runAlone(pool, lose)).rejects.toMatchObject({ code: expect.stringMatching(/57P01|CONNECTION/) });
  // Postgres.js itself gives that error to the next query once more.
  await sql`SELECT 1`.catch(() => undefined);

  for (const id of [1, 2, 3]) {
    const reserved = await sql.reserve();
    expect(await reserved`SELECT ${id}::int AS id`).toEqual([{ id }]);
    reserved.release();
  }
});
