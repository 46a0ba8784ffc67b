// What the runtime asks of a metrics library. Each library has a `registry` in its own folder.
import { processWide } from '../common/process-wide.js';

export interface Metric {
  readonly name: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly help: string;
  readonly labelNames?: readonly string[];
  /** The upper bounds of a histogram. */
  readonly buckets?: readonly number[];
}

export type Labels = Readonly<Record<string, string>>;

/** The part of the runtime that reports to a registry. */
export type MetricSource = 'scope' | 'inbox' | 'relay' | 'recovery';

export interface MetricRegistry {
  /** Makes a metric known before it has a value. */
  describe(metric: Metric): void;
  add(counter: Metric, amount: number, labels: Labels): void;
  set(gauge: Metric, value: number): void;
  observe(histogram: Metric, value: number): void;
  /** Returns what the service has to add to its own endpoint, in Prometheus' text format. Empty if a library has the values. */
  ownText(): string;
  /** Returns the body of the relay's `/metrics`. */
  text(): string | Promise<string>;
}

/** The last value of each gauge, by its name and source. */
const gauges = processWide('gauges', new Map<string, Map<MetricSource, number>>());

export function recordGauge({ name }: Metric, source: MetricSource, value: number): void {
  gauges.set(name, (gauges.get(name) ?? new Map<MetricSource, number>()).set(source, value));
}

/** In a library, recovery and a relay share each gauge. This returns the higher value, so that neither hides the other's backlog. */
export function readGauge({ name }: Metric): number {
  return Math.max(0, ...Array.from(gauges.get(name)?.values() ?? []));
}

const dispatchRegistries = processWide('dispatchRegistries', new Map<MetricSource, MetricRegistry>());

/** Tells `scopeMetrics` that recovery or a relay runs in this process. */
export function addDispatchRegistry(source: 'relay' | 'recovery', registry: MetricRegistry): void {
  dispatchRegistries.set(source, registry);
}

export function findDispatchRegistry(source: 'relay' | 'recovery'): MetricRegistry | undefined {
  return dispatchRegistries.get(source);
}
