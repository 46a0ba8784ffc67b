import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { SendMessageCommand, SQSClient } from '@aws-sdk/client-sqs';
import amqp from 'amqplib';
import { Queue } from 'bullmq';
import { Redis } from 'ioredis';
import { Kafka } from 'kafkajs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { watchSend } from '../../../packages/runtime/src/brokers/direct-publish.js';
import { isOutageOfSend, toFault } from '../../../packages/runtime/src/brokers/classify-error.js';
import { sqsResender } from '../../../packages/runtime/src/brokers/aws/resend.js';
import { findFailedEntries } from '../../../packages/runtime/src/brokers/shared/failed-entries.js';
import { ownBroker, service } from '../service.js';

const [redis, rabbitmq] = await Promise.all([service('redis'), service('rabbitmq')]);
const ignore = () => undefined;
const caught = (promise) => promise.then(() => expect.unreachable()).catch((error) => error);
const kindOf = (error, resender?) => toFault(resender, error).constructor.name;

describe.skipIf(!redis.available)('an error of BullMQ', () => {
  const open = (url) => {
    const connection = new Redis(url).on('error', ignore);
    onTestFinished(() => connection.disconnect());
    return { connection, queue: new Queue(randomUUID(), { connection }) };
  };

  it("is a rejection whatever the job's names say", async () => {
    const { queue } = open(redis.url);
    const circular = { socket: {} };
    circular.socket = circular;
    const errors = [queue.add('plot.closed', { text: 'long' }, { sizeLimit: 1 }), queue.add('lent', circular)];
    errors.push(queue.add('child', {}, { parent: { id: 'timeout', queue: 'bull:closed' } }));
    for (const error of await Promise.all(errors.map(caught))) expect(kindOf(error)).toBe('Error');
  });

  it('is an outage for certain only if Redis takes no write at all', async () => {
    const server = await ownBroker('redis');
    onTestFinished(() => server.remove());
    const { connection, queue } = open(server.url);
    await connection.config('SET', 'maxmemory', '1');
    expect(kindOf(await caught(queue.add('lent', {})))).toBe('BrokerFault');
    await connection.config('SET', 'maxmemory', '0', 'min-replicas-to-write', '1');
    expect(kindOf(await caught(queue.add('lent', {})))).toBe('BrokerDown');
  });

  it('does not quote the arguments of a command', async () => {
    const error = await caught(open(redis.url).connection.call('xaddd', 'closed', 'secret'));
    expect([kindOf(error), toFault(undefined, error).message]).toEqual([
      'Error',
      expect.not.stringContaining('secret'),
    ]);
  });
});

it('an error of kafkajs is sorted by its class, and quotes no message', async () => {
  const producer = new Kafka({ brokers: ['127.0.0.1:1'], logLevel: 0 }).producer({ createPartitioner: () => () => 0 });
  const send = (message) => caught(producer.send({ topic: 'plot.closed', messages: [message] }));
  const invalid = await send({ key: 'secret' });
  expect([kindOf(invalid), toFault(undefined, invalid).message]).toEqual([
    'Error',
    'Invalid message without value for topic "plot.closed"',
  ]);
  expect(kindOf(await send({ value: '' }))).toBe('BrokerDown');
});

it.each([
  ['ThrottlingException', 400, 'BrokerDown'],
  ['InternalError', 500, 'BrokerFault'],
  ['InvalidClientTokenId', 403, 'Error'],
  ['UnrecognizedClientException', 400, 'Error'],
  ['SignatureDoesNotMatch', 403, 'Error'],
])('the error %s of SQS, with the status %i, is a %s', async (type, status, kind) => {
  const server = createServer((_, response) =>
    response.writeHead(status, { connection: 'close' }).end(JSON.stringify({ __type: type, message: 'no' })),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const endpoint = `http://127.0.0.1:${server.address().port}`;
  const credentials = { accessKeyId: 'test', secretAccessKey: 'test' };
  const client = new SQSClient({ endpoint, region: 'eu-west-1', credentials, maxAttempts: 1 });
  const error = await caught(client.send(new SendMessageCommand({ QueueUrl: `${endpoint}/1/a`, MessageBody: '1' })));
  expect(kindOf(error, sqsResender(SendMessageCommand))).toBe(kind);
});

it('a client that has retried is judged by its last attempt', () => {
  const retried = (...codes) => new AggregateError(codes.map((code) => Object.assign(new Error('no'), { code })));
  expect(kindOf(retried('ServiceBusy', 'ServiceBusy'))).toBe('BrokerDown');
  expect(kindOf(retried('ServiceBusy', 'MessageSizeExceeded'))).toBe('Error');
});

it('the answer to a batch says which of its entries were sent', () => {
  const request = { input: { Entries: [{ Id: 'a' }, { Id: 'b' }, { Id: 'c' }] } };
  const read = (Code, SenderFault) => findFailedEntries({ Failed: [{ Id: 'b', Code, SenderFault }] }, request);
  const failures = [read('InternalError', false), read('InvalidMessageContents', true)];
  expect(failures.map((each) => [isOutageOfSend(undefined, each, []), each.sentPositions])).toEqual([
    [true, [0, 2]],
    [false, [0, 2]],
  ]);
});

it("wording counts without the row's own names", () => {
  const isOutage = (text, name) => isOutageOfSend(undefined, new Error(text), [name]);
  expect(isOutage('No handler for user.disconnected', 'user.disconnected')).toBe(false);
  expect([isOutage('Lost the connection', 'on'), isOutage('channel closed', 'closed')]).toEqual([true, true]);
});

it("a fault does not quote a URL's password", () => {
  const { message } = toFault(undefined, new Error('Cannot connect to amqp://shop:p@ss@broker:5672/'));
  expect(message).toBe('Cannot connect to amqp://shop:***@broker:5672/');
});

describe.skipIf(!rabbitmq.available)("a handler's send on a confirm channel", () => {
  it.each([
    ['with', [ignore]],
    ['without', []],
  ])('is rejected for its missing exchange, and its neighbour is not, %s a callback', async (_, callback) => {
    const connection = await amqp.connect(rabbitmq.url);
    onTestFinished(() => connection.close());
    const channel = (await connection.createConfirmChannel()).on('error', ignore);
    const send = (exchange) =>
      new Promise((resolve) => {
        const fail = (error) => resolve(isOutageOfSend(undefined, error, [exchange]) ? 'outage' : 'rejected');
        const onSent = Object.assign(() => resolve('sent'), { fail });
        watchSend(channel, 'publish', [exchange, '', Buffer.from('{}'), {}, ...callback], onSent);
      });
    expect(await Promise.all([send(randomUUID()), send('amq.fanout')])).toEqual(['rejected', 'outage']);
  });
});
