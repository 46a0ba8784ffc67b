import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { bullmqBus } from '../../../packages/runtime/src/brokers/bull/bullmq-bus.js';
import { failure, ignore, useJoinedPool } from '../../drivers/joined-kit.js';
import { service } from '../../services/service.js';

const postgres = await service('postgres');
const route = { type: 'item.added', transport: 'bullmq', destinations: ['items'] };

function useKnex(max) {
  const kit = useJoinedPool({ orm: 'knex', engine: 'postgresql', url: postgres.url }, ({ runtime, database }) => {
    const db = runtime.join(runtime.load('knex')({ client: 'pg', connection: database.url, pool: { min: 0, max } }));
    return { db, close: () => db.destroy() };
  });
  const add = (queue = { name: 'items', add: async () => kit.sent.push('a') }) =>
    kit.runtime.capture(bullmqBus, queue).add('added', { id: 'a' });
  const place = (db, options, publish = add) =>
    kit.runtime.dualPublish(route, options, async () => [await db('items').insert({ id: 'a' }), await publish()]);
  return { kit, add, place };
}

describe.skipIf(!postgres.available)('a message', () => {
  const { kit, add, place } = useKnex(3);

  const rejecting = { name: 'items', add: () => Promise.reject(failure) };
  const inBlock = (around) => {
    const call = { client: rejecting, method: 'add', args: ['added', { id: 'a' }], notesSend: true };
    const { noteSend } = kit.runtime.load('./legacy-send.js');
    return kit.runtime.captureCall(bullmqBus, call, (...args) => around(noteSend(rejecting).add(...args)));
  };
  const publishers = {
    'a client': () => add(rejecting),
    'a publisher that passes errors on': () => inBlock((sending) => sending),
    'a publisher that catches': (onError) => inBlock((sending) => sending.catch(onError)),
  };
  const places = {
    'in place': (options, publish) => place(kit.db, options, publish),
    deferred: (options, publish) => place(kit.db, { ...options, defer: true }, publish),
    'in a transaction': (options, publish) =>
      kit.db.transaction((trx) => place(trx, { ...options, inTransaction: true }, publish)),
    'in a scope of one transaction': ({ send }, publish) =>
      kit.scope(() => kit.db('items').insert({ id: 'a' }).then(publish), { events: [route], recover: true, send }),
  };
  const combinations = Object.keys(publishers).flatMap((publisher) =>
    Object.keys(places).flatMap((where) =>
      [{}, { send: 'caught' }, { withdraw: true }].map((options) => ({ publisher, where, options })),
    ),
  );

  // Without `withdraw`, an error that the publisher hides leaves the event to recovery.
  const hidesError = ({ publisher, where, options }) =>
    publisher.endsWith('catches') && (!options.withdraw || where.includes('one'));

  it.each(combinations)('keeps its row unless the code gets its error: $publisher, $where, $options', async (each) => {
    vi.spyOn(console, 'error').mockImplementation(ignore);
    kit.runtime.load('./recovery/start.js').startRecovery({ relay: 'none' });
    const onError = vi.fn();

    await places[each.where](each.options, () => publishers[each.publisher](onError)).catch(onError);

    const stored = onError.mock.calls.length > 0 && !hidesError(each) ? [] : ['a'];
    await vi.waitFor(async () => expect(await kit.state()).toEqual({ items: ['a'], stored, sent: [] }), 20_000);
  });

  it('whose commit has failed does not make the code undo a write that was lost', async () => {
    vi.spyOn(console, 'error').mockImplementation(ignore);
    const publishOrUndo = async () => {
      await kit.database.query(`SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity
        WHERE datname = current_database() AND state = 'idle in transaction'`);
      await add().catch(() => kit.db('items').increment('amount'));
    };

    await expect(place(kit.db, { withdraw: true, idleMs: Infinity }, publishOrUndo)).rejects.toThrow();

    expect(await kit.amount()).toBe(1);
  });

  it('follows a transaction through a pause, and is sent once its request has ended with it open', async () => {
    kit.runtime.limits.idleMs = 5;
    let trx;
    const server = createServer(async (_, response) => {
      await place((trx = await kit.db.transaction()), { inTransaction: true });
      await sleep(100);
      response.end(kit.sent.join());
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());

    const sentBeforeAnswer = await (await fetch(`http://127.0.0.1:${server.address().port}`)).text();

    await vi.waitUntil(() => kit.sent.length > 0, 30_000).finally(() => trx.rollback());
    expect(sentBeforeAnswer).toBe('');
  });

  it('is sent if the connection is released with its transaction open', async () => {
    const connection = await kit.db.client.acquireConnection();
    await connection.query('BEGIN');
    await place((table) => kit.db(table).connection(connection), { inTransaction: true });
    expect(kit.sent).toEqual([]);

    await kit.db.client.releaseConnection(connection);

    await vi.waitUntil(() => kit.sent.length > 0, 30_000).finally(() => connection.query('ROLLBACK'));
  });
});
