import type { CapturedRoute } from '../../message/delivery.js';
import type { CapturedOutboxMessage } from '../../message/outbox-message.js';

/** Repeats a stored message on one kind of client. */
export interface Resender {
  /** Whether the message was sent through a client like this one. By default, any client of its name will do. */
  fits?(client: unknown, message: CapturedOutboxMessage): boolean | Promise<boolean>;
  /** If two clients of one name differ in this value, nothing tells which one a message is for. */
  identify?(client: unknown): unknown;
  /** Tells an outage by the broker's own errors. A lost connection is known without this. */
  isOutage?(error: unknown): boolean;
  /**
   * Which sends may start together. With `connection` all do, because the client keeps their order. With `key`, one for each
   * key does. Without it, messages that have no key are sent one by one.
   */
  readonly order?: 'connection' | 'key';
  /** Resolves when the broker has the message. */
  send(client: unknown, message: CapturedOutboxMessage, route: CapturedRoute): Promise<unknown>;
}
