import type { ExitCode } from '../core/exit-code.js';
import { withGitFlags } from './git/flags.js';
import type {
  CheckOptions,
  CiOptions,
  CrashOptions,
  ExplainOptions,
  InboxOptions,
  InitOptions,
  MigrationOptions,
  OpsOptions,
  PlanOptions,
  ProveOptions,
  RelayOptions,
  RewriteOptions,
  ScanOptions,
  StatusOptions,
  UpdateOptions,
  WizardOptions,
} from './options.js';

/** One function per command. */
export interface Commands {
  scan(options: ScanOptions): Promise<ExitCode>;
  explain(options: ExplainOptions): Promise<ExitCode>;
  init(options: InitOptions): Promise<ExitCode>;
  plan(options: PlanOptions): Promise<ExitCode>;
  migration(options: MigrationOptions): Promise<ExitCode>;
  rewrite(options: RewriteOptions): Promise<ExitCode>;
  prove(options: ProveOptions): Promise<ExitCode>;
  crash(options: CrashOptions): Promise<ExitCode>;
  inbox(options: InboxOptions): Promise<ExitCode>;
  relay(options: RelayOptions): Promise<ExitCode>;
  update(options: UpdateOptions): Promise<ExitCode>;
  status(options: StatusOptions): Promise<ExitCode>;
  check(options: CheckOptions): Promise<ExitCode>;
  ci(options: CiOptions): Promise<ExitCode>;
  ops(options: OpsOptions): Promise<ExitCode>;
  wizard(options: WizardOptions): Promise<ExitCode>;
}

/** Each command is loaded when it runs: `scan` must not wait for the database libraries or the prompts. */
export const commands: Commands = {
  scan: async (options) => (await import('./scan/index.js')).runScan(options),
  explain: async (options) => (await import('./explain/index.js')).runExplain(options),
  init: async (options) => (await import('./init/index.js')).runInit(options),
  plan: async (options) =>
    (await import('./plan/index.js')).runPlan(
      withGitFlags(options, options.dryRun === true ? "without '--dry-run'" : null),
    ),
  migration: async (options) => (await import('./migration/index.js')).runMigration(withGitFlags(options)),
  rewrite: async (options) => (await import('./rewrite/index.js')).runRewrite(options),
  prove: async (options) => (await import('./prove/index.js')).runProve(options),
  crash: async (options) => (await import('./crash/index.js')).runCrash(options),
  inbox: async (options) => (await import('./inbox/index.js')).runInbox(options),
  relay: async (options) =>
    (await import('./relay/index.js')).runRelay(
      withGitFlags(options, options.switch === undefined ? null : "without '--switch'"),
    ),
  update: async (options) => (await import('./update/index.js')).runUpdate(withGitFlags(options)),
  status: async (options) =>
    (await import('./status/index.js')).runStatus(
      withGitFlags(options, options.record === true ? null : "with '--record'"),
    ),
  check: async (options) =>
    (await import('./check/index.js')).runCheck(
      withGitFlags(options, options.updateBaseline === true ? null : "with '--update-baseline'"),
    ),
  ci: async (options) => (await import('./ci/index.js')).runCi(withGitFlags(options)),
  ops: async (options) =>
    (await import('./ops/index.js')).runOps(
      withGitFlags(options, options.action === 'cut-over' ? null : "as 'ops cut-over'"),
    ),
  wizard: async (options) => (await import('./wizard/index.js')).runWizard(options),
};
