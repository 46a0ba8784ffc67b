import type { AnalyseOptions } from '../analysis/analyse.js';
import type { Analysis } from '../analysis/analysis.js';
import { escapeControlCharacters } from '../core/control-characters.js';
import type { OnProgress, Phase } from '../core/progress.js';
import { findParts } from '../workspace/manifests.js';
import { isInFolder } from '../workspace/paths.js';
import { serviceOf } from '../workspace/services.js';
import type { CommandContext } from './context.js';

type Context = Pick<CommandContext, 'workspace' | 'config' | 'out'>;

/** A command that has run for less than this shows no progress. In milliseconds. */
const DELAY = 2_000;
/** The least time between two updates of the line. In milliseconds. */
const INTERVAL = 100;

const labels: Readonly<Record<Phase, string>> = {
  reading: 'Reading files',
  parsing: 'Parsing files',
  modules: 'Analysing modules',
  functions: 'Analysing functions, file',
  callbacks: 'Analysing callbacks',
  paths: 'Checking handlers',
};

/** Loads the analyser and analyses the project. A slow analysis shows its progress on a terminal. */
export async function analyseProject(context: Context, options: Pick<AnalyseOptions, 'paths'> = {}): Promise<Analysis> {
  const { analyse } = await import('../analysis/analyse.js');
  try {
    return analyse(context.workspace, context.config, { ...options, onProgress: progressPrinter(context) });
  } finally {
    context.out.progress(null);
  }
}

function progressPrinter({ workspace, config, out }: Context): OnProgress {
  // Deepest first, so that the first match is the package of a file.
  const parts = findParts(workspace)
    .filter((part) => part !== '.')
    .sort((a, b) => b.length - a.length);
  // `performance.now()` counts from the start of the process, so listing the files is part of the delay.
  let next = DELAY;
  return ({ phase, count, total, file }) => {
    const now = performance.now();
    if (now < next) return;
    next = now + INTERVAL;
    const service = serviceOf(config.services, file)?.name ?? parts.find((part) => isInFolder(file, part));
    const where = service === undefined ? '' : ` (${escapeControlCharacters(service.replace(/\s/g, ' '))})`;
    out.progress(`${labels[phase]} ${count.toLocaleString('en-US')} of ${total.toLocaleString('en-US')}${where}`);
  };
}
