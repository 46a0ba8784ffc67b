import { note, type Note } from '../../core/note.js';
import { keepingAnalyses } from '../../analysis/recent.js';
import { UsageError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import type { Analysis } from '../../analysis/analysis.js';
import type { LeftOut } from '../../plan/left-out.js';
import { takeStyleWarnings } from '../../workspace/style-warnings.js';
import { recordSupportFiles } from '../../set-up/update/support-files.js';
import { recordUndo } from '../../rewrite/engine/undo-records.js';
import { recordSharedEdits } from '../../rewrite/undo-shared.js';
import { chainAll } from '../../workspace/changes.js';
import { diskSink, dryRunSink } from '../../workspace/sink.js';
import { withExemptions } from '../exemptions.js';
import { isPushed } from '../../workspace/branches.js';
import { shellWord } from '../../core/invocation.js';
import { currentBranch } from '../../workspace/git.js';
import { resolveServices } from '../../workspace/services.js';
import type { CommandContext } from '../context.js';
import { wantsCommit } from '../git/flags.js';
import { assertCanSave } from '../git/save.js';
import type { ChangeOptions } from '../options.js';
import { serviceNamed } from '../service.js';
import { printRows, toRow, type Row } from './all-table.js';
import { describeUnusedByAll, keepAnswers } from './answers.js';
import { listNotes, refusalOf } from './draft.js';
import { printFiles } from './files.js';
import type { Job } from './job.js';
import { makeBranches, makeOneBranch } from './branches.js';
import { prepareShared, withoutPreparation } from './preparation.js';
import { compareWithFirstPlan, countRows, listWaiting, type Run } from './run.js';
import { planJobs, prepareSeries, type JobResult } from './series.js';
import { branchInFlight, checkForInterrupt, tableBranches, withInterrupt } from './stack.js';
import { findPendingBranches } from '../git/pending.js';

/** Throws unless the command names one handler or subscriber, or has `--all` and only flags that fit it. */
export function assertSelection(options: ChangeOptions, name: string | undefined, flagsForOne: object): void {
  const conflict = (message: string, hint: string): UsageError =>
    new UsageError(message, { code: 'conflicting-flags', hint });
  if (options.all !== true) {
    if (options.max === undefined && options.service === undefined) return;
    throw conflict("'--max' and '--service' work only with '--all'.", "Add '--all', or leave them out.");
  }
  if (name !== undefined) throw conflict(`'--all' cannot be combined with the name '${name}'.`, 'Give one of the two.');
  if (options.undo === true && options.max !== undefined)
    throw conflict("'--max' cannot be combined with '--undo'.", 'Leave it out, or undo one name at a time.');
  const [flag] = Object.entries(flagsForOne).find(([, value]) => value !== undefined) ?? [];
  if (flag !== undefined)
    throw conflict(`'--${flag}' cannot be combined with '--all'.`, 'Run the command for one name at a time.');
}

/** `--all`: a commit for each job, or all changes at once, written or as a preview. */
export async function runAll(
  context: CommandContext,
  options: ChangeOptions & { readonly integrationEvent?: boolean },
  findJobs: (
    service: string | null,
  ) => Promise<{ readonly analysis: Analysis; readonly jobs: readonly Job[]; readonly leftOut?: readonly LeftOut[] }>,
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
    printRows(context.out, options, { rows: listed, left: jobs.length - rows.size, leftOut: found.leftOut ?? [] });
  };
  for (const job of jobs) {
    const row = await findRowInFlight({ context, open }, job);
    if (row !== null) rows.set(job, row);
  }
  const commit = typeof options.branch === 'string' ? makeOneBranch : makeBranches;
  const run = wantsCommit(options) ? commit : changeTogether;
  const mayShare = options.integrationEvent !== true;
  try {
    await keepingAnalyses(() =>
      withInterrupt((signal) =>
        run({ context, analysis: found.analysis, options, jobs, open, mayShare, rows, signal }),
      ),
    );
  } catch (error) {
    // In JSON the error is the one document.
    if (options.format !== 'json' && rows.size > 0) print();
    throw error;
  }
  print();
  if (run === makeBranches && options.pr !== true && options.format !== 'json')
    for (const line of adviseMerging([...rows.values()], await currentBranch(cwd))) context.out.note(line);
  for (const line of describeUnusedByAll(options)) context.out.note(line);
  return rows.size > 0 && countRows(rows, 'asks', 'refused') === rows.size ? exitCode.findings : exitCode.ok;
}

/** A stacked branch brings those below it, so any order works. */
function adviseMerging(rows: readonly Row[], current: string | null): readonly string[] {
  const branches = rows.flatMap(({ status, branch }) => (status === 'in-flight' ? [] : (branch ?? [])));
  if (branches.length === 0) return [];
  return [
    `\nThe commits are on new branches, and '${current ?? 'HEAD'}' is unchanged. To merge them into it:`,
    ...branches.map((branch) => `  git merge --no-edit ${shellWord(branch)}`),
    "With '--branch <name>', all commits go to one branch instead.",
  ];
}

async function findRowInFlight({ context, open }: Pick<Run, 'context' | 'open'>, job: Job): Promise<Row | null> {
  const inFlight = branchInFlight(open, job);
  if (inFlight === undefined) return null;
  const notes = (await isPushed(context.cwd, inFlight.name)) ? {} : { notes: [note('saved', 'not pushed')] };
  return { name: job.name, status: 'in-flight', branch: inFlight.name, ...notes };
}

async function changeTogether(run: Run): Promise<void> {
  const { context, options, rows, signal } = run;
  const first = await planJobs(run, listWaiting(run), signal, { isStart: true });
  const shares = run.mayShare && options.write === true && options.max === undefined;
  const preparation = shares
    ? await prepareShared(first, { signal, isOnlyForOffers: true })
    : withoutPreparation(first);
  const results = await prepareSeries({ ...preparation, max: options.max ?? Infinity, signal });
  const warnings = takeStyleWarnings();
  const made = results.filter(({ prepared }) => prepared.reasons.length === 0);
  const shared = made.length > 0 ? preparation : withoutPreparation(first);
  const steps = [shared, ...made.map(({ prepared }) => prepared)];
  const edits = chainAll(steps.map((step) => step.changes));
  const answers = Object.fromEntries(steps.flatMap((step) => Object.entries(step.answers ?? {})));
  const changes = await withExemptions(context, [
    ...edits,
    ...keepAnswers(context, answers, { isOnBranch: false }),
    ...recordSupportFiles(context, edits),
    ...recordSharedEdits(context.workspace, shared.changes),
    ...made.map(({ about, prepared }) => recordUndo(context.workspace, about, prepared.changes)),
  ]);
  await checkForInterrupt(signal);
  const outcome = (options.write === true ? diskSink : dryRunSink)(context.cwd).apply(changes);
  if (outcome.outcome === 'written' && options.format !== 'json') printFiles(context, outcome);
  for (const result of results) {
    const row = describeResult(run, result, [...(shared.notes.get(result.job) ?? []), ...warnings]);
    rows.set(result.job, { ...row, ...compareWithFirstPlan(first, result) });
  }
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
