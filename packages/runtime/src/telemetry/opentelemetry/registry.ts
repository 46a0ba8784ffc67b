import { metrics } from '@opentelemetry/api';
import type { Counter, Histogram, Meter } from '@opentelemetry/api';
import { readGauge, recordGauge } from '../metric.js';
import type { Labels, Metric, MetricRegistry, MetricSource } from '../metric.js';

const meterNames = { scope: 'outbox', inbox: 'inbox', relay: 'outbox-relay', recovery: 'outbox-relay' };

/** Records metrics with OpenTelemetry. Start its SDK first: `node --require` your instrumentation, also for the relay's process. */
export class Registry implements MetricRegistry {
  readonly source: MetricSource;
  private readonly counters = new Map<string, Counter>();
  private readonly histograms = new Map<string, Histogram>();
  private readonly gauges = new Set<string>();

  constructor(source: MetricSource) {
    this.source = source;
  }

  private get meter(): Meter {
    return metrics.getMeter(meterNames[this.source]);
  }

  describe(): void {
    // Each instrument is made on first use. One that is made before the SDK starts never records anything.
  }

  add({ name, help: description }: Metric, amount: number, labels: Labels): void {
    const counter = this.counters.get(name) ?? this.meter.createCounter(name, { description });
    this.counters.set(name, counter);
    counter.add(amount, labels);
  }

  set(gauge: Metric, value: number): void {
    const { name, help: description } = gauge;
    recordGauge(gauge, this.source, value);
    if (this.gauges.has(name)) return;
    this.gauges.add(name);
    this.meter.createObservableGauge(name, { description }).addCallback((result) => result.observe(readGauge(gauge)));
  }

  observe({ name, help: description, buckets = [] }: Metric, value: number): void {
    const options = { description, advice: { explicitBucketBoundaries: [...buckets] } };
    const histogram = this.histograms.get(name) ?? this.meter.createHistogram(name, options);
    this.histograms.set(name, histogram);
    histogram.record(value);
  }

  ownText(): string {
    return '';
  }

  text(): string {
    return '# The figures go where the SDK of OpenTelemetry sends them.\n';
  }
}
