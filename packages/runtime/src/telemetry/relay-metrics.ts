// Defines the metrics that the relay and recovery report.

import { processWide } from '../common/process-wide.js';
import { addDispatchRegistry } from './metric.js';
import type { Labels, Metric, MetricRegistry } from './metric.js';
import { Registry } from './registry.js';

/** The type, the description and the labels of each metric. */
const definitions = {
  outbox_pending_seconds: ['gauge', 'Age of the oldest message that waits for the relay.'],
  outbox_pending_count: ['gauge', 'Messages that wait for the relay, counted up to 20000.'],
  outbox_failed_count: ['gauge', 'Messages that are failed now, counted up to 20000.'],
  outbox_unrouted_seconds: ['gauge', 'Age of the oldest message whose type this relay has no route for.'],
  outbox_failed_total: ['counter', 'Messages that this relay gave up on.'],
  outbox_published_total: ['counter', 'Messages that the broker confirmed.', 'type'],
  outbox_dropped_total: ['counter', 'Messages of low priority that this relay dropped while it was behind.', 'type'],
  outbox_publish_errors_total: ['counter', 'Publishes that failed, by what was at fault: message or broker.', 'fault'],
  outbox_database_errors_total: ['counter', 'Claims, updates and samples of the outbox that failed.'],
  outbox_samples_total: ['counter', 'Times that the gauges were read from the database.'],
} as const;

export type MetricName = keyof typeof definitions;

const latency: Metric = {
  name: 'outbox_publish_latency_seconds',
  type: 'histogram',
  help: 'Time from storing a message until the broker confirmed it.',
  buckets: [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 900, 3600],
};

function toMetric(name: MetricName): Metric {
  const [type, help, ...labelNames] = definitions[name];
  return { name, type, help, labelNames };
}

/** The metrics of a relay. Recovery reports under the same names. */
export class RelayMetrics {
  private readonly registry: Registry;

  constructor(source: 'relay' | 'recovery' = 'relay') {
    const registry: MetricRegistry = (this.registry = new Registry(source));
    addDispatchRegistry(source, registry);
    // An alert on a rate needs its series to exist before the first error.
    for (const metric of (Object.keys(definitions) as MetricName[]).map(toMetric)) {
      registry.describe(metric);
      if (metric.type === 'gauge') registry.set(metric, 0);
      else if (metric.labelNames?.length === 0) registry.add(metric, 0, {});
    }
    for (const fault of ['message', 'broker']) this.add('outbox_publish_errors_total', 0, { fault });
  }

  /** Sets a gauge. */
  set(name: MetricName, value: number): void {
    this.registry.set(toMetric(name), value);
  }

  /** Increases a counter. */
  add(name: MetricName, amount: number, labels: Labels = {}): void {
    this.registry.add(toMetric(name), amount, labels);
  }

  /** Records the time from storing a message until the broker confirmed it. */
  observeLatency(seconds: number): void {
    this.registry.observe(latency, seconds);
  }

  /** Returns the body of `/metrics`. With prom-client, it returns a promise. */
  text(): ReturnType<Registry['text']> {
    return this.registry.text();
  }
}

const ofRecovery = processWide<{ metrics?: RelayMetrics }>('recovery metrics', {});

/** Returns recovery's metrics. They are made on first use, so a service without recovery exports none. */
export function recoveryMetrics(): RelayMetrics {
  return (ofRecovery.metrics ??= new RelayMetrics('recovery'));
}
