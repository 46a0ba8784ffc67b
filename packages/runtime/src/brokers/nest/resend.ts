import * as microservices from '@nestjs/microservices';
import { propertyOf } from '../../common/reflection.js';
import type { CapturedOutboxMessage } from '../../message/outbox-message.js';
import { NatsHeaders } from '../nats/capture-headers.js';
import type { Resender } from '../shared/resender.js';
import { headersOf, optionsOf, storedKeyOf, valueOf } from '../shared/stored-message.js';
import type { Fields } from '../shared/stored-message.js';
import { nestServerOf } from './client-server.js';
import { prepareReset } from './first-connect.js';
import { withStoredOutput } from './serialized.js';

interface Client {
  emit(pattern: unknown, data: unknown): { subscribe(observer: object): unknown };
}

/** Lets recovery resend through a ClientProxy of Nest. */
export const nestResender: Resender = {
  // Only a message for Kafka has a key, and only its producer keeps no order among concurrent calls.
  order: 'key',
  serverOf: nestServerOf,
  identify: (client) => [propertyOf(client, 'constructor'), propertyOf(client, 'options'), propertyOf(client, 'port')],
  async send(client, message) {
    const reset = prepareReset(client);
    try {
      await emit(client as Client, message);
    } catch (error) {
      await reset?.();
      throw error;
    }
  },
};

function emit(client: Client, message: CapturedOutboxMessage): Promise<void> {
  return new Promise((resolve, reject) => {
    const { pattern } = optionsOf(message.delivery);
    const given: unknown = typeof pattern === 'string' ? JSON.parse(pattern) : message.delivery.destination;
    const data = withStoredOutput(client, toData(message), message.delivery);
    client.emit(given, data).subscribe({ complete: resolve, error: reject });
  });
}

/** Builds what the service passed to `emit`. The records are looked up by name, as older versions of Nest have none. */
function toData(message: CapturedOutboxMessage): unknown {
  const { delivery } = message;
  const { record, fields = {} } = optionsOf(delivery) as { readonly record?: string; readonly fields?: Fields };
  const value = valueOf(message);
  if (record === undefined) return value;
  if (record === 'key-value') return { ...fields, value };
  if (record === 'kafka') return { key: storedKeyOf(delivery), ...fields, value, headers: headersOf(delivery) };
  const create = propertyOf(microservices, record) as new (data: unknown, rest: unknown) => unknown;
  return new create(value, record === 'NatsRecord' ? new NatsHeaders(headersOf(delivery), null) : fields);
}
