import type { AnalyseOptions } from '../analysis/analyse.js';
import type { Analysis } from '../analysis/analysis.js';
import type { CommandContext } from './context.js';

/** Loads the analyser and analyses the project. */
export async function analyseProject(
  { workspace, config, out }: Pick<CommandContext, 'workspace' | 'config' | 'out'>,
  options: Pick<AnalyseOptions, 'paths'> = {},
): Promise<Analysis> {
  out.progress(`Reading ${workspace.files().length.toLocaleString('en-US')} files…`);
  const { analyse } = await import('../analysis/analyse.js');
  const analysis = analyse(workspace, config, options);
  out.progress(null);
  return analysis;
}
