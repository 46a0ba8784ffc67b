import type ts from 'typescript';
import type { FunctionRef, ResolvedCall } from '../core/finding.js';
import type { Span } from '../core/place.js';
import type { ScanResult } from '../core/report.js';
import type { FileFacts } from '../ir/facts.js';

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
  /** The parsed file: TypeScript's tree, with parent pointers. Null when it is not one of the project's. */
  sourceFile(file: string): ts.SourceFile | null;
  /** Classes of the project that implement or extend the class or interface of this name as seen from `file`, the class itself included. */
  implementations(file: string, typeName: string): readonly FunctionRef['className'][];
}
