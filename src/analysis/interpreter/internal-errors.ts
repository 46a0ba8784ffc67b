import type { FunctionRef } from '../../core/finding.js';
import type { SkippedFile } from '../../core/report.js';
import type { DoubtEffect, Gap } from '../domain/effects.js';
import { spanKey } from '../symbols/keys.js';
import type { InterpreterState } from './state.js';

/** A function whose analysis threw. */
export interface Failure {
  readonly ref: FunctionRef;
  readonly message: string;
}

/** Records an error. Returns a stand-in for the function's effects: a `doubt` that says that it may write. */
export function recordFailure({ failures }: InterpreterState, ref: FunctionRef, error: unknown): DoubtEffect {
  const message = (error instanceof Error ? error.message : String(error)).split('\n', 1).join('');
  failures.set(spanKey(ref.span), { ref, message });
  const { name, span, line } = ref;
  return { kind: 'doubt', may: 'write', isTold: false, text: name, span, line, awaited: true, gap: failureGap(ref) };
}

/** Returns the reason and the fix to report for a publish that depends on a failed function. */
export function failureGap({ name, file, line }: FunctionRef): Gap {
  return {
    reason: `the analysis of '${name}' (${file}:${line}) failed with an internal error`,
    fix: 'Review it by hand, and report the error as a bug of outboxify.',
  };
}

/** Returns a failed function's entry in the report's list of code that was not analysed. */
export function toSkippedFile({ ref: { file, name, line }, message }: Failure): SkippedFile {
  return {
    file,
    line,
    reason: 'internal-error',
    message: `'${name}' in line ${line} was not analysed because of an internal error: ${message.replace(/\.$/, '')}. This is a bug of outboxify: please report it, and review the function by hand.`,
  };
}
