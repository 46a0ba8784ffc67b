import { storeContent, toJson, valueWithId } from '../../message/body.js';
import type { Bus, CapturedMessage } from '../shared/bus.js';
import {
  assertMethod,
  atServer,
  cannotStore,
  clientOf,
  fieldsOf,
  headersWithId,
  toMessage,
} from '../shared/captured-message.js';
import { idForBody, ownId } from '../../message/event-id.js';
import { snapshot } from '../../message/snapshot.js';
import type { Fields } from '../../message/snapshot.js';
import { keptFields, notStored } from '../shared/kept-fields.js';
import { serviceBusServerOf } from './client-server.js';

/**
 * Captures `sendMessages` of a sender of Azure Service Bus, with one message or an array.
 * A `ServiceBusMessageBatch` cannot be captured.
 */
export const serviceBusBus: Bus & { readonly clientFields: readonly string[] } = {
  transport: 'service-bus',
  clientFields: ['entityPath'],
  read(call, newId) {
    assertMethod('serviceBusBus', call, ['sendMessages']);
    const { entityPath } = clientOf('serviceBusBus', call);
    const [given, ...rest] = call.args;
    const read = [given].flat().map((each) => readMessage(entityPath, fieldsOf(each), newId()));
    const sent = read.map((each) => each.sent);
    return {
      messages: read.map(({ message }) => atServer(serviceBusServerOf(call.client), message)),
      args: [Array.isArray(given) ? sent : sent[0], ...rest],
      result: Promise.resolve(),
    };
  },
};

function readMessage(entity: unknown, given: Fields, id: string): { sent: Fields; message: CapturedMessage } {
  if ('tryAddMessage' in given)
    throw cannotStore(
      'a ServiceBusMessageBatch has already encoded its messages. Pass an array of messages to sendMessages',
    );
  if ('bodyType' in given)
    throw cannotStore("it is an AmqpAnnotatedMessage. Pass a ServiceBusMessage, which has no 'bodyType'");
  const body = valueWithId(
    given['body'] instanceof Uint8Array ? Buffer.from(given['body']) : given['body'],
    idForBody(id),
    id,
  );
  const content = Buffer.isBuffer(body) ? body : (toJson(body) ?? 'null');
  const fields = keptFields(given, ['body', 'applicationProperties', ...notStored.serviceBusMessage]);
  const options = snapshot({ ...fields, messageId: ownId(given['messageId'], id) });
  const headers = headersWithId(snapshot(given['applicationProperties']), id, body ?? null);
  return {
    sent: { ...options, body, applicationProperties: headers },
    message: toMessage(id, storeContent(content), {
      destination: entity,
      key: given['sessionId'] ?? given['partitionKey'],
      headers,
      options,
    }),
  };
}
