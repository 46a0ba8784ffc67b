import { Counter, Gauge, Histogram, register } from 'prom-client';
import { readGauge, recordGauge } from '../metric-sources.js';
import type { MetricSource } from '../metric-sources.js';

const gauges = {
  outbox_pending_seconds: 'Age of the oldest message that waits for the relay.',
  outbox_pending_count: 'Messages that wait for the relay, counted up to 20000.',
  outbox_failed_count: 'Messages that are failed now, counted up to 20000.',
  outbox_unrouted_seconds: 'Age of the oldest message whose type this relay has no route for.',
} as const;

const counters = {
  outbox_failed_total: { help: 'Messages that this relay gave up on.', labelNames: [] },
  outbox_published_total: { help: 'Messages that the broker confirmed.', labelNames: ['type'] },
  outbox_dropped_total: {
    help: 'Messages of low priority that this relay dropped while it was behind.',
    labelNames: ['type'],
  },
  outbox_publish_errors_total: {
    help: 'Publishes that failed, by what was at fault: message or broker.',
    labelNames: ['fault'],
  },
  outbox_database_errors_total: { help: 'Claims, updates and samples of the outbox that failed.', labelNames: [] },
  outbox_samples_total: { help: 'Times that the gauges were read from the database.', labelNames: [] },
} as const;

const latency = {
  name: 'outbox_publish_latency_seconds',
  help: 'Time from storing a message until the broker confirmed it.',
  buckets: [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 900, 3600],
};

/** The relay's figures, in the registry that the service has for its own: an endpoint that shows that one shows them, too. */
export class RelayMetrics {
  private readonly source: MetricSource;

  constructor(source: MetricSource = 'relay') {
    this.source = source;
    for (const name of Object.keys(gauges) as (keyof typeof gauges)[]) this.set(name, 0);
    for (const name of ['outbox_failed_total', 'outbox_database_errors_total', 'outbox_samples_total'] as const)
      this.add(name, 0);
    for (const fault of ['message', 'broker']) this.add('outbox_publish_errors_total', 0, { fault });
  }

  set(name: keyof typeof gauges, value: number): void {
    const gauge = register.getSingleMetric(name) ?? new Gauge({ name, help: gauges[name] });
    recordGauge(name, this.source, value);
    (gauge as InstanceType<typeof Gauge>).set(readGauge(name));
  }

  add(name: keyof typeof counters, amount: number, labels: Readonly<Record<string, string>> = {}): void {
    const { help, labelNames } = counters[name];
    const counter = register.getSingleMetric(name) ?? new Counter({ name, help, labelNames: [...labelNames] });
    (counter as InstanceType<typeof Counter>).inc(labels, amount);
  }

  observeLatency(seconds: number): void {
    const histogram = register.getSingleMetric(latency.name) ?? new Histogram(latency);
    (histogram as InstanceType<typeof Histogram>).observe(seconds);
  }

  text(): Promise<string> {
    return register.metrics();
  }
}
