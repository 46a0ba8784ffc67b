import type { BrokerServer, CapturedRoute } from '../../message/delivery.js';
import type { CapturedOutboxMessage } from '../../message/outbox-message.js';

/** Resends a stored message through one kind of client, for recovery. Each broker's `resend` file implements it. */
export interface Resender {
  /** Whether the message was sent through a client like this one. By default, any client of its name will do. */
  fits?(client: unknown, message: CapturedOutboxMessage): boolean | Promise<boolean>;
  /** Returns the broker of a client, if that tells. It gets no message that is meant for another one. */
  serverOf?(client: unknown, route: CapturedRoute): BrokerServer | undefined;
  /** Returns a client's configuration. If two clients with one name differ in it, recovery cannot choose between them. */
  identify?(client: unknown): unknown;
  /** Recognizes this broker's own outage errors. A lost connection is recognized without it. */
  isOutage?(error: unknown): boolean;
  /**
   * Which sends may start together. With `connection` all do, because the client keeps their order. With `key`, one for each
   * key does. Without it, messages that have no key are sent one by one.
   */
  readonly order?: 'connection' | 'key';
  /** Resolves when the broker has the message. */
  send(client: unknown, message: CapturedOutboxMessage, route: CapturedRoute): Promise<unknown>;
}
