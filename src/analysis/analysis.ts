import type { ts } from 'ts-morph';
import type { FunctionRef, ResolvedCall } from '../core/finding.js';
import type { Span } from '../core/place.js';
import type { OnProgress } from '../core/progress.js';
import type { ScanResult } from '../core/report.js';
import type { FileFacts } from '../ir/facts.js';
import type { Workspace } from '../workspace/workspace.js';

/** What one analysis of a workspace knows. Made by `analyse`; immutable. */
export interface Analysis {
  readonly result: ScanResult;
  /** The function whose span is exactly `span`, or the innermost one around it. */
  functionAt(span: Span): FunctionRef | null;
  /** What each file that was read says. */
  readonly facts: ReadonlyMap<string, FileFacts>;
  /** Every call that was followed, in no order. */
  calls(): Iterable<ResolvedCall>;
  /** Every call in that function, in source order, those in closures within it included. */
  callsIn(span: Span): readonly ResolvedCall[];
  /** The parsed file: `ts` of ts-morph, with parent pointers. Null when it is not one of the project's. */
  sourceFile(file: string): ts.SourceFile | null;
  /** Classes of the project that implement or extend the class or interface of this name as seen from `file`, the class itself included. */
  implementations(file: string, typeName: string): readonly FunctionRef['className'][];
  /**
   * Analyses only the entries that read the edited files, to compare findings and subscribers.
   * Null: that is not enough, or the project is too small to gain.
   * @internal
   */
  afterEdit?(edited: Workspace, files: readonly string[], onProgress?: OnProgress): Analysis | null;
}
