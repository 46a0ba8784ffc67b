import { isContent, storeContent, toJson, valueWithId } from '../../message/body.js';
import type { Content } from '../../message/body.js';
import { withInstances } from '../../message/instances.js';
import type { Bus } from '../shared/bus.js';
import { assertMethod, fieldsOf, toMessage, toText } from '../shared/captured-message.js';
import { serverOf } from './client-server.js';

/** Captures `RedisPubSub.publish` of graphql-redis-subscriptions. */
export const graphqlRedisBus: Bus = {
  transport: 'redis-pubsub',
  read(call, newId) {
    assertMethod('graphqlRedisBus', call, ['publish']);
    const [trigger, body] = call.args;
    const id = newId();
    const copy = valueWithId(body, id);
    const payload = fieldsOf(call.client)['serializer'] ? withInstances(copy, body) : copy;
    const message = toMessage(id, storeContent(serialize(payload, call.client)), {
      destination: trigger,
      server: serverOf(fieldsOf(call.client)['redisPublisher']),
    });
    return { messages: [message], args: [trigger, payload], result: Promise.resolve() };
  },
};

function serialize(payload: unknown, client: unknown): Content {
  const { serializer } = fieldsOf(client);
  const content: unknown =
    typeof serializer === 'function'
      ? serializer.call(client, payload)
      : Buffer.isBuffer(payload)
        ? payload
        : toJson(payload);
  return isContent(content) ? Buffer.from(content) : toText(content ?? '');
}
