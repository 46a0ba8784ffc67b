import type { Question as RewriteQuestion, Reason } from '../core/outcome.js';
import type { ProjectFacts } from '../plan/facts.js';
import type { NextStep, Target } from '../plan/next.js';
import type { Figures } from '../report/figures.js';
import type { TextStyle } from '../report/text.js';
import type { Asker } from './question.js';

/** What the wizard works with. It changes no file itself: every change is a command, printed before it runs. */
export interface Session {
  readonly asker: Asker;
  readonly style: TextStyle;
  print(text: string): void;
  /** Reads the project as it is now. Without `plansAll`, only the first rewrites of a large one are planned. */
  read(options?: { readonly plansAll?: boolean }): Promise<ProjectView>;
  /** Runs a command line, without the program's name. Returns whether it succeeded; it prints its own errors. */
  run(args: readonly string[]): Promise<boolean>;
  /** Runs `args` on the files that the command `change` writes, and then takes those back. Returns whether both succeeded. */
  runOnTrial(change: readonly string[], args: readonly string[]): Promise<boolean>;
  /** Runs several commands as one change, and prints a summary of it. Returns the titles of the tasks that are kept. */
  runSetUp(request: SetUpRequest): Promise<readonly string[]>;
  /** Flags that every command gets, such as `--cwd`. */
  readonly flags: readonly string[];
  /** Null outside a git repository. */
  readonly git: Repository | null;
  /** What was done so far, one line each. */
  readonly done: string[];
  /** The rewrites that were offered as ready, and then refused. */
  readonly refused: Rewrite[];
  /** How the person last chose to save a change. */
  lastSaving?: Saving;
  /** The answers of the rewrites that were kept. Those on a branch are not in the work tree. */
  answers?: Readonly<Record<string, string>>;
}

export interface Repository {
  /** Null if HEAD is detached. */
  branch(): Promise<string | null>;
  /** Only those among these files and folders, if any are given. */
  uncommittedFiles(among?: readonly string[]): Promise<readonly string[]>;
  switchTo(branch: string): Promise<void>;
  /** Returns the unmerged branch with a set-up; of a stack of them, the top one. */
  pendingSetUp(): Promise<string | null>;
}

/** What becomes of a command's changes. Each is the name of a flag. */
export type Saving = 'pr' | 'branch' | 'commit' | 'write';

export interface SetUpRequest {
  /** Null if only files of the whole project are missing. */
  readonly service: string | null;
  readonly tasks: readonly { readonly title: string; readonly args: readonly string[] }[];
  readonly saving: Saving;
  /** Words for the name of a new branch. */
  readonly branch: string;
}

export interface ProjectView {
  /** What the scan found, as sentences. */
  readonly summary: string;
  /** What blocks most handlers of a service. */
  readonly obstacles: readonly string[];
  readonly figures: Figures;
  readonly facts: ProjectFacts;
  /** What can be done now, in order. */
  readonly steps: readonly NextStep[];
  /** Handlers and subscribers that have to be changed by hand. */
  readonly refused: readonly Rewrite[];
  /** How many handlers and subscribers are not planned, and so may be missing from `refused`. */
  readonly unplanned: number;
  /** `ask`: the project shows no CI provider, or both. `cannot-run`: a runner could not install outboxify. */
  readonly ci: 'present' | 'cannot-run' | 'github' | 'gitlab' | 'ask';
  /** Why the CI job that is present would fail. */
  readonly ciWarnings: readonly string[];
  /** Branches that hold a rewrite and are not merged yet. */
  readonly inFlight: readonly string[];
  /** Returns the code that shows how a handler can lose its event, or where a subscriber is. */
  describe(step: NextStep['id'], target: Target): string;
  /** Plans and verifies a rewrite. Writes nothing. */
  prepare(
    step: NextStep['id'],
    target: Target,
    answers: Readonly<Record<string, string>>,
    form?: 'explicit',
  ): Promise<Proposal>;
  /** Lists the services to which the rewrite of all handlers that are ready would add hooks. */
  listHookedServices(): readonly FormComparison[];
  /** Returns why the first set-up of a service cannot find its pool, or null. */
  missingPool(service: string): string | null;
  /** Returns the environment variable for a service's connection string if it is not set. */
  missingUrl(service: string): string | null;
}

export interface FormComparison {
  readonly service: string;
  /** Plans each handler that is left, in both forms. */
  readonly countProtected: () => Readonly<Record<'handlers' | 'withHooks' | 'withoutHooks', number>>;
}

export interface Rewrite {
  readonly step: 'dual-publish' | 'outbox-only' | 'inbox';
  readonly target: Target;
}

/** A verified change, or why there is none. */
export interface Proposal {
  /** Unified diff of the files that exist; empty if the rewrite is refused or has questions. */
  readonly patch: string;
  readonly newFiles: readonly string[];
  /** The files and folders that the change edits or depends on. */
  readonly needs: readonly string[];
  /** What changes in behaviour. */
  readonly notes: readonly string[];
  readonly reasons: readonly Reason[];
  readonly questions: readonly RewriteQuestion[];
  /** The answers that it rests on. */
  readonly answers?: Readonly<Record<string, string>> | undefined;
  /** How `prove` names the rewritten handler. Missing if it has no scope. */
  readonly nameToProve?: string | undefined;
  /** Set if the change is the first scope of its service. */
  readonly addsHooks?: FormComparison | undefined;
  /** What an earlier run of `prove` saw. */
  readonly observed?: readonly string[];
  readonly snippet: string | null;
}
