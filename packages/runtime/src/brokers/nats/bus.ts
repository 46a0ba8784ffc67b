import { contentWithId, idBytes, isContent, storeContent } from '../../message/body.js';
import type { Bus, CapturedCall, ClientCall } from '../shared/bus.js';
import { assertMethod, cannotStore, describe, fieldsOf, toMessage } from '../shared/captured-message.js';
import { idForBody, isCopiedId } from '../../message/event-id.js';
import { snapshot } from '../../message/snapshot.js';
import { NatsHeaders } from './capture-headers.js';
import { natsServerOf } from './client-server.js';

/** Captures `publish` of a NATS connection. The server keeps nothing for a subscriber that is absent. */
export const natsBus: Bus = {
  transport: 'nats',
  isSynchronous: true,
  read(call, newId) {
    assertMethod('natsBus', call, ['publish']);
    return { ...readPublish(call, newId(), false), result: undefined };
  },
};

/**
 * Captures `publish` of a JetStream client. Within its duplicate window, the stream drops a second copy from recovery
 * or the relay.
 */
export const jetStreamBus: Bus = {
  transport: 'nats',
  read(call, newId) {
    assertMethod('jetStreamBus', call, ['publish']);
    return { ...readPublish(call, newId(), true), result: Promise.resolve({ stream: '', seq: 0, duplicate: false }) };
  },
};

function readPublish({ client, args }: ClientCall, id: string, isJetStream: boolean): Omit<CapturedCall, 'result'> {
  const [subject, body = '', settings] = args;
  if (!isContent(body))
    throw cannotStore(
      `its payload for the subject '${String(subject)}' is ${describe(body)}, not a string or a Uint8Array`,
    );
  const { headers: given, ...rest } = fieldsOf(settings);
  const size = Buffer.byteLength(body) + new NatsHeaders(given, null).encode().length;
  const addedId = size + idBytes > maxPayloadOf(client) ? null : id;
  const content = contentWithId(body, idForBody(addedId), id);
  const headers = new NatsHeaders(given, addedId, id, content);
  const needsId = isJetStream && addedId !== null && !rest['msgID'] && !headers.has('Nats-Msg-Id');
  const options = { ...snapshot(rest), ...(needsId || isCopiedId(rest['msgID']) ? { msgID: id } : {}) };
  const envelope = {
    destination: subject,
    server: natsServerOf(client),
    headers: headers.toRecord(),
    options: { ...options, jetStream: isJetStream },
  };
  return {
    messages: [toMessage(id, storeContent(content), envelope)],
    args: [subject, content, headers.keys().length === 0 ? options : { ...options, headers }],
  };
}

/** A JetStream client has its connection in `nc`. Without a client, the server's default applies. */
function maxPayloadOf(client: unknown): number {
  const connection = fieldsOf(fieldsOf(client)['nc'] ?? client);
  return Number(fieldsOf(connection['info'])['max_payload'] ?? 1_048_576);
}
