import { connect, headers } from 'nats';
import type { ConnectionOptions, NatsConnection } from 'nats';
import { reasonOf } from '../shared/publisher.js';
import { BaseNatsPublisher } from './base-publisher.js';
import { toServerFault } from './responses.js';

/** Publishes to streams of NATS JetStream. Within its duplicate window, a stream takes each event once. */
export class NatsPublisher extends BaseNatsPublisher<NatsConnection> {
  /** Takes what the service passes to `connect(…)`. */
  constructor(options: ConnectionOptions) {
    super({
      options,
      connect: () => connect({ timeout: 5_000, ...options, reconnect: false }),
      headers,
      publishToStream: (connection, subject, data, settings) => connection.jetstream().publish(subject, data, settings),
      toFault,
    });
  }
}

/** Codes of what is wrong with a message, its subject or its permission; a stream answers 400. */
const messageFaults: readonly unknown[] = [
  'MAX_PAYLOAD_EXCEEDED',
  'BAD_SUBJECT',
  'BAD_HEADER',
  'PERMISSIONS_VIOLATION',
  '400',
];

function toFault(error: unknown, subject: string): Error {
  const { code, api_error: answer } = error as { code?: unknown; api_error?: { readonly description: string } };
  if (code === '503' && answer === undefined) return new Error(`no stream takes it (subject '${subject}')`);
  const reason = answer?.description ?? reasonOf(error);
  return messageFaults.includes(code) ? new Error(`NATS refused it: ${reason}`) : toServerFault(reason);
}
