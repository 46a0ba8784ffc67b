import { metrics as api } from '@opentelemetry/api';
import { PrometheusSerializer } from '@opentelemetry/exporter-prometheus';
import { MeterProvider, MetricReader } from '@opentelemetry/sdk-metrics';
import { afterAll, describe, expect, it } from 'vitest';
import { codeStyleOf } from '../../../src/outbox-code/node/code-style.js';
import { memoryWorkspace } from '../../../src/workspace/workspace.js';
import { RelayMetrics as TextMetrics } from '../../../packages/runtime/src/telemetry/relay-metrics.js';
import { renderAll } from '../../outbox-code/render.js';
import { loadMetrics } from './metrics-kit.js';

class Reader extends MetricReader {
  protected override onShutdown = (): Promise<void> => Promise.resolve();
  protected override onForceFlush = (): Promise<void> => Promise.resolve();
}

const { countDelivery, RelayMetrics } = loadMetrics('opentelemetry');

describe('metrics of a service that has OpenTelemetry', () => {
  const reader = new Reader();
  api.setGlobalMeterProvider(new MeterProvider({ readers: [reader] }));
  afterAll(() => api.disable());
  /** What Prometheus gets of them, without the labels of the scope. */
  const lines = async (): Promise<readonly string[]> => {
    const text = new PrometheusSerializer().serialize((await reader.collect()).resourceMetrics);
    return text
      .replaceAll(/,?otel_scope_\w+="[^"]*"/g, '')
      .replaceAll('{}', '')
      .replaceAll('{,', '{')
      .split('\n');
  };

  it('have the names, labels and values of the others', async () => {
    const [metrics, text] = [new RelayMetrics(), new TextMetrics()];
    for (const each of [metrics, text]) {
      each.set('outbox_pending_seconds', 1.5);
      for (const seconds of [0.25, 7, 4000]) each.observeLatency(seconds);
      each.add('outbox_dropped_total', 3, { type: 'page.viewed' });
      each.add('outbox_published_total', 2, { type: 'order.placed' });
    }
    const found = await lines();
    for (const line of text
      .text()
      .trim()
      .split('\n')
      .filter((each) => !each.startsWith('#')))
      expect(found).toContain(line);
  });

  it('count the copies that an inbox turned away, from the first message on', async () => {
    countDelivery('billing', true);
    expect(await lines()).toContain('inbox_duplicates_total{consumer="billing"} 0');
    countDelivery('billing', false);
    expect(await lines()).toContain('inbox_duplicates_total{consumer="billing"} 1');
  });
});

describe('the metrics of generated code', () => {
  it.each([
    ['prom-client', { 'prom-client': '^15', '@opentelemetry/api': '^1', '@opentelemetry/sdk-metrics': '^2' }],
    ['opentelemetry', { '@opentelemetry/api': '^1', '@opentelemetry/sdk-metrics': '^2' }],
    [null, { '@opentelemetry/api': '^1' }],
  ])('stand on %s where the service does', (expected, dependencies) => {
    const style = codeStyleOf(memoryWorkspace({ 'package.json': JSON.stringify({ dependencies }) }), { root: '.' });
    const { content } = renderAll(style, ['amqp']).find(({ file }) => file.endsWith('/runtime-settings.ts'));
    expect(/'@outboxify\/runtime\/metrics\/(.+)'/.exec(content)?.[1] ?? null).toBe(expected);
  });
});
