import type { Analysis } from '../../analysis/analysis.js';
import { phaseCounter } from '../../core/progress.js';
import type { ScanResult } from '../../core/report.js';
import type { RewriteVerdict } from '../../plan/checklist.js';
import { readKeptAnswers } from '../../workspace/answers.js';
import { withResultCache } from '../../workspace/result-cache.js';
import type { CommandContext } from '../context.js';
import { progressPrinter } from '../progress-line.js';
import { groupByHandler, plannersFor, startPlanning, toVerdicts, type Verdicts } from './plan-pool.js';
import { scanProject } from './run.js';

export interface PlannedScan {
  readonly result: ScanResult;
  readonly verdicts: Verdicts;
}

/** Scans the project and plans the rewrite of each finding. Both are cached until a file that either has read changes. */
export function scanAndPlan(context: CommandContext, paths: readonly string[]): Promise<PlannedScan> {
  // The answers lie in a folder that the workspace does not list.
  const inputs = [context.config, paths, readKeptAnswers(context.workspace)];
  return withResultCache(context.workspace, { name: 'plans', inputs }, async (workspace) => {
    const recorded = { ...context, workspace };
    const { result, analysis } = await scanProject(recorded, paths);
    if (result.findings.length === 0) return { result, verdicts: new Map() };
    return { result, verdicts: await planAll(recorded, paths, await analysis()) };
  });
}

async function planAll(context: CommandContext, paths: readonly string[], analysis: Analysis): Promise<Verdicts> {
  const { workspace, config } = context;
  const { findings } = analysis.result;
  const handlers = groupByHandler(findings);
  const pool = startPlanning(workspace, { config, paths, handlers }, plannersFor(workspace, handlers.length));
  try {
    const { createPreview } = await import('../explain/preview.js');
    const count = phaseCounter(progressPrinter(context), 'planning', () => findings.length);
    const verdicts = new Map<string, RewriteVerdict>();
    let previewOf;
    for (const [index, own] of handlers.entries()) {
      for (const { handler } of own) count(handler.file);
      previewOf ??= await createPreview(analysis, { workspace, config, hasPatch: false });
      for (const [id, verdict] of pool.take(index) ?? toVerdicts(own, previewOf)) verdicts.set(id, verdict);
    }
    return verdicts;
  } finally {
    pool.close();
  }
}
