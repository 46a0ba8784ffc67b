import * as microservices from '@nestjs/microservices';
import { NatsHeaders } from '../../buses/nats-headers.js';
import { propertyOf } from '../../driver-types.js';
import { headersOf, optionsOf, storedKeyOf, valueOf } from '../../relay/captured.js';
import type { Fields } from '../../relay/captured.js';
import type { CapturedOutboxMessage } from '../../relay/publisher.js';
import type { Resender } from '../types.js';

interface Client {
  emit(pattern: unknown, data: unknown): { subscribe(observer: object): unknown };
}

/** Emits through a ClientProxy of Nest. */
export const nestResender: Resender = {
  identify: (client) => [propertyOf(client, 'constructor'), propertyOf(client, 'options'), propertyOf(client, 'port')],
  send: (client, message) =>
    new Promise<void>((resolve, reject) => {
      const { pattern } = optionsOf(message.delivery);
      const given: unknown = typeof pattern === 'string' ? JSON.parse(pattern) : message.delivery.destination;
      (client as Client).emit(given, toData(message)).subscribe({ complete: resolve, error: reject });
    }),
};

/** Builds what the service passed to `emit`. The records are looked up by name, as older versions of Nest have none. */
function toData(message: CapturedOutboxMessage): unknown {
  const { delivery } = message;
  const { record, fields = {} } = optionsOf(delivery) as { readonly record?: string; readonly fields?: Fields };
  const value = valueOf(message);
  if (record === undefined) return value;
  if (record === 'key-value') return { ...fields, value };
  if (record === 'kafka') return { ...fields, key: storedKeyOf(delivery), value, headers: headersOf(delivery) };
  const create = propertyOf(microservices, record) as new (data: unknown, rest: unknown) => unknown;
  return new create(value, record === 'NatsRecord' ? new NatsHeaders(headersOf(delivery), null) : fields);
}
