import { note } from '../../core/note.js';
import { CancelledError } from '../../core/errors.js';
import type { ChangeOutcome } from '../../core/outcome.js';
import {
  branchNameFor,
  branchPrefix,
  conflictsWith,
  contains,
  rememberCheckout,
  type OpenBranch,
} from '../../workspace/branches.js';
import { currentBranch, fileAt, git } from '../../workspace/git.js';
import { analyseProject } from '../analyse.js';
import { openContext, type CommandContext } from '../context.js';
import type { Quote, Section } from '../git/description.js';
import { applyChanges, assertCanSave, type Saved } from '../git/save.js';
import { migrationSummary, setUpSubject } from '../git/summaries.js';
import type { ChangeOptions } from '../options.js';
import { branchWords, draftOf, type Draft } from './draft.js';
import type { Job } from './job.js';
import { BEFORE_MERGE_TITLE } from './sections.js';
import { shareDeclaration } from '../../editing/shared-declarations.js';
import { undoPath } from '../../rewrite/engine/undo-records.js';
import { findPendingBranches, findPreparingBranch, type PendingBranch } from '../git/pending.js';

export interface Delivered extends Saved {
  /** The branch that the new one is built on, if that is not where the command started. */
  readonly stackedOn?: string;
  /** The answers that the rewrite rests on. */
  readonly answers?: Draft['answers'];
  readonly protection?: Draft['protection'];
  readonly record?: Draft['record'];
}

/** An unmerged branch that a rewrite has to follow. */
interface Dependency {
  readonly branch: OpenBranch;
  /** The files that conflict; empty if the rewrite needs the branch's table. */
  readonly files: readonly string[];
  /** The files would merge, but might not compile. */
  readonly sharesDeclaration?: boolean;
}

/** The unmerged branch that already holds this rewrite. */
export function branchInFlight(open: readonly PendingBranch[], job: Job): PendingBranch | undefined {
  const [lowest] = open
    .filter(({ rewrites }) => rewrites.some(({ record }) => record === undoPath(job.about)))
    .sort((a, b) => a.rewrites.length - b.rewrites.length);
  if (lowest !== undefined) return lowest;
  // git may ignore the undo records.
  const own = branchNameFor(branchWords(job));
  const mayBeOwn = (name: string): boolean => !name.startsWith(branchPrefix) || name.startsWith(`${own}-`);
  return open.find(({ name, subject }) => name === own || (subject === job.subject && mayBeOwn(name)));
}

/** Writes, previews or commits a draft where HEAD is. */
export async function saveDraft(
  cwd: string,
  options: Parameters<typeof applyChanges>[1],
  draft: Draft,
): Promise<Delivered> {
  if (draft.refusal !== null) return { outcome: draft.refusal, notes: draft.changes.length === 0 ? draft.notes : [] };
  const saved = await applyChanges(cwd, { ...options, attached: draft.attached }, draft.changes, draft.description);
  const next = saved.outcome.outcome === 'written' && draft.next !== undefined ? [note('next', draft.next)] : [];
  return {
    ...saved,
    answers: draft.answers,
    protection: draft.protection,
    record: draft.record,
    notes: [...draft.notes, ...saved.notes, ...next],
  };
}

/** Commits a rewrite on a new branch. If it conflicts with another branch or needs its table, it is redone on top of that one. */
export async function branchOff(
  context: CommandContext,
  options: ChangeOptions,
  job: Job,
  signal: AbortSignal,
): Promise<Delivered> {
  const { cwd } = context;
  const draft = await draftOf(context, options, job);
  const dependencies = await dependenciesOf(cwd, job, draft);
  if (signal.aborted) throw new CancelledError();
  const [first] = dependencies;
  if (first === undefined) return saveDraft(cwd, options, await withBase(cwd, draft));
  await assertCanSave(
    cwd,
    options,
    draft.changes.map(({ file }) => file),
  );
  const goBack = await rememberCheckout(cwd);
  try {
    const stacked = await stackOn(first, { cwd, options, job, signal });
    if (stacked !== null) return stacked;
  } finally {
    if ((await currentBranch(cwd)) === null) await goBack();
  }
  return saveDraft(cwd, options, withConflicts(options, draft, dependencies));
}

interface Stacking {
  readonly cwd: string;
  readonly options: ChangeOptions;
  readonly job: Job;
  readonly signal: AbortSignal;
}

/** Null if the rewrite is not possible on that branch; HEAD is then left detached. */
async function stackOn(dependency: Dependency, stacking: Stacking): Promise<Delivered | null> {
  const { cwd, options, job, signal } = stacking;
  const { name, ref } = dependency.branch;
  await git(cwd, ['switch', '--quiet', '--detach', ref]);
  const context = await openContext(options);
  const redone = job.again({ context, analysis: await analyseProject(context) });
  if (redone === null) return null;
  const draft = await draftOf(context, options, { ...redone, position: job.position });
  const others = await dependenciesOf(cwd, job, draft);
  if (signal.aborted) throw new CancelledError();
  for (const other of others) if (await contains(cwd, other.branch.ref, ref)) return stackOn(other, stacking);
  if (draft.refusal !== null) {
    // A question is better than a branch that conflicts, and any answer is better than "the table is missing".
    const isFinal = dependency.files.length === 0 || draft.refusal.reasons.every(({ code }) => code === 'unanswered');
    const notes = [
      note('saved', `This change has to be made on top of '${name}', so the result above is for that branch.`),
    ];
    return isFinal ? { outcome: draft.refusal, notes, stackedOn: name } : null;
  }
  const why = (quote: Quote): string =>
    dependency.files.length === 0
      ? 'it adds the table'
      : `both change ${dependency.sharesDeclaration === true ? 'the uses of one import or member' : 'parts'} of ${dependency.files.map(quote).join(', ')}`;
  const said = (quote: Quote): string => `Stacked on ${quote(name)}, because ${why(quote)}. Merge that branch first.`;
  const final = withConflicts(options, withMergeNote(draft, said), others);
  return { ...(await saveDraft(cwd, { ...options, stackedOn: name }, final)), stackedOn: name };
}

/** The branches that a draft has to follow. One that contains the others comes first. */
async function dependenciesOf(cwd: string, job: Job, { refusal, changes }: Draft): Promise<readonly Dependency[]> {
  const all = await findPendingBranches(cwd);
  const own = branchInFlight(all, job);
  const open = all.filter((branch) => branch !== own);
  if (refusal !== null) return tableBranches(open, job, refusal).map((branch) => ({ branch, files: [] }));
  const preparing = job.about.stage === 'dual-publish' ? findPreparingBranch(open) : undefined;
  // Even equal edits, which git would merge, must not be in two undo records.
  const shared = preparing === undefined ? [] : await listCommonFiles(cwd, preparing.ref, changes);
  if (preparing !== undefined && shared.length > 0) return [{ branch: preparing, files: shared }];
  const found: Dependency[] = [];
  for (const branch of open) {
    const conflicts = await conflictsWith(cwd, branch.ref, changes);
    const removesCode = [job.about, ...branch.rewrites].some(({ stage }) => stage === 'outbox-only');
    const sharesDeclaration = conflicts.length === 0 && removesCode;
    const files = sharesDeclaration ? await filesWithSharedDeclaration(cwd, branch.ref, changes) : conflicts;
    if (files.length === 0) continue;
    const isOnTop = found[0] !== undefined && (await contains(cwd, branch.ref, found[0].branch.ref));
    found.splice(isOnTop ? 0 : found.length, 0, { branch, files, sharesDeclaration });
  }
  return found;
}

async function listCommonFiles(cwd: string, ref: string, changes: Draft['changes']): Promise<readonly string[]> {
  const listed = await git(cwd, ['diff', '--name-only', '--relative', '-z', `HEAD...${ref}`]).catch(() => '');
  const common = changes.filter(({ file }) => listed.split('\0').includes(file));
  const edited = common.filter(({ before }) => before !== null);
  return (edited.length > 0 ? edited : common).map(({ file }) => file);
}

async function filesWithSharedDeclaration(
  cwd: string,
  ref: string,
  changes: Draft['changes'],
): Promise<readonly string[]> {
  const base = await git(cwd, ['merge-base', 'HEAD', ref]).catch(() => null);
  const files: string[] = [];
  for (const { file, before, after } of changes) {
    if (base === null || before === null || after === null || !/\.[cm]?[jt]sx?$/.test(file)) continue;
    const [original, theirs] = await Promise.all([fileAt(cwd, base, file), fileAt(cwd, ref, file)]);
    if (original === null || theirs === null || theirs === original || theirs === before) continue;
    if (shareDeclaration(file, { before, after }, { before: original, after: theirs })) files.push(file);
  }
  return files;
}

/** The branches that add the table for lack of which the rewrite was refused. */
export function tableBranches(
  open: readonly OpenBranch[],
  job: Job,
  { reasons }: ChangeOutcome,
): readonly OpenBranch[] {
  const migrations = ['outbox', 'inbox']
    .filter((table) => reasons.some(({ code }) => code === `no-${table}`))
    .map((table) => migrationSummary(table, job.service, { change: 'add' }));
  return open.filter((each) =>
    migrations.some(
      ({ subject, branch }) =>
        [subject, setUpSubject(job.service)].includes(each.subject) || each.name === branchNameFor(branch),
    ),
  );
}

/** A pull request that is known to conflict is refused. Only a branch that the user named is still made, with a warning. */
function withConflicts(options: ChangeOptions, draft: Draft, conflicts: readonly Dependency[]): Draft {
  if (conflicts.length === 0 || draft.refusal !== null) return draft;
  const places = (quote: Quote): string =>
    conflicts.map(({ branch, files }) => `${quote(branch.name)} in ${files.map(quote).join(', ')}`).join(' and with ');
  if (typeof options.branch === 'string')
    return withMergeNote(draft, (quote) => `Conflicts with ${places(quote)}, and could not be redone on top of it.`);
  const message = `It conflicts with ${places((text) => `'${text}'`)}, and cannot be redone on top of it. Run the command again after that is merged.`;
  return {
    ...draft,
    refusal: { outcome: 'refused', reasons: [{ code: 'branch-conflict', message }], files: [], patch: '' },
  };
}

/** Says so if the new branch starts from another branch of outboxify. */
export async function withBase(cwd: string, draft: Draft, bases: readonly string[] = []): Promise<Draft> {
  const advice = `so merge ${bases.length > 1 ? 'those' : 'that'} first`;
  if (bases.length > 0) return withMergeNote(draft, (quote) => `Stacked on ${bases.map(quote).join(', ')}, ${advice}.`);
  const start = await currentBranch(cwd);
  if (start?.startsWith(branchPrefix) !== true) return draft;
  return withMergeNote(draft, (quote) => `Built on ${quote(start)}, which was checked out. Merge that branch first.`);
}

/** Every handler of a run starts from the preparing branch, so their commits do not say it. */
export function withPreparingBase(draft: Draft, branch: string): Draft {
  return withMergeNote(draft, (quote) => `Stacked on ${quote(branch)}, so merge that first.`, { isForReview: true });
}

/** Says the same on the terminal, in the pull request and, unless it is only for the review, in the commit. */
function withMergeNote(draft: Draft, say: (quote: Quote) => string, { isForReview = false } = {}): Draft {
  const { description } = draft;
  const addLine = (section: Section, quote: Quote): readonly Section[] => {
    if (section.title !== BEFORE_MERGE_TITLE) return [section];
    if (isForReview) return [{ title: 'Merge order', lines: [say(quote)], isForReview }, section];
    return [{ ...section, lines: [say(quote), ...section.lines] }];
  };
  return {
    ...draft,
    notes: [
      ...draft.notes,
      note(
        'deploy',
        say((text) => `'${text}'`),
      ),
    ],
    description: {
      ...description,
      sections: (quote) => description.sections(quote).flatMap((each) => addLine(each, quote)),
    },
  };
}

/** Planning never waits for anything, and Node delivers a signal only between tasks. */
export async function checkForInterrupt(signal: AbortSignal): Promise<void> {
  await new Promise((resolve) => setImmediate(resolve));
  if (signal.aborted) throw new CancelledError();
}

/** Holds Ctrl-C back while `work` runs, so that it can stop between two steps and leave the repository in order. */
export async function withInterrupt<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const interrupt = new AbortController();
  const stop = (): void => interrupt.abort();
  process.on('SIGINT', stop);
  try {
    return await work(interrupt.signal);
  } catch (error) {
    // The terminal sends Ctrl-C to git too, which then fails.
    throw interrupt.signal.aborted ? new CancelledError() : error;
  } finally {
    process.off('SIGINT', stop);
  }
}
