import { randomUUID } from 'node:crypto';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { amqpBus } from '../src/brokers/amqp/amqplib-bus.js';
import { eventBridgeBus, sqsBus } from '../src/brokers/aws/bus.js';
import { bullmqBus } from '../src/brokers/bull/bullmq-bus.js';
import { kafkaBus } from '../src/brokers/kafka/kafkajs-bus.js';
import { natsBus } from '../src/brokers/nats/bus.js';
import { rdkafkaBus } from '../src/brokers/kafka/rdkafka-bus.js';
import { pubSubBus } from '../src/brokers/google-pubsub/bus.js';
import { redisPubSubBus } from '../src/brokers/redis/bus.js';
import { serviceBusBus } from '../src/brokers/service-bus/bus.js';
import { capture, type Bus, type ClientCall } from '../src/core/capture/capture.js';
import { integrationEvent } from '../src/message/integration-event.js';
import { identify, messageIdOf } from '../src/inbox/message-id.js';
import { withOutbox, type ScopeOptions } from '../src/scope/api.js';
import { fromMessage } from '../src/inbox/with-inbox.js';

type Fields = Record<string, unknown>;

const { eventId: id } = integrationEvent({});
const body = { storm: 1, at: 'east' };
const text = JSON.stringify(body);
const bytes = Buffer.from(text);
const client = { name: 'storms', entityPath: 'storms' };

/** Returns the arguments with which a scope makes a call. */
function sentBy(bus: Bus, call: ClientCall, options: Partial<ScopeOptions> = {}): Promise<Fields[]> {
  return withOutbox({ stage: 'dual-publish', events: [], quiet: true, ...options }, () =>
    Promise.resolve(bus.read({ client, ...call }, () => id).args as Fields[]),
  );
}

describe('a message of a scope of one write', () => {
  it.each<[string, Bus, string, unknown[], string, (args: Fields[]) => Fields]>([
    [
      'amqplib',
      amqpBus,
      'sendToQueue',
      ['a', bytes],
      'content',
      ([, content, properties]) => ({ content, properties }),
    ],
    [
      'kafkajs',
      kafkaBus,
      'send',
      [{ topic: 'a', messages: [{ value: text }] }],
      'value',
      ([record]) => (record?.['messages'] as [Fields])[0],
    ],
    [
      'node-rdkafka',
      rdkafkaBus,
      'produce',
      ['a', null, bytes],
      'value',
      (args) => ({ value: args[2], headers: args[6] }),
    ],
    ['NATS', natsBus, 'publish', ['a', text], 'data', ([, data, options]) => ({ data, ...options })],
    ['Pub/Sub', pubSubBus, 'publishMessage', [{ data: bytes }], 'data', ([message]) => ({ ...message })],
    [
      'SQS',
      sqsBus,
      'sendMessage',
      [{ QueueUrl: 'a', MessageBody: text }],
      'Body',
      ([input]) => ({ Body: input?.['MessageBody'], MessageAttributes: input?.['MessageAttributes'] }),
    ],
    ['Service Bus', serviceBusBus, 'sendMessages', [{ body: bytes }], 'body', ([message]) => ({ ...message })],
  ])('keeps its body on %s, and its id serves no other body', async (_, bus, method, args, field, receive) => {
    const message = receive(await sentBy(bus, { method, args }));
    const withBody = (other: string): string | null => messageIdOf({ ...message, [field]: Buffer.from(other) });
    expect(String(message[field])).toBe(text);
    expect([messageIdOf(message), withBody('{"at": "east", "storm": 1}')]).toEqual([id, id]);
    expect(new Set([id, withBody('{"at":"west"}'), withBody('{"at":"north"}'), null]).size).toBe(4);
    expect(withBody('{"at":"west"}')).toBe(withBody('{ "at": "west" }'));
  });

  it('has the id in its body where the broker has no other place', async () => {
    const MessageAttributes = Object.fromEntries(Array.from({ length: 10 }, (_, at) => [`a${at}`, {}]));
    const [, published] = await sentBy(redisPubSubBus, { method: 'publish', args: ['a', text] });
    const [events] = await sentBy(eventBridgeBus, { method: 'putEvents', args: [{ Entries: [{ Detail: text }] }] });
    const full = { QueueUrl: 'a', MessageBody: text, MessageAttributes };
    const [input] = await sentBy(sqsBus, { method: 'sendMessage', args: [full] });
    const bodies = [published, (events?.['Entries'] as [Fields])[0]['Detail'], input?.['MessageBody']];
    expect(bodies.map(messageIdOf)).toEqual([id, id, id]);
  });

  it('is known by a body that a wrapper has parsed', async () => {
    const [, content, properties] = await sentBy(amqpBus, { method: 'sendToQueue', args: ['a', bytes] });
    expect(messageIdOf({ ...body })).toBeNull();
    expect(messageIdOf(fromMessage({ content, properties }, { ...body }))).toBe(id);
  });
});

describe('a job', () => {
  let count = 0;
  const jobOf = ([name, data, opts = {}]: readonly unknown[], queueName = 'storms'): Fields => {
    count += 1;
    return { queueName, name, data, opts, id: (opts as Fields)['jobId'] ?? String(count), timestamp: count };
  };
  const add = { method: 'add', args: ['warn', body, { attempts: 2 }] };

  it('gets a job id only where its caller gets a stand-in', async () => {
    const options = { attempts: 2, eventId: id, eventFor: 'storms/warn' };
    expect(await sentBy(bullmqBus, add)).toStrictEqual(['warn', body, options]);
    expect(await sentBy(bullmqBus, add, { stage: 'outbox-only' })).toEqual(['warn', body, { ...options, jobId: id }]);
  });

  it('has the id of its options, unless they were copied from another job', async () => {
    const sent = await sentBy(bullmqBus, add);
    expect([jobOf(sent), jobOf(['warn', { progress: 5 }, sent[2]])].map(messageIdOf)).toEqual([id, id]);
    const copies = [jobOf(sent, 'warnings'), jobOf(sent, 'warnings'), jobOf(['other', body, sent[2]])];
    expect(new Set([id, ...copies.map(messageIdOf)]).size).toBe(4);
  });

  it.each([
    ['a generated id', { eventId: id }, false],
    ['a generated id and job ids', { eventId: id }, true],
    ['an integration event', integrationEvent({}), false],
    ['another UUID', { eventId: randomUUID() }, false],
  ])('differs from the others that were spread from data with %s', (_, data, hasJobIds) => {
    const jobs = ['east', 'west'].map((at) => jobOf(['warn', { ...data, at }, hasJobIds ? { jobId: at } : {}]));
    expect(new Set([data.eventId, ...jobs.map(messageIdOf)]).size).toBe(3);
    expect(jobs.map((job) => identify(job)?.eventId)).toEqual([data.eventId, data.eventId]);
  });

  it("is one with the relay's copy of its integration event", () => {
    const event = integrationEvent(body);
    expect(messageIdOf(jobOf(['a', event]))).toBe(messageIdOf(jobOf(['a', event, { jobId: event.eventId }])));
  });
});

describe('a scope that is switched off', () => {
  it('sends a message as it is written, but replaces a copied id', async () => {
    vi.stubEnv('OUTBOX_SCOPES', 'off');
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
    onTestFinished(() => {
      warn.mockRestore();
      vi.stubEnv('OUTBOX_SCOPES', 'on');
    });
    const sent: string[] = [];
    const redis = { publish: (_: string, message: string) => sent.push(message) };
    const made = await withOutbox({ stage: 'dual-publish', events: [] }, () => {
      const own = JSON.stringify(integrationEvent({}));
      const copied = JSON.stringify({ eventId: id });
      for (const message of [text, own, copied, copied]) capture(redisPubSubBus, redis).publish('a', message);
      return Promise.resolve(own);
    });
    expect(sent.slice(0, 2)).toEqual([text, made]);
    expect(new Set([id, null, ...sent.slice(2).map(messageIdOf)]).size).toBe(4);
  });
});
