/** The wizard runs many commands in one process. While no file changes they get one workspace, and so share its analysis and plans. */
import { readKeptAnswers } from '../workspace/answers.js';
import { startRecording, type Recording } from '../workspace/recording.js';
import type { Workspace } from '../workspace/workspace.js';

let session: { last?: Recording } | null = null;

export async function sharingWorkspaces<T>(work: () => Promise<T>): Promise<T> {
  session = {};
  try {
    return await work();
  } finally {
    session = null;
  }
}

/** Returns the last command's workspace if neither the settings nor anything that was read through it have changed. */
export function openShared(open: () => Workspace, settings: unknown): Workspace {
  const workspace = open();
  if (session === null) return workspace;
  // The answers lie in a folder that the workspace does not list.
  const inputs = [settings, readKeptAnswers(workspace)];
  // The comparison reads files that the next command may not, and those must not count as skipped.
  if (session.last?.matches(workspace, inputs) !== true)
    session.last = startRecording(workspace.skipped().length === 0 ? workspace : open(), inputs);
  return session.last.workspace;
}
