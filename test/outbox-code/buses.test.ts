import { randomUUID } from 'node:crypto';
import { RmqRecord } from '@nestjs/microservices';
import pg from 'pg';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { channelWrapperBus } from '../../packages/runtime/src/brokers/amqp/connection-manager-bus.js';
import { amqpBus } from '../../packages/runtime/src/brokers/amqp/amqplib-bus.js';
import { sqsBus } from '../../packages/runtime/src/brokers/aws/bus.js';
import { contentWithId, valueWithId } from '../../packages/runtime/src/message/body.js';
import { bullmqBus } from '../../packages/runtime/src/brokers/bull/bullmq-bus.js';
import { kafkaBus } from '../../packages/runtime/src/brokers/kafka/kafkajs-bus.js';
import { jetStreamBus } from '../../packages/runtime/src/brokers/nats/bus.js';
import { nestBus } from '../../packages/runtime/src/brokers/nest/bus.js';
import { rdkafkaBus } from '../../packages/runtime/src/brokers/kafka/rdkafka-bus.js';
import { pubSubBus } from '../../packages/runtime/src/brokers/google-pubsub/bus.js';
import { redisPubSubBus, redisStreamBus } from '../../packages/runtime/src/brokers/redis/bus.js';
import { capture, captureCall, type Bus, type ClientCall } from '../../packages/runtime/src/core/capture/capture.js';
import { integrationEvent } from '../../packages/runtime/src/message/integration-event.js';
import { messageIdOf } from '../../packages/runtime/src/inbox/message-id.js';
import { withOutbox, type ScopeOptions } from '../../packages/runtime/src/scope/api.js';
import { freshDatabase } from '../services/service.js';
import { countWrite } from './count-write.js';
import { bodies, expectStoredWhole } from './stored-bodies.js';

const database = await freshDatabase();
const options: ScopeOptions = {
  stage: 'dual-publish',
  events: [{ type: 'order.placed', transport: 'amqp', destinations: ['orders'] }],
};

describe.skipIf(!database.available)('a captured message in jsonb', () => {
  const pool = new pg.Pool({ connectionString: database.url });
  const roundTrip = async (json: string): Promise<string> =>
    (await pool.query('SELECT $1::jsonb::text AS json', [json])).rows[0].json;
  afterAll(() => pool.end());

  it.each(bodies)('keeps %s', (_, body, encoding) => expectStoredWhole(roundTrip, body, encoding));
});

describe('the id in a body', () => {
  it.each([
    ['{}', '{"eventId":"id"}'],
    [' { "a" : 1.0 }\n', ' { "a" : 1.0 ,"eventId":"id"}\n'],
    ['{"a":{"eventId":1}}', '{"a":{"eventId":1},"eventId":"id"}'],
    ['{"eventId":null}', '{"eventId":null}'],
    ['[{}]', '[{}]'],
    ['{a}', '{a}'],
  ])('makes %j into %j', (text, expected) => {
    expect(contentWithId(text, 'id')).toBe(expected);
    expect(contentWithId(Buffer.from(text), 'id')).toEqual(Buffer.from(expected));
  });

  it('goes into a copy of a frozen object, and not into a Date', () => {
    expect(valueWithId(Object.freeze({ a: 1, eventId: undefined }), 'id')).toEqual({ a: 1, eventId: 'id' });
    expect(Object.keys(valueWithId(new Date(5), 'id') as Date)).toEqual([]);
  });
});

describe('an id that the caller has set', () => {
  const { eventId } = integrationEvent({});
  const text = JSON.stringify({ eventId });
  const bytes = Buffer.from(text);
  const headers = { eventId };
  const attributes = { eventId: { DataType: 'String', StringValue: eventId } };
  const entry = {
    QueueUrl: 'a.fifo',
    MessageBody: text,
    MessageAttributes: attributes,
    MessageDeduplicationId: eventId,
  };
  const natsHeaders = new Map(['eventId', 'Nats-Msg-Id'].map((name) => [name, [eventId]]));

  it.each<[Bus, string, unknown[]]>([
    [amqpBus, 'sendToQueue', ['a', bytes, { headers, messageId: eventId }]],
    [kafkaBus, 'send', [{ topic: 'a', messages: [{ value: bytes, headers: { eventId: Buffer.from(eventId) } }] }]],
    [rdkafkaBus, 'produce', ['a', null, bytes, null, null, null, [headers]]],
    [nestBus, 'emit', ['a', { eventId }]],
    [nestBus, 'emit', ['a', new RmqRecord({ eventId }, { headers, messageId: eventId })]],
    [sqsBus, 'sendMessage', [entry]],
    [jetStreamBus, 'publish', ['a', text, { headers: natsHeaders, msgID: eventId }]],
    [pubSubBus, 'publishMessage', [{ data: bytes, attributes: headers }]],
    [bullmqBus, 'add', ['a', { eventId }, { jobId: eventId }]],
    [redisStreamBus, 'xadd', ['a', '*', 'body', text, 'eventId', eventId]],
  ])('is replaced everywhere if an outbox generated it (%#)', (bus, method, args) => {
    const own = randomUUID();
    const read = (given: unknown[]): string =>
      JSON.stringify(
        bus.read({ client: { name: 'a' }, method, args: given }, () => own),
        (_, value) => (value?.type === 'Buffer' ? Buffer.from(value.data).toString() : value),
      );
    expect(read(args)).toContain(own);
    expect(read(args)).not.toContain(eventId);
    expect(read(args)).not.toContain(Buffer.from(eventId).toString('base64'));
  });

  it('stays where it refers to the cause, with all other bytes', () => {
    const around = (id: string): string =>
      `{"a":"eventId","b":"}\\"","cause":[{"eventId":"${eventId}"}], "eventId" : "${id}","causationId":"${eventId}","n":1.0}`;
    expect(contentWithId(around(eventId), 'id')).toBe(around('id'));
  });

  it("stays if it is the application's own, except in a second header", async () => {
    const own = { eventId: randomUUID() };
    const sent: { content: Buffer; properties: object }[] = [];
    const channel = {
      sendToQueue: (_: string, content: Buffer, properties: object) => sent.push({ content, properties }),
    };
    await withOutbox(options, async () => {
      countWrite();
      for (const queue of ['a', 'b'])
        capture(amqpBus, channel).sendToQueue(queue, Buffer.from(JSON.stringify(own)), { headers: own });
    });
    expect(sent.map(({ content }) => messageIdOf(content))).toEqual([own.eventId, own.eventId]);
    expect(sent.map(messageIdOf)).toEqual([own.eventId, expect.stringMatching(/-b0c5-e1/)]);
  });

  it('stays if the scope has made it, and is reported if a body without headers repeats it', async () => {
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
    const sent: string[] = [];
    const redis = { publish: (_: string, body: string) => sent.push(body) };
    const events = [{ type: 'seat.sold', transport: 'redis-pubsub', destinations: ['*'] }];
    const body = await withOutbox({ ...options, events }, async () => {
      countWrite();
      const made = JSON.stringify(integrationEvent({}));
      for (const name of ['a', 'b', 'c']) capture(redisPubSubBus, redis).publish(name, made);
      return made;
    });
    expect(sent).toEqual([body, body, body]);
    expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining("'seat.sold' has the 'eventId' of another"));
    warn.mockRestore();
  });
});

describe('a call that cannot be stored', () => {
  const circular: Record<string, unknown> = {};
  circular['self'] = circular;
  const client = { name: 'mails' };

  it.each<[Bus, ClientCall, string]>([
    [kafkaBus, { method: 'connect', args: [] }, "kafkaBus cannot capture 'connect'. It captures send, sendBatch"],
    [kafkaBus, { method: 'send', args: [{ topic: 'a' }] }, "'messages' is undefined, not an array"],
    [kafkaBus, { method: 'send', args: [{ topic: 'a', messages: [{}] }] }, "its value for the topic 'a' is undefined"],
    [kafkaBus, { method: 'send', args: [{ messages: [{ value: 'a' }] }] }, 'its destination is undefined'],
    [amqpBus, { method: 'sendToQueue', args: ['a', 'text'] }, 'amqplib takes only a Buffer'],
    [amqpBus, { method: 'publish', args: ['a', 'b\0', Buffer.from('')] }, 'has a NUL character'],
    [channelWrapperBus, { method: 'sendToQueue', args: ['a', {}] }, "Pass it to captureCall as 'client'"],
    [bullmqBus, { client, method: 'add', args: ['a', circular] }, 'its body is not JSON (Converting circular'],
    [bullmqBus, { client, method: 'add', args: ['a', { n: 1n }] }, 'its body is not JSON'],
    [redisStreamBus, { method: 'xadd', args: ['a', '*', 'field'] }, "for the stream 'a' has no value"],
  ])('is refused with its reason (%#)', (bus, call, reason) => {
    expect(() => bus.read(call, () => 'id')).toThrow(reason);
  });

  it('fails the scope, even if the publisher catches the error', async () => {
    const work = async (): Promise<void> => {
      expect(() => capture(amqpBus, { close: () => undefined }).close()).toThrow();
    };
    await expect(withOutbox(options, work)).rejects.toThrow("amqpBus cannot capture 'close'");
  });
});

it('captureCall runs its block at once outside a scope, and with the id after the end of one', async () => {
  const sent: string[] = [];
  const publish = (): Promise<void> =>
    captureCall(amqpBus, { method: 'sendToQueue', args: ['orders', Buffer.from('{}')] }, async (_, content) => {
      sent.push(content.toString());
    });

  await publish();
  await withOutbox(options, async () => {
    countWrite();
    await publish();
    expect(sent).toEqual(['{}']);
  });

  expect(sent).toEqual(['{}', expect.stringMatching(/^\{"eventId":"[\da-f-]{36}"\}$/)]);
});
