import { contentWithId, isContent, toJson } from '../../message/body.js';
import type { Bus } from '../shared/bus.js';
import { assertMethod, cannotStore, clientOf, describe, fieldsOf } from '../shared/captured-message.js';
import { idForBody } from '../../message/event-id.js';
import type { Fields } from '../../message/snapshot.js';
import { readAmqp, splitArguments } from './amqplib-bus.js';

/**
 * Captures `AmqpConnection.publish` of `@golevelup/nestjs-rabbitmq`. The body is serialized once, and the client sends
 * those bytes.
 */
export const golevelupBus: Bus & { readonly clientFields: readonly string[] } = {
  transport: 'amqp',
  clientFields: ['configuration', 'config'],
  read(call, newId) {
    assertMethod('golevelupBus', call, ['publish']);
    const client = clientOf('golevelupBus', call);
    const config = fieldsOf(client['configuration'] ?? client['config']);
    const { address, body, options } = splitArguments(call);
    const id = newId();
    const given = typeof body === 'string' ? contentWithId(body, idForBody(id), id) : body;
    const content = contentWithId(serialize(given, config), idForBody(id), id);
    const { message, properties } = readAmqp(id, client, {
      address,
      content,
      options: { ...fieldsOf(config['defaultPublishOptions']), ...options },
    });
    return { messages: [message], args: [...address, content, properties], result: Promise.resolve(true) };
  },
};

function serialize(body: unknown, config: Fields): Buffer | Uint8Array {
  if (body instanceof Uint8Array) return body;
  if (body === undefined || body === null) return Buffer.alloc(0);
  const { serializer } = config;
  const content: unknown = typeof serializer === 'function' ? serializer.call(config, body) : toJson(body);
  if (!isContent(content))
    throw cannotStore(`the result of the connection's serializer is ${describe(content)}, not a Buffer`);
  return Buffer.from(content);
}
