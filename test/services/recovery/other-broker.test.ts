// Two environments share a database. Each client leads to a real broker, and has one of its two names.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { connect as connectSocket, createServer } from 'node:net';
import { ClientProxyFactory, Transport } from '@nestjs/microservices';
import manager from 'amqp-connection-manager';
import amqp from 'amqplib';
import { connect as connectNats } from 'nats';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { amqpBus } from '../../../packages/runtime/src/brokers/amqp/amqplib-bus.js';
import { channelWrapperBus } from '../../../packages/runtime/src/brokers/amqp/connection-manager-bus.js';
import { AmqpPublisher } from '../../../packages/runtime/src/brokers/amqp/publisher.js';
import { amqpResender } from '../../../packages/runtime/src/brokers/amqp/resend.js';
import { natsBus } from '../../../packages/runtime/src/brokers/nats/bus.js';
import { NatsPublisher } from '../../../packages/runtime/src/brokers/nats/nats-publisher.js';
import { natsResender } from '../../../packages/runtime/src/brokers/nats/resend.js';
import { nestBus } from '../../../packages/runtime/src/brokers/nest/bus.js';
import { NestPublisher } from '../../../packages/runtime/src/brokers/nest/publisher.js';
import { nestResender } from '../../../packages/runtime/src/brokers/nest/resend.js';
import { systemClock } from '../../../packages/runtime/src/common/clock.js';
import { destinationOf, findDestinations } from '../../../packages/runtime/src/dispatch/engine/destinations.js';
import { ClientPublisher } from '../../../packages/runtime/src/dispatch/recovery/clients.js';
import { recoverWith } from '../../../packages/runtime/src/dispatch/recovery/recover-with.js';
import { service } from '../service.js';

const [rabbitmq, nats] = await Promise.all([service('rabbitmq'), service('nats')]);
const ignore = () => undefined;

/** Returns another address of the broker, and a function that cuts its connections. */
async function forward(given) {
  const url = new URL(given.includes('://') ? given : `nats://${given}`);
  const [port, sockets] = [Number(url.port), []];
  const server = createServer((near) => {
    const far = connectSocket(port, '127.0.0.1');
    sockets.push(near.on('error', ignore), far.on('error', ignore));
    near.pipe(far).pipe(near);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const cut = () => sockets.forEach((socket) => socket.destroy());
  onTestFinished(() => void (server.close(), cut()));
  return { url: Object.assign(url, { port: server.address().port }).href, port: server.address().port, cut };
}

const closing = (client) => (onTestFinished(() => Promise.resolve(client.close()).catch(ignore)), client);
const queue = randomUUID();
const declare = (channel) => channel.assertQueue(queue, { durable: true, expires: 600_000 });
const toQueue = { method: 'sendToQueue', args: [queue, Buffer.from('{}')] };
const nestClient = (url) =>
  closing(ClientProxyFactory.create({ transport: Transport.NATS, options: { servers: [url] } }));

const clients = {
  amqplib: {
    broker: rabbitmq,
    parts: [amqpBus, amqpResender, toQueue],
    async open(url) {
      const channel = await closing((await amqp.connect(url)).on('error', ignore)).createChannel();
      await declare(channel);
      return channel;
    },
    relay: (url) => new AmqpPublisher(url),
  },
  'amqp-connection-manager': {
    broker: rabbitmq,
    parts: [channelWrapperBus, amqpResender, toQueue],
    async open(url) {
      const channel = closing(manager.connect([url])).createChannel({ setup: declare });
      await channel.waitForConnect();
      return channel;
    },
    relay: (url) => new AmqpPublisher(url),
  },
  nats: {
    broker: nats,
    parts: [natsBus, natsResender, { method: 'publish', args: ['sold', '{}'] }],
    open: async (url) => closing(await connectNats({ servers: url })),
    relay: (url) => new NatsPublisher({ servers: [url] }),
  },
  "Nest's client": {
    broker: nats,
    parts: [nestBus, nestResender, { method: 'emit', args: ['sold', {}] }],
    open: nestClient,
    relay: (url) => new NestPublisher(() => nestClient(url)),
  },
};

describe.for(Object.entries(clients))('a row of %s', ([, { broker, parts, open, relay }]) => {
  const [bus, resender, call] = parts;
  const test = it.skipIf(!broker.available);
  const route = { type: 'sold', transport: bus.transport, destinations: ['*'], client: 'CLIENT' };
  const store = (client) => ({ ...bus.read({ ...call, client }, randomUUID).messages[0], type: 'sold' });
  async function recover(row, url) {
    const [name, client] = [randomUUID(), await open(url)];
    recoverWith(name, (send) => send(client));
    const routes = new Map([['sold', { route, way: { client: name, resender } }]]);
    return new ClientPublisher(routes, systemClock, name).publishCaptured(route, row);
  }

  test('is recovered only through its own address, or one that is declared the same', async () => {
    const [own, other] = [await forward(broker.url), await forward(broker.url)];
    const row = store(await open(own.url));
    const setting = `127.0.0.1:${own.port}=127.0.0.1:${other.port}`;

    await recover(row, own.url);
    await expect(recover(row, other.url)).rejects.toThrow(`set OUTBOX_SAME_SERVERS=${setting}.`);
    await recover({ ...row, delivery: { ...row.delivery, server: undefined } }, other.url);
    vi.stubEnv('OUTBOX_SAME_SERVERS', setting);
    await recover(row, other.url).finally(() => vi.unstubAllEnvs());
    expect(JSON.stringify(row)).not.toContain('guest');
  });

  test('is relayed only to its own address', async () => {
    const own = await forward(broker.url);
    const { delivery, ...row } = store(await open(own.url));
    const find = (url) =>
      destinationOf(findDestinations({}, [relay(url)], [route]), { ...row, storedDelivery: JSON.stringify(delivery) });

    expect(find(own.url)).toBeDefined();
    expect(() => find(broker.url)).toThrow('The service meant this message for');
  });
});

it.skipIf(!rabbitmq.available)('amqplib tells its address also if it is lost before its first publish', async () => {
  const { url, port, cut } = await forward(rabbitmq.url);
  const channel = await clients.amqplib.open(url);
  cut();
  await new Promise((resolve) => channel.once('close', resolve));

  const [{ delivery }] = amqpBus.read({ ...toQueue, client: channel }, randomUUID).messages;

  expect(delivery.server).toEqual({ address: `127.0.0.1:${port}` });
});
