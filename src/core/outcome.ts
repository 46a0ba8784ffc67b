import type { GivenNote } from './note.js';
import type { Edit } from './edit.js';
import type { Span } from './place.js';
import type { PlannedMessages, RewriteRecord } from './rewrite-record.js';

/** Why a command changes nothing, or a gate is not met. The code is one of the documented ids. */
export interface Reason {
  readonly code: string;
  readonly message: string;
  /** The arguments of the outboxify command that the message advises. */
  readonly command?: readonly string[];
}

/** A fact that only the owner of the code knows, and on which a rewrite depends. */
export interface Question {
  /** Stable across edits that keep the names. */
  readonly id: string;
  readonly text: string;
  readonly choices: readonly Choice[];
  /** The choice that suits most calls of this kind, and why. */
  readonly recommended?: { readonly value: string; readonly reason: string };
  /** The code that it is about. Of a long range, the middle is left out. */
  readonly lines?: readonly SourceLine[];
  /** The choices of its kind that do not apply here, and why. */
  readonly notOffered?: readonly { readonly value: string; readonly reason: string }[];
}

export interface SourceLine {
  readonly file: string;
  readonly line: number;
  readonly text: string;
}

/** The open questions of one rewrite that have only one choice. They are accepted together or not at all. */
export interface RiskList {
  /** What `--accept` takes. It changes with the ids of the risks, but not with the code that they quote. */
  readonly id: string;
  /** Worst first. */
  readonly items: readonly { readonly id: string; readonly value: string; readonly text: string }[];
}

export interface Choice {
  readonly value: string;
  /** What changes in behaviour. */
  readonly text: string;
}

/**
 * What a crash leaves of a rewritten handler's work. `all-writes`: all writes with their event, or none. `last-write`: the event is
 * delivered once the last write has committed. `conditional`: the same, except in a run that waits for something else before
 * the publish. `gap`: a crash during an outside call before the publish still loses the event.
 */
export type Protection = 'all-writes' | 'last-write' | 'conditional' | 'gap';

/** The protection of each message of a handler, by the id of its finding. */
export type Protections = Readonly<Record<string, Protection>>;

/** A file that does not exist yet. */
export interface NewFile {
  readonly file: string;
  readonly content: string;
}

/** The result of a codemod. */
export type CodemodResult =
  | {
      readonly kind: 'edits';
      readonly edits: readonly Edit[];
      readonly newFiles?: readonly NewFile[];
      readonly followUps: readonly GivenNote[];
      /** The answers that the edits rest on. */
      readonly answers?: Readonly<Record<string, string>>;
      /** An inbox in a transaction needs options, or a detour to its database. It is then not chosen unasked. */
      readonly isIntricate?: boolean;
      /** The ids of the findings that the edits leave at their stage. */
      readonly untouched?: readonly string[];
      /** The edits only move a publish, and the rewrite has to be planned on their result. */
      readonly isMoveOnly?: true;
      /** Set if a handler goes to another stage. */
      readonly record?: RewriteRecord | undefined;
      /** Set by a rewrite to dual-publish: the weakest of its messages. */
      readonly protection?: Protection;
      readonly protections?: Protections | undefined;
    }
  | {
      readonly kind: 'blocked';
      /** What the rewrite gives with the recommended answers, if only questions are open. */
      readonly protection?: Protection;
      readonly protections?: Protections | undefined;
      readonly record?: PlannedMessages | undefined;
      /** The answers that were used so far, if only questions are open. */
      readonly answers?: Readonly<Record<string, string>>;
      /** Empty if answers to the questions are all that is missing. */
      readonly reasons: readonly Reason[];
      readonly questions: readonly Question[];
      /** The code to write by hand. */
      readonly snippet: string | null;
    }
  | { readonly kind: 'suggest'; readonly range: Span; readonly text: string; readonly reason: Reason }
  | { readonly kind: 'skip'; readonly reason: Reason };

/** JSON of `rewrite`, `inbox` and `migration`. */
export interface ChangeOutcome {
  readonly outcome: 'written' | 'dry-run' | 'refused' | 'nothing-to-do';
  readonly reasons: readonly Reason[];
  readonly questions?: readonly Question[];
  readonly snippet?: string;
  readonly files: readonly { readonly path: string; readonly change: 'created' | 'modified' | 'deleted' }[];
  /** Unified diff that `git apply` takes. */
  readonly patch: string;
  /** What the project's formatter or linter may still reject. */
  readonly notes?: readonly string[];
}

export function refused(reasons: readonly Reason[]): ChangeOutcome {
  return { outcome: 'refused', reasons, files: [], patch: '' };
}
