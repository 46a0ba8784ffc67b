import { contentWithId, storeContent } from '../../message/body.js';
import type { Content } from '../../message/body.js';
import type { Bus, CapturedMessage, ClientCall } from '../shared/bus.js';
import {
  answerCallback,
  assertMethod,
  cannotStore,
  describe,
  dueAfter,
  fieldsOf,
  headersWithId,
  logFailure,
  toMessage,
} from '../shared/captured-message.js';
import { idForBody, ownId } from '../../message/event-id.js';
import { snapshot } from '../../message/snapshot.js';
import type { Fields } from '../../message/snapshot.js';
import { amqpServerOf } from './client-server.js';

/** Captures `publish` and `sendToQueue` of a channel of amqplib. */
export const amqpBus: Bus = {
  transport: 'amqp',
  isSynchronous: true,
  read(call, newId) {
    assertMethod('amqpBus', call, ['publish', 'sendToQueue']);
    const { address, body, options } = splitArguments(call);
    if (!Buffer.isBuffer(body)) throw cannotStore(`its content is ${describe(body)}, and amqplib takes only a Buffer`);
    const id = newId();
    const content = contentWithId(body, idForBody(id), id);
    const { message, properties } = readAmqp(id, call.client, { address, content, options });
    const hasCallback = answerCallback(call.args) !== call.args;
    return {
      messages: [message],
      args: [...address, content, properties, ...(hasCallback ? [logFailure] : [])],
      result: true,
    };
  },
};

export interface AmqpPublish {
  /** An exchange and a routing key, or a queue. */
  readonly address: readonly unknown[];
  readonly content: Content;
  readonly options: Fields;
}

export function splitArguments({
  method,
  args,
}: ClientCall): Omit<AmqpPublish, 'content'> & { readonly body: unknown } {
  const bodyAt = method === 'publish' ? 2 : 1;
  return { address: args.slice(0, bodyAt), body: args[bodyAt], options: fieldsOf(args[bodyAt + 1]) };
}

/** Returns the message and the options to send it with. A message for a queue has no `name`. */
export function readAmqp(
  id: string,
  client: unknown,
  { address, content, options }: AmqpPublish,
): { message: CapturedMessage; properties: Fields } {
  const { headers: given, ...rest } = snapshot(options);
  const headers = headersWithId(given, id, content);
  const others = { ...rest, messageId: ownId(rest['messageId'], id) };
  const [exchange, routingKey = ''] = address.length === 1 ? ['', ...address] : address;
  const target =
    exchange === '' || exchange === undefined
      ? { destination: routingKey }
      : { destination: exchange, name: routingKey };
  return {
    message: toMessage(id, storeContent(content), {
      ...target,
      server: amqpServerOf(client),
      headers,
      options: others,
      dueAt: dueAfter(headers['x-delay']),
    }),
    properties: { ...others, headers },
  };
}
