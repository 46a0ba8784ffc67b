// A broker drops a message whose id it has seen shortly before, and counts that time from arrival. A backlog arrives all at
// once, so the broker would drop messages that were published far apart.
//
// This changes FIFO's `MessageDeduplicationId`, JetStream's `msgID`, a job's `deduplication` or `debounce` with a `ttl`, and
// pg-boss's throttling. Two messages on either side of a window's edge therefore both arrive.
import { createHash } from 'crypto';
import type { OutboxMessage } from '../../message/outbox-message.js';
import { isUnconfirmed, readNote } from '../../store/shared/row-notes.js';
import { log } from '../../telemetry/logger.js';
import { jsonLog } from '../../telemetry/relay-log.js';

const longestId = 100;

/** Whether the service's own send of this message is known to have succeeded. */
export function wasSentByService({ lastError }: OutboxMessage): boolean {
  const kind = readNote(lastError)?.kind;
  return kind === 'sent' || kind === 'toRepeat';
}

/**
 * Returns the id for a broker that remembers ids for `windowMs`. If a message is late by a tenth of that time, its id also names
 * the window in which it was published. One that the service may have sent keeps its id for the whole time, which stops the copy.
 */
export function idForWindow(
  id: string,
  { occurredAt, lastError }: Pick<OutboxMessage, 'occurredAt' | 'lastError'>,
  windowMs: number,
  publishedAt = occurredAt,
): string {
  const lateAfterMs = isUnconfirmed(readNote(lastError)) ? windowMs : windowMs / 10;
  if (publishedAt === undefined || !(windowMs > 0) || Date.now() - publishedAt < lateAfterMs) return id;
  const stem = id.length > longestId ? createHash('sha256').update(id).digest('hex') : id;
  return `${stem}-${Math.floor(publishedAt / windowMs)}`;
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
