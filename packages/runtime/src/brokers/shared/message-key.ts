import type { OutboxMessage } from '../../message/outbox-message.js';
import type { MessageKey } from '../../message/route-types.js';

/** What the broker keeps this message in order with; null: nothing. */
export function keyOf(key: MessageKey | undefined, message: OutboxMessage): string | null {
  if (key === undefined) return message.aggregateId;
  if (key === null) return null;
  const body = JSON.parse(message.payload) as Readonly<Record<string, unknown>>;
  const value = body[key.field];
  if (typeof value === 'string' || typeof value === 'number') return String(value);
  throw new TypeError(`the message has no '${key.field}' to be its key`);
}
