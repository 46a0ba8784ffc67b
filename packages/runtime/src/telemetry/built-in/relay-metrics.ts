import { metricSources } from '../metric-sources.js';
import type { MetricSource } from '../metric-sources.js';

type Labels = Readonly<Record<string, string>>;

const help = {
  outbox_pending_seconds: ['gauge', 'Age of the oldest message that waits for the relay.'],
  outbox_pending_count: ['gauge', 'Messages that wait for the relay, counted up to 20000.'],
  outbox_failed_count: ['gauge', 'Messages that are failed now, counted up to 20000.'],
  outbox_unrouted_seconds: ['gauge', 'Age of the oldest message whose type this relay has no route for.'],
  outbox_failed_total: ['counter', 'Messages that this relay gave up on.'],
  outbox_published_total: ['counter', 'Messages that the broker confirmed.'],
  outbox_dropped_total: ['counter', 'Messages of low priority that this relay dropped while it was behind.'],
  outbox_publish_errors_total: ['counter', 'Publishes that failed, by what was at fault: message or broker.'],
  outbox_database_errors_total: ['counter', 'Claims, updates and samples of the outbox that failed.'],
  outbox_samples_total: ['counter', 'Times that the gauges were read from the database.'],
} as const;

export type MetricName = keyof typeof help;

const latency = {
  name: 'outbox_publish_latency_seconds',
  help: 'Time from storing a message until the broker confirmed it.',
  buckets: [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 900, 3600],
};

/** The relay's figures in Prometheus' text format. */
export class RelayMetrics {
  private readonly values = new Map<string, { readonly name: MetricName; value: number }>();
  private readonly buckets = latency.buckets.map((bound) => ({ bound, count: 0 }));
  private readonly observed = { count: 0, sum: 0 };

  constructor(source: MetricSource = 'relay') {
    if (source === 'relay') metricSources.hasRelayText = true;
    else metricSources.recoveryText = () => (metricSources.hasRelayText ? markAsRecovery(this.text()) : this.text());
    for (const name of [
      'outbox_pending_seconds',
      'outbox_pending_count',
      'outbox_failed_count',
      'outbox_unrouted_seconds',
      'outbox_failed_total',
      'outbox_database_errors_total',
      'outbox_samples_total',
    ] as const)
      this.set(name, 0);
    for (const fault of ['message', 'broker']) this.add('outbox_publish_errors_total', 0, { fault });
  }

  set(name: MetricName, value: number, labels: Labels = {}): void {
    this.values.set(series(name, labels), { name, value });
  }

  add(name: MetricName, amount: number, labels: Labels = {}): void {
    const key = series(name, labels);
    this.values.set(key, { name, value: (this.values.get(key)?.value ?? 0) + amount });
  }

  observeLatency(seconds: number): void {
    for (const bucket of this.buckets) if (seconds <= bucket.bound) bucket.count += 1;
    this.observed.count += 1;
    this.observed.sum += seconds;
  }

  text(): string {
    const lines: string[] = [];
    for (const name of Object.keys(help) as MetricName[]) {
      lines.push(`# HELP ${name} ${help[name][1]}`, `# TYPE ${name} ${help[name][0]}`);
      for (const [key, entry] of this.values) if (entry.name === name) lines.push(`${key} ${entry.value}`);
    }
    const { count, sum } = this.observed;
    if (count > 0) {
      lines.push(`# HELP ${latency.name} ${latency.help}`, `# TYPE ${latency.name} histogram`);
      for (const bucket of [...this.buckets, { bound: '+Inf', count }])
        lines.push(`${latency.name}_bucket{le="${bucket.bound}"} ${bucket.count}`);
      lines.push(`${latency.name}_sum ${sum}`, `${latency.name}_count ${count}`);
    }
    return `${lines.join('\n')}\n`;
  }
}

/** An endpoint may join this text with a relay's, and must not have a series or a metric's description twice. */
function markAsRecovery(text: string): string {
  return text
    .replace(/^#.*\n/gm, '')
    .replace(
      /^(\w+)([{ ])/gm,
      (_, name: string, next: string) => `${name}{source="recovery"${next === '{' ? ',' : '} '}`,
    );
}

function series(name: MetricName, labels: Labels): string {
  const pairs = Object.entries(labels).map(
    ([label, value]) => `${label}="${value.replace(/["\\\n]/g, (c) => (c === '\n' ? '\\n' : `\\${c}`))}"`,
  );
  return pairs.length === 0 ? name : `${name}{${pairs.join(',')}}`;
}
