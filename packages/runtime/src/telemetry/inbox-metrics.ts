// Counts the duplicates that inboxes skip, and the messages that they could not record.

import { processWide } from '../common/process-wide.js';
import type { Metric, MetricRegistry } from './metric.js';
import { Registry } from './registry.js';

const duplicates: Metric = {
  name: 'inbox_duplicates_total',
  type: 'counter',
  help: 'Copies of messages that the inbox turned away.',
  labelNames: ['consumer'],
};

const unrecorded: Metric = {
  name: 'inbox_unrecorded_total',
  type: 'counter',
  help: 'Messages that were processed without a claim or a record.',
  labelNames: ['consumer'],
};

const registry = processWide<MetricRegistry>('inboxRegistry', new Registry('inbox'));
registry.describe(duplicates);
registry.describe(unrecorded);

/** Counts duplicates. A consumer has a series from its first message on, so a dashboard can tell none from no data. */
export function countDelivery(consumer: string, isFirst: boolean): void {
  registry.add(duplicates, isFirst ? 0 : 1, { consumer });
}

export function countUnrecorded(consumer: string): void {
  registry.add(unrecorded, 1, { consumer });
}

/** Returns the inboxes' counts in Prometheus' text format, for your metrics endpoint. Empty with prom-client or OpenTelemetry, which get them directly. */
export function inboxMetrics(): string {
  return registry.ownText();
}
