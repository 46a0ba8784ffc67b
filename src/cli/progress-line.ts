import { escapeControlCharacters } from '../core/control-characters.js';
import type { OnProgress, Phase } from '../core/progress.js';
import { findParts } from '../workspace/manifests.js';
import { isInFolder } from '../workspace/paths.js';
import { serviceOf } from '../workspace/services.js';
import type { CommandContext } from './context.js';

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
  planning: 'Planning rewrites',
  types: 'Checking types',
};

/** Returns a listener that shows slow work after `prefix`. Any output removes the line, as does `out.progress(null)`. */
export function progressPrinter(
  { workspace, config, out }: Pick<CommandContext, 'workspace' | 'config' | 'out'>,
  prefix = '',
): OnProgress {
  let parts: readonly string[] | undefined;
  // `performance.now()` counts from the start of the process, so listing the files is part of the delay.
  let next = DELAY;
  return ({ phase, count, total, file }) => {
    const now = performance.now();
    // The compiler reports nothing while it runs, so its line cannot wait.
    const isOneStep = phase === 'types';
    if (now < next && !isOneStep) return;
    next = now + INTERVAL;
    // Deepest first, so that the first match is the package of a file.
    parts ??= findParts(workspace)
      .filter((part) => part !== '.')
      .sort((a, b) => b.length - a.length);
    const service = serviceOf(config.services, file)?.name ?? parts.find((part) => isInFolder(file, part));
    const counted = isOneStep ? '' : ` ${count.toLocaleString('en-US')} of ${total.toLocaleString('en-US')}`;
    const line = `${prefix}${labels[phase]}${counted}${service === undefined ? '' : ` (${service})`}`;
    out.progress(escapeControlCharacters(line.replace(/\s/g, ' ')));
  };
}
