import pg from 'pg';
import { afterAll, describe, expect, it } from 'vitest';
import { channelWrapperBus } from '../../templates/outbox/buses/amqp-connection-manager.js';
import { amqpBus } from '../../templates/outbox/buses/amqplib.js';
import { contentWithId, valueWithId } from '../../templates/outbox/buses/body.js';
import { bullmqBus } from '../../templates/outbox/buses/bullmq.js';
import { kafkaBus } from '../../templates/outbox/buses/kafkajs.js';
import { redisStreamBus } from '../../templates/outbox/buses/redis.js';
import { capture, captureCall, type Bus, type ClientCall } from '../../templates/outbox/capture.js';
import { withOutbox, type ScopeOptions } from '../../templates/outbox/scope.js';
import { freshDatabase } from '../services/service.js';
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
    await publish();
    expect(sent).toEqual(['{}']);
  });

  expect(sent).toEqual(['{}', expect.stringMatching(/^\{"eventId":"[\da-f-]{36}"\}$/)]);
});
