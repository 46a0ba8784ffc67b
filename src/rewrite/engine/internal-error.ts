/** Reports a bug that stops one rewrite as a refusal of that rewrite. */
import { CancelledError, ConfigError, UsageError } from '../../core/errors.js';
import type { Reason } from '../../core/outcome.js';
import type { RefusalCode } from './reasons.js';

export const INTERNAL_ERROR = 'internal-error' satisfies RefusalCode;

/** Turns an error in one rewrite into its refusal, so that the others go on. An error about the whole command is thrown again. */
export function toRefusal(
  error: unknown,
  { name, file, line }: { readonly name: string; readonly file: string; readonly line: number },
  task: 'rewrite' | 'check' = 'rewrite',
): Reason {
  if (error instanceof UsageError || error instanceof ConfigError || error instanceof CancelledError) throw error;
  const message = error instanceof Error ? error.message : String(error);
  const [text = ''] = message.split('\n', 1);
  return {
    code: INTERNAL_ERROR,
    message: `The ${task} of '${name}' (${file}:${line}) failed with an internal error: ${text.replace(/\.$/, '')}. This is a bug of outboxify: report it, and ${task === 'check' ? 'review' : 'change'} the code by hand.`,
  };
}
