// Keeps the counters of scopes, and renders them with recovery's metrics for the service's endpoint.

import { processWide } from '../common/process-wide.js';
import { findDispatchRegistry } from './metric.js';
import type { Labels, MetricRegistry } from './metric.js';
import { Registry } from './registry.js';

const registry = processWide<MetricRegistry>('scopeRegistry', new Registry('scope'));

export function addToCounter(name: string, help: string, labels: Labels, amount: number): void {
  registry.add({ name, type: 'counter', help, labelNames: Object.keys(labels) }, amount, labels);
}

/** Returns the metrics of scopes and recovery in Prometheus' text format, for your metrics endpoint. Empty with prom-client or OpenTelemetry, which get them directly. */
export function scopeMetrics(): string {
  const ofRecovery = findDispatchRegistry('recovery')?.ownText() ?? '';
  return registry.ownText() + (findDispatchRegistry('relay') === undefined ? ofRecovery : markAsRecovery(ofRecovery));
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
