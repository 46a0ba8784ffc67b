/** Makes and verifies the change that comes before the handlers of `--all`, and has the edits that they share. */
import { analyseState } from '../../analysis/recent.js';
import { toSentence, type Note } from '../../core/note.js';
import { lintChanges } from '../../editing/format.js';
import { findSharedEdits } from '../../rewrite/batch/shared-edits.js';
import { checkSeriesTypes } from '../../rewrite/batch/verify-batch.js';
import { isPhp } from '../../rewrite/engine/languages.js';
import { compareOthers } from '../../rewrite/engine/scan-comparison.js';
import type { UnverifiedRewrite } from '../../rewrite/engine/verification.js';
import type { Prepared } from '../../rewrite/execute.js';
import { dualPublishScope } from '../../rewrite/typescript/dual-publish-scope.js';
import { checkScriptTexts } from '../../rewrite/typescript/verify.js';
import { chain, withChanges } from '../../workspace/changes.js';
import type { Change } from '../../workspace/sink.js';
import { takeStyleWarnings } from '../../workspace/style-warnings.js';
import { readingOnce } from '../../workspace/workspace.js';
import type { Analysed, Job } from './job.js';
import { planJobs, toInput, type JobResult, type Planning } from './series.js';

/** The jobs as they are planned on top of `changes`, which may be none. */
export interface Preparation extends Planning {
  readonly changes: readonly Change[];
  /** The answers that the changes rest on. */
  readonly answers: Readonly<Record<string, string>>;
  /** What each job had to say about edits that are now among these. */
  readonly notes: ReadonlyMap<Job, readonly Note[]>;
}

interface Wishes {
  readonly signal: AbortSignal;
  readonly inFlight?: readonly Job[];
  /** Without commits, a preparation is worth its scan only if it makes the result smaller. */
  readonly isOnlyForOffers?: boolean;
}

/** Each takes a scan. What still conflicts after these stays with its handler. */
const MAX_ROUNDS = 3;

export function withoutPreparation(planning: Planning): Preparation {
  return { ...planning, changes: [], answers: {}, notes: new Map() };
}

/** Whether a plan gives a handler its first scope or event. The edits of any other kind of rewrite belong together. */
export function addsScope({ about, prepared: { reasons, codemod, record } }: JobResult): boolean {
  if (about.stage !== 'dual-publish' || reasons.length > 0) return false;
  return isPhp(about.file) || codemod === dualPublishScope.id || record?.form === 'outbox-event';
}

export async function prepareShared(first: Planning, wishes: Wishes): Promise<Preparation> {
  const { signal, inFlight = [], isOnlyForOffers = false } = wishes;
  const warnings: Note[] = [];
  let planning = first;
  let changes: readonly Change[] = [];
  for (let round = 0; round < MAX_ROUNDS; round += 1) {
    const { state, plans } = planning;
    const rewrites = listRewrites(planning);
    const [one, another] = rewrites;
    if (one === undefined || another === undefined) break;
    const shared = await findSharedEdits(
      toInput(state),
      rewrites,
      listRewrites(await planJobs(state, inFlight, signal)),
    );
    if (shared.changes.length === 0 || (isOnlyForOffers && !shared.savesOffers)) break;
    const linted = await lintChanges(state.context.workspace, shared.changes);
    warnings.push(...takeStyleWarnings());
    const next = verify(state, linted, one);
    if (next === null) break;
    changes = chain(changes, linted);
    const jobs = plans.map(({ job }) => job);
    planning = await planJobs(next, jobs, signal);
    if (shared.isComplete) break;
  }
  if (changes.length === 0) return withoutPreparation(first);
  const pairs = first.plans.flatMap((old, at) => (addsScope(old) ? { old, now: planning.plans[at] ?? old } : []));
  const answers = pairs.flatMap(({ old, now }) =>
    Object.entries(old.prepared.answers ?? {}).filter(([id]) => now.prepared.answers?.[id] === undefined),
  );
  const notes = new Map(
    pairs.map(({ old, now }) => [old.job, [...listMovedNotes(old.prepared, now.prepared), ...warnings]]),
  );
  return { ...planning, changes, answers: Object.fromEntries(answers), notes };
}

function listRewrites({ plans }: Planning): readonly UnverifiedRewrite[] {
  return plans.filter(addsScope).flatMap(({ prepared }) => prepared.unverified ?? []);
}

/** Returns the project with the changes, unless they break it or change what a scan finds. */
function verify(state: Analysed, changes: readonly Change[], { promised }: UnverifiedRewrite): Analysed | null {
  const input = toInput(state);
  const workspace = readingOnce(withChanges(input.workspace, changes));
  const context = { ...state.context, workspace };
  const scripts = changes.filter(({ file }) => !isPhp(file));
  // PHP shares only new classes, which no code calls yet.
  if (scripts.length === 0) return { context, analysis: { ...state.analysis } };
  if (checkScriptTexts(scripts, promised).problems.length > 0) return null;
  if (checkSeriesTypes(input, [scripts]).failing.size > 0) return null;
  const analysis = analyseState('proposed', workspace, input.config, input.onProgress);
  return compareOthers({ before: state.analysis, after: analysis }, [], 'stay') === null ? { context, analysis } : null;
}

function listMovedNotes(old: Prepared, now: Prepared): readonly Note[] {
  if (now.protection !== old.protection) return [];
  // A note may quote code and its line, and the shared edits change both.
  const toKey = (each: Note): string => toSentence(each).replace(/'.*?' \(\S+:\d+\)|:\d+/g, '');
  const kept = new Set(now.followUps.map(toKey));
  return old.followUps.filter((each) => !kept.has(toKey(each)));
}
