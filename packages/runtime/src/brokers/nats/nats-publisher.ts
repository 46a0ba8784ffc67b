import { connect, headers } from 'nats';
import type { ConnectionOptions, JetStreamClient, NatsConnection, PubAck } from 'nats';
import type { CapturedRoute } from '../../message/delivery.js';
import type { CapturedOutboxMessage, OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';
import { Connection } from '../shared/connection.js';
import { reasonOf } from '../shared/publisher.js';
import type { Publisher } from '../shared/publisher.js';
import { assertStored, toServerFault } from './responses.js';
import { PublishDenied, publishToCore, publishToStream, toNatsMessage } from './stored-message.js';

/** Publishes to streams of NATS JetStream. Within its duplicate window, a stream takes each event once. */
export class NatsPublisher implements Publisher {
  private readonly connection = new Connection<NatsConnection>({
    make: () => connect({ timeout: 5_000, ...this.options, reconnect: false }), // the relay waits and connects again by itself
    end: (connection) => connection.close(),
  });

  private readonly options: ConnectionOptions;

  /** What the service gives to `connect(…)`. */
  constructor(options: ConnectionOptions) {
    this.options = options;
  }

  brokerOf(route: Route): string | null {
    return route.transport === 'nats' ? 'nats' : null;
  }

  async publish(route: Route, message: OutboxMessage): Promise<void> {
    if (route.transport !== 'nats') throw new Error(`'${message.type}' does not go to NATS`);
    const jetstream: JetStreamClient = (await this.connection.get()).jetstream();
    const fields = headers();
    for (const [name, value] of Object.entries({ ...route.headers, eventId: message.id })) fields.set(name, value);
    let reply: PubAck;
    try {
      reply = await jetstream.publish(route.subject, message.payload, { msgID: message.id, headers: fields });
    } catch (error) {
      throw toFault(error, route.subject);
    }
    assertStored(reply, route.subject);
  }

  brokerOfCaptured(route: CapturedRoute): string | null {
    return route.transport === 'nats' ? 'nats' : null;
  }

  async publishCaptured(_route: CapturedRoute, message: CapturedOutboxMessage): Promise<void> {
    const sending = toNatsMessage(message, headers);
    const { subject, data, options, isJetStream } = sending;
    const connection = await this.connection.get();
    let reply: PubAck;
    try {
      if (!isJetStream) return await publishToCore(connection, sending);
      reply = await publishToStream(connection, message, (changes) =>
        connection.jetstream().publish(subject, data, { ...options, ...changes }),
      );
    } catch (error) {
      throw error instanceof PublishDenied ? error : toFault(error, subject);
    }
    assertStored(reply, subject);
  }

  reset(): Promise<void> {
    return this.connection.drop();
  }

  close(): Promise<void> {
    return this.connection.close();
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
