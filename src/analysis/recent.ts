/** The wizard, `--all` and `--undo` come back to states of a project that they have analysed, on disk or in a verification. */
import type { Config } from '../core/config.js';
import type { OnProgress } from '../core/progress.js';
import { startRecording, type Recording } from '../workspace/recording.js';
import type { Workspace } from '../workspace/workspace.js';
import { analyse } from './analyse.js';
import type { Analysis } from './analysis.js';

/** The project as it is, or as a change would leave it. One of each is kept, as many as a verification needs anyway. */
type State = 'current' | 'proposed';

interface Kept {
  readonly workspace: Workspace;
  readonly recording: Recording;
  readonly analysis: Analysis;
}

let kept: Map<State, Kept> | null = null;

/** Lets `analyseState` reuse analyses while `work` runs. */
export async function keepingAnalyses<T>(work: () => Promise<T> | T, analyses = new Map<State, Kept>()): Promise<T> {
  const outer = kept;
  kept ??= analyses;
  try {
    return await work();
  } finally {
    kept = outer;
  }
}

/** Analyses a project, unless a kept analysis has read the same files. For the same workspace, that is the same object. */
export function analyseState(state: State, workspace: Workspace, config: Config, onProgress?: OnProgress): Analysis {
  if (kept === null) return analyse(workspace, config, { onProgress });
  // A rewrite adds its answers to the configuration, and only planning reads them.
  const inputs = { ...config, answers: undefined };
  const known = [kept.get(state), kept.get(state === 'current' ? 'proposed' : 'current')].find((each) =>
    each?.recording.matches(workspace, inputs),
  );
  if (known?.workspace === workspace) return known.analysis;
  const current = kept.get('current');
  if (known === undefined) for (const stale of [state, 'proposed'] as const) kept.delete(stale);
  // An undo comes back to the state before a change.
  else if (state === 'current' && current !== undefined && current !== known) kept.set('proposed', current);
  const recording = known?.recording ?? startRecording(workspace, inputs);
  // Planning hangs its memos on an analysis, and they rest on more files than these, so another workspace gets a copy.
  const analysis = known === undefined ? analyse(recording.workspace, config, { onProgress }) : { ...known.analysis };
  kept.set(state, { workspace, recording, analysis });
  return analysis;
}
