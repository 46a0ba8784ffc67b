// Logs and counts the messages that an inbox skips, and logs an inbox that can skip none.

import { countDelivery } from '../telemetry/inbox-metrics.js';
import { writeLine } from '../telemetry/logger.js';

export function reportDelivery(consumer: string, eventId: string, isFirst: boolean): void {
  countDelivery(consumer, isFirst);
  if (!isFirst) writeLine('info', `'${consumer}' skipped a duplicate of the event ${eventId}.`);
}

const reported = new Set<string>();

export function reportUnusableTable(consumer: string): void {
  if (reported.has(consumer)) return;
  reported.add(consumer);
  writeLine(
    'error',
    `'${consumer}' skips no duplicates, because the inbox is missing or may not be written. Run its migration.`,
  );
}
