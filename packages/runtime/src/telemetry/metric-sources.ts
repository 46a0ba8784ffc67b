// Recovery and a relay report under the same names, and may run in one process.
import { processWide } from '../common/process-wide.js';

export type MetricSource = 'relay' | 'recovery';

export const metricSources = processWide('metricSources', {
  /** The last value of each gauge, by its name and source. */
  gauges: new Map<string, Partial<Record<MetricSource, number>>>(),
  /** Whether a relay writes its own metrics as text. */
  hasRelayText: false,
  /** Returns recovery's metrics as text, unless a metrics library has them. */
  recoveryText: (): string => '',
});

export function recordGauge(name: string, source: MetricSource, value: number): void {
  metricSources.gauges.set(name, { ...metricSources.gauges.get(name), [source]: value });
}

/** Returns the highest value of all sources, so that neither hides the other's backlog. */
export function readGauge(name: string): number {
  const { relay = 0, recovery = 0 } = metricSources.gauges.get(name) ?? {};
  return Math.max(relay, recovery);
}
