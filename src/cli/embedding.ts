import type { ToolError } from '../core/errors.js';
import type { Change } from '../workspace/sink.js';
import type { Description } from './git/description.js';

/** What the wizard takes over from the commands that it runs in its own process. */
export interface Embedding {
  /** Returns what to show of a command's text, or null for nothing. Errors are always shown. */
  readonly filter?: (text: string, kind: 'result' | 'note') => string | null;
  /** Is told of changes that were written and not committed. */
  readonly onWrite?: (changes: readonly Change[], description: Description) => void;
  /** Returns whether to repeat a failed push or pull request. The command then does not fail for it. */
  readonly shouldRetry?: (error: ToolError, branch: string) => Promise<boolean>;
}

let current: Embedding = {};

export function getEmbedding(): Embedding {
  return current;
}

export async function withEmbedding<T>(embedding: Embedding, work: () => Promise<T>): Promise<T> {
  const outer = current;
  current = { ...outer, ...embedding };
  try {
    return await work();
  } finally {
    current = outer;
  }
}
