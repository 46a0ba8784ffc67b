import { note, type Note } from '../../core/note.js';
import { weakestOf } from '../../core/protection.js';
import { keepingAnalyses } from '../../analysis/recent.js';
import { UsageError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import type { Analysis } from '../../analysis/analysis.js';
import { takeStyleWarnings } from '../../workspace/style-warnings.js';
import { recordSupportFiles } from '../../generate/update/support-files.js';
import { recordUndo } from '../../rewrite/engine/undo-records.js';
import { chainAll } from '../../workspace/changes.js';
import { diskSink, dryRunSink } from '../../workspace/sink.js';
import { withExemptions } from '../exemptions.js';
import { isPushed, rememberCheckout } from '../../workspace/branches.js';
import { resolveServices } from '../../workspace/services.js';
import type { CommandContext } from '../context.js';
import { wantsCommit } from '../git/flags.js';
import { thenGoBack } from '../git/rejected-commit.js';
import { assertCanSave } from '../git/save.js';
import type { ChangeOptions } from '../options.js';
import { serviceNamed } from '../service.js';
import { printRows, toRow, type Row } from './all-table.js';
import { describeUnusedByAll, keepAnswers } from './answers.js';
import { listNotes, refusalOf } from './draft.js';
import { printFiles } from './files.js';
import type { Job } from './job.js';
import { prepareSeries, type JobResult } from './series.js';
import { branchInFlight, branchOff, checkForInterrupt, tableBranches, withInterrupt } from './stack.js';
import { findPendingBranches, type PendingBranch } from '../git/pending.js';

/** Throws unless the command names one handler or subscriber, or has `--all` and only flags that fit it. */
export function assertSelection(options: ChangeOptions, name: string | undefined, flagsForOne: object): void {
  const conflict = (message: string, hint: string): UsageError =>
    new UsageError(message, { code: 'conflicting-flags', hint });
  if (options.all !== true) {
    if (options.max === undefined && options.service === undefined) return;
    throw conflict("'--max' and '--service' work only with '--all'.", "Add '--all', or leave them out.");
  }
  if (name !== undefined) throw conflict(`'--all' cannot be combined with the name '${name}'.`, 'Give one of the two.');
  if (typeof options.branch === 'string' && options.undo !== true)
    throw conflict("'--all' makes several branches and names them itself.", "Use '--branch' without a name.");
  if (options.undo === true && options.max !== undefined)
    throw conflict("'--max' cannot be combined with '--undo'.", 'Leave it out, or undo one name at a time.');
  const [flag] = Object.entries(flagsForOne).find(([, value]) => value !== undefined) ?? [];
  if (flag !== undefined)
    throw conflict(`'--${flag}' cannot be combined with '--all'.`, 'Run the command for one name at a time.');
}

/** `--all`: one branch for each job, in their order, or all changes at once, written or as a preview. Ends on the branch where it started. */
export async function runAll(
  context: CommandContext,
  options: ChangeOptions,
  findJobs: (service: string | null) => Promise<{ readonly analysis: Analysis; readonly jobs: readonly Job[] }>,
): Promise<ExitCode> {
  const { cwd, workspace, config } = context;
  const service =
    options.service === undefined ? null : serviceNamed(workspace, resolveServices(workspace, config), options.service);
  await assertCanSave(cwd, options, []);
  const found = await findJobs(service?.name ?? null);
  const jobs = found.jobs
    .filter((job) => service === null || job.service === service.name)
    .map((job, at, all) => ({ ...job, position: `${at + 1} of ${all.length}` }));
  const open = await findPendingBranches(cwd);
  const rows = new Map<Job, Row>();
  const print = (): void => {
    const listed = jobs.flatMap((job) => {
      const row = rows.get(job);
      return row === undefined || job.label === job.name ? (row ?? []) : { ...row, label: job.label };
    });
    printRows(context.out, options, { rows: listed, left: jobs.length - rows.size });
  };
  const run = wantsCommit(options) ? makeBranches : changeTogether;
  try {
    await keepingAnalyses(() =>
      withInterrupt((signal) => run({ context, analysis: found.analysis, options, jobs, open, rows, signal })),
    );
  } catch (error) {
    // In JSON the error is the one document.
    if (options.format !== 'json' && rows.size > 0) print();
    throw error;
  }
  print();
  for (const line of describeUnusedByAll(options)) context.out.note(line);
  return rows.size > 0 && countRows(rows, 'asks', 'refused') === rows.size ? exitCode.findings : exitCode.ok;
}

interface Run {
  readonly context: CommandContext;
  readonly analysis: Analysis;
  readonly options: ChangeOptions;
  readonly jobs: readonly Job[];
  readonly open: readonly PendingBranch[];
  /** Filled as the run goes on, so that an error leaves a record of what was done. */
  readonly rows: Map<Job, Row>;
  readonly signal: AbortSignal;
}

function countRows(rows: Run['rows'], ...statuses: readonly Row['status'][]): number {
  return [...rows.values()].filter(({ status }) => statuses.includes(status)).length;
}

async function findRowInFlight({ context, open }: Run, job: Job): Promise<Row | null> {
  const inFlight = branchInFlight(open, job);
  if (inFlight === undefined) return null;
  const notes = (await isPushed(context.cwd, inFlight.name)) ? {} : { notes: [note('saved', 'not pushed')] };
  return { name: job.name, status: 'in-flight', branch: inFlight.name, ...notes };
}

/** Each branch can be deployed without the others, so each is verified alone. */
async function makeBranches(run: Run): Promise<void> {
  const { context, options, jobs, rows, signal } = run;
  // The analysis holds for every job because each starts from the same files.
  const goBack = await rememberCheckout(context.cwd);
  const branch = async (job: Job): Promise<Row> =>
    toRow(job.name, await thenGoBack(() => branchOff(context, { ...options, branch: true }, job, signal), goBack));
  for (const job of jobs) {
    if (countRows(rows, 'made', 'stacked') === options.max) return;
    rows.set(job, (await findRowInFlight(run, job)) ?? (await branch(job)));
    await checkForInterrupt(signal);
  }
}

async function changeTogether(run: Run): Promise<void> {
  const { context, analysis, options, rows, signal } = run;
  for (const job of run.jobs) {
    const row = await findRowInFlight(run, job);
    if (row !== null) rows.set(job, row);
  }
  const jobs = run.jobs.filter((job) => !rows.has(job));
  const results = await prepareSeries({ start: { context, analysis }, jobs, max: options.max ?? Infinity, signal });
  const warnings = takeStyleWarnings();
  const made = results.filter(({ prepared }) => prepared.reasons.length === 0);
  const edits = chainAll(made.map(({ prepared }) => prepared.changes));
  const answers = Object.fromEntries(made.flatMap(({ prepared }) => Object.entries(prepared.answers ?? {})));
  const changes = await withExemptions(context, [
    ...edits,
    ...keepAnswers(context, answers, { isOnBranch: false }),
    ...recordSupportFiles(context, edits),
    ...made.map(({ about, prepared }) => recordUndo(context.workspace, about, prepared.changes)),
  ]);
  await checkForInterrupt(signal);
  const outcome = (options.write === true ? diskSink : dryRunSink)(context.cwd).apply(changes);
  if (outcome.outcome === 'written' && options.format !== 'json') printFiles(context, outcome);
  for (const result of results)
    rows.set(result.job, { ...describeResult(run, result, warnings), ...compareWithFirstPlan(result) });
}

function compareWithFirstPlan({ prepared, firstPlan: { reasons, protection } }: JobResult): Pick<Row, 'alone'> {
  // The first plan was not verified, so it might have failed too.
  if (reasons.length > 0 || prepared.failedVerification === true) return {};
  const isWorse = prepared.reasons.length > 0 || weakestOf([prepared.protection, protection]) !== protection;
  return isWorse ? { alone: { status: 'ready', protection } } : {};
}

function describeResult(
  { options, open }: Run,
  { job, prepared, firstPlan }: JobResult,
  warnings: readonly Note[],
): Row {
  const { name } = job;
  const { protection } = prepared;
  if (prepared.reasons.length === 0) {
    const { followUps } = options.write !== true && firstPlan.protection === protection ? firstPlan : prepared;
    const notes = [...listNotes(job, { ...prepared, followUps }), ...warnings];
    return { name, status: options.write === true ? 'made' : 'ready', notes, protection, record: prepared.record };
  }
  const outcome = refusalOf(prepared);
  const [table] = options.write === true ? [] : tableBranches(open, job, outcome);
  if (table !== undefined) return { name, status: 'ready', stackedOn: table.name };
  return toRow(name, { outcome, notes: listNotes(job, prepared) });
}
