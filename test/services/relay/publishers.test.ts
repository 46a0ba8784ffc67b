import { once, type EventEmitter } from 'node:events';
import { createServer, type Server } from 'node:net';
import { ClientRMQ, ClientsModule, Transport, type ClientProxy, type ReadPacket } from '@nestjs/microservices';
import { Test } from '@nestjs/testing';
import { Aedes } from 'aedes';
import amqp, { type GetMessage } from 'amqplib';
import { Kafka, logLevel } from 'kafkajs';
import { lastValueFrom } from 'rxjs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { integrationEvent } from '../../../packages/runtime/src/message/integration-event.js';
import { AmqpPublisher } from '../../../packages/runtime/src/brokers/amqp/publisher.js';
import { NestPublisher } from '../../../packages/runtime/src/brokers/nest/publisher.js';
import {
  BrokerFault,
  DestinationFull,
  type OutboxMessage,
  type Publisher,
} from '../../../packages/runtime/src/brokers/shared/publisher.js';
import type { Route } from '../../../packages/runtime/src/message/route-types.js';
import { service } from '../service.js';

const rabbitmq = await service('rabbitmq');
const kafka = await service('kafka');
const nowhere = '127.0.0.1:9'; // the port of the discard protocol: nobody listens

function messageOf(fields: object): OutboxMessage {
  const event = integrationEvent(fields);
  return { id: event.eventId, type: 'order.placed', aggregateId: '7', payload: JSON.stringify(event) };
}

/** Publishes as the relay does: the publisher has seen the route first. */
async function publish(publisher: Publisher, route: Route, message: OutboxMessage): Promise<void> {
  expect(publisher.brokerOf(route)).not.toBeNull();
  await publisher.publish(route, message);
}

async function nestPublisher(transport: Transport.RMQ | Transport.MQTT | Transport.KAFKA, options: object) {
  const module = await Test.createTestingModule({
    imports: [ClientsModule.register([{ name: 'EVENTS', transport, options }])],
  })
    .setLogger({ log: () => undefined, warn: () => undefined, error: () => undefined })
    .compile();
  return {
    publisher: new NestPublisher((token) => module.get<ClientProxy>(token, { strict: false })),
    client: module.get<ClientProxy>('EVENTS'),
    close: () => module.close(),
  };
}

describe.skipIf(!rabbitmq.available)('on RabbitMQ', () => {
  let connection: Awaited<ReturnType<typeof amqp.connect>>;
  let channel: Awaited<ReturnType<typeof connection.createChannel>>;
  const take = async (queue: string): Promise<GetMessage> => {
    const message = await channel.get(queue, { noAck: true });
    if (message === false) throw new Error(`nothing in '${queue}'`);
    return message;
  };

  beforeAll(async () => {
    connection = await amqp.connect(rabbitmq.url);
    channel = await connection.createChannel();
    await channel.assertExchange('orders', 'topic', { durable: true });
    await channel.assertQueue('placed', { durable: true });
    await channel.bindQueue('placed', 'orders', 'order.placed');
  });
  afterAll(() => connection.close());

  describe('AmqpPublisher', () => {
    const publisher = new AmqpPublisher(rabbitmq.url);
    const placed: Route = {
      transport: 'amqp',
      exchange: 'orders',
      routingKey: 'order.placed',
      options: { contentType: 'application/json', headers: { tenant: 'north' } },
    };
    afterAll(() => publisher.close());

    it('sends what the legacy publish sent, persistent, with the id in message id and headers', async () => {
      const message = messageOf({ orderId: 1 });
      await publish(publisher, placed, message);
      const { content, fields, properties } = await take('placed');
      expect(JSON.parse(content.toString())).toEqual(JSON.parse(message.payload));
      expect(fields).toMatchObject({ exchange: 'orders', routingKey: 'order.placed' });
      expect(properties).toMatchObject({
        messageId: message.id,
        deliveryMode: 2,
        contentType: 'application/json',
        headers: { tenant: 'north', eventId: message.id },
      });
    });

    it('sends to a queue', async () => {
      const message = messageOf({ orderId: 2 });
      await publish(publisher, { transport: 'amqp', queue: 'placed' }, message);
      expect((await take('placed')).properties.messageId).toBe(message.id);
    });

    it('takes a message that no queue takes for one that fails, and the next one passes', async () => {
      const lost: Route = { transport: 'amqp', exchange: 'orders', routingKey: 'order.nobody' };
      const answers = await Promise.allSettled([
        publish(publisher, lost, messageOf({})),
        publish(publisher, placed, messageOf({})),
        publish(publisher, lost, messageOf({})),
      ]);
      expect(answers.map(({ status }) => status)).toEqual(['rejected', 'fulfilled', 'rejected']);
      const error: unknown = await publish(publisher, lost, messageOf({})).catch((reason: unknown) => reason);
      expect(error).not.toBeInstanceOf(BrokerFault);
      expect(error).toMatchObject({
        message: expect.stringMatching(
          /^no queue takes it \(exchange 'orders', routing key 'order.nobody'\): .*'options: \{ mandatory: false \}' in its route$/,
        ) as string,
      });
      await publish(publisher, { ...lost, options: { mandatory: false } }, messageOf({}));
      await channel.purgeQueue('placed');
    });

    it("takes a missing exchange for the message's fault, and goes on with the others", async () => {
      const missing: Route = { transport: 'amqp', exchange: 'missing', routingKey: 'x' };
      const answers = await Promise.allSettled([
        publish(publisher, missing, messageOf({})),
        publish(publisher, placed, messageOf({})),
      ]);
      expect(answers[0]).toMatchObject({
        status: 'rejected',
        reason: { message: expect.stringContaining("no exchange 'missing'") as string },
      });
      expect(answers[0]?.status === 'rejected' && answers[0].reason instanceof BrokerFault).toBe(false);
      expect(answers[1]?.status).toBe('fulfilled');
      await expect(publish(publisher, missing, messageOf({}))).rejects.toThrow("no exchange 'missing'");
      await channel.purgeQueue('placed');
    });

    it("takes options that can not be encoded for the message's fault", async () => {
      const bad: Route = { transport: 'amqp', exchange: 'orders', routingKey: 'x'.repeat(300) };
      const error: unknown = await publish(publisher, bad, messageOf({})).catch((reason: unknown) => reason);
      expect(error).toBeInstanceOf(Error);
      expect(error).not.toBeInstanceOf(BrokerFault);
    });

    it('takes a broker that is not there for a broker that is down, each time', async () => {
      const other = new AmqpPublisher(`amqp://guest:guest@${nowhere}`);
      await expect(publish(other, placed, messageOf({}))).rejects.toBeInstanceOf(BrokerFault);
      await other.reset();
      await expect(publish(other, placed, messageOf({}))).rejects.toBeInstanceOf(BrokerFault);
      await other.close();
    });
  });

  describe('NestPublisher', () => {
    const route: Route = { transport: 'nest', client: 'EVENTS', pattern: 'order.placed' };

    it('sends what ClientProxy.emit sends, with the id in message id and headers', async () => {
      const { publisher, close } = await nestPublisher(Transport.RMQ, {
        urls: [rabbitmq.url],
        queue: 'nest-placed',
        queueOptions: { durable: true },
        headers: { tenant: 'north' },
      });
      const message = messageOf({ orderId: 3, options: { gift: true } });
      await publish(publisher, route, message);
      const { content, properties } = await take('nest-placed');
      expect(JSON.parse(content.toString())).toEqual({ pattern: 'order.placed', data: JSON.parse(message.payload) });
      expect(properties).toMatchObject({
        messageId: message.id,
        deliveryMode: 2,
        headers: { tenant: 'north', eventId: message.id },
      });
      await close();
    });

    it('sends text where the legacy publish did', async () => {
      const { publisher, close } = await nestPublisher(Transport.RMQ, { urls: [rabbitmq.url], queue: 'nest-text' });
      const message = messageOf({ orderId: 5 });
      await publish(publisher, { ...route, body: 'text' }, message);
      expect(JSON.parse((await take('nest-text')).content.toString())).toEqual({
        pattern: 'order.placed',
        data: message.payload,
      });
      await close();
    });

    it('leaves the body alone when the client has a serializer of its own', async () => {
      const serializer = {
        serialize: (packet: { pattern: string; data: unknown }) => ({ kind: packet.pattern, body: packet.data }),
      };
      const { publisher, close } = await nestPublisher(Transport.RMQ, {
        urls: [rabbitmq.url],
        queue: 'nest-own',
        serializer,
      });
      const message = messageOf({ orderId: 4 });
      await publish(publisher, route, message);
      expect(JSON.parse((await take('nest-own')).content.toString())).toEqual({
        kind: 'order.placed',
        body: JSON.parse(message.payload),
      });
      await close();
    });

    it('takes a broker that is not there for a broker that is down, each time', async () => {
      const { publisher, close } = await nestPublisher(Transport.RMQ, {
        urls: [`amqp://${nowhere}`],
        queue: 'nest-placed',
      });
      await expect(publish(publisher, route, messageOf({}))).rejects.toBeInstanceOf(BrokerFault);
      await expect(publish(publisher, route, messageOf({}))).rejects.toBeInstanceOf(BrokerFault);
      await close();
    });

    it('says why the broker lets nobody in, and no password', async () => {
      const { publisher, close } = await nestPublisher(Transport.RMQ, {
        urls: [rabbitmq.url.replace(/:[^:/@]+@/, ':not-it@')],
        queue: 'nest-placed',
      });
      const reason: unknown = await publish(publisher, route, messageOf({})).catch((error: unknown) => error);
      expect(reason).toBeInstanceOf(BrokerFault);
      expect(String(reason)).toMatch(/^Error: (?!.*not-it).*ACCESS[-_]REFUSED/);
      await close();
    });

    const ownSerializer = { serialize: (packet: { data: unknown }) => ({ body: packet.data }) };

    it.each([
      ['an exchange without a binding', { wildcards: true, exchange: 'nest-unbound' }],
      ['a fanout exchange without a binding', { exchangeType: 'fanout', exchange: 'nest-fanout' }],
      ['a queue that does not exist', { noAssert: true, queue: 'connection-events' }],
      ['a missing queue, with its own serializer', { noAssert: true, queue: 'nest-none', serializer: ownSerializer }],
    ])('rejects a message for %s, unless its route drops it', async (_, options) => {
      const { publisher, client, close } = await nestPublisher(Transport.RMQ, { urls: [rabbitmq.url], ...options });
      const error: unknown = await publish(publisher, route, messageOf({})).catch((reason: unknown) => reason);
      expect(String(error)).toContain('no queue takes it');
      expect(error).not.toBeInstanceOf(BrokerFault);
      await publish(publisher, { ...route, options: { mandatory: false } }, messageOf({}));
      await lastValueFrom(client.emit('order.placed', {}));
      await close();
    });

    it('tells routed from unroutable messages in one batch, also after a reconnect', async () => {
      const options = { urls: [rabbitmq.url], wildcards: true, exchange: 'orders' };
      const { publisher, client, close } = await nestPublisher(Transport.RMQ, options);
      const batch = async (): Promise<readonly string[]> => {
        const patterns = ['order.nobody', 'order.placed', 'order.nobody'];
        const sending = patterns.map((pattern) => publish(publisher, { ...route, pattern }, messageOf({})));
        return (await Promise.allSettled(sending)).map(({ status }) => status);
      };
      expect(await batch()).toEqual(['rejected', 'fulfilled', 'rejected']);
      const manager = client.unwrap<EventEmitter & { reconnect(): void }>();
      manager.reconnect();
      await once(manager, 'connect');
      expect(await batch()).toEqual(['rejected', 'fulfilled', 'rejected']);
      await channel.purgeQueue('placed');
      await close();
    });

    it("makes its messages persistent with any serializer, and leaves the service's own alone", async () => {
      const options = { urls: [rabbitmq.url], queue: 'nest-durable', serializer: ownSerializer };
      const { publisher, client, close } = await nestPublisher(Transport.RMQ, options);
      const message = messageOf({});
      await publish(publisher, route, message);
      await lastValueFrom(client.emit('order.placed', {}));
      expect((await take('nest-durable')).properties).toMatchObject({ deliveryMode: 2, messageId: message.id });
      expect((await take('nest-durable')).properties).toMatchObject({ deliveryMode: 1, messageId: undefined });
      await close();
    });

    it('waits for a full queue', async () => {
      const queueOptions = { arguments: { 'x-max-length': 1, 'x-overflow': 'reject-publish' } };
      const options = { urls: [rabbitmq.url], queue: 'nest-full', queueOptions };
      const { publisher, close } = await nestPublisher(Transport.RMQ, options);
      await publish(publisher, route, messageOf({}));
      await expect(publish(publisher, route, messageOf({}))).rejects.toBeInstanceOf(DestinationFull);
      await close();
    });

    it("does not trust a subclass that ignores the broker's answer", async () => {
      class CarelessClient extends ClientRMQ {
        protected override dispatchEvent(packet: ReadPacket): Promise<void> {
          super.dispatchEvent(packet).catch(() => undefined);
          return Promise.resolve();
        }
      }
      const client = new CarelessClient({ urls: [rabbitmq.url], noAssert: true, queue: 'nest-none' });
      await expect(publish(new NestPublisher(() => client), route, messageOf({}))).rejects.toThrow('no queue takes it');
      await client.close();
    });

    it('refuses a token that is not a client', () => {
      const publisher = new NestPublisher(() => ({ emit: () => undefined }));
      expect(() => publisher.brokerOf(route)).toThrow("the provider 'EVENTS' is not a ClientProxy");
    });
  });
});

describe('NestPublisher on MQTT', () => {
  const route: Route = { transport: 'nest', client: 'EVENTS', pattern: 'order.placed' };
  let broker: Aedes;
  let server: Server;
  let port = 0;

  const listen = async (at: number): Promise<void> => {
    broker = await Aedes.createBroker();
    server = createServer(broker.handle);
    server.listen(at);
    await once(server, 'listening');
    const address = server.address();
    if (address === null || typeof address === 'string') throw new Error('no port');
    port = address.port;
  };
  const end = async (): Promise<void> => {
    await new Promise<void>((resolve) => broker.close(() => server.close(() => resolve())));
  };

  it('asks for an acknowledgement when the client has its own serializer', async () => {
    await listen(0);
    const published = new Promise((resolve) => broker.on('publish', (packet, client) => client && resolve(packet)));
    const { publisher, close } = await nestPublisher(Transport.MQTT, {
      url: `mqtt://127.0.0.1:${port}`,
      serializer: { serialize: (packet: ReadPacket) => JSON.stringify(packet.data) },
    });
    const message = messageOf({ orderId: 1 });
    await publish(publisher, route, message);
    expect(await published).toMatchObject({ qos: 1, payload: Buffer.from(message.payload) });
    await close();
    await end();
  });

  it('asks for an acknowledgement, tells when the broker is gone, and goes on when it is back', async () => {
    await listen(0);
    const seen: { readonly topic: string; readonly qos: number; readonly payload: unknown }[] = [];
    const listenFor = (): void => {
      broker.on('publish', (packet, client) => {
        if (client) seen.push(packet);
      });
    };
    listenFor();
    const { publisher, close } = await nestPublisher(Transport.MQTT, {
      url: `mqtt://127.0.0.1:${port}`,
      reconnectPeriod: 50,
    });
    const first = messageOf({ orderId: 1, options: { gift: true } });
    await publish(publisher, route, first);
    expect(seen).toHaveLength(1);
    expect(seen[0]).toMatchObject({ topic: 'order.placed', qos: 1 });
    expect(JSON.parse(String(seen[0]?.payload))).toEqual({ pattern: 'order.placed', data: JSON.parse(first.payload) });

    await end();
    await new Promise((resolve) => setTimeout(resolve, 200));
    await expect(publish(publisher, route, messageOf({ orderId: 2 }))).rejects.toBeInstanceOf(BrokerFault);

    await listen(port);
    listenFor();
    const last = messageOf({ orderId: 3 });
    for (let tries = 0; tries < 100; tries += 1) {
      const error: unknown = await publish(publisher, route, last).then(
        () => null,
        (reason: unknown) => reason,
      );
      if (error === null) break;
      expect(error).toBeInstanceOf(BrokerFault);
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
    expect(seen.some(({ payload }) => String(payload).includes(last.id))).toBe(true);
    await close();
    await end();
  });
});

describe.skipIf(!kafka.available)('NestPublisher on Kafka', () => {
  const topic = `nest-${Math.random().toString(36).slice(2)}`;
  const route: Route = { transport: 'nest', client: 'EVENTS', pattern: topic };
  const connection = { brokers: [kafka.url], logLevel: logLevel.NOTHING };
  const options = { client: connection, producerOnlyMode: true };
  const admin = new Kafka(connection).admin();

  beforeAll(async () => {
    await admin.connect();
    const configEntries = [{ name: 'max.message.bytes', value: '2000' }];
    await admin.createTopics({ topics: [{ topic, configEntries }], waitForLeaders: true });
  });
  afterAll(() => admin.disconnect());

  it('waits for the answer although the client has acks: 0', async () => {
    const { publisher, close } = await nestPublisher(Transport.KAFKA, { ...options, send: { acks: 0 } });
    await publish(publisher, route, messageOf({}));
    await expect(publish(publisher, route, messageOf({ text: 'x'.repeat(5_000) }))).rejects.toThrow('larger than');
    expect(await admin.fetchTopicOffsets(topic)).toMatchObject([{ high: '1' }]);
    await close();
  });

  it.each([
    ['serializer', { serializer: { serialize: (value: unknown) => ({ value: JSON.stringify(value), partition: 9 }) } }],
    ['partitioner', { producer: { createPartitioner: () => () => 9 } }],
  ])('rejects a message for which the %s picks a partition that does not exist', async (_, own) => {
    const { publisher, close } = await nestPublisher(Transport.KAFKA, { ...options, ...own });
    const error: unknown = await publish(publisher, route, messageOf({})).catch((reason: unknown) => reason);
    expect(String(error)).toContain('Kafka did not acknowledge it');
    expect(error).not.toBeInstanceOf(BrokerFault);
    await close();
  });
});
