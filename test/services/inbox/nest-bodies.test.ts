// Nest's servers end the process if their broker's package is missing, and only the service tests have all of those.
import { ServerNats, ServerRedis, ServerTCP } from '@nestjs/microservices';
import { describe, expect, it } from 'vitest';
import { hookClients } from '../../../packages/runtime/src/inbox/client-hooks.js';
import { identify, type MessageIds } from '../../../packages/runtime/src/inbox/message-id.js';
import { hashBody } from '../../../packages/runtime/src/message/body-hash.js';
import { integrationEvent } from '../../../packages/runtime/src/message/integration-event.js';

hookClients();

const { eventId } = integrationEvent({});
const toText = (data: object): string => JSON.stringify({ pattern: 'placed', data });
const toNats = (data: object, headers?: object) => [
  'placed',
  { subject: 'placed', data: Buffer.from(toText(data)), headers },
];

/** Each server, with the arguments of its `handleMessage` for some data. */
const transports = {
  'NATS with the id in the body': [ServerNats, (data: object) => toNats({ ...data, eventId })],
  'NATS with the id in a header': [ServerNats, (data: object) => toNats(data, { eventId, eventHash: hashBody(data) })],
  Redis: [ServerRedis, (data: object) => ['placed', toText({ ...data, eventId }), {}, 'placed']],
  TCP: [ServerTCP, (data: object) => [{}, { pattern: 'placed', data: { ...data, eventId } }]],
} as const;

describe.each(Object.entries(transports))('an inbox behind Nest on %s', (_, [Server, toArguments]) => {
  /** Returns what the inbox knows a message by, and what it did before it saw the body that was sent. */
  async function deliver(data: object, pipe: (payload: object) => object): Promise<readonly MessageIds[]> {
    const server = new Server({});
    let seen: readonly MessageIds[] = [];
    const subscriber = (given: object, context: object): void => {
      const payload = pipe(given);
      seen = [context, Object.create(context)].map((each) => identify({ payload, context: each }));
    };
    server.addHandler('placed', subscriber, true);
    await server.handleMessage(...toArguments(data));
    return seen;
  }
  const toKey = ([{ id, fingerprint }]: readonly MessageIds[]): string => `${id} ${fingerprint}`;

  it('takes a copy for one, whatever a pipe adds', async () => {
    const keys = await Promise.all(
      [1, 2].map(async (at) => toKey(await deliver({ total: 5 }, (payload) => Object.assign(payload, { at })))),
    );
    expect(keys[0]).toBe(keys[1]);
  });

  it('tells two messages with one id apart, whatever a pipe removes', async () => {
    const keys = await Promise.all(
      [5, 6].map(async (total) => toKey(await deliver({ total }, (payload) => ({ ...payload, total: undefined })))),
    );
    expect(keys[0]).not.toBe(keys[1]);
  });

  it('keeps the records of a payload that no pipe changes', async () => {
    const seen = await deliver({ total: 5 }, (payload) => payload);
    expect(toKey(seen)).toBe(toKey(seen.slice(1)));
  });
});
