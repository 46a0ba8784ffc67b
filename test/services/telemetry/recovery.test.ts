import { execFileSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { renderWithImports } from '../../../src/outbox-code/node/place.js';
import { defaultTables as tables } from '../../../src/sql/tables.js';
import { temporaryProject } from '../../project.js';
import { service } from '../../outbox-code/render.js';

/** Each defines `scrape`, which returns what the service's endpoint would. */
const endpoints = {
  text: "const scrape = (relay) => require('@outboxify/runtime/scope-metrics').scopeMetrics() + (relay?.text() ?? '');",
  'prom-client': "const scrape = () => require('prom-client').register.metrics();",
  opentelemetry: `const { PrometheusExporter, PrometheusSerializer } = require('@opentelemetry/exporter-prometheus');
    const reader = new PrometheusExporter({ preventServerStart: true });
    const { MeterProvider } = require('@opentelemetry/sdk-metrics');
    require('@opentelemetry/api').metrics.setGlobalMeterProvider(new MeterProvider({ readers: [reader] }));
    const scrape = async () => new PrometheusSerializer().serialize((await reader.collect()).resourceMetrics);`,
};

const script = `(async () => {
  const recovery = require('@outboxify/runtime/relay/metrics').recoveryMetrics();
  recovery.set('outbox_pending_seconds', 40);
  recovery.add('outbox_published_total', 2, { type: 'a' });
  const alone = await scrape();
  const relay = new (require('@outboxify/runtime/relay/metrics').RelayMetrics)();
  relay.set('outbox_pending_seconds', 1);
  relay.set('outbox_failed_count', 7);
  relay.add('outbox_published_total', 3, { type: 'a' });
  recovery.set('outbox_failed_count', 0);
  console.log(JSON.stringify([alone, await scrape(relay)]));
})();`;

function valuesOf(text: string, name: string): number[] {
  return [...text.matchAll(new RegExp(`^${name}(?:\\{.*\\})? (\\d+)$`, 'gm'))].map(([, value]) => Number(value));
}

it.each(['text', 'prom-client', 'opentelemetry'] as const)(
  "recovery's metrics are in %s, also beside a relay",
  (kind) => {
    const style = {
      language: 'cjs',
      importExtension: '',
      quotes: 'single',
      ...(kind === 'text' ? {} : { metrics: kind }),
    } as const;
    const files = renderWithImports({ service, tables, style }, []);
    const cwd = temporaryProject({
      'package.json': '{}',
      ...Object.fromEntries(files.map(({ file, content }) => [file, content])),
    });
    symlinkSync(path.resolve('node_modules'), path.join(cwd, 'node_modules'), 'junction');
    const printed = execFileSync(
      process.execPath,
      ['-e', `require('./source/outbox/runtime-settings');${endpoints[kind]}${script}`],
      { cwd, encoding: 'utf8' },
    );
    const [alone, both] = JSON.parse(printed) as [string, string];
    expect([valuesOf(alone, 'outbox_pending_seconds'), valuesOf(alone, 'outbox_published_total')]).toEqual([[40], [2]]);
    expect(Math.max(...valuesOf(both, 'outbox_pending_seconds'))).toBe(40);
    expect(Math.max(...valuesOf(both, 'outbox_failed_count'))).toBe(7);
    expect(valuesOf(both, 'outbox_published_total').reduce((sum, each) => sum + each)).toBe(5);
    // Prometheus refuses a series that is there twice.
    const series = both
      .trim()
      .split('\n')
      .map((line) => line.replace(/ [\d.]+$/, ''))
      .filter(Boolean);
    expect(series).toEqual([...new Set(series)]);
  },
);
