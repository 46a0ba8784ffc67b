import { bytesOf, headersOf, optionsOf } from './captured.js';
import type { Fields } from './captured.js';
import { fillHeaders } from './nats-headers.js';
import type { NatsHeaders } from './nats-headers.js';
import type { CapturedOutboxMessage } from './publisher.js';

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

interface CoreConnection {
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
  { subject, data, options }: NatsMessage,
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
