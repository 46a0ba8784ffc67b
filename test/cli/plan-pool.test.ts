import { once } from 'node:events';
import { createRequire } from 'node:module';
import type { Worker } from 'node:worker_threads';
import { expect, onTestFinished, test } from 'vitest';
import { analyse } from '../../src/analysis/analyse.js';
import { createPreview } from '../../src/cli/explain/preview.js';
import type * as Pool from '../../src/cli/scan/plan-pool.js';
import { completeConfig, defaultConfig } from '../../src/workspace/config.js';
import { openWorkspace } from '../../src/workspace/disk.js';
import { overlay, readingOnce, type Workspace } from '../../src/workspace/workspace.js';
import { temporaryProject } from '../project.js';

// A worker needs the built files.
const { groupByHandler, startPlanning, toVerdicts } = createRequire(import.meta.url)(
  '../../dist/src/cli/scan/plan-pool.js',
) as typeof Pool;

const handler = (clients: string, between = ''): string => `import { pool, queue } from '${clients}';
export async function book(id: string) {
  await pool.query('INSERT INTO seats VALUES ($1)', [id]);
  ${between}
  await queue.add('booked', { id });
}`;

const root = temporaryProject({
  'package.json': JSON.stringify({ workspaces: ['api', 'shared'] }),
  'api/package.json': JSON.stringify({ name: 'api', dependencies: { pg: '8', bullmq: '5' } }),
  'api/src/clients.ts': `import { Queue } from 'bullmq';
import { Pool } from 'pg';
export const pool = new Pool();
export const queue = new Queue('seats');`,
  'api/src/book.ts': handler('./clients'),
  'api/src/pay.ts': handler('./clients', "await fetch(id, { method: 'POST' });"),
  // It belongs to no service, and a worker plans it first.
  'shared/package.json': JSON.stringify({ name: 'shared' }),
  'shared/hold.ts': handler(
    '../api/src/clients',
    "try { await fetch(id); } catch { await queue.add('failed', { id }); }",
  ),
});
const workspace = openWorkspace(root, defaultConfig);
const config = completeConfig(defaultConfig, workspace);
const analysis = analyse(workspace, config);
const handlers = groupByHandler(analysis.result.findings);

/** Returns what a main thread with this view of the project takes from a worker that has finished. */
async function takeAll(view: Workspace): Promise<readonly (Pool.Verdicts | null)[]> {
  const started = once(process, 'worker') as Promise<[Worker]>;
  const pool = startPlanning(view, { config, paths: [], handlers }, 1);
  onTestFinished(() => pool.close());
  const [worker] = await started;
  await once(worker, 'exit');
  return handlers.map((_, index) => pool.take(index));
}

test('a worker plans as the main thread does, and its files count as read', async () => {
  const previewOf = await createPreview(analysis, { workspace, config });
  const view = readingOnce(workspace);
  expect(handlers).toHaveLength(3);
  expect(await takeAll(view)).toEqual(handlers.map((findings) => toVerdicts(findings, previewOf)));
  expect([...view.texts.keys()]).toContain('api/src/clients.ts');
});

test('no plan is taken from a worker that has read another text', async () => {
  expect(await takeAll(overlay(workspace, new Map([['api/src/clients.ts', '']])))).toEqual([null, null, null]);
});
