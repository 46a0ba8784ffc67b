import { cacheKey, digestOf } from './result-cache.js';
import type { Workspace } from './workspace.js';

/** Tells whether work that was done on one workspace holds for another, or for the same one later. */
export interface Recording {
  /** The workspace to work on. */
  readonly workspace: Workspace;
  /** Whether the inputs, the names of all files and every text that has been read are the same. */
  matches(other: Workspace, inputs: unknown): boolean;
}

export function startRecording(workspace: Workspace, inputs: unknown): Recording {
  const key = cacheKey(workspace, inputs);
  const seen = new Map<string, string | null>();
  let isOfOneState = true;
  const read = (file: string): string | null => {
    const text = workspace.read(file);
    const digest = digestOf(text);
    if (!seen.has(file)) seen.set(file, digest);
    else if (seen.get(file) !== digest) isOfOneState = false;
    return text;
  };
  return {
    workspace: { ...workspace, read },
    matches: (other, otherInputs) =>
      isOfOneState &&
      cacheKey(other, otherInputs) === key &&
      [...seen].every(([file, digest]) => digestOf(other.read(file)) === digest) &&
      JSON.stringify(other.skipped()) === JSON.stringify(workspace.skipped()),
  };
}
