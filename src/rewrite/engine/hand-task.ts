/** What each language contributes to the task of a handler that its owner protects by hand. task.ts puts it together. */
import type { CitedCode } from '../../core/cited-code.js';
import type { Edit } from '../../core/edit.js';
import type { Finding, Write } from '../../core/finding.js';
import type { Protection, Reason } from '../../core/outcome.js';
import { isSameSpan } from '../../core/place.js';
import type { CodemodContext, HandlerFindings } from './codemod.js';

/** Marks code or a file's name in a sentence. */
export type Quote = (source: string) => string;

export interface TaskOutline {
  /** The code that runs between the announced write and the publish. */
  readonly between: readonly CitedCode[];
  /** What to change, in order, in the handler's own names. */
  readonly steps: readonly string[];
  /** The rules that apply to this handler. */
  readonly rules: readonly string[];
  /** Why no change to the handler can protect it. The steps and rules are then empty. */
  readonly blockers: readonly Reason[];
  /** Its messages go to a queue in the same database, so the steps leave nothing to complete, and no finding. */
  readonly endsFinding?: boolean;
}

export interface TaskPlanner {
  outline(findings: HandlerFindings, context: CodemodContext, quote: Quote): TaskOutline;
  /** Returns the edits of the steps, which `rewrite` then completes. Throws a `Refusal` if the code has to be reshaped first. */
  draft(findings: HandlerFindings, context: CodemodContext): readonly Edit[];
  /** With `endsFinding`: returns the protection of the patched code, or throws a `Refusal`. */
  readonly judge?: (findings: HandlerFindings, context: CodemodContext, patched: CodemodContext) => Protection;
}

/** Returns the last write before a publish that is not its publisher's own, or else the first one after it. */
export function findAnnouncedWrite({ writes, publish }: Finding): Write | undefined {
  const [entry] = publish.path;
  const isOfPublisher = ({ path: [first] }: Write): boolean =>
    entry !== undefined && first !== undefined && isSameSpan(first.span, entry.span);
  const earlier = writes.filter(({ order }) => order !== 'after');
  const awaited = earlier.filter(({ order }) => order !== 'started');
  return (
    [awaited, earlier].flatMap((all) => all.findLast((each) => !isOfPublisher(each)) ?? [])[0] ??
    earlier.at(-1) ??
    writes[0]
  );
}
