import { readFileSync } from 'node:fs';
import { beforeEach, expect, it } from 'vitest';
import type { Configuration } from '../build/index.js';
import { createRequire } from 'node:module';
import path from 'node:path';
import { builtRuntime } from '../../../scripts/installed-runtime.mjs';

const settings: Configuration = {
  dataLayer: { kind: 'dataLayer', name: 'knex', modules: {} },
  dialect: { kind: 'dialect', name: 'mysql', modules: {} },
  outbox: 'outbox',
  inbox: 'inbox',
  schema: '',
  columns: { aggregateType: 'a', aggregateId: 'b', messageType: 'c' },
  traceparent: false,
};

const require = createRequire(import.meta.url);

function loadAnew() {
  const file = path.join(builtRuntime, 'index.js');
  delete require.cache[file];
  return require(file);
}

beforeEach(() => void Reflect.deleteProperty(globalThis, Symbol.for('outboxify.settings.v1')));

it('refuses use before configure', async () => {
  const { loadVariant } = loadAnew();
  expect(() => loadVariant('rows')).toThrow(/before configure.*runtime-settings/);
});

it('takes the same settings again, and refuses others, also in a second instance', async () => {
  loadAnew().configure(settings);
  const { configure } = loadAnew();
  configure({ ...settings });
  expect(() => configure({ ...settings, outbox: 'events' })).toThrow("differ in 'outbox'");
});

it('refuses settings that are incomplete, or written for a later version', async () => {
  const { configure } = loadAnew();
  expect(() => configure({ ...settings, dialect: 'mysql' as never })).toThrow("needs 'dialect'");
  expect(() => configure({ ...settings, minVersion: '100.0.0' })).toThrow('needs 100.0.0 or later');
});

it('has the version of outboxify, which writes that into the settings', () => {
  const versionIn = (file: string): string => (JSON.parse(readFileSync(file, 'utf8')) as { version: string }).version;
  expect(versionIn('packages/runtime/package.json')).toBe(versionIn('package.json'));
});
