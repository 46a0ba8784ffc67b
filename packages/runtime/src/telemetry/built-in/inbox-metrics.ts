import { processWide } from '../../common/process-wide.js';

const turnedAway = processWide('duplicates', new Map<string, number>());

/** Counts what the inbox turned away. A consumer is there from its first message on: that it has no duplicates says something, too. */
export function countDelivery(consumer: string, isFirst: boolean): void {
  turnedAway.set(consumer, (turnedAway.get(consumer) ?? 0) + (isFirst ? 0 : 1));
}

/** Duplicates that the subscribers of this process turned away, in Prometheus' text format: add it to your metrics endpoint. */
export function inboxMetrics(): string {
  const lines = [
    '# HELP inbox_duplicates_total Copies of messages that the inbox turned away.',
    '# TYPE inbox_duplicates_total counter',
  ];
  for (const [consumer, count] of turnedAway)
    lines.push(`inbox_duplicates_total{consumer=${JSON.stringify(consumer)}} ${count}`);
  return `${lines.join('\n')}\n`;
}
