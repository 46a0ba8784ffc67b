import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { FlowProducer, Queue } from 'bullmq';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { vi } from 'vitest';
import { requireKept } from '../../scripts/services/npm-packages.mjs';
import { query } from '../query.js';

export const load = await requireKept(
  '@azure/storage-queue@12.30.0',
  '@nestjs/common@11.2.14',
  '@nestjs/core@11.2.14',
  '@temporalio/client@1.28.0',
  '@upstash/qstash@2.12.1',
  'agenda@5.0.0',
  'azurite@3.35.0',
  'graphile-worker@0.16.6',
  'graphql@16.11.0',
  'graphql-amqp-subscriptions@3.0.1',
  'graphql-subscriptions@3.0.0',
  'inngest@4.24.0',
  'moleculer@0.14.36',
  'nats@2.29.3',
  'nestjs-rmq@2.13.0',
  'node-nats-streaming@0.3.2',
  'nsqjs@0.13.0',
  'pg@8.23.1',
  'pg-boss@10.4.2',
  'pg-listen@1.7.0',
  'protobufjs@8.8.1',
  'rabbitmq-client@5.0.8',
  'reflect-metadata@0.2.2',
  'rsmq@0.12.4',
  'rxjs@7.8.2',
  'svix@1.99.1',
);

export interface Opened {
  readonly client: object;
  readonly args: unknown[];
  /** Returns the message that the server has, if it has one yet. */
  receive(): unknown;
  close?(): unknown;
}

/** The call as the adapters name it, its server, and what connects a client. */
type Trial = readonly [call: string, server: string, open: (url: URL) => Promise<Opened>];

export const body = { orderId: 7 };
const text = JSON.stringify(body);
const name = `orders_${randomUUID().slice(0, 8)}`;
const ignore = (): void => undefined;
const patiently = { timeout: 60_000, interval: 300 };

/** Binds a queue to RabbitMQ's `amq.topic`, and returns what reads it. */
async function bindQueue(href: string): Promise<() => Promise<unknown>> {
  const connection = (await load('amqplib').connect(href)).on('error', ignore);
  const channel = await connection.createChannel();
  const { queue } = await channel.assertQueue('', { exclusive: true });
  await channel.bindQueue(queue, 'amq.topic', name);
  return async () => JSON.parse((await channel.get(queue)).content);
}

export const trials: readonly Trial[] = [
  [
    'pg-boss:PgBoss.send',
    'postgres',
    async ({ href }) => {
      const client = await new (load('pg-boss'))(href).on('error', ignore).start();
      await client.createQueue(name);
      return {
        client,
        args: [name, body, { startAfter: new Date(0) }],
        receive: async () => (await client.fetch(name))[0].data,
        close: () => client.stop({ graceful: false }),
      };
    },
  ],
  [
    'graphile-worker:WorkerUtils.addJob',
    'postgres',
    async ({ href }) => {
      const client = await load('graphile-worker').makeWorkerUtils({ connectionString: href });
      const receive = async () => (await query(href, 'SELECT payload FROM graphile_worker._private_jobs'))[0].payload;
      return { client, args: [name, body, { runAt: new Date() }], receive, close: () => client.release() };
    },
  ],
  [
    'pg-listen:Subscriber.notify',
    'postgres',
    async ({ href }) => {
      const client = load('pg-listen')({ connectionString: href });
      const heard = [];
      client.events.on('error', ignore);
      client.notifications.on(name, (message) => heard.push(message));
      await client.connect();
      await client.listenTo(name);
      return { client, args: [name, body], receive: () => heard[0], close: () => client.close() };
    },
  ],
  ...Object.entries({ now: [name, body], schedule: [new Date(), name, body] }).map(([method, args]): Trial => [
    `agenda:Agenda.${method}`,
    'mongodb',
    async ({ host }) => {
      const address = `mongodb://${host}/${name}?directConnection=true&serverSelectionTimeoutMS=2000`;
      const client = new (load('agenda').Agenda)({ db: { address } });
      await once(client, 'ready');
      const receive = async () => {
        const [{ attrs }] = await client.jobs({ name });
        await client._mdb.dropDatabase();
        return attrs.data;
      };
      return { client, args, receive, close: () => client.close() };
    },
  ]),
  [
    'ioredis:Redis.lpush',
    'redis',
    async ({ href }) => {
      const client = new Redis(href, { maxRetriesPerRequest: 1 }).on('error', ignore);
      return {
        client,
        args: [name, text],
        receive: () => client.rpop(name).then(JSON.parse),
        close: () => client.disconnect(),
      };
    },
  ],
  [
    'redis:RedisClientType.rPush',
    'redis',
    async ({ href }) => {
      const client = await createClient({ url: href, disableOfflineQueue: true }).on('error', ignore).connect();
      return {
        client,
        args: [name, text],
        receive: () => client.lPop(name).then(JSON.parse),
        close: () => client.destroy(),
      };
    },
  ],
  [
    'bullmq:Queue.upsertJobScheduler',
    'redis',
    async ({ hostname: host, port }) => {
      const client = new Queue(name, { connection: { host, port: Number(port) } }).on('error', ignore);
      return {
        client,
        args: ['hourly', { every: 3_600_000 }, { data: body }],
        receive: async () => (await client.getJobScheduler('hourly')).template.data,
        close: () => client.disconnect(),
      };
    },
  ],
  [
    'bullmq:FlowProducer.add',
    'redis',
    async ({ hostname: host, port }) => {
      const options = { connection: { host, port: Number(port) } };
      const client = new FlowProducer(options).on('error', ignore);
      const queue = new Queue(`${name}_flow`, options).on('error', ignore);
      const job = { name: 'ship', queueName: queue.name };
      return {
        client,
        args: [{ ...job, data: body, children: [job] }],
        receive: async () => (await queue.getWaitingChildren())[0].data,
        close: () => Promise.all([client.disconnect(), queue.disconnect()]),
      };
    },
  ],
  [
    'rsmq:RedisSMQ.sendMessageAsync',
    'redis',
    async ({ hostname: host, port }) => {
      const client = new (load('rsmq'))({ host, port }).on('error', ignore);
      await client.createQueueAsync({ qname: name });
      return {
        client,
        args: [{ qname: name, message: text }],
        receive: async () => JSON.parse((await client.popMessageAsync({ qname: name })).message),
        close: () => client.redis.end(true),
      };
    },
  ],
  [
    'moleculer:ServiceBroker.emit',
    'nats',
    async ({ href }) => {
      const [client, far] = ['near', 'far'].map(
        (nodeID) =>
          new (load('moleculer').ServiceBroker)({
            nodeID,
            namespace: name,
            transporter: href,
            logger: false,
            skipProcessEventRegistration: true,
          }),
      );
      const heard = [];
      far.createService({ name, events: { placed: (ctx) => heard.push(ctx.params) } });
      await Promise.all([client.start(), far.start()]);
      await client.waitForServices(name);
      return {
        client,
        args: ['placed', body],
        receive: () => heard[0],
        close: () => Promise.all([client.stop(), far.stop()]),
      };
    },
  ],
  [
    'rabbitmq-client:Publisher.send',
    'rabbitmq',
    async ({ href }) => {
      const connection = new (load('rabbitmq-client').Connection)({ url: href, acquireTimeout: 2_000 }).on(
        'error',
        ignore,
      );
      return {
        client: connection.createPublisher({ confirm: true }),
        args: [{ exchange: 'amq.topic', routingKey: name }, body],
        receive: await bindQueue(href),
        close: () => connection.unsafeDestroy(),
      };
    },
  ],
  [
    'graphql-amqp-subscriptions:AMQPPubSub.publish',
    'rabbitmq',
    async ({ href }) => {
      const connection = (await load('amqplib').connect(href)).on('error', ignore);
      const exchange = { name: 'amq.topic', options: { durable: true } };
      return {
        client: new (load('graphql-amqp-subscriptions').AMQPPubSub)({ connection, exchange }),
        args: [name, body],
        receive: await bindQueue(href),
        close: () => connection.close().catch(ignore),
      };
    },
  ],
  [
    'nestjs-rmq:RMQService.notify',
    'rabbitmq',
    async ({ href, username: login, password, hostname: host, port }) => {
      const client = new (load('nestjs-rmq').RMQService)(
        {
          exchangeName: 'amq.topic',
          serviceName: name,
          connections: [{ login, password, host, port: Number(port) }],
        },
        { getAllRMQPaths: () => [] },
      );
      await client.onModuleInit();
      return { client, args: [name, body], receive: await bindQueue(href), close: () => client.disconnect() };
    },
  ],
  [
    '@temporalio/client:WorkflowClient.start',
    'temporal',
    async ({ host }) => {
      const { Connection, WorkflowClient } = load('@temporalio/client');
      const connection = await vi.waitFor(() => Connection.connect({ address: host, interceptors: [] }), patiently);
      const client = new WorkflowClient({ connection });
      await vi.waitFor(() => client.start('ready', { taskQueue: name, workflowId: randomUUID() }), patiently);
      const receive = async () => {
        const { events } = await client.getHandle(name).fetchHistory();
        return JSON.parse(events[0].workflowExecutionStartedEventAttributes.input.payloads[0].data);
      };
      return {
        client,
        args: ['ship', { taskQueue: name, workflowId: name, args: [body] }],
        receive,
        close: () => connection.close(),
      };
    },
  ],
  [
    '@azure/storage-queue:QueueClient.sendMessage',
    'azurite',
    async ({ host }) => {
      const { QueueClient, StorageSharedKeyCredential } = load('@azure/storage-queue');
      const client = new QueueClient(`http://${host}/test/orders`, new StorageSharedKeyCredential('test', 'dGVzdA=='), {
        retryOptions: { maxTries: 1 },
      });
      await client.create();
      return {
        client,
        args: [text],
        receive: async () => JSON.parse((await client.peekMessages()).peekedMessageItems[0].messageText),
      };
    },
  ],
  [
    'nsqjs:Writer.publish',
    'nsq',
    async ({ host, hostname, port }) => {
      const { Reader, Writer } = load('nsqjs');
      const heard = [];
      const client = new Writer(hostname, Number(port));
      const reader = new Reader(name, 'test', { nsqdTCPAddresses: host }).on('message', (message) => {
        heard.push(message.json());
        message.finish();
      });
      for (const each of [client, reader]) each.on('error', ignore).connect();
      await once(client, 'ready');
      return { client, args: [name, body], receive: () => heard[0], close: () => reader.close() };
    },
  ],
  [
    'node-nats-streaming:Stan.publish',
    'stan',
    async ({ host }) => {
      const connect = async () =>
        (
          await once(
            load('node-nats-streaming')
              .connect('test-cluster', randomUUID(), { url: `nats://${host}`, ackTimeout: 2_000 })
              .on('error', ignore),
            'connect',
          )
        )[0];
      const client = await vi.waitFor(connect, patiently);
      const heard = [];
      await once(
        client.subscribe(name).on('message', (message) => heard.push(message.getData())),
        'ready',
      );
      return { client, args: [name, text], receive: () => JSON.parse(heard[0]), close: () => client.close() };
    },
  ],
];
