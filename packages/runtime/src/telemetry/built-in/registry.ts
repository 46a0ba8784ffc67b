import type { Labels, Metric, MetricRegistry, MetricSource } from '../metric.js';

/** Keeps metrics in memory, for a service without a metrics library. */
export class Registry implements MetricRegistry {
  readonly source: MetricSource;
  /** By name. A series is named as in Prometheus' text format. */
  private readonly metrics = new Map<string, { readonly metric: Metric; readonly series: Map<string, number> }>();

  constructor(source: MetricSource) {
    this.source = source;
  }

  describe(metric: Metric): void {
    this.getSeries(metric);
  }

  add(counter: Metric, amount: number, labels: Labels): void {
    this.increase(counter, formatLabels(labels), amount);
  }

  set(gauge: Metric, value: number): void {
    this.getSeries(gauge).set(gauge.name, value);
  }

  observe(histogram: Metric, value: number): void {
    for (const bound of histogram.buckets ?? [])
      this.increase(histogram, `_bucket{le="${bound}"}`, value <= bound ? 1 : 0);
    this.increase(histogram, '_bucket{le="+Inf"}', 1);
    this.increase(histogram, '_sum', value);
    this.increase(histogram, '_count', 1);
  }

  ownText(): string {
    const lines = Array.from(this.metrics.values()).flatMap(({ metric: { name, help, type }, series }) => [
      `# HELP ${name} ${help}\n`,
      `# TYPE ${name} ${type}\n`,
      ...Array.from(series, ([key, value]) => `${key} ${value}\n`),
    ]);
    return lines.join('');
  }

  text(): string {
    return this.ownText();
  }

  private increase(metric: Metric, suffix: string, amount: number): void {
    const series = this.getSeries(metric);
    const key = metric.name + suffix;
    series.set(key, (series.get(key) ?? 0) + amount);
  }

  private getSeries(metric: Metric): Map<string, number> {
    const known = this.metrics.get(metric.name);
    if (known !== undefined) return known.series;
    const series = new Map<string, number>();
    this.metrics.set(metric.name, { metric, series });
    return series;
  }
}

function formatLabels(labels: Labels): string {
  const escape = (value: string): string => String(value).replace(/["\\]/g, '\\$&').replace(/\n/g, '\\n');
  const pairs = Object.entries(labels).map(([label, value]) => `${label}="${escape(value)}"`);
  return pairs.length === 0 ? '' : `{${pairs.join(',')}}`;
}
