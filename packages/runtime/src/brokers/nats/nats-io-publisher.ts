import { jetstream, JetStreamApiError } from '@nats-io/jetstream';
import { connect, errors, headers } from '@nats-io/transport-node';
import type { ConnectionOptions, NatsConnection } from '@nats-io/transport-node';
import { reasonOf } from '../shared/publisher.js';
import { BaseNatsPublisher } from './base-publisher.js';
import { toServerFault } from './responses.js';

/** The client's errors for an invalid payload or subject, or a missing permission. */
const messageFaults = [errors.InvalidArgumentError, errors.InvalidSubjectError, errors.PermissionViolationError];

/** Publishes to streams of NATS JetStream with the packages of `@nats-io`. Within its duplicate window, a stream takes each event once. */
export class NatsIoPublisher extends BaseNatsPublisher<NatsConnection> {
  /** Takes what the service passes to `connect(…)`. */
  constructor(options: ConnectionOptions) {
    super({
      options,
      connect: () => connect({ timeout: 5_000, ...options, reconnect: false }),
      headers,
      publishToStream: (connection, subject, data, settings) => jetstream(connection).publish(subject, data, settings),
      toFault,
    });
  }
}

/** The client wraps the connection's error. A stream replies with 400 if it rejects the message. */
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
