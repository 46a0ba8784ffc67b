import { readFileSync } from 'node:fs';
import path from 'node:path';
import { globSync } from 'tinyglobby';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { analyse } from '../../src/analysis/analyse.js';
import type { FileFacts } from '../../src/ir/facts.js';
import { analyseProgram } from '../../src/analysis/findings/analyse-program.js';
import { readFacts } from '../../src/frontends/typescript/facts.js';
import type { Cache } from '../../src/workspace/cache.js';
import type { Config } from '../../src/core/config.js';
import { defaultConfig } from '../../src/workspace/config.js';
import { memoryWorkspace, overlay, type Workspace } from '../../src/workspace/workspace.js';

vi.mock(import('../../src/frontends/typescript/facts.js'), async (original) => {
  const actual = await original();
  return { ...actual, readFacts: vi.fn(actual.readFacts) };
});

const folder = path.resolve('fixtures/apps/shop');
const files = Object.fromEntries(
  globSync(['package.json', 'services/**/*.{ts,json}'], { cwd: folder, ignore: ['**/node_modules/**'] }).map((file) => [
    file,
    readFileSync(path.join(folder, file), 'utf8'),
  ]),
);
const changed = 'services/orders/src/orders/orders.service.ts';

vi.mock(import('../../src/analysis/findings/analyse-program.js'), async (original) => {
  const actual = await original();
  return { ...actual, analyseProgram: vi.fn(actual.analyseProgram) };
});

// A mock would outlive this file in the shared worker.
afterAll(() => {
  vi.doUnmock('../../src/frontends/typescript/facts.js');
  vi.doUnmock('../../src/analysis/findings/analyse-program.js');
});

/** A cache in memory, as a project on disk has one. */
function memoryCache(): Cache {
  let known: ReadonlyMap<string, Buffer> = new Map();
  return {
    get: (key) => known.get(key) ?? null,
    replace: (entries) => {
      known = new Map(entries);
    },
  };
}

interface Scan {
  /** The report, and every call that was followed. */
  readonly said: unknown;
  /** How many files were parsed for that. */
  readonly parsed: number;
  /** Whether the project was run for that. */
  readonly isRun: boolean;
  readonly facts: ReadonlyMap<string, FileFacts>;
}

function scan(texts: Readonly<Record<string, string>>, caches?: Workspace['caches'], config = defaultConfig): Scan {
  vi.mocked(readFacts).mockClear();
  vi.mocked(analyseProgram).mockClear();
  const { result, facts, calls } = analyse(
    { ...memoryWorkspace(texts), ...(caches === undefined ? {} : { caches }) },
    config,
  );
  return {
    said: { ...result, stats: null, calls: [...calls()] },
    parsed: vi.mocked(readFacts).mock.calls.length,
    isRun: vi.mocked(analyseProgram).mock.calls.length > 0,
    facts,
  };
}

const cache = { facts: memoryCache(), analysis: memoryCache() };
let first: Scan;
beforeAll(() => {
  first = scan(files, cache);
});

test('a second scan parses nothing, runs nothing, and says the same', () => {
  const second = scan(files, cache);
  expect(first).toMatchObject({ isRun: true });
  expect(first.parsed).toBeGreaterThan(50);
  expect(second).toMatchObject({ parsed: 0, isRun: false });
  expect(second.facts).toStrictEqual(first.facts);
  expect(second.said).toEqual(first.said);
});

test('a file that has changed is the only one that is parsed, and what it says now counts', () => {
  const texts = { ...files, [changed]: (files[changed] as string).replaceAll('order.placed', 'order.taken') };
  const second = scan(texts, cache);
  expect(second.parsed).toBe(1);
  expect(second.said).toEqual(scan(texts).said);
  expect(second.said).not.toEqual(first.said);
});

test('a page of a front end may change', () => {
  const at = (page: string): Readonly<Record<string, string>> => ({
    ...files,
    'web/package.json': '{ "name": "web", "dependencies": { "react-dom": "19.0.0" } }',
    'web/src/page.ts': page,
  });
  const caches = { facts: memoryCache(), analysis: memoryCache() };
  scan(at('export const pages = 1;'), caches);
  expect(scan(at('export const pages = 2;'), caches)).toMatchObject({
    isRun: false,
    said: scan(at('export const pages = 2;')).said,
  });
  const telling = `import { ClientProxy } from '@nestjs/microservices';\nexport const tell = (client: ClientProxy) => client.emit('page.turned', {});\n`;
  expect(scan(at(telling), caches)).toMatchObject({ isRun: true, said: scan(at(telling)).said });
});

test('a file with the text of another is read for itself', () => {
  const copy = changed.replace('orders.service', 'copies.service');
  const texts = { ...files, [copy]: files[changed] as string };
  expect(scan(texts, cache).said).toEqual(scan(texts).said);
});

test.each<[string, Readonly<Record<string, string>>, Partial<Config>]>([
  ['a manifest has changed', { 'services/orders/package.json': '{ "name": "orders" }' }, {}],
  ['there is a new file', { 'services/orders/src/notes.ts': 'export const note = 1;' }, {}],
  ['a heuristic is turned off', {}, { disabledHeuristics: ['cache-table'] }],
  [
    'another wrapper is configured',
    {},
    {
      publishers: [
        { module: 'services/orders/src/catalogue/prices.service', export: 'PricesService', method: 'change' },
      ],
    },
  ],
])('the project is run again when %s', (_, changes, config) => {
  const texts = { ...files, ...changes };
  const given = { ...defaultConfig, ...config };
  scan(files, cache);
  const second = scan(texts, cache, given);
  expect(second.isRun).toBe(true);
  expect(second.said).toEqual(scan(texts, undefined, given).said);
});

test('files that nest deeper than their facts can be kept are read all the same', () => {
  const depths = [1_000, 1_500, 2_000, 2_500, 3_000, 4_000, 6_000];
  const texts = {
    ...files,
    ...Object.fromEntries(
      depths.map((depth) => [
        `services/orders/src/chain-${depth}.ts`,
        `export const last = first${'.next'.repeat(depth)};`,
      ]),
    ),
  };
  const { result } = analyse(
    { ...memoryWorkspace(texts), caches: { facts: memoryCache(), analysis: memoryCache() } },
    defaultConfig,
  );
  expect(first.said).toMatchObject({ findings: result.findings });
});

test('a file that can not be parsed is no reason to write the cache again', () => {
  const texts = { ...files, 'services/orders/src/broken.ts': 'export class {{{' };
  const caches = { facts: memoryCache(), analysis: memoryCache() };
  scan(texts, caches);
  const replace = vi.spyOn(caches.facts, 'replace');
  scan(texts, caches);
  expect(replace).not.toHaveBeenCalled();
});

test('a change that was verified is not analysed again, before or after it is written', () => {
  const caches = { facts: memoryCache(), analysis: memoryCache(), proposed: memoryCache() };
  const inMemory = overlay({ ...memoryWorkspace(files), caches }, new Map()).caches;
  const at = (event: string, recorded = {}): Readonly<Record<string, string>> => ({
    ...files,
    [changed]: (files[changed] as string).replaceAll('order.placed', event),
    'services/orders/src/outbox/.generated.json': JSON.stringify({ schemaVersion: 2, files: recorded }, null, 2),
  });
  const before = scan(at('order.placed'), caches).said;
  const after = scan(at('order.taken'), inMemory).said;
  expect(after).not.toEqual(before);
  expect(scan(at('order.placed'), caches)).toMatchObject({ isRun: false, said: before });
  expect(scan(at('order.taken'), inMemory)).toMatchObject({ isRun: false, said: after });

  // Saving also records the new files and the answers.
  const written = at('order.taken', { 'routes/order-taken.ts': 'packed' });
  const answered = { ...defaultConfig, answers: { gap: 'accept' } };
  expect(scan(written, caches, answered)).toMatchObject({ isRun: false, said: after });
  expect(scan(at('order.lost'), inMemory).isRun).toBe(true);
  expect(scan(written, caches)).toMatchObject({ isRun: false, said: after });
});
