import { KafkaContext, NatsContext, RmqContext } from '@nestjs/microservices';
import { describe, expect, it } from 'vitest';
import { amqpBus } from '../src/brokers/amqp/amqplib-bus.js';
import { NatsHeaders } from '../src/brokers/nats/capture-headers.js';
import { redisStreamBus } from '../src/brokers/redis/bus.js';
import { identify, messageIdOf } from '../src/inbox/message-id.js';
import { toCapturedEmit } from '../src/brokers/nest/stored-message.js';
import type { CapturedOutboxMessage } from '../src/brokers/shared/publisher.js';

const id = '0199a1b2-0000-7000-8000-00000000000a';
const other = '0199a1b2-0000-7000-8000-00000000000b';
const body = { eventId: id, total: 5 };
const text = JSON.stringify(body);
const bytes = Buffer.from(text);
const plain = Buffer.from('plain');
const amqp = (content: Buffer, properties: object = {}): object => ({
  fields: { routingKey: 'a' },
  content,
  properties,
});
const sqs = (Body: string, more: object = {}): object => ({ MessageId: other, ReceiptHandle: 'r', Body, ...more });
const sns = (fields: object): string => JSON.stringify({ Type: 'Notification', TopicArn: 'arn', ...fields });
const job = (fields: object): object => ({ queueName: 'mails', id: '7', timestamp: 1000, opts: {}, ...fields });
const kafka = { value: plain, headers: { eventId: Buffer.from(id) } };

describe('the id of a message', () => {
  it.each<[string, unknown]>([
    ['a parsed body', body],
    ['a body in capitals', { eventId: id.toUpperCase() }],
    ['a body with another event in it', { ...body, data: { eventId: other }, headers: { eventId: other } }],
    ['text', text],
    ['a part of a byte array', new Uint8Array(Buffer.from(`xx${text}`)).subarray(2)],
    [
      "amqplib's header before its body",
      amqp(Buffer.from(JSON.stringify({ eventId: other })), { headers: { eventId: id } }),
    ],
    ["amqplib's body before its id", amqp(bytes, { messageId: other, headers: { eventId: 5 } })],
    ["amqplib's id", amqp(plain, { messageId: id })],
    ["kafkajs's payload", { topic: 'a', partition: 0, message: kafka }],
    ['a repeated Kafka header', { value: null, headers: { eventId: [Buffer.from(id)] } }],
    ['node-rdkafka', { value: plain, headers: [{ a: plain }, { eventId: Buffer.from(id) }] }],
    ["a job's data", job({ id, data: body })],
    ['a job whose data is a list', job({ id, data: [1] })],
    ["SQS's attribute", sqs('plain', { MessageAttributes: { eventId: { DataType: 'String', StringValue: id } } })],
    ["SQS's body", sqs(text)],
    ["SQS's id", sqs('plain', { MessageId: id })],
    [
      "Lambda's record",
      { messageId: other, receiptHandle: 'r', body: 'plain', messageAttributes: { eventId: { stringValue: id } } },
    ],
    ["SNS's attribute", sqs(sns({ Message: 'plain', MessageAttributes: { eventId: { Type: 'String', Value: id } } }))],
    ["SNS's body", sqs(sns({ MessageId: other, Message: text }))],
    ["SNS's id", sqs(sns({ MessageId: id, Message: 'plain' }))],
    ['EventBridge', sqs(JSON.stringify({ id: other, 'detail-type': 'a', detail: body }))],
    ['NATS', { subject: 'a', data: plain, headers: new NatsHeaders(undefined, id) }],
    ["JetStream's id", { data: plain, headers: new Map([['Nats-Msg-Id', id]]) }],
    ['Pub/Sub', { id: '12', data: plain, attributes: { eventId: id } }],
    ['a push of Pub/Sub', { message: { data: bytes.toString('base64') }, subscription: 'a' }],
    ['Service Bus', { messageId: other, body: 'plain', applicationProperties: { eventId: id } }],
    ["Service Bus's id", { messageId: id, body: 'plain', deliveryCount: 0 }],
    ["ioredis's stream entry", ['1-0', ['order', text]]],
    ['the fields of a stream entry', ['kind', 'a', 'eventId', id]],
    ["node-redis's stream entry", { id: '1-0', message: { order: text } }],
    ['RmqContext', new RmqContext([amqp(Buffer.from(JSON.stringify({ pattern: 'a', data: body }))), {}, 'a'])],
    ['KafkaContext', new KafkaContext([kafka, 0, 'a'] as never)],
    [
      'a payload and a NatsContext',
      { payload: { eventId: other }, context: new NatsContext(['a', new NatsHeaders(undefined, id)]) },
    ],
    ['destructured data', { data: body }],
  ])('is found in %s', (_, message) => expect(messageIdOf(message)).toBe(id));

  const circular: Record<string, unknown> = {};
  circular['data'] = circular;
  const throwing = new Proxy({}, { get: () => expect.unreachable() });

  it.each<[string, unknown]>([
    ['nothing', undefined],
    ['broken JSON', '{"eventId":'],
    ['a body with a number as its eventId', { eventId: 5, data: body }],
    ['a body about a chat message', { messageId: id, id, body: 'hello' }],
    ['a body that quotes an event', amqp(Buffer.from(JSON.stringify({ data: body })))],
    ['a batch', [body, body]],
    ['a batch of texts', [text, text]],
    ["Kafka's batch", { batch: { messages: [kafka] } }],
    ['a message that refers to itself', circular],
    ['a message whose getters throw', throwing],
  ])('is missing in %s', (_, message) => expect(messageIdOf(message)).toBeNull());

  it('is the same for the retries of a job, and differs for another job with its id', () => {
    const first = { id, data: { order: body } };
    const ids = [
      first,
      { ...first, timestamp: 2000 },
      { ...first, queueName: undefined, queue: { name: 'bills' } },
      { id: 'repeat:1', data: body, opts: { repeat: { every: 5 } } },
      { id: 'repeat:2', data: body, opts: { repeat: { every: 5 } } },
    ].map((fields) => messageIdOf(job(fields)));
    expect(new Set([...ids, id, null]).size).toBe(7);
    expect(messageIdOf(job({ ...first, attemptsMade: 2 }))).toBe(ids[0]);
  });

  it('is that of the row for a captured message that is not JSON', () => {
    const [, content, properties] = amqpBus.read({ method: 'sendToQueue', args: ['a', plain] }, () => id).args;
    const [, entryId, ...fields] = redisStreamBus.read({ method: 'xadd', args: ['a', '1-0', 'n', 1] }, () => id).args;
    expect([amqp(content as Buffer, properties as object), [entryId, fields]].map(messageIdOf)).toEqual([id, id]);
  });

  it("is the same in the relay's copy of a Nest event that was passed on with its eventId", async () => {
    const row = { id: other, payload: text, delivery: { destination: 'a', encoding: 'json' } };
    const { data, eventId } = await toCapturedEmit(row as CapturedOutboxMessage);
    const context = new RmqContext([amqp(plain, { headers: { eventId } }), {}, 'a']);
    expect(messageIdOf({ data, context })).toBe(messageIdOf({ data: body }));
  });
});

describe("the fingerprint of a message whose payload Nest's pipes or a deserializer have changed", () => {
  const contexts = {
    RabbitMQ: (data: object, headers: object) =>
      new RmqContext([amqp(Buffer.from(JSON.stringify({ pattern: 'a', data })), { headers }), {}, 'a']),
    Kafka: (value: object, headers: object) =>
      new KafkaContext([{ value, headers, offset: '1', partition: 0, topic: 'a' }, 0, 'a'] as never),
  };
  const ids = { body: [{ eventId: id }, {}], header: [{}, { eventId: id }] };
  const cases = Object.keys(contexts).flatMap((broker) => Object.keys(ids).map((place) => [broker, place]));

  it.each(cases)('is that of what was sent, on %s with the id in the %s', (broker, place) => {
    const [fields, headers] = ids[place];
    const fingerprint = (total: number, occurredAt: number) =>
      identify({ payload: { ...fields, total, occurredAt }, context: contexts[broker]({ ...fields, total }, headers) })
        ?.fingerprint;

    expect(fingerprint(5, 1)).toBe(fingerprint(5, 2));
    expect(fingerprint(5, 1)).not.toBe(fingerprint(6, 1));
  });
});
