import { jetstream, JetStreamApiError } from '@nats-io/jetstream';
import type { JetStreamClient, PubAck } from '@nats-io/jetstream';
import { connect, errors, headers } from '@nats-io/transport-node';
import type { ConnectionOptions, NatsConnection } from '@nats-io/transport-node';
import type { CapturedRoute } from '../../message/delivery.js';
import type { CapturedOutboxMessage, OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';
import { Connection } from '../shared/connection.js';
import { reasonOf } from '../shared/publisher.js';
import type { Publisher } from '../shared/publisher.js';
import { assertStored, toServerFault } from './responses.js';
import { PublishDenied, publishToCore, publishToStream, toNatsMessage } from './stored-message.js';

/** What the client says when payload, subject or permission is wrong. */
const messageFaults = [errors.InvalidArgumentError, errors.InvalidSubjectError, errors.PermissionViolationError];

/** Publishes to streams of NATS JetStream with the packages of `@nats-io`. Within its duplicate window, a stream takes each event once. */
export class NatsIoPublisher implements Publisher {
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
    const client: JetStreamClient = jetstream(await this.connection.get());
    const fields = headers();
    for (const [name, value] of Object.entries({ ...route.headers, eventId: message.id })) fields.set(name, value);
    let reply: PubAck;
    try {
      reply = await client.publish(route.subject, message.payload, { msgID: message.id, headers: fields });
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
        jetstream(connection).publish(subject, data, { ...options, ...changes }),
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

/** The client wraps what the connection said. A stream answers 400 when the message does not fit it. */
function toFault(error: unknown, subject: string): Error {
  const { cause } = error as { cause?: unknown };
  if (cause instanceof errors.RequestError && cause.isNoResponders())
    return new Error(`no stream takes it (subject '${subject}')`);
  const isOfMessage =
    error instanceof JetStreamApiError
      ? error.status === 400
      : [error, cause].some((one) => messageFaults.some((kind) => one instanceof kind));
  return isOfMessage ? new Error(`NATS refused it: ${reasonOf(error)}`) : toServerFault(reasonOf(error));
}
