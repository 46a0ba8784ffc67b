// Logs and counts the messages that a claim could not record.

import { systemClock } from '../common/clock.js';
import { countUnrecorded } from '../telemetry/inbox-metrics.js';
import { log } from '../telemetry/logger.js';

const quietMs = 60_000;
const loggedAt = new Map<string, number>();

/** Logs at most one line a minute for each consumer, since an outage affects every message. */
export function reportUnrecorded(consumer: string, eventId: string, cause: unknown): void {
  countUnrecorded(consumer);
  const now = systemClock.now();
  if (now - (loggedAt.get(consumer) ?? -Infinity) < quietMs) return;
  loggedAt.set(consumer, now);
  log.error(`the inbox of '${consumer}' could not record the event ${eventId}, so a copy of it may run too.`, cause);
}
