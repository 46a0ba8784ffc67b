import type { Analysis } from '../../analysis/analysis.js';
import type { OnProgress } from '../../core/progress.js';
import type { ProofState } from '../../plan/proofs.js';
import type { Prepared } from '../../rewrite/execute.js';
import type { UndoSubject } from '../../rewrite/engine/undo-records.js';
import type { CommandContext } from '../context.js';
import type { Quote, Section } from '../git/description.js';

/** A project as one analysis saw it. */
export interface Analysed {
  readonly context: CommandContext;
  readonly analysis: Analysis;
}

/** The rewrite of one handler or subscriber. */
export interface Job {
  /** As the command line names it. */
  readonly name: string;
  /** As the command line names it after the rewrite; `name` if missing. */
  readonly nameAfter?: string;
  /** As people call it. It differs from `name` where that is an id or a line. */
  readonly label: string;
  /** Takes the place of `name` in the name of the branch. */
  readonly branchLabel?: string;
  readonly service: string;
  readonly about: UndoSubject;
  /** First line of the commit. */
  readonly subject: string;
  /** Its place among the jobs of `--all`, such as `2 of 9`. */
  readonly position?: string;
  prepare(onProgress: OnProgress, defersVerification: boolean): Promise<Prepared>;
  /** Adds the way by hand to a result that does not protect a handler. Missing for a subscriber. */
  addWayByHand?(prepared: Prepared): Prepared;
  sections(prepared: Prepared, quote: Quote): readonly Section[];
  /** Returns the last result of `prove`. Missing for a subscriber. */
  lastProof?(): ProofState | undefined;
  /** The same rewrite on another branch, or after other rewrites; null if its handler or subscriber is not there. */
  again(project: Analysed): Job | null;
}
