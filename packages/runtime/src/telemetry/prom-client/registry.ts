import { Counter, Gauge, Histogram, register } from 'prom-client';
import { readGauge, recordGauge } from '../metric.js';
import type { Labels, Metric, MetricRegistry, MetricSource } from '../metric.js';

/** Records metrics in prom-client's default registry, so the service's own endpoint shows them. */
export class Registry implements MetricRegistry {
  readonly source: MetricSource;

  constructor(source: MetricSource) {
    this.source = source;
  }

  describe(): void {
    // Each metric is looked up on use, because the service may clear the registry.
  }

  add({ name, help, labelNames = [] }: Metric, amount: number, labels: Labels): void {
    const counter = register.getSingleMetric(name) ?? new Counter({ name, help, labelNames: [...labelNames] });
    (counter as InstanceType<typeof Counter>).inc(labels, amount);
  }

  set(metric: Metric, value: number): void {
    const { name, help } = metric;
    const gauge = register.getSingleMetric(name) ?? new Gauge({ name, help });
    recordGauge(metric, this.source, value);
    (gauge as InstanceType<typeof Gauge>).set(readGauge(metric));
  }

  observe({ name, help, buckets = [] }: Metric, value: number): void {
    const histogram = register.getSingleMetric(name) ?? new Histogram({ name, help, buckets: [...buckets] });
    (histogram as InstanceType<typeof Histogram>).observe(value);
  }

  ownText(): string {
    return '';
  }

  text(): Promise<string> {
    return register.metrics();
  }
}
