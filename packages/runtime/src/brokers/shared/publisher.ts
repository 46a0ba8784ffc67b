// The interface of the relay's publishers, and the error classes that distinguish an outage from a rejected message.

import type { CapturedRoute, BrokerServer } from '../../message/delivery.js';
import type { CapturedOutboxMessage, OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';

export type { CapturedOutboxMessage, OutboxMessage };

/** The interface through which the relay sends to one kind of broker. Add your own implementation to `publishers.ts`. */
export interface Publisher {
  /** Set by `onConnection`. */
  readonly connectionName?: string;
  /** The broker that it sends a route's rows to. It gets no row that the service meant for another one. */
  server?(route: CapturedRoute): BrokerServer | undefined;
  /**
   * The broker that a route leads to: routes with the same name wait together while it is down. Null when the route is
   * not this publisher's. Throws when the route can't work; the relay then does not start.
   */
  brokerOf(route: Route): string | null;
  /**
   * Resolves when the broker has confirmed the message. Rejects with a `BrokerFault` when the broker can't be reached or
   * does not answer, and with any other error when this message is at fault.
   */
  publish(route: Route, message: OutboxMessage): Promise<void>;
  /** Like `brokerOf`, for a route whose rows carry their own delivery. */
  brokerOfCaptured?(route: CapturedRoute): string | null;
  /** Like `publish`, for such a row. The relay has checked that the route allows the row's destination. */
  publishCaptured?(route: CapturedRoute, message: CapturedOutboxMessage): Promise<void>;
  /** Called after a `BrokerFault`, so that the next publish starts with a new connection. */
  reset(broker: string): Promise<void>;
  /** Closes the publisher's connections when the relay stops. */
  close(): Promise<void>;
}

/** Reserves a publisher for the files in `routes/` that name this `connection`. It serves no other route. */
export function onConnection(name: string, publisher: Publisher): Publisher {
  // This connection can fail independently, so it needs its own name in the circuit breaker.
  const prefix = `${name}@`;
  return {
    connectionName: name,
    ...(publisher.server === undefined ? {} : { server: publisher.server.bind(publisher) }),
    ...(publisher.publishCaptured === undefined ? {} : { publishCaptured: publisher.publishCaptured.bind(publisher) }),
    brokerOf: (): null => null,
    brokerOfCaptured(route) {
      const broker = publisher.brokerOfCaptured?.(route) ?? null;
      return broker === null ? null : prefix + broker;
    },
    publish: (route, message) => publisher.publish(route, message),
    reset: (broker) => publisher.reset(broker.slice(prefix.length)),
    close: () => publisher.close(),
  };
}

/** The error that a publisher throws if the broker seems to be unavailable. The relay waits, and counts no attempt. */
export class BrokerFault extends Error {}

/**
 * A `BrokerFault` that is certainly an outage: the message never left the client, or the broker says that it accepts
 * none. After any other `BrokerFault`, the message itself may be the cause.
 */
export class BrokerDown extends BrokerFault {}

/** The error that a publisher throws if no retry can help. The row is marked as failed at once. */
export class Undeliverable extends Error {}

/**
 * The error that a publisher throws if a queue or stream is full. Only that message type waits, and the relay counts no
 * attempt.
 */
export class DestinationFull extends BrokerFault {}

/** `OUTBOX_PUBLISH_TIMEOUT_MS`, for publishers that have to end their requests themselves. */
export const requestTimeoutMs = Number(process.env['OUTBOX_PUBLISH_TIMEOUT_MS'] || 5_000);

/** Awaits a promise, and rejects with a `BrokerFault` if it takes longer than `milliseconds`. */
export function within<T>(milliseconds: number, promise: Promise<T>, what: string): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(
      () => reject(new BrokerFault(`${what} took longer than ${milliseconds} ms`)),
      milliseconds,
    );
    const clear = (): void => clearTimeout(timer);
    // A team's publisher in JavaScript may return no promise.
    void Promise.resolve(promise).then(resolve, reject).then(clear);
  });
}

/**
 * Returns the message of any thrown value, cut to 2,000 characters. It removes the SQL that Knex prepends, and NUL
 * characters, which PostgreSQL cannot store.
 */
export function reasonOf(error: unknown): string {
  return textOf(error)
    .replace(/^(?:SELECT|INSERT|UPDATE)\s[^]* - /, '')
    .split('\0')
    .join('')
    .slice(0, 2_000);
}

/** Some clients throw an object that holds the error, beside an address that may have the password in it. */
function textOf(error: unknown): string {
  if (typeof error !== 'object' || error === null) return String(error);
  const { err, errors, message, code, name } = error as {
    readonly err?: unknown;
    readonly errors?: unknown;
    readonly message?: unknown;
    readonly code?: unknown;
    readonly name?: unknown;
  };
  if (message === '' && Array.isArray(errors) && errors.length > 0) return textOf(errors[0]); // one for each address of a host
  const text = [message, code, name].find((each) => typeof each === 'string' && each !== '');
  return typeof text === 'string' ? text : err === undefined ? 'it does not say why' : textOf(err);
}
