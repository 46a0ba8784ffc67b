import { metrics } from '@opentelemetry/api';
import type { Counter } from '@opentelemetry/api';

let counter: Counter | null = null;

/** Counts what the inbox turned away. A consumer is there from its first message on: that it has no duplicates says something, too. */
export function countDelivery(consumer: string, isFirst: boolean): void {
  counter ??= metrics
    .getMeter('inbox')
    .createCounter('inbox_duplicates_total', { description: 'Copies of messages that the inbox turned away.' });
  counter.add(isFirst ? 0 : 1, { consumer });
}
