// `waitForConfirms` of amqplib after the scope: the code gets the error or the event follows, never both.
import amqp from 'amqplib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { amqpBus } from '../../../packages/runtime/src/brokers/amqp/amqplib-bus.js';
import { isOutageOfSend } from '../../../packages/runtime/src/brokers/classify-error.js';
import { ignore, useJoinedPool } from '../../drivers/joined-kit.js';
import { service } from '../service.js';

const [postgres, rabbitmq] = await Promise.all([service('postgres'), service('rabbitmq')]);

describe.skipIf(!postgres.available || !rabbitmq.available).each([
  ['a default scope', { quiet: true }],
  ['a scope that sends first', { quiet: true, sendFirst: true }],
  ['one transaction', {}],
])('waitForConfirms after %s', (_, options) => {
  const kit = useJoinedPool({ orm: 'pg', engine: 'postgresql', url: postgres.url }, ({ runtime, database }) => {
    const db = runtime.join(new (runtime.load('pg').Pool)({ connectionString: database.url }));
    return { db, close: () => db.end() };
  });

  /** Publishes to a queue that takes so many messages. The broker's answers arrive only after `resume`. */
  async function publish(maxLength: number) {
    const queued = [];
    const backlog = { name: 'items', isAhead: () => null, add: async () => void queued.push('a') };
    kit.runtime.load('./under-way.js').recovery.hooks = {
      closeRows: null,
      onPublish: ignore,
      deleteRows: kit.runtime.load('./note-rows.js').deleteRows,
      findBacklog: () => ({ ...backlog, isOutage: (error) => isOutageOfSend(undefined, error, []) }),
    };
    const connection = (await amqp.connect(rabbitmq.url)).on('error', ignore);
    onTestFinished(() => connection.close().catch(ignore));
    const channel = await connection.createConfirmChannel();
    const full = { exclusive: true, maxLength, arguments: { 'x-overflow': 'reject-publish' } };
    const { queue } = await channel.assertQueue('', full);
    const { stream } = connection.connection;
    stream.cork();
    const work = async () => {
      await kit.db.query("INSERT INTO items (id) VALUES ('a')");
      kit.runtime.capture(amqpBus, channel).sendToQueue(queue, Buffer.from('{"id":"a"}'));
    };
    const events = [{ type: 'item.added', transport: 'amqp', destinations: [queue] }];
    await kit.scope(work, { ...options, events, recover: true });
    return { channel, queue, queued, resume: () => stream.uncork(), cut: () => stream.destroy(new Error('cut')) };
  }

  it('resolves for a message that the broker takes', async () => {
    const { channel, resume } = await publish(1);
    await Promise.all([channel.waitForConfirms(), resume()]);
    await vi.waitFor(
      async () => expect(await kit.database.rows('outbox')).toMatchObject([{ last_error: 'legacy publish: sent' }]),
      30_000,
    );
  });

  it('throws a nack only when the row is deleted', async () => {
    const { channel, resume } = await publish(0);
    await expect(Promise.all([channel.waitForConfirms(), resume()])).rejects.toThrow('nacked');
    expect(await kit.state()).toMatchObject({ items: ['a'], stored: [] });
  });

  it('throws no error of an outage, and leaves the event to recovery', async () => {
    const { channel, queued, cut } = await publish(1);
    await Promise.all([channel.waitForConfirms(), cut()]);
    expect([queued, (await kit.state()).stored]).toEqual([['a'], ['a']]);
  });

  it('still throws that error for a message without a row', async () => {
    const { channel, queue, cut } = await publish(2);
    channel.sendToQueue(queue, Buffer.from('{}'));
    await expect(Promise.all([channel.waitForConfirms(), cut()])).rejects.toThrow('channel closed');
  });
});
