/** A thread of plan-pool.ts. */
import { workerData } from 'node:worker_threads';
import { analyse } from '../../analysis/analyse.js';
import { loadPhpParser } from '../../frontends/php/parse.js';
import { INTERNAL_ERROR } from '../../rewrite/engine/internal-error.js';
import { defaultConfig } from '../../workspace/config.js';
import { openWorkspace } from '../../workspace/disk.js';
import { digestOf } from '../../workspace/result-cache.js';
import { readingOnce, withReadOnlyCaches } from '../../workspace/workspace.js';
import { createPreview } from '../explain/preview.js';
import { groupByHandler, stateOf, toVerdicts, type PlanJob, type PlannedHandler } from './plan-pool.js';

async function planHandlers(job: PlanJob): Promise<void> {
  const config = job.hasDefaultTables ? { ...job.config, tables: defaultConfig.tables } : job.config;
  const workspace = readingOnce(withReadOnlyCaches(openWorkspace(job.root, config, { isCached: true })));
  if (workspace.files().some((file) => file.endsWith('.php'))) await loadPhpParser();
  const analysis = analyse(workspace, config, { paths: job.paths });
  const handlers = groupByHandler(analysis.result.findings);
  if (stateOf(workspace, handlers) !== job.state) return;
  const previewOf = await createPreview(analysis, { workspace, config, hasPatch: false });
  let reportedFiles = 0;
  for (const [index, findings] of [...handlers.entries()].reverse()) {
    if (Atomics.exchange(job.begun, index, 1) === 1) continue;
    const found = toVerdicts(findings, previewOf);
    // This may be an overflow of the stack.
    if ([...found.values()].some(({ reasons }) => reasons.some(({ code }) => code === INTERNAL_ERROR))) continue;
    const seen = new Map([...workspace.texts].slice(reportedFiles).map(([file, text]) => [file, digestOf(text)]));
    reportedFiles += seen.size;
    job.results.postMessage({ index, found, seen } satisfies PlannedHandler);
  }
}

await planHandlers(workerData as PlanJob);
