// A broker drops a message whose id it has seen shortly before, and counts that time from arrival. A backlog arrives all at
// once, so the broker would drop messages that were published far apart.
//
// This changes FIFO's `MessageDeduplicationId`, JetStream's `msgID`, a job's `deduplication` or `debounce` with a `ttl`, and
// pg-boss's throttling.
import { createHash } from 'crypto';
import type { OutboxMessage } from '../../message/outbox-message.js';
import { isUnconfirmed, readNote } from '../../store/shared/row-notes.js';
import { log } from '../../telemetry/logger.js';
import { jsonLog } from '../../telemetry/relay-log.js';

const longestId = 100;
const maxOpenWindows = 100_000;

/** By a message's type and own id: the last late message that the broker would have taken. Oldest first. */
const openWindows = new Map<string, { readonly publishedAt: number; readonly lateId: string }>();

/** Whether the service's own send of this message is known to have succeeded. */
export function wasSentByService({ lastError }: OutboxMessage): boolean {
  const kind = readNote(lastError)?.kind;
  return kind === 'sent' || kind === 'toRepeat';
}

/**
 * Returns the id for a broker that takes one message in each slot of the clock. If a message is late by a tenth of a slot, its id
 * also names the slot in which it was published. One that the service may have sent keeps its id for a whole slot, which stops the copy.
 */
export function idForSlot(
  id: string,
  { occurredAt, lastError }: Pick<OutboxMessage, 'occurredAt' | 'lastError'>,
  slotMs: number,
  publishedAt = occurredAt,
): string {
  const lateAfterMs = isUnconfirmed(readNote(lastError)) ? slotMs : slotMs / 10;
  if (publishedAt === undefined || !(slotMs > 0) || Date.now() - publishedAt < lateAfterMs) return id;
  const stem = id.length > longestId ? createHash('sha256').update(id).digest('hex') : id;
  return `${stem}-${Math.floor(publishedAt / slotMs)}`;
}

/**
 * The same for a broker that remembers an id for `windowMs` from its first message. One that was published in the window of a
 * late message gets the id of that, so that the broker still drops it.
 */
export function idForWindow(
  id: string,
  message: Pick<OutboxMessage, 'type' | 'occurredAt' | 'lastError'>,
  windowMs: number,
  publishedAt = message.occurredAt,
): string {
  if (publishedAt === undefined) return id;
  const key = `${message.type} ${id}`;
  const open = openWindows.get(key);
  if (open !== undefined && publishedAt >= open.publishedAt && publishedAt < open.publishedAt + windowMs)
    return open.lateId;
  const lateId = idForSlot(id, message, windowMs, publishedAt);
  openWindows.delete(key);
  if (lateId !== id) openWindows.set(key, { publishedAt, lateId });
  if (openWindows.size > maxOpenWindows) openWindows.delete(String(openWindows.keys().next().value));
  return lateId;
}

/** Logs that the broker took a message for a copy of another one. Its row becomes `sent`. */
export function logDrop(message: OutboxMessage): void {
  if (wasSentByService(message)) return;
  const { id, type } = message;
  const meaning =
    'the broker stored nothing, because it has a message with the id or key that the service gave this one';
  // A service's standard output may carry its results.
  if (message.isRecovered === true) log.warn(`deduplicated '${type}' ${id}: ${meaning}.`);
  else jsonLog('info', 'deduplicated', { id, type, meaning });
}
