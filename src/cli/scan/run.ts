import type { Analysis } from '../../analysis/analysis.js';
import type { ScanResult } from '../../core/report.js';
import { withResultCache } from '../../workspace/result-cache.js';
import { analyseProject } from '../analyse.js';
import type { CommandContext } from '../context.js';

export interface Scan {
  readonly result: ScanResult;
  /** Returns the analysis behind the result. After a cached result, this loads the analyser. */
  readonly analysis: () => Promise<Analysis>;
}

/** Scans the project. If nothing has changed since the last scan, neither the parser nor the analyser is loaded. */
export async function scanProject(context: CommandContext, paths: readonly string[]): Promise<Scan> {
  let analysis: Analysis | undefined;
  const inputs = [context.config, paths];
  const result = await withResultCache(context.workspace, { name: 'result', inputs }, async (workspace) => {
    const { findHandmadeOutboxes } = await import('./outboxes.js');
    analysis = await analyseProject({ ...context, workspace }, { paths });
    return { ...analysis.result, outboxes: findHandmadeOutboxes(analysis, { ...context, workspace }) };
  });
  return { result, analysis: async () => (analysis ??= await analyseProject(context, { paths })) };
}
