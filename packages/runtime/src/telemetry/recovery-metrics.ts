import { processWide } from '../common/process-wide.js';
import { RelayMetrics } from './relay-metrics.js';

type RecoveryMetrics = Pick<RelayMetrics, 'set' | 'add' | 'observeLatency'>;

const state = processWide<{ metrics?: RecoveryMetrics }>('recovery metrics', {});

/** Returns recovery's gauges and counters. They are made on first use, so a service without recovery exports none. */
export function recoveryMetrics(): RecoveryMetrics {
  return (state.metrics ??= new RelayMetrics('recovery'));
}
