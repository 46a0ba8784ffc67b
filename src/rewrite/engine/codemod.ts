/** The interface of a codemod: what it is given, and what it returns. */
import type { Advice } from '../../core/advice.js';
import type { Analysis } from '../../analysis/analysis.js';
import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import type { Finding, Subscriber } from '../../core/finding.js';
import type { GuessId } from '../../core/guess.js';
import type { CodemodResult, Reason } from '../../core/outcome.js';
import type { Span } from '../../core/place.js';
import type { Workspace } from '../../workspace/workspace.js';

/** `explicit` calls `store` in the handler. `captured` reads the message at run time, in a `withOutbox` scope. */
export type RewriteForm = 'explicit' | 'captured';

/** What a rewrite may need first: a table with its code, or newer code. */
export type Prerequisite = 'outbox' | 'inbox' | 'update';

/** What a codemod may look at. It reads nothing else. */
export interface CodemodContext {
  readonly workspace: Workspace;
  readonly analysis: Analysis;
  /** Analyses the project as some edits would leave it. */
  readonly analyse: (workspace: Workspace) => Analysis;
  /** Returns a file as the last commit has it. Missing where a result must not depend on git. */
  readonly readCommitted?: ((file: string) => string | null) | undefined;
  /** The service that the handler or subscriber belongs to. */
  readonly service: ServiceConfig;
  /** All services of the project. */
  readonly services: readonly ServiceConfig[];
  /** Name of the event, when the user gives one. */
  readonly event: string | null;
  /** What is not met yet of the gate before outbox-only. */
  readonly gate: readonly Reason[];
  /** Why the user overrides a gate; null: they do not. */
  readonly force: string | null;
  /** Null: the explicit form where it applies, else the captured one. */
  readonly form: RewriteForm | null;
  /** Why a subscriber needs no inbox, if the user says so. */
  readonly idempotent: string | null;
  /** True for an inbox in the work's transaction, and false for a claim. If it is missing, the work decides. */
  readonly transaction?: boolean | undefined;
  /** Whether a Symfony handler's messages leave as integration events. */
  readonly integrationEvent?: boolean;
  /** What recovery is left with after its edits have failed the verification. By default it gets the service's own client. */
  readonly recovery?: 'no-client' | 'none';
  /** True if the plan must do without the join that a scope would add to a service with `registerDatabase`. */
  readonly avoidsHooks?: boolean;
  readonly disabledGuesses?: readonly GuessId[];
  /** The calls of the project's publishers that are stored in place of their messages. */
  readonly storedCalls?: readonly Span[];
  /** The callbacks that publish after a commit, and whose messages are stored when they are registered. */
  readonly storedAhead?: readonly Span[];
  /** Messenger's transports on which the handler stores messages already, so that their consumers know the stamp. */
  readonly stampedTransports?: readonly string[];
  readonly tables: TablesConfig;
  /** Returns the sentence that says which command provides a prerequisite. */
  readonly advise: (prerequisite: Prerequisite, cause: string) => Advice;
  /** Answers to questions, by their ids. */
  readonly answers: Readonly<Record<string, string>>;
  /** The aggregate of the stored event. */
  readonly aggregate: {
    /** What the user says; null: told from the code. */
    readonly type: string | null;
    readonly id: string | null;
  };
}

/** All findings of one handler: they are rewritten together or not at all. */
export type HandlerFindings = readonly [Finding, ...Finding[]];

/** A codemod for handlers. Pure: the same input gives the same result. */
export interface HandlerCodemod {
  readonly id: string;
  readonly title: string;
  plan(findings: HandlerFindings, context: CodemodContext): CodemodResult;
}

/** A codemod for subscribers. Pure: the same input gives the same result. */
export interface SubscriberCodemod {
  readonly id: string;
  readonly title: string;
  plan(subscriber: Subscriber, context: CodemodContext): CodemodResult;
}

export type RewriteStage = 'dual-publish' | 'outbox-only';

/** What a plan answers: the codemod that was chosen, and its result. */
export interface Planned {
  readonly codemod: string | null;
  readonly result: CodemodResult;
}
