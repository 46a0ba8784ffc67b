import type { ToolError } from '../core/errors.js';
import type { Change } from '../workspace/sink.js';
import type { Description } from './git/description.js';

/** A file or folder that is written, or deleted, ahead of a change and belongs in its commit. */
export interface Attachment {
  readonly file: string;
  readonly takeBack?: () => void;
}

/** What the wizard takes over from the commands that it runs in its own process. */
export interface Embedding {
  /** Returns what to show of a command's text, or null for nothing. Errors are always shown. */
  readonly filter?: (text: string, kind: 'result' | 'note') => string | null;
  /** Is told of changes that were written and not committed. */
  readonly onWrite?: (changes: readonly Change[], description: Description) => void;
  readonly onAttach?: (attachments: readonly Attachment[]) => void;
  /** True if a menu follows the command, and says what is next. */
  readonly hasMenu?: boolean;
  /** True if long lines are broken between words, to fit the terminal. */
  readonly wrapsLines?: boolean;
  /** Returns whether to repeat a failed push or pull request. The command then does not fail for it. */
  readonly shouldRetry?: (error: ToolError, branch: string) => Promise<boolean>;
}

let current: Embedding = {};

export function getEmbedding(): Embedding {
  return current;
}

/** Returns a command's advice on the next step, or none in the wizard. */
export function adviseNext(advice: string | null): readonly string[] {
  return advice === null || current.hasMenu === true ? [] : [advice];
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
