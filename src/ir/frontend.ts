import type { DisabledHeuristics } from '../core/heuristic.js';
import type { Span } from '../core/place.js';
import type { SkippedFile } from '../core/report.js';
import type { Workspace } from '../workspace/workspace.js';
import type { FileFacts, Range } from './facts.js';
import type { ModuleLinks } from './modules.js';

/** How a call tells its caller to stop: by returning false, or by throwing. */
export type Signal = 'false' | 'throw';

/** What the code around a call does with its answer. */
export interface AnswerUse {
  /** The code that runs only if the call does not signal. */
  readonly ranges: readonly Span[];
  /** How the function around the call passes the signal on to its own caller. */
  readonly passes: Signal | null;
}

export interface MarkedComment extends Range {
  /** The statement or declaration that it stands above, behind or in. Null if there is none. */
  readonly subject: Range | null;
}

/** What a file says, or why it is passed over. `problem`: a syntax error, despite which most of the file was read. */
export type Reading = { readonly facts: FileFacts; readonly problem?: SkippedFile } | { readonly skipped: SkippedFile };

/** Reads one language into facts. The analysis knows a language only through this and the model of its built-ins. */
export interface Frontend {
  /** Whether a file holds code that runs. */
  readonly isSource: (file: string) => boolean;
  /** Returns the sources that belong to the application: no tests and no build output. */
  readonly findSources: (files: readonly string[], disabled: DisabledHeuristics) => readonly string[];
  /** Whether a source is a test, by its text. */
  readonly isTestSuite: (text: string) => boolean;
  /** Returns the modules that a source may import, without parsing it. Too many only cost time. */
  readonly scanImports: (text: string) => readonly string[];
  readonly read: (file: string, text: string) => Reading;
  /** Changes whenever `read` may return something else for the same text. It is part of the cache's keys. */
  readonly version: () => string;
  readonly linkModules: (workspace: Workspace) => ModuleLinks;
  /** Returns the comments that contain a text. */
  readonly findMarkedComments: (file: string, text: string, mark: string) => readonly MarkedComment[];
  /** Returns the code that depends on the result of the call at `span`. */
  readonly findAnswerUse: (text: string, span: Span, signal: Signal) => AnswerUse;
}
