import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { Worker } from 'node:worker_threads';
import { globSync } from 'tinyglobby';
import { expect, onTestFinished, test } from 'vitest';
import type * as Pool from '../../src/frontends/parse-pool.js';
import { phpFrontend } from '../../src/frontends/php/index.js';
import { loadPhpParser } from '../../src/frontends/php/parse.js';
import { typescriptFrontend } from '../../src/frontends/typescript/index.js';
import { fromJson } from '../../src/ir/readings.js';

// A worker needs the built files.
const { startParsing } = createRequire(import.meta.url)('../../dist/src/frontends/parse-pool.js') as typeof Pool;
await loadPhpParser();

test.each([
  ['typescript', 'ts', typescriptFrontend],
  ['php', 'php', phpFrontend],
] as const)('a worker reads %s as the main thread does', async (language, extension, frontend) => {
  const files = globSync(`fixtures/apps/**/src/**/*.${extension}`, { ignore: ['**/node_modules/**', '**/vendor/**'] });
  const sources = files
    .sort()
    .slice(0, 60)
    .map((file) => ({ file, text: readFileSync(file, 'utf8') }));
  const started = once(process, 'worker') as Promise<[Worker]>;
  const pool = startParsing(language, sources, 1);
  onTestFinished(() => pool.close());
  const [worker] = await started;
  await once(worker, 'exit');

  expect(sources.length).toBeGreaterThan(10);
  for (const { file, text } of sources)
    expect(fromJson(file, pool.take(file) as Buffer), file).toEqual(frontend.read(file, text));
});
