/**
 * The types that the verifiers of both languages share (typescript/verify.ts and php/verify.ts), and the helpers that
 * apply a plan's edits in memory, so that the result can be checked before it is written.
 */
import { withLineEndsOf } from '../../core/line-ends.js';
import type { Analysis } from '../../analysis/analysis.js';
import type { Config } from '../../core/config.js';
import { applyEdits, type Edit } from '../../core/edit.js';
import type { Finding, Stage, Subscriber } from '../../core/finding.js';
import type { NewFile, Reason } from '../../core/outcome.js';
import type { OnProgress } from '../../core/progress.js';
import type { Change } from '../../workspace/sink.js';
import { overlay, type Workspace } from '../../workspace/workspace.js';

/**
 * Applies edits, and returns each file's text before and after. Throws if edits overlap, which is a bug of a codemod.
 */
export function toChanges(
  workspace: Workspace,
  edits: readonly Edit[],
  newFiles: readonly NewFile[] = [],
): readonly Change[] {
  const files = [...new Set(edits.map(({ file }) => file))];
  const modified = files.map((file) => {
    const before = workspace.read(file) ?? '';
    return {
      file,
      before,
      after: withLineEndsOf(
        before,
        applyEdits(
          before,
          edits.filter((edit) => edit.file === file),
        ),
      ),
    };
  });
  return [...modified, ...newFiles.map(({ file, content }) => ({ file, before: null, after: content }))];
}

/** The workspace with the changes in it. */
export function changed(workspace: Workspace, changes: readonly Change[]): Workspace {
  return overlay(workspace, new Map(changes.map(({ file, after }) => [file, after])));
}

/** What a scan of the result has to show: one handler's findings at `stage`, or the subscriber behind an inbox. */
export type Promised =
  | {
      readonly kind: 'handler';
      /** The ids of the findings that stay at the stage legacy. */
      readonly untouched?: readonly string[] | undefined;
      readonly findings: readonly Finding[];
      readonly stage: Stage;
    }
  | { readonly kind: 'subscriber'; readonly subscriber: Subscriber };

export interface Verification {
  /** Why the rewrite must not be written; empty when it is verified. */
  readonly problems: readonly Reason[];
  /** Analysis of the result. */
  readonly analysis: Analysis | null;
  /** Whether types could be checked. */
  readonly typesChecked: boolean;
}

/** A rewrite whose texts have been checked. Its lint, its type check and its scan are left to a batch. */
export interface UnverifiedRewrite {
  readonly subject: Finding['handler'] | Subscriber;
  readonly promised: Promised;
  readonly changes: readonly Change[];
  /** True if it states `gap` for each of its messages. */
  readonly hasOnlyGaps: boolean;
  /** Whether planning it again on this result finds nothing left to do. */
  isSettledIn(analysis: Analysis, workspace: Workspace): boolean;
}

export interface VerificationInput {
  readonly workspace: Workspace;
  readonly config: Config;
  readonly before: Analysis;
  readonly changes: readonly Change[];
  readonly serviceRoot: string;
  readonly promised: Promised;
  readonly onProgress?: OnProgress;
}

/** Whether an undo may be written. */
export interface UndoVerification {
  /** Why it must not be; empty when it is verified. */
  readonly reasons: readonly Reason[];
  readonly typesChecked: boolean;
}
