// Builds a NATS message from an outbox row, and publishes it with or without JetStream.

import type { CapturedOutboxMessage } from '../../message/outbox-message.js';
import { idForWindow, logDrop, wasSentByService } from '../shared/deduplication-ids.js';
import { bytesOf, headersOf, optionsOf } from '../shared/stored-message.js';
import type { Fields } from '../shared/stored-message.js';
import { explainNoResponders } from '../shared/stream-outage.js';
import { fillHeaders } from './stored-headers.js';
import type { NatsHeaders } from './stored-headers.js';

/** A captured message as both clients of NATS take it. */
export interface NatsMessage {
  readonly subject: string;
  readonly data: Buffer;
  readonly options: Fields;
  readonly isJetStream: boolean;
}

/** `headers` is the client's function that makes empty headers. */
export function toNatsMessage(message: CapturedOutboxMessage, headers: () => NatsHeaders): NatsMessage {
  const { jetStream, ...options } = optionsOf(message.delivery);
  const fields = headersOf(message.delivery);
  return {
    subject: message.delivery.destination,
    data: bytesOf(message),
    options: Object.keys(fields).length === 0 ? options : { ...options, headers: fillHeaders(headers(), fields) },
    isJetStream: jetStream === true,
  };
}

export interface StreamConnection {
  request(subject: string): Promise<{ readonly data: Uint8Array }>;
}

/** JetStream's default duplicate window. */
const usualWindowMs = 120_000;

/** Publishes to a stream. If that drops a late message for the caller's own id, it is sent again under an id that names its time. */
export async function publishToStream<Reply extends { readonly stream: string; readonly duplicate?: boolean }>(
  connection: StreamConnection,
  message: CapturedOutboxMessage,
  publish: (changes: { readonly msgID?: string }) => Promise<Reply>,
): Promise<Reply> {
  const reply = await publish({}).catch(async (error: unknown) => {
    throw await explainNoResponders(connection, message.delivery.destination, error);
  });
  const [id] = [optionsOf(message.delivery)['msgID'] || headersOf(message.delivery)['Nats-Msg-Id']].flat();
  if (reply.duplicate !== true || typeof id !== 'string' || id === message.id || wasSentByService(message))
    return reply;
  const msgID = idForWindow(id, message, await readWindow(connection, reply.stream));
  const last = msgID === id ? reply : await publish({ msgID });
  if (last.duplicate === true) logDrop(message);
  return last;
}

const windows = new WeakMap<StreamConnection, Map<string, Promise<number>>>();

/** Asks once for each connection. A relay that may only publish gets no answer. */
function readWindow(connection: StreamConnection, stream: string): Promise<number> {
  const known = windows.get(connection) ?? new Map<string, Promise<number>>();
  const read = async (): Promise<number> => {
    const { data } = await connection.request(`$JS.API.STREAM.INFO.${stream}`);
    const { config } = JSON.parse(Buffer.from(data).toString()) as { readonly config?: Fields };
    return Number(config?.['duplicate_window']) / 1e6 || usualWindowMs;
  };
  const result = known.get(stream) ?? read().catch(() => usualWindowMs);
  windows.set(connection, known.set(stream, result));
  return result;
}

export interface CoreConnection {
  publish(subject: string, data: Buffer | Uint8Array, options: object): void;
  flush(): Promise<void>;
  status(): AsyncIterable<unknown>;
}

/** The server's answer to a publish that it does not permit. */
export class PublishDenied extends Error {}

/** For each connection, how often the server has denied each subject. */
const denials = new WeakMap<CoreConnection, Map<string, number>>();

/**
 * Publishes without JetStream, and resolves when the server has read the message. A missing permission is reported only as a
 * status of the connection, which arrives before the answer to the flush.
 */
export async function publishToCore(
  connection: CoreConnection,
  { subject, data, options }: Pick<NatsMessage, 'subject' | 'data' | 'options'>,
): Promise<void> {
  const denied = denials.get(connection) ?? watchDenials(connection);
  const before = denied.get(subject);
  connection.publish(subject, data, options);
  await connection.flush();
  await new Promise((resolve) => setImmediate(resolve));
  if (denied.get(subject) !== before)
    throw new PublishDenied(`NATS refused it: no permission to publish to '${subject}'`);
}

function watchDenials(connection: CoreConnection): Map<string, number> {
  const denied = new Map<string, number>();
  denials.set(connection, denied);
  const watch = async (): Promise<void> => {
    for await (const status of connection.status()) {
      const { permissionContext, error } = status as { readonly permissionContext?: Fields; readonly error?: Fields };
      const { operation, subject } = permissionContext ?? error ?? {};
      if (operation === 'publish') denied.set(String(subject), (denied.get(String(subject)) ?? 0) + 1);
    }
  };
  watch().catch((): undefined => undefined); // a lost connection fails the flush
  return denied;
}
