import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo } from 'node:net';
import path from 'node:path';
import amqp from 'amqplib';
import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { eventually } from './relay-kit.js';
import { service } from './service.js';
import { php, Shop } from './symfony-runtime/shop.js';
import { postgres } from './target.js';

const rabbitmq = await service('rabbitmq');

/** A DSN of Messenger for a new topic exchange, whose queue of the same name takes the key `stock.low`. */
function newQueue(broker = rabbitmq.url): { readonly queue: string; readonly env: { readonly AMQP_DSN: string } } {
  const queue = `stock_${randomBytes(4).toString('hex')}`;
  const url = new URL(broker);
  const options = `exchange[type]=topic&queues[${queue}][binding_keys][0]=stock.low`;
  const user = url.username === '' ? '' : `${url.username}:${url.password}@`;
  return { queue, env: { AMQP_DSN: `amqp://${user}${url.host}/%2f/${queue}?${options}` } };
}

async function take(queue: string, count: number): Promise<readonly amqp.GetMessage[]> {
  const connection = await amqp.connect(rabbitmq.url);
  onTestFinished(() => connection.close());
  const channel = await connection.createChannel();
  const messages: amqp.GetMessage[] = [];
  const next = async (): Promise<number> =>
    messages.push(...[await channel.get(queue, { noAck: true })].filter((each) => each !== false));
  await eventually(next, (length) => length === count);
  return messages;
}

/** A proxy to the broker that, while `isLossy`, drops a connection in place of forwarding a message. */
async function lossyProxy(): Promise<{ readonly url: string; isLossy: boolean }> {
  const broker = new URL(rabbitmq.url);
  const server = createServer((client) => {
    const upstream = connect(Number(broker.port), broker.hostname);
    upstream.pipe(client);
    client.on('data', (chunk) =>
      proxy.isLossy && chunk.includes('StockChanged') ? client.destroy() : upstream.write(chunk),
    );
    client.on('close', () => upstream.destroy());
    for (const socket of [client, upstream]) socket.on('error', () => client.destroy());
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const proxy = {
    url: rabbitmq.url.replace(broker.host, `127.0.0.1:${(server.address() as AddressInfo).port}`),
    isLossy: true,
  };
  return proxy;
}

const dispatch = (stage: string, stamps = ''): string =>
  `$this->outbox->${stage}([StockChanged::class], fn () => $this->send(new StockChanged(1), new AmqpStamp('stock.low', AMQP_NOPARAM, ['priority' => 3, 'headers' => ['tenant' => 'zoë']]), ${stamps}));`;

describe.skipIf(!php.available || !postgres.available || !rabbitmq.available)('the generated PHP with RabbitMQ', () => {
  let shop: Shop;
  beforeAll(async () => {
    shop = await Shop.create('postgresql');
  });
  beforeEach(() => shop.reset());

  it('the relay sends the bytes, routing key and properties of the legacy dispatch', async () => {
    const { queue, env } = newQueue();
    await shop.run(dispatch('dualPublish'), env);
    await shop.relay(env);
    const [legacy, relayed] = (await take(queue, 2)).map(({ content, fields, properties }) => ({
      ...properties,
      timestamp: null,
      body: content.toString(),
      key: fields.routingKey,
    }));
    expect(legacy).toMatchObject({ key: 'stock.low', priority: 3, headers: { tenant: 'zoë' } });
    expect(relayed).toEqual(legacy);
  });

  it('a delayed message is not delivered early', async () => {
    const { queue, env } = newQueue();
    const start = Date.now();
    await shop.run(dispatch('storeOnly', 'new DelayStamp(1500)'), env);
    await shop.relay(env);
    await take(queue, 1);
    expect(Date.now() - start).toBeGreaterThanOrEqual(1500);
  });

  it('marks no row that the broker has not confirmed, although the transport has no confirm_timeout', async () => {
    const proxy = await lossyProxy();
    const { queue, env } = newQueue(proxy.url);
    await shop.run(dispatch('storeOnly'), env);
    const relay = shop.start(['app:outbox:dispatch'], { ...env, OUTBOX_BROKER_WAIT_MS: '50' });
    await eventually(relay.output, (text) => text.includes('waiting 0.1 s'));
    expect(await shop.rows()).toMatchObject([{ status: 'pending', attempts: 0 }]);
    proxy.isLossy = false;
    await take(queue, 1);
    await eventually(
      () => shop.rows(),
      ([row]) => row?.status === 'sent',
    );
  });

  it.each(['native_php', 'symfony'])(
    'a worker handles two copies and a retry once, with the %s serializer',
    async (serializer) => {
      const own = await Shop.create('postgresql', {
        prepare(root) {
          const file = path.join(root, 'config/packages/framework.yaml');
          const settings = `serializer: true\n    property_access: true\n    messenger:\n        serializer: { default_serializer: messenger.transport.${serializer}_serializer }`;
          writeFileSync(file, readFileSync(file, 'utf8').replace('messenger:', settings));
        },
      });
      const { env } = newQueue();
      await own.run(dispatch('dualPublish'), env);
      await own.relay(env);
      writeFileSync(own.file('fail-once'), '');
      await own.console(['messenger:consume', 'rabbit', '--limit=3', '--time-limit=20', '--sleep=0.05'], env);
      expect(await own.purchases()).toHaveLength(1);
      expect(await own.database.query('SELECT event_id AS id, duplicates FROM inbox')).toEqual([
        { id: (await own.rows())[0]?.id, duplicates: 1 },
      ]);
    },
  );
});
