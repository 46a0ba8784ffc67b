import { phaseCounter } from '../../core/progress.js';
import type { ScanResult } from '../../core/report.js';
import type { RewriteVerdict } from '../../plan/checklist.js';
import { readKeptAnswers } from '../../workspace/answers.js';
import { withResultCache } from '../../workspace/result-cache.js';
import type { CommandContext } from '../context.js';
import { progressPrinter } from '../progress-line.js';
import { scanProject } from './run.js';

export interface PlannedScan {
  readonly result: ScanResult;
  /** By the id of the finding. */
  readonly verdicts: ReadonlyMap<string, RewriteVerdict>;
}

/** Scans the project and plans the rewrite of each finding. Both are cached until a file that either has read changes. */
export function scanAndPlan(context: CommandContext, paths: readonly string[]): Promise<PlannedScan> {
  // The answers lie in a folder that the workspace does not list.
  const inputs = [context.config, paths, readKeptAnswers(context.workspace)];
  return withResultCache(context.workspace, { name: 'plans', inputs }, async (workspace) => {
    const recorded = { ...context, workspace };
    const { result, analysis } = await scanProject(recorded, paths);
    const verdicts = new Map<string, RewriteVerdict>();
    if (result.findings.length === 0) return { result, verdicts };
    const { createPreview } = await import('../explain/preview.js');
    const analysed = await analysis();
    const count = phaseCounter(progressPrinter(context), 'planning', () => result.findings.length);
    let previewOf;
    for (const finding of analysed.result.findings) {
      count(finding.handler.file);
      previewOf ??= await createPreview(analysed, recorded);
      const { possible, reasons, questions, protection } = previewOf(finding);
      verdicts.set(finding.id, { possible, reasons, questions, protection });
    }
    return { result, verdicts };
  });
}
