import { readFileSync } from 'node:fs';
import { beforeEach, expect, it, vi } from 'vitest';
import type { Configuration } from '../build/index.js';

const settings: Configuration = {
  dataLayer: { kind: 'dataLayer', name: 'knex', modules: {} },
  dialect: { kind: 'dialect', name: 'mysql', modules: {} },
  outbox: 'outbox',
  inbox: 'inbox',
  schema: '',
  columns: { aggregateType: 'a', aggregateId: 'b', messageType: 'c' },
  traceparent: false,
};

function loadAnew() {
  vi.resetModules();
  return import('../build/index.js');
}

beforeEach(() => void Reflect.deleteProperty(globalThis, Symbol.for('outboxify.settings.v1')));

it('refuses use before configure', async () => {
  const { loadVariant } = await loadAnew();
  expect(() => loadVariant('rows')).toThrow(/before configure.*runtime-settings/);
});

it('takes the same settings again, and refuses others, also in a second instance', async () => {
  (await loadAnew()).configure(settings);
  const { configure } = await loadAnew();
  configure({ ...settings });
  expect(() => configure({ ...settings, outbox: 'events' })).toThrow("differ in 'outbox'");
});

it('refuses settings that are incomplete, or written for a later version', async () => {
  const { configure } = await loadAnew();
  expect(() => configure({ ...settings, dialect: 'mysql' as never })).toThrow("needs 'dialect'");
  expect(() => configure({ ...settings, minVersion: '100.0.0' })).toThrow('needs 100.0.0 or later');
});

it('has the version of outboxify, which writes that into the settings', () => {
  const versionIn = (file: string): string => (JSON.parse(readFileSync(file, 'utf8')) as { version: string }).version;
  expect(versionIn('packages/runtime/package.json')).toBe(versionIn('package.json'));
});
