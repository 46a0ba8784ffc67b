// Nest's clients end the process if their broker's package is missing, and only the service tests have all of those.
import { ClientMqtt, ClientNats, ClientRedis, ClientRMQ, NatsContext } from '@nestjs/microservices';
import { describe, expect, it } from 'vitest';
import { nestBus } from '../../../packages/runtime/src/brokers/nest/bus.js';
import '../../../packages/runtime/src/core/capture/capture.js';
import { integrationEvent } from '../../../packages/runtime/src/message/integration-event.js';
import { messageIdOf } from '../../../packages/runtime/src/inbox/message-id.js';
import { withOutbox } from '../../../packages/runtime/src/scope/api.js';

const { eventId: id } = integrationEvent({});
const body = { storm: 1, at: 'east' };

/** Returns what a default scope passes to `emit`. */
const emittedBy = (client) =>
  withOutbox({ stage: 'dual-publish', events: [], quiet: true }, () =>
    Promise.resolve(nestBus.read({ client, method: 'emit', args: ['a', body] }, () => id).args[1]),
  );

describe('a message of a default scope', () => {
  it.each([
    ['RabbitMQ', 'RmqRecord', new ClientRMQ({})],
    ['NATS', 'NatsRecord', new ClientNats({})],
    ['MQTT 5', 'MqttRecord', new ClientMqtt({ protocolVersion: 5 })],
    ['MQTT 3', 'Object', new ClientMqtt({})],
    ['Redis', 'Object', new ClientRedis({})],
    ['a serializer of its own', 'Object', new ClientRMQ({ serializer: { serialize: (value: unknown) => value } })],
  ])('goes through Nest on %s as %s', async (_, type, proxy) => {
    const sent = await emittedBy(proxy);
    expect(sent?.constructor.name).toBe(type);
    expect(sent?.['data'] ?? sent).toEqual(type === 'Object' ? { ...body, eventId: id } : body);
  });

  it("is known by Nest's context", async () => {
    const { headers } = await emittedBy(new ClientNats({}));
    expect(messageIdOf({ payload: body, context: new NatsContext(['a', headers]) })).toBe(id);
  });
});
