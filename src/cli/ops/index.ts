import type { TablesConfig } from '../../core/config.js';
import { UsageError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import type { BatchOptions } from '../../ops/batches.js';
import type { Operations } from '../../ops/operations.js';
import { openContext, type CommandContext } from '../context.js';
import { databaseTarget, withOperations } from '../database.js';
import type { OpsAction, OpsOptions } from '../options.js';
import { runCutOver } from './cut-over.js';
import { runFailed } from './failed.js';
import { runLag } from './lag.js';
import { runParity } from './parity.js';
import { runPurge } from './purge.js';
import { runRetry } from './retry.js';
import { runShow } from './show.js';

/** What one action of `ops` works with. */
export interface OpsRun {
  readonly context: CommandContext;
  readonly options: OpsOptions;
  readonly database: Operations;
  readonly tables: TablesConfig;
  /** Name of the service; empty when only an address was given. */
  readonly service: string;
  /** Aborted by Ctrl-C while rows are changed. */
  readonly signal: AbortSignal;
}

const actions: Readonly<Record<OpsAction, (run: OpsRun) => Promise<ExitCode>>> = {
  lag: runLag,
  failed: runFailed,
  show: runShow,
  retry: runRetry,
  purge: runPurge,
  'cut-over': runCutOver,
  parity: runParity,
};

/** `outboxify ops <action>`: day-two work on the tables. Rows change with `--write` only. */
export async function runOps(options: OpsOptions): Promise<ExitCode> {
  assertBatch(options);
  const context = await openContext(options);
  const target = databaseTarget(context, options);
  const { tables, service } = target;
  const isWriting = options.write === true;
  const interrupt = new AbortController();
  const stop = (): void => interrupt.abort();
  // Once: a second Ctrl-C ends the process at once, and the batch that runs is rolled back.
  if (isWriting) process.once('SIGINT', stop);
  try {
    const run = (database: Operations): Promise<ExitCode> =>
      actions[options.action]({
        context,
        options,
        database,
        tables,
        service: service?.name ?? '',
        signal: interrupt.signal,
      });
    const code = await withOperations(context, target, run, { isWriting });
    return interrupt.signal.aborted ? exitCode.cancelled : code;
  } finally {
    process.off('SIGINT', stop);
  }
}

/** Rows in one transaction: short enough not to hold locks for long. Every id is a binding, and databases have a limit for these. */
const batchSize = { usual: 1000, most: 10_000 } as const;

function assertBatch({ batch }: OpsOptions): void {
  if (batch === undefined || batch <= batchSize.most) return;
  throw new UsageError(`A batch can't have ${batch} rows: ${batchSize.most} at most.`, {
    code: 'batch-too-large',
    hint: `Give '--batch' up to ${batchSize.most}; without it, ${batchSize.usual}.`,
  });
}

/** How an action changes rows, and tells of it. */
export function batchOptions({ context, options, signal }: OpsRun, done: string): BatchOptions {
  return {
    batch: options.batch ?? batchSize.usual,
    signal,
    onBatch: (rows) => context.out.progress(`${rows} ${done}`),
  };
}

/** What became of an action that changes rows. */
export function outcomeOf({ options, signal }: OpsRun): 'dry-run' | 'done' | 'interrupted' {
  if (options.write !== true) return 'dry-run';
  return signal.aborted ? 'interrupted' : 'done';
}

/** Said behind the result of a run that was stopped, or that has changed nothing yet. */
export function noteOutcome(run: OpsRun, verb: string): void {
  const notes = {
    'dry-run': `Run it again with '--write' to ${verb} them.`,
    done: null,
    interrupted: 'Stopped between two batches; run it again to go on.',
  };
  const note = notes[outcomeOf(run)];
  if (note !== null) run.context.out.note(note);
}
