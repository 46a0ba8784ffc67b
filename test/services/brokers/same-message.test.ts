// A copy from recovery or the relay is the message that the handler would have sent.
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { createServer } from 'node:net';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { EventBridge, PutEventsCommand } from '@aws-sdk/client-eventbridge';
import { PublishCommand, SNS } from '@aws-sdk/client-sns';
import { SendMessageCommand, SQS } from '@aws-sdk/client-sqs';
import { ServiceBusClient } from '@azure/service-bus';
import { AmqpConnection } from '@golevelup/nestjs-rabbitmq';
import { PubSub } from '@google-cloud/pubsub';
import { jetstream } from '@nats-io/jetstream';
import * as natsIo from '@nats-io/transport-node';
import * as nest from '@nestjs/microservices';
import { context } from '@opentelemetry/api';
import { SqsService } from '@ssut/nestjs-sqs';
import { Aedes } from 'aedes';
import { connect as connectManager } from 'amqp-connection-manager';
import amqp from 'amqplib';
import Bull from 'bull';
import { Queue } from 'bullmq';
import { RedisPubSub } from 'graphql-redis-subscriptions';
import { Redis } from 'ioredis';
import { Kafka } from 'kafkajs';
import { connectAsync } from 'mqtt';
import * as nats from 'nats';
import { createClient } from 'redis';
import { Producer } from 'sqs-producer';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { kafkaBus } from '../../../packages/runtime/src/brokers/kafka/kafkajs-bus.js';
import { kafkaResender } from '../../../packages/runtime/src/brokers/kafka/resend.js';
import { nestBus } from '../../../packages/runtime/src/brokers/nest/bus.js';
import { findDestinations } from '../../../packages/runtime/src/dispatch/engine/destinations.js';
import { readRows } from '../../../packages/runtime/src/core/capture/read-rows.js';
import { isLong, repetitions } from '../../repetitions.js';
import { temporaryProject } from '../../project.js';
import { startFakePubSub } from './fake-pubsub.js';
import { FakeServiceBus } from './fake-service-bus.js';
import { rules } from './same-message/differences.js';
import type { Draw } from './same-message/draw.js';
import { compareCopies, inRequest, store, tenant, type Subject } from './same-message/judge.js';
import { encode, serializers, throughNest, withTrace } from './same-message/nest.js';
import { service } from '../service.js';

const [first, end] = (process.env.OUTBOXIFY_TEST_SEEDS ?? (isLong() ? '4-100' : '0-4')).split('-').map(Number);
const seeds = Array.from({ length: end - first }, (_, at) => first + at);
const compare = (subject: Subject) => compareCopies(subject, seeds);
const [redis, rabbitmq, kafka, natsServer, aws] = await Promise.all(
  ['redis', 'rabbitmq', 'kafka', 'nats', 'aws'].map((name) => service(name)),
);
// Its native part takes minutes to build.
const confluent = isLong() ? await service('kafka-javascript') : { available: false };
const hourMs = 3_600_000;

function createInbox(seen: object[] = []) {
  const receive = async (count: number) => {
    await vi.waitUntil(() => seen.length >= count, { timeout: 60_000, interval: 2 });
    return seen.splice(0);
  };
  return { seen, receive };
}

function closing<Client>(client: Client, method = 'close'): Client {
  onTestFinished(async () => void (await client[method]()));
  return client;
}

async function listen(onSocket): Promise<number> {
  const server = closing(createServer({ noDelay: true }, onSocket)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return server.address().port;
}

const encodePacket = ({ pattern, data }) => ({ type: pattern, data: encode(data) });

it('allows the differences that the manual lists, and no others', () => {
  const [section] = /## How a stored copy differs[^]*?\n#/.exec(readFileSync('docs/brokers.md', 'utf8'));
  expect(section.match(/(?<=^\| )[^|]+(?= \|)/gm).slice(1)).toEqual(Object.keys(rules));
});

const routeOf = ({ transport }) => ({ type: 'placed', transport, destinations: ['*'] });

it('gives each message of a batch its own trace, and splits it where the requests differ', async () => {
  const [route, requests] = [routeOf(kafkaBus), []];
  const read = (digit, lane) =>
    inRequest(digit.repeat(32), () => {
      const args = [{ topic: 'a', lane, messages: [{ value: 'a' }] }];
      return readRows({ events: [route] }, kafkaBus, { method: 'send', args }).rows;
    });
  const producer = {
    send: ({ lane, messages }) =>
      requests.push([lane, ...messages.map(({ headers }) => withTrace(headers).traceparent[3])]),
  };
  const publisher = {
    brokerOfCaptured: () => 'kafka',
    publishCaptured: (_, row) => kafkaResender.send(producer, row, route),
  };
  const rows = await store([...read('1', 'slow'), ...read('2', 'slow'), ...read('3', 'fast')]);
  await Promise.all(rows.map(findDestinations({}, [publisher], [route]).get('placed').deliver));
  expect(requests).toEqual([
    ['slow', '1', '2'],
    ['fast', '3'],
  ]);
});

describe("Nest's custom serializer", () => {
  /** Returns the value of the direct publish, and the output in its row. */
  async function emit(serialize, Client = nest.ClientKafka) {
    const send = vi.fn();
    const client = Object.assign(new Client({ serializer: { serialize } }), { connect() {}, _producer: { send } });
    const { rows, args } = readRows({ events: [routeOf(nestBus)] }, nestBus, {
      client,
      method: 'emit',
      args: ['a', { id: 7 }],
    });
    const [{ storedDelivery }] = await store(rows);
    await nestBus.settle(client.emit(...args));
    return [send.mock.calls[0][0].messages[0].value, JSON.parse(storedDelivery).serialized?.value.value];
  }

  it('runs once', async () => {
    let count = 0;
    expect(await emit(() => ({ value: ++count }))).toEqual([1, 1]);
  });

  it('runs again if a subclass changes the data', async () => {
    class Changing extends nest.ClientKafka {
      emit(pattern, data) {
        return super.emit(pattern, Object.assign(data, { id: 8 }));
      }
    }
    expect((await emit(({ id }) => ({ value: id }), Changing))[0]).toBe(8);
  });

  it('leaves the row its input if it fails or is slow', async () => {
    const failing = vi.fn(() => ({ value: 'a' })).mockRejectedValueOnce(new Error('no registry'));
    expect(await emit(failing)).toEqual(['a', undefined]);
    expect(await emit(() => setTimeout(1_600, { value: 'a' }))).toEqual(['a', undefined]);
  });
});

describe.skipIf(!kafka.available)('on Kafka', () => {
  const config = { brokers: [kafka.url], logLevel: 0 };
  /** It tells a string from a Buffer, and reads a field that Kafka does not know. */
  const choosePartition = ({ message: { partition, key, value, shard = 0 } }) =>
    partition ?? (shard + Number(Buffer.isBuffer(key)) + Number(typeof value === 'string')) % 2;
  const producer = { createPartitioner: () => choosePartition };
  const timestamp = String(Date.now() - hourMs);
  const drawFields = ({ some, pick, headers }: Draw) =>
    some({
      key: pick<unknown>('7', '', Buffer.from('7'), Buffer.from([0, 255])),
      headers: { ...headers(), ...some({ bytes: Buffer.from([255]), twice: ['a', 'b'] }) },
      partition: pick(0, 1, undefined),
      timestamp,
      shard: 1,
    });

  async function subscribe() {
    const [topic, { seen, receive }] = [randomUUID(), createInbox()];
    await closing(new Kafka(config).admin(), 'disconnect').createTopics({ topics: [{ topic, numPartitions: 2 }] });
    const consumer = closing(new Kafka(config).consumer({ groupId: topic, maxWaitTimeInMs: 50 }), 'disconnect');
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({
      eachMessage: async ({ partition, message: { key, value, headers, timestamp: arrivedAt } }) =>
        void seen.push({ body: value, key, headers, partition, arrivedAt }),
    });
    const placeOf = ({ headers }) => Number(headers.place);
    return { topic, receive: async (count) => (await receive(count)).sort((a, b) => placeOf(a) - placeOf(b)) };
  }

  it('kafkajs, with instrumentation', async () => {
    const { topic, receive } = await subscribe();
    const client = closing(new Kafka(config).producer(producer), 'disconnect');
    await client.connect();
    const { send } = client;
    client.send = (record) => {
      for (const message of record.messages) message.headers = withTrace(message.headers);
      return send(record);
    };
    await compare({
      client,
      receive,
      bus: ['kafka/kafkajs-bus', 'kafkaBus'],
      resender: ['kafka/resend', 'kafkaResender'],
      publisher: ['kafka/kafkajs-publisher', 'KafkajsPublisher', config, producer],
      differences: ['Time of arrival', 'Trace'],
      carriesTrace: true,
      call(draw) {
        const messages = draw
          .list(() => ({ ...drawFields(draw), value: draw.pick(draw.content(), draw.content(), null) }))
          .map((message, place) => ({ ...message, headers: { ...message.headers, place: String(place) } }));
        const options = draw.some({ acks: 1, timeout: 20_000, compression: 1 });
        return draw.pick(
          ['send', { topic, messages, ...options }],
          ['sendBatch', { topicMessages: [{ topic, messages }], ...options }],
        );
      },
    });
  });

  describe.skipIf(!confluent.available)("Confluent's client", () => {
    const load = () => createRequire(import.meta.url)(confluent.url);
    const common = {
      publisher: ['kafka/confluent-publisher', 'ConfluentPublisher', { kafkaJS: config }],
      differences: ['Time of arrival', 'Trace'],
    } as const;
    /** Without a key or a partition, librdkafka chooses a partition at random. */
    function drawMessage(draw: Draw) {
      const fields = drawFields(draw);
      return { ...fields, partition: fields.partition ?? (fields.key ? undefined : 1), value: draw.content() };
    }

    it('with the API of kafkajs', async () => {
      const { topic, receive } = await subscribe();
      const client = closing(new (load().KafkaJS.Kafka)({ kafkaJS: config }).producer(), 'disconnect');
      await client.connect();
      await compare({
        ...common,
        client,
        receive,
        bus: ['kafka/kafkajs-bus', 'kafkaBus'],
        resender: ['kafka/resend', 'kafkaResender'],
        call(draw) {
          const record = { topic, messages: [drawMessage(draw)] };
          return draw.pick(['send', record], ['sendBatch', { topicMessages: [record] }]);
        },
      });
    });

    it.each(['Producer', 'HighLevelProducer'])("as node-rdkafka's %s", async (name) => {
      const { topic, receive } = await subscribe();
      const client = new (load()[name])({ 'bootstrap.servers': kafka.url, partitioner: 'murmur2_random' });
      const hasSerializer = name === 'HighLevelProducer';
      if (hasSerializer) client.setValueSerializer((value) => Buffer.from(JSON.stringify(encode(value))));
      await once(closing(client, 'disconnect').connect(), 'ready');
      await compare({
        ...common,
        client,
        receive,
        bus: ['kafka/rdkafka-bus', 'rdkafkaBus'],
        call(draw) {
          const { partition = null, key = null, headers = {}, timestamp: time } = drawMessage(draw);
          const list = Object.entries(headers).flatMap(([header, all]) =>
            [all].flat().map((each) => ({ [header]: each })),
          );
          const rest = hasSerializer ? [list, () => undefined] : [undefined, list];
          return [
            'produce',
            topic,
            partition,
            hasSerializer ? draw.value() : draw.bytes(),
            key,
            time && Number(time),
            ...rest,
          ];
        },
      });
    });
  });

  async function serialize(data, { pattern }) {
    await setImmediate();
    const value = JSON.stringify(encode(data.value ?? data));
    return { key: tenant.getStore(), value: Buffer.from(value), headers: withTrace({ pattern }) };
  }

  it.each(serializers(serialize))('Nest, with %s serializer', async (_, options) => {
    const { topic, receive } = await subscribe();
    await compare({
      ...throughNest(new nest.ClientKafka({ client: config, producer, producerOnlyMode: true, ...options })),
      receive,
      differences: ['Time of arrival', 'Event id', 'Trace'],
      call: (draw) => [
        'emit',
        topic,
        draw.pick<unknown>(draw.value(), draw.text(), { ...drawFields(draw), value: draw.value() }),
      ],
    });
  });
});

describe.skipIf(!rabbitmq.available)('on RabbitMQ', () => {
  const drawOptions = ({ some, pick, headers }: Draw) =>
    some({
      headers: {
        ...headers(),
        ...some({ bytes: Buffer.from([0, 255]), nested: { '@': 0.1 + 0.2 }, 'x-delay': pick(0, hourMs) }),
      },
      persistent: pick(true, false),
      priority: pick(0, 3),
      expiration: hourMs,
      timestamp: 5,
      contentType: 'a/b',
      contentEncoding: 'identity',
      correlationId: 'c',
      replyTo: 'r',
      messageId: 'own',
      type: 't',
      appId: 'shop',
      CC: ['other'],
    });

  async function subscribe() {
    const { seen, receive } = createInbox();
    const client = await closing(await amqp.connect(rabbitmq.url, { noDelay: true })).createChannel();
    const { queue } = await client.assertQueue(randomUUID(), { autoDelete: true });
    await client.bindQueue(queue, 'amq.direct', queue);
    const onMessage = ({ content, fields: { exchange, routingKey }, properties }) =>
      seen.push({ body: content, exchange, routingKey, ...properties });
    await client.consume(queue, onMessage, { noAck: true });
    return {
      client,
      queue,
      receive,
      resender: ['amqp/resend', 'amqpResender'],
      publisher: ['amqp/publisher', 'AmqpPublisher', rabbitmq.url],
      differences: ['Durability', 'Delay', 'Trace'],
      carriesTrace: true,
    } as const;
  }
  const drawAddress = ({ pick }: Draw, queue) => pick(['sendToQueue', queue], ['publish', 'amq.direct', queue]);

  it('amqplib', async () => {
    const { queue, ...common } = await subscribe();
    const call = (draw) => [...drawAddress(draw, queue), draw.bytes(), drawOptions(draw)];
    await compare({ ...common, bus: ['amqp/amqplib-bus', 'amqpBus'], call });
  });

  it('amqp-connection-manager', async () => {
    const { queue, ...common } = await subscribe();
    const client = closing(connectManager([rabbitmq.url])).createChannel({ json: true });
    const call = (draw) => [...drawAddress(draw, queue), draw.value(), drawOptions(draw)];
    await compare({ ...common, client, bus: ['amqp/connection-manager-bus', 'channelWrapperBus'], call });
  });

  it('golevelup, with a serializer', async () => {
    const { queue, ...common } = await subscribe();
    const serializer = (data) => Buffer.from(JSON.stringify(encode(data)));
    const client = new AmqpConnection({ uri: rabbitmq.url, serializer, connectionInitOptions: { timeout: 60_000 } });
    await client.init();
    closing(client.managedConnection);
    const call = (draw) => ['publish', 'amq.direct', queue, draw.value(), drawOptions(draw)];
    await compare({ ...common, client, bus: ['amqp/golevelup-bus', 'golevelupBus'], call });
  });

  const serialize = ({ pattern, data }) => ({
    ...encodePacket({ pattern, data: data.data ?? data }),
    options: { ...data.options, appId: tenant.getStore() },
  });

  it.each(serializers(serialize))('Nest, with %s serializer', async (_, options) => {
    const { queue, receive } = await subscribe();
    const defaults = { urls: [rabbitmq.url], queue, noAssert: true, headers: { service: 'shop' } };
    await compare({
      ...throughNest(new nest.ClientRMQ({ ...defaults, ...options })),
      receive,
      differences: ['Durability', 'Event id', 'Trace'],
      call: (draw) => [
        'emit',
        draw.pick<unknown>('placed', { role: 'order', cmd: 'placed' }),
        draw.pick<unknown>(draw.value(), draw.text(), new nest.RmqRecord(draw.value(), drawOptions(draw))),
      ],
    });
  });
});

describe.skipIf(!redis.available)('on Redis', () => {
  const connect = () => closing(new Redis(redis.url), 'disconnect');
  const common = {
    resender: ['redis/resend', 'redisResender'],
    publisher: ['redis/ioredis-publisher', 'IoredisPublisher', redis.url],
  } as const;

  async function subscribe() {
    const [channel, { seen, receive }] = [randomUUID(), createInbox()];
    await connect()
      .on('messageBuffer', (_, body) => seen.push({ body }))
      .subscribe(channel);
    return { channel, receive };
  }

  it('publish', async () => {
    const { channel, receive } = await subscribe();
    const call = (draw) => ['publish', channel, draw.content()];
    await compare({ ...common, client: connect(), receive, bus: ['redis/bus', 'redisPubSubBus'], call });
  });

  it('RedisPubSub, with a serializer', async () => {
    const { channel, receive } = await subscribe();
    const serializer = (data) => JSON.stringify(encode(data));
    const client = new RedisPubSub({ publisher: connect(), subscriber: connect(), serializer });
    const call = (draw) => ['publish', channel, draw.value()];
    await compare({
      ...common,
      client,
      receive,
      bus: ['redis/graphql-subscriptions-bus', 'graphqlRedisBus'],
      call,
    });
  });

  it.each(serializers(encodePacket))('Nest, with %s serializer', async (_, options) => {
    const { channel, receive } = await subscribe();
    const { hostname: host, port } = new URL(redis.url);
    const call = (draw) => ['emit', channel, draw.pick(draw.value(), draw.text())];
    await compare({
      ...throughNest(new nest.ClientRedis({ host, port: Number(port), ...options })),
      receive,
      call,
    });
  });

  it.each(['xadd', 'xAdd'])('%s', async (method) => {
    const [admin, stream] = [connect(), randomUUID()];
    await compare({
      ...common,
      client: method === 'xadd' ? admin : closing(await createClient({ url: redis.url }).connect()),
      bus: ['redis/bus', 'redisStreamBus'],
      call({ headers, content, some, pick }) {
        const fields = { ...headers(), body: content() };
        if (method === 'xAdd')
          return [method, stream, '*', fields, some({ TRIM: { strategy: 'MAXLEN', threshold: 9 } })];
        return [method, stream, ...pick([], ['MAXLEN', '~', 9]), '*', ...Object.entries(fields).flat()];
      },
      async receive() {
        const entries = await admin.xrangeBuffer(stream, '-', '+');
        await admin.del(stream);
        const toPairs = (words) => words.flatMap((name, at) => (at % 2 === 0 ? [[name, words[at + 1]]] : []));
        return entries.map(([, words]) => Object.fromEntries(toPairs(words)));
      },
    });
  });

  const span = { setSpanOnContext: (given) => given, setAttributes() {}, recordException() {}, end() {} };
  const telemetry = {
    tracer: { startSpan: () => span },
    contextManager: {
      active: () => context.active(),
      with: (given, run) => context.with(given, run),
      getMetadata: (given) => JSON.stringify(context.with(given, withTrace)),
    },
  };

  it.each(['Bullmq', 'Bull'])('%s, with defaults', async (library) => {
    const [connection, name, stem] = [connect(), randomUUID(), library.toLowerCase()];
    const defaultJobOptions = { delay: 24 * hourMs, attempts: 5, removeOnFail: 9 };
    const client = closing(
      library === 'Bull'
        ? new Bull(name, redis.url, { defaultJobOptions })
        : new Queue(name, { connection, defaultJobOptions, telemetry }),
    );
    await compare({
      client,
      bus: [`bull/${stem}-bus`, `${stem}Bus`],
      resender: ['bull/resend', 'jobResender'],
      publisher: [`bull/${stem}-publisher`, `${library}Publisher`, redis.url],
      differences: ['Delay', 'Time of arrival'],
      carriesTrace: library === 'Bullmq',
      call({ some, pick, value }) {
        const opts = {
          ...pick({}, { delay: 0 }, { delay: 0 }, { delay: undefined }, { delay: hourMs }),
          ...some({ attempts: 2, removeOnFail: pick(false, undefined), priority: 3, lifo: true, jobId: 'own' }),
          ...some({ backoff: { type: 'fixed', delay: 5 }, removeOnComplete: true, unknown: { zebra: 1 } }),
        };
        return pick(['add', 'placed', value(), opts], ['addBulk', [{ name: 'placed', data: value(), opts }]]);
      },
      async receive() {
        const jobs = await client.getJobs(['waiting', 'delayed', ...(library === 'Bull' ? [] : ['prioritized'])]);
        await connection.del(await connection.keys(`bull:${name}:*`));
        return jobs.map(({ id, name: jobName, data, delay, timestamp, opts }) => ({
          id,
          jobName,
          delay,
          body: Buffer.from(JSON.stringify(data)),
          arrivedAt: timestamp,
          opts: { ...opts, timestamp: undefined },
        }));
      },
    });
  });
});

describe.skipIf(!natsServer.available)('on NATS', () => {
  const config = { servers: natsServer.url };

  function toHeaders(fields: object) {
    const headers = nats.headers();
    for (const [name, value] of [...Object.entries(fields), ['twice', 'a'], ['twice', 'b']])
      headers.append(name, value);
    return headers;
  }

  async function subscribe(hasReply = true) {
    const [connection, subject, { seen, receive }] = [closing(await nats.connect(config)), randomUUID(), createInbox()];
    const callback = (_, { data, reply, headers }) => {
      const fields = Array.from(headers ?? [], ([name, values]) => [name, values.join('\n')]);
      seen.push({ body: data, reply: hasReply && reply, headers: Object.fromEntries(fields) });
    };
    connection.subscribe(subject, { callback });
    await connection.flush();
    return { connection, subject, receive };
  }

  it.each(
    ['natsBus', 'jetStreamBus'].flatMap((bus) => [
      [bus, 'nats'],
      [bus, '@nats-io'],
    ]),
  )('%s of %s', async (bus, library) => {
    const newer = library === 'nats' ? null : closing(await natsIo.connect(config));
    const isCore = bus === 'natsBus';
    const { connection, subject, receive } = await subscribe(isCore);
    if (!isCore) await (await connection.jetstreamManager()).streams.add({ name: subject, subjects: [subject] });
    const options = isCore ? { reply: 'answers' } : { msgID: 'own', expect: { streamName: subject } };
    await compare({
      client: isCore ? (newer ?? connection) : newer ? jetstream(newer) : connection.jetstream(),
      receive,
      bus: ['nats/bus', bus],
      resender: ['nats/resend', 'natsResender'],
      publisher: newer
        ? ['nats/nats-io-publisher', 'NatsIoPublisher', config]
        : ['nats/nats-publisher', 'NatsPublisher', config],
      differences: ['Trace'],
      carriesTrace: true,
      call: ({ content, some, headers }) => [
        'publish',
        subject,
        content(),
        some({ ...options, headers: toHeaders(headers()) }),
      ],
    });
  });

  const serialize = ({ data }) => ({
    data: Buffer.from(JSON.stringify(encode(data.data ?? data))),
    headers: toHeaders(withTrace()),
  });

  it.each(serializers(serialize))('Nest, with %s serializer', async (_, options) => {
    const { subject, receive } = await subscribe();
    await compare({
      ...throughNest(new nest.ClientNats({ ...config, headers: { service: 'shop' }, ...options })),
      receive,
      call: ({ pick, value, headers }) => [
        'emit',
        subject,
        pick(value(), new nest.NatsRecord(value(), toHeaders(headers()))),
      ],
    });
  });
});

describe('on MQTT', () => {
  async function subscribe() {
    const [broker, { seen, receive }] = [closing(await Aedes.createBroker()), createInbox()];
    broker.on(
      'publish',
      ({ topic, payload, qos, retain }, sender) => sender && seen.push({ topic, body: payload, qos, retain }),
    );
    return { url: `mqtt://127.0.0.1:${await listen(broker.handle)}`, receive };
  }
  const drawOptions = ({ some, pick }: Draw) => some({ qos: pick(0, 1, 2), retain: true });

  it.each(serializers(({ data }) => JSON.stringify(encode(data.data ?? data))))(
    'Nest, with %s serializer',
    async (_, options) => {
      const { url, receive } = await subscribe();
      await compare({
        ...throughNest(new nest.ClientMqtt({ url, ...options })),
        receive,
        differences: ['Durability'],
        call: (draw) => [
          'emit',
          'orders/7',
          draw.pick(draw.value(), new nest.MqttRecord(draw.value(), drawOptions(draw))),
        ],
      });
    },
  );

  it('a repeated call', async () => {
    const { url, receive } = await subscribe();
    await compare({
      client: closing(await connectAsync(url), 'endAsync'),
      receive,
      bus: ['call/bus', 'callBus', 'mqtt.publishAsync', 1],
      resender: ['call/resend', 'callResender'],
      publisher: ['call/publisher', 'CallPublisher', () => undefined],
      call: (draw) => ['publishAsync', 'orders/7', draw.content(), drawOptions(draw)],
    });
  });
});

it.each(serializers(encodePacket))('on TCP, Nest with %s serializer', async (_, options) => {
  const { seen, receive } = createInbox();
  const onPacket = (packet) => seen.push({ body: Buffer.from(JSON.stringify(packet)) });
  const port = await listen((socket) => new nest.JsonSocket(socket).on('message', onPacket));
  await compare({
    ...throughNest(new nest.ClientTCP({ host: '127.0.0.1', port, ...options })),
    receive,
    call: ({ pick, value, text }) => [
      'emit',
      pick<unknown>('placed', { role: 'a', cmd: 'b' }),
      pick<unknown>(value(), text()),
    ],
  });
});

describe.skipIf(!aws.available)('on AWS', () => {
  const config = {
    endpoint: aws.url,
    region: 'eu-north-1',
    credentials: { accessKeyId: 'key', secretAccessKey: 'secret' },
  };
  const north = { DataType: 'String', StringValue: 'north' };
  const drawAttributes = ({ some }: Draw) => ({
    MessageAttributes: some({
      tenant: north,
      bytes: { DataType: 'Binary', BinaryValue: new Uint8Array([0, 255]) },
    }),
  });

  async function subscribe() {
    const [sqs, name] = [new SQS(config), randomUUID()];
    const { QueueUrl } = await sqs.createQueue({ QueueName: name, Attributes: { VisibilityTimeout: '3600' } });
    const receive = async () => {
      const { Messages = [] } = await sqs.receiveMessage({
        QueueUrl,
        WaitTimeSeconds: 20,
        MessageAttributeNames: ['All'],
        MessageSystemAttributeNames: ['AWSTraceHeader'],
      });
      return Messages.map(({ Body, MessageAttributes, Attributes }) => ({
        body: Buffer.from(Body),
        ...MessageAttributes,
        ...Attributes,
      }));
    };
    return { sqs, name, QueueUrl, arn: `arn:aws:sqs:eu-north-1:123456789012:${name}`, receive };
  }

  /** The package is large, so only the long tests install it. */
  async function createOlderClient() {
    const cwd = temporaryProject({ 'package.json': '{}' });
    const env = { ...process.env, NODE_EXTRA_CA_CERTS: process.env.OUTBOXIFY_TEST_CA_CERTS };
    await promisify(execFile)('npm', ['install', '--ignore-scripts', '--no-audit', 'aws-sdk@2'], { cwd, env });
    return new (createRequire(`${cwd}/`)('aws-sdk/clients/sqs'))(config);
  }

  it.each([3, ...repetitions(2)])('SQS, with version %i of the SDK', async (version) => {
    const { sqs, QueueUrl, receive } = await subscribe();
    await compare({
      client: version === 3 ? sqs : await createOlderClient(),
      receive,
      bus: version === 3 ? ['aws/bus', 'sqsBus'] : ['aws/sdk-v2-bus', 'sqsV2Bus'],
      resender: ['aws/resend', 'sqsResender', version === 3 ? SendMessageCommand : undefined],
      publisher: ['aws/sqs-publisher', 'SqsPublisher', config],
      differences: ['Trace'],
      carriesTrace: true,
      call(draw) {
        const entry = { MessageBody: draw.text(), ...draw.some({ DelaySeconds: 0 }), ...drawAttributes(draw) };
        return draw.pick(
          ['sendMessage', { QueueUrl, ...entry }],
          ['sendMessageBatch', { QueueUrl, Entries: [{ Id: 'a', ...entry }] }],
        );
      },
    });
  });

  it('sqs-producer', async () => {
    const { sqs, QueueUrl, receive } = await subscribe();
    await compare({
      client: Producer.create({ sqs, queueUrl: QueueUrl }),
      receive,
      bus: ['aws/sqs-producer-bus', 'sqsProducerBus'],
      resender: ['aws/resend', 'sqsResender'],
      publisher: ['aws/sqs-publisher', 'SqsPublisher', config],
      differences: ['Trace'],
      carriesTrace: true,
      call: ({ text, some }) => [
        'send',
        { id: 'a', body: text(), ...some({ messageAttributes: { tenant: north }, delaySeconds: 0, unknown: 1 }) },
      ],
    });
  });

  it('@ssut/nestjs-sqs', async () => {
    const { sqs, QueueUrl, receive } = await subscribe();
    const discovery = { providerMethodsWithMetaAtKey: async () => [] };
    const client = new SqsService({ producers: [{ name: 'orders', queueUrl: QueueUrl, sqs }] }, discovery);
    await client.onModuleInit();
    await compare({
      client,
      receive,
      bus: ['aws/nestjs-sqs-bus', 'nestSqsBus'],
      resender: ['aws/resend', 'sqsResender'],
      publisher: ['aws/sqs-publisher', 'SqsPublisher', config],
      differences: ['Trace'],
      carriesTrace: true,
      call: ({ pick, text, value, some }) => [
        'send',
        'orders',
        { id: 'a', body: pick(text(), value()), ...some({ messageAttributes: { tenant: north }, delaySeconds: 0 }) },
      ],
    });
  });

  it('SNS', async () => {
    const [client, { name, arn, receive }] = [new SNS(config), await subscribe()];
    const { TopicArn } = await client.createTopic({ Name: name });
    await client.subscribe({ TopicArn, Protocol: 'sqs', Endpoint: arn, Attributes: { RawMessageDelivery: 'true' } });
    await compare({
      client,
      receive,
      bus: ['aws/bus', 'snsBus'],
      resender: ['aws/resend', 'snsResender', PublishCommand],
      publisher: ['aws/sns-publisher', 'SnsPublisher', config],
      differences: ['Trace'],
      carriesTrace: true,
      // Moto delivers nothing from a topic to a queue if an attribute is binary.
      call: ({ text, some }) => ['publish', { TopicArn, Message: text(), MessageAttributes: some({ tenant: north }) }],
    });
  });

  it('EventBridge', async () => {
    const [client, { name, arn, receive }] = [new EventBridge(config), await subscribe()];
    await client.putRule({ Name: name, EventPattern: JSON.stringify({ source: [name] }) });
    await client.putTargets({ Rule: name, Targets: [{ Id: 'queue', Arn: arn }] });
    const toEvent = ({ body }) => {
      const { detail, id: _id, time, ...fields } = JSON.parse(body);
      return { ...fields, arrivedAt: Date.parse(time), body: Buffer.from(JSON.stringify(detail)) };
    };
    await compare({
      client,
      receive: async () => (await receive()).map(toEvent),
      bus: ['aws/bus', 'eventBridgeBus'],
      resender: ['aws/resend', 'eventBridgeResender', PutEventsCommand],
      publisher: ['aws/eventbridge-publisher', 'EventBridgePublisher', config],
      differences: ['Time of arrival'],
      call: ({ json, some }) => [
        'putEvents',
        {
          Entries: [
            {
              Source: name,
              DetailType: 'placed',
              Detail: json(),
              ...some({ Time: new Date(5_000), Resources: ['a'] }),
            },
          ],
        },
      ],
    });
  });
});

it("on Pub/Sub's stand-in", async () => {
  const { config, seen } = closing(await startFakePubSub());
  await compare({
    client: closing(new PubSub(config)).topic('orders'),
    receive: createInbox(seen).receive,
    bus: ['google-pubsub/bus', 'pubSubBus'],
    resender: ['google-pubsub/resend', 'pubSubResender'],
    publisher: ['google-pubsub/publisher', 'PubsubPublisher', config],
    differences: ['Trace'],
    carriesTrace: true,
    call: ({ pick, some, bytes, value, headers }) => [
      'publishMessage',
      {
        ...pick<object>({ data: bytes() }, { json: value() }),
        ...some({ attributes: headers(), orderingKey: '7', messageId: 'own' }),
      },
    ],
  });
});

it("on Service Bus's stand-in", async () => {
  const server = closing(new FakeServiceBus(), 'stop');
  const address = `Endpoint=sb://127.0.0.1:${await server.listen()};SharedAccessKeyName=name;SharedAccessKey=key;UseDevelopmentEmulator=true`;
  const toArrival = ({ body, application_properties: properties, ...fields }) => ({
    ...fields,
    ...properties,
    body: body.content,
  });
  await compare({
    client: closing(new ServiceBusClient(address)).createSender('orders'),
    receive: async () => server.requests.splice(0).flatMap(({ messages }) => messages.map(toArrival)),
    bus: ['service-bus/bus', 'serviceBusBus'],
    resender: ['service-bus/resend', 'serviceBusResender'],
    publisher: ['service-bus/publisher', 'ServiceBusPublisher', address],
    differences: ['Trace'],
    carriesTrace: true,
    call: ({ pick, some, content, value, headers }) => [
      'sendMessages',
      {
        body: pick<unknown>(value(), content()),
        ...some({
          applicationProperties: { ...headers(), at: new Date(5_000) },
          scheduledEnqueueTimeUtc: new Date(4e12),
        }),
        ...some({
          messageId: 'own',
          sessionId: '7',
          subject: 's',
          contentType: 'a/b',
          correlationId: 'c',
          replyTo: 'r',
          to: 't',
        }),
      },
    ],
  });
});
