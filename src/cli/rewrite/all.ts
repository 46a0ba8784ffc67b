import { note } from '../../core/note.js';
import { keepingAnalyses } from '../../analysis/recent.js';
import { CancelledError, UsageError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import { JointVerification } from '../../rewrite/joint-verification.js';
import { isPushed, rememberCheckout } from '../../workspace/branches.js';
import { resolveServices } from '../../workspace/services.js';
import type { CommandContext } from '../context.js';
import { wantsCommit } from '../git/flags.js';
import { thenGoBack } from '../git/rejected-commit.js';
import { assertCanSave } from '../git/save.js';
import type { ChangeOptions } from '../options.js';
import { serviceNamed } from '../service.js';
import { printRows, toRow, type Row } from './all-table.js';
import { describeUnusedByAll } from './answers.js';
import { draftOf } from './draft.js';
import type { Job } from './job.js';
import { branchInFlight, branchOff, saveDraft, tableBranches, withInterrupt } from './stack.js';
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
  if (typeof options.branch === 'string')
    throw conflict("'--all' makes several branches and names them itself.", "Use '--branch' without a name.");
  if (options.write === true && !wantsCommit(options))
    throw conflict("'--all' makes one branch for each change.", "Use '--branch' or '--pr' instead of '--write'.");
  const [flag] = Object.entries({ undo: options.undo, ...flagsForOne }).find(([, value]) => value !== undefined) ?? [];
  if (flag !== undefined)
    throw conflict(`'--${flag}' cannot be combined with '--all'.`, 'Run the command for one name at a time.');
}

/** `--all`: one branch for each job, in their order, or a preview. Ends on the branch where it started. */
export async function runAll(
  context: CommandContext,
  options: ChangeOptions,
  findJobs: (service: string | null) => Promise<readonly Job[]>,
): Promise<ExitCode> {
  const { cwd, workspace, config } = context;
  const service =
    options.service === undefined ? null : serviceNamed(workspace, resolveServices(workspace, config), options.service);
  await assertCanSave(cwd, options, []);
  const jobs = (await findJobs(service?.name ?? null)).filter(
    (job) => service === null || job.service === service.name,
  );
  const open = await findPendingBranches(cwd);
  const rows: Row[] = [];
  const count = (...statuses: readonly Row['status'][]): number =>
    rows.filter(({ status }) => statuses.includes(status)).length;
  const print = (): void => printRows(context.out, options, { rows, left: jobs.length - rows.length });
  const startJob = async (signal: AbortSignal, job: Job, at: number): Promise<Row> => {
    const row = await rowOf({ context, options, open, signal }, { ...job, position: `${at + 1} of ${jobs.length}` });
    return job.label === job.name ? row : { ...row, label: job.label };
  };
  const runInTurn = async (signal: AbortSignal): Promise<void> => {
    for (const [at, job] of jobs.entries()) {
      if (count('made', 'stacked', 'ready') === options.max) break;
      rows.push(await startJob(signal, job, at));
      await checkForInterrupt(signal);
    }
  };
  const previewTogether = async (signal: AbortSignal): Promise<void> => {
    const joint = new JointVerification();
    const started: Promise<Row>[] = [];
    for (const [at, job] of jobs.entries()) {
      const isPlanned = joint.nextRequest();
      const row = startJob(signal, { ...job, verifyJointly: joint.request }, at);
      started.push(row);
      await Promise.race([row, isPlanned]);
      await checkForInterrupt(signal);
    }
    const [finished] = await Promise.all([Promise.all(started), joint.run()]);
    await checkForInterrupt(signal);
    rows.push(...finished);
  };
  try {
    // Only a job that is redone on another branch needs a further analysis.
    if (wantsCommit(options)) await keepingAnalyses(() => withInterrupt(runInTurn));
    else await withInterrupt(options.max === undefined ? previewTogether : runInTurn);
  } catch (error) {
    // In JSON the error is the one document.
    if (options.format !== 'json' && rows.length > 0) print();
    throw error;
  }
  print();
  for (const line of describeUnusedByAll(options)) context.out.note(line);
  return rows.length > 0 && count('asks', 'refused') === rows.length ? exitCode.findings : exitCode.ok;
}

/** A preview never waits for anything, and Node delivers a signal only between tasks. */
async function checkForInterrupt(signal: AbortSignal): Promise<void> {
  await new Promise((resolve) => setImmediate(resolve));
  if (signal.aborted) throw new CancelledError();
}

interface Run {
  readonly context: CommandContext;
  readonly options: ChangeOptions;
  readonly open: readonly PendingBranch[];
  readonly signal: AbortSignal;
}

async function rowOf({ context, options, open, signal }: Run, job: Job): Promise<Row> {
  const inFlight = branchInFlight(open, job);
  if (inFlight !== undefined) {
    const notes = (await isPushed(context.cwd, inFlight.name)) ? {} : { notes: [note('saved', 'not pushed')] };
    return { name: job.name, status: 'in-flight', branch: inFlight.name, ...notes };
  }
  if (!wantsCommit(options)) {
    const draft = await draftOf(context, options, job);
    const [table] = draft.refusal === null ? [] : tableBranches(open, job, draft.refusal);
    if (table !== undefined) return { name: job.name, status: 'ready', stackedOn: table.name };
    return toRow(job.name, await saveDraft(context.cwd, options, draft));
  }
  // The analysis holds for every job because each starts from the same files.
  const goBack = await rememberCheckout(context.cwd);
  return toRow(job.name, await thenGoBack(() => branchOff(context, { ...options, branch: true }, job, signal), goBack));
}
