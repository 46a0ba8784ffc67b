import type { OutboxMessage } from '../../message/outbox-message.js';
import type { MessageKey } from '../../message/route-types.js';

/** Returns the partition or ordering key that the relay gives a message, or null if it has none. */
export function keyOf(key: MessageKey | undefined, message: OutboxMessage): string | null {
  if (key === undefined) return message.aggregateId;
  if (key === null) return null;
  const body = JSON.parse(message.payload) as Readonly<Record<string, unknown>>;
  const value = body[key.field];
  if (typeof value === 'string' || typeof value === 'number') return String(value);
  throw new TypeError(`the message has no '${key.field}' to be its key`);
}
