import { metrics } from '@opentelemetry/api';
import { readGauge, recordGauge } from '../metric-sources.js';
import type { MetricSource } from '../metric-sources.js';

const gauges = {
  outbox_pending_seconds: 'Age of the oldest message that waits for the relay.',
  outbox_pending_count: 'Messages that wait for the relay, counted up to 20000.',
  outbox_failed_count: 'Messages that are failed now, counted up to 20000.',
  outbox_unrouted_seconds: 'Age of the oldest message whose type this relay has no route for.',
} as const;

const counters = {
  outbox_failed_total: 'Messages that this relay gave up on.',
  outbox_published_total: 'Messages that the broker confirmed.',
  outbox_dropped_total: 'Messages of low priority that this relay dropped while it was behind.',
  outbox_publish_errors_total: 'Publishes that failed, by what was at fault: message or broker.',
  outbox_database_errors_total: 'Claims, updates and samples of the outbox that failed.',
  outbox_samples_total: 'Times that the gauges were read from the database.',
} as const;

const latency = {
  description: 'Time from storing a message until the broker confirmed it.',
  advice: {
    explicitBucketBoundaries: [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 900, 3600],
  },
};

/** The relay's figures, by OpenTelemetry. Its SDK has to be started before: `node --require` your instrumentation, also for the relay's own process. */
export class RelayMetrics {
  private readonly meter = metrics.getMeter('outbox-relay');
  private readonly histogram = this.meter.createHistogram('outbox_publish_latency_seconds', latency);
  private readonly counters = new Map(
    Object.entries(counters).map(([name, description]) => [name, this.meter.createCounter(name, { description })]),
  );
  private readonly source: MetricSource;

  constructor(source: MetricSource = 'relay') {
    this.source = source;
    for (const [name, description] of Object.entries(gauges) as [keyof typeof gauges, string][]) {
      this.set(name, 0);
      this.meter.createObservableGauge(name, { description }).addCallback((result) => result.observe(readGauge(name)));
    }
    for (const name of ['outbox_failed_total', 'outbox_database_errors_total', 'outbox_samples_total'] as const)
      this.add(name, 0);
    for (const fault of ['message', 'broker']) this.add('outbox_publish_errors_total', 0, { fault });
  }

  set(name: keyof typeof gauges, value: number): void {
    recordGauge(name, this.source, value);
  }

  add(name: keyof typeof counters, amount: number, labels: Readonly<Record<string, string>> = {}): void {
    this.counters.get(name)?.add(amount, labels);
  }

  observeLatency(seconds: number): void {
    this.histogram.record(seconds);
  }

  text(): string {
    return '# The figures go where the SDK of OpenTelemetry sends them.\n';
  }
}
