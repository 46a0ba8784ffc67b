import { contentWithId, toJson, valueWithId } from '../../message/body.js';
import type { Bus } from '../shared/bus.js';
import { answerCallback, assertMethod, cannotStore, clientOf, describe, toText } from '../shared/captured-message.js';
import { idForBody } from '../../message/event-id.js';
import { isObject } from '../../message/snapshot.js';
import { readAmqp, splitArguments } from './amqplib-bus.js';

/** Captures `publish` and `sendToQueue` of a ChannelWrapper of amqp-connection-manager. */
export const channelWrapperBus: Bus & { readonly clientFields: readonly string[] } = {
  transport: 'amqp',
  clientFields: ['_json', '_messages'],
  read(call, newId) {
    assertMethod('channelWrapperBus', call, ['publish', 'sendToQueue']);
    const isJson = Boolean(clientOf('channelWrapperBus', call)['_json']);
    const { address, body, options } = splitArguments(call);
    const id = newId();
    const sent = isJson ? valueWithId(body, idForBody(id), id) : contentWithId(toBytes(body), idForBody(id), id);
    const content = isJson ? toJson(sent) : (sent as Buffer);
    if (content === undefined) throw cannotStore(`its content is ${describe(body)}`);
    const { message, properties } = readAmqp(id, call.client, { address, content, options });
    answerCallback(call.args, true);
    return { messages: [message], args: [...address, sent, properties], result: Promise.resolve(true) };
  },
};

/** Returns the bytes that a channel without `json: true` would send. */
function toBytes(body: unknown): Buffer {
  if (Buffer.isBuffer(body)) return body;
  if (body === undefined || body === null) throw cannotStore(`its content is ${describe(body)}`);
  return Buffer.from(typeof body === 'string' || isObject(body) ? toText(body) : (toJson(body) ?? ''));
}
