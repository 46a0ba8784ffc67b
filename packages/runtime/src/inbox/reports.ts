// Logs and counts the messages that an inbox skips.

import { countDelivery } from '../telemetry/inbox-metrics.js';
import { writeLine } from '../telemetry/logger.js';

export function reportDelivery(consumer: string, eventId: string, isFirst: boolean): void {
  countDelivery(consumer, isFirst);
  if (!isFirst) writeLine('info', `'${consumer}' skipped a duplicate of the event ${eventId}.`);
}
