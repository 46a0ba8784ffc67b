import type { Labels, Metric, MetricRegistry, MetricSource } from '../metric.js';

interface Series {
  value: number;
}

interface Entry {
  readonly metric: Metric;
  /** By their names in Prometheus' text format. */
  readonly series: Map<string, Series>;
  /** The same series, for a histogram. */
  parts?: {
    readonly buckets: readonly { readonly bound: number; readonly series: Series }[];
    readonly sum: Series;
    readonly count: Series;
  };
}

/** Keeps metrics in memory, for a service without a metrics library. */
export class Registry implements MetricRegistry {
  readonly source: MetricSource;
  /** By name. */
  private readonly metrics = new Map<string, Entry>();

  constructor(source: MetricSource) {
    this.source = source;
  }

  describe(metric: Metric): void {
    this.getEntry(metric);
  }

  add(counter: Metric, amount: number, labels: Labels): void {
    this.getSeries(counter, formatLabels(labels)).value += amount;
  }

  set(gauge: Metric, value: number): void {
    this.getSeries(gauge, '').value = value;
  }

  /** This runs for each message, so it names its series only once. */
  observe(histogram: Metric, value: number): void {
    const entry = this.getEntry(histogram);
    const { buckets, sum, count } = (entry.parts ??= {
      buckets: [...(histogram.buckets ?? []), Infinity].map((bound) => ({
        bound,
        series: this.getSeries(histogram, `_bucket{le="${bound === Infinity ? '+Inf' : bound}"}`),
      })),
      sum: this.getSeries(histogram, '_sum'),
      count: this.getSeries(histogram, '_count'),
    });
    for (const { bound, series } of buckets) if (value <= bound || bound === Infinity) series.value += 1;
    sum.value += value;
    count.value += 1;
  }

  ownText(): string {
    const lines = Array.from(this.metrics.values()).flatMap(({ metric: { name, help, type }, series }) => [
      `# HELP ${name} ${help}\n`,
      `# TYPE ${name} ${type}\n`,
      ...Array.from(series, ([key, { value }]) => `${key} ${value}\n`),
    ]);
    return lines.join('');
  }

  text(): string {
    return this.ownText();
  }

  private getSeries(metric: Metric, suffix: string): Series {
    const { series } = this.getEntry(metric);
    const known = series.get(metric.name + suffix) ?? { value: 0 };
    series.set(metric.name + suffix, known);
    return known;
  }

  private getEntry(metric: Metric): Entry {
    const known = this.metrics.get(metric.name);
    if (known !== undefined) return known;
    const entry = { metric, series: new Map<string, Series>() };
    this.metrics.set(metric.name, entry);
    return entry;
  }
}

function formatLabels(labels: Labels): string {
  const escape = (value: string): string => String(value).replace(/["\\]/g, '\\$&').replace(/\n/g, '\\n');
  const pairs = Object.entries(labels).map(([label, value]) => `${label}="${escape(value)}"`);
  return pairs.length === 0 ? '' : `{${pairs.join(',')}}`;
}
