import { describeCommonObstacles, groupOpenHandlers } from '../../plan/common-obstacles.js';
import { readKeptAnswers } from '../../workspace/answers.js';
import { withResultCache } from '../../workspace/result-cache.js';
import { resolveServices } from '../../workspace/services.js';
import type { CommandContext } from '../context.js';
import type { Scan } from './run.js';

/** Returns what a report says at its top. Its plans are cached until a file that they have read changes. */
export async function findCommonObstacles(context: CommandContext, scan: Scan): Promise<readonly string[]> {
  const { config } = context;
  const services = resolveServices(context.workspace, config);
  const inputs = [config, scan.result.findings, readKeptAnswers(context.workspace)];
  if (groupOpenHandlers(services, scan.result.findings).length === 0) return [];
  return withResultCache(context.workspace, { name: 'obstacles', inputs }, async (workspace) => {
    const { createPreview } = await import('../explain/preview.js');
    const analysis = await scan.analysis();
    const rewriteOf = await createPreview(analysis, { workspace, config, hasPatch: false });
    return describeCommonObstacles(groupOpenHandlers(services, analysis.result.findings), rewriteOf);
  });
}
