import { processWide } from '../../common/process-wide.js';
import { metricSources } from '../metric-sources.js';

const counters = processWide(
  'counters',
  new Map<string, { readonly help: string; readonly series: Map<string, number> }>(),
);

export function addToCounter(
  name: string,
  help: string,
  labels: Readonly<Record<string, string>>,
  amount: number,
): void {
  const { series } = counters.get(name) ?? { series: new Map<string, number>() };
  const key = Object.entries(labels)
    .map(([label, value]) => `${label}=${JSON.stringify(value)}`)
    .join(',');
  counters.set(name, { help, series: series.set(key, (series.get(key) ?? 0) + amount) });
}

/** The metrics of this process's scopes and recovery, in Prometheus' text format: add it to your metrics endpoint. */
export function scopeMetrics(): string {
  const lines = Array.from(counters).flatMap(([name, { help, series }]) => [
    `# HELP ${name} ${help}`,
    `# TYPE ${name} counter`,
    ...Array.from(series, ([key, count]) => `${name}{${key}} ${count}`),
  ]);
  return lines.map((line) => `${line}\n`).join('') + metricSources.recoveryText();
}
