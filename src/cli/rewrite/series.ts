/**
 * Prepares the jobs of `--all` as one series of changes, in memory.
 *
 * All are planned from one analysis. Those that are independent form a batch, which one scan verifies, and the rest
 * are planned again from that scan. The linter and the type check run once, at the end. A job that may have caused a
 * failure is verified alone, as a command for its name would do it.
 */
import { analyseState } from '../../analysis/recent.js';
import { takeBatch } from '../../rewrite/batch/batch.js';
import { checkSeriesTypes, lintSeries, verifyBatch } from '../../rewrite/batch/verify-batch.js';
import type { RewriteInput } from '../../rewrite/engine/context.js';
import { compareOthers } from '../../rewrite/engine/scan-comparison.js';
import type { UndoSubject } from '../../rewrite/engine/undo-records.js';
import type { UnverifiedRewrite } from '../../rewrite/engine/verification.js';
import type { Prepared } from '../../rewrite/execute.js';
import { chainAll, withChanges } from '../../workspace/changes.js';
import { warnOfStyleTool } from '../../workspace/style-warnings.js';
import { progressPrinter } from '../progress-line.js';
import { prepareJob } from './draft.js';
import { refusedBy } from './gate.js';
import type { Analysed, Job } from './job.js';
import { checkForInterrupt } from './stack.js';

export interface JobResult {
  readonly job: Job;
  /** The job in the state that it was planned for; null if the scan does not find it there. */
  readonly current: Job | null;
  readonly about: UndoSubject;
  /** Its changes are on top of those of the results before it. */
  readonly prepared: Prepared;
  /** Its plan for the start of the series, whose line numbers a preview has to name. */
  readonly firstPlan: Prepared;
  /** How many changes of the series its plan has seen. */
  readonly plannedAfter: number;
}

/** Jobs that are each planned alone for one state of the project, and not verified. */
export interface Planning {
  readonly state: Analysed;
  readonly plans: readonly JobResult[];
}

interface Request extends Planning {
  /** The most changes to make. */
  readonly max: number;
  readonly signal: AbortSignal;
}

/** `isStart`: the jobs were made for this state. */
export async function planJobs(
  state: Analysed,
  jobs: readonly Job[],
  signal: AbortSignal,
  { isStart = false } = {},
): Promise<Planning> {
  const plans: JobResult[] = [];
  for (const job of jobs) {
    await checkForInterrupt(signal);
    plans.push(await planJob(state, job, isStart ? job : job.again(state), true));
  }
  return { state, plans };
}

async function planJob(
  { context }: Analysed,
  job: Job,
  current: Job | null,
  defersVerification: boolean,
): Promise<JobResult> {
  const prepared =
    current === null
      ? refusedBy([NOT_FOUND])
      : await prepareJob(context, { ...current, position: job.position }, defersVerification);
  return { job, current, about: (current ?? job).about, prepared, firstPlan: prepared, plannedAfter: 0 };
}

/** Returns the results in the order of their changes. `alone` are the jobs to keep out of any batch. */
export async function prepareSeries(request: Request, alone: readonly Job[] = []): Promise<readonly JobResult[]> {
  const series = new Series(request, new Set(alone));
  await series.run();
  const { results } = series;
  if (results.every(({ prepared }) => prepared.unverified === undefined)) return results;
  const input = toInput(request.state);
  const { workspace, config, onProgress } = input;
  const plain = results.map(({ prepared }) => prepared.changes);
  request.state.context.out.progress('Linting the changes…');
  let changes = await lintSeries(workspace, plain);
  let types = checkSeriesTypes(input, changes);
  if (changes !== plain) {
    // A fix of ESLint can break what compiled, and must not cost a rewrite.
    const after = analyseState('proposed', withChanges(workspace, chainAll(changes)), config, onProgress);
    if (types.failing.size > 0 || compareOthers({ before: series.state.analysis, after }, [], 'stay') !== null) {
      [changes, types] = [plain, checkSeriesTypes(input, plain)];
      for (const { file } of types.failing.size > 0 ? [] : plain.flat())
        warnOfStyleTool(workspace, 'ESLint', file, 'its fixes failed the verification');
    }
  }
  if (types.failing.size > 0) {
    const suspects = results.filter(({ prepared }) => prepared.changes.some(({ file }) => types.failing.has(file)));
    return prepareSeries(
      request,
      (alone.length > 0 ? request.plans : suspects).map(({ job }) => job),
    );
  }
  return results.map(({ prepared, ...result }, at) => {
    const isChecked = prepared.changes.some(({ file }) => file === result.about.file && types.checked.has(file));
    const typesChecked = prepared.typesChecked || isChecked;
    return { ...result, prepared: { ...prepared, changes: changes[at] ?? [], typesChecked } };
  });
}

export function toInput({ context, analysis }: Analysed): RewriteInput {
  const { workspace, config } = context;
  return { workspace, config, analysis, onProgress: progressPrinter(context, 'Verifying: ') };
}

const NOT_FOUND = { code: 'scan-differs', message: 'The scan no longer finds it.' };

class Series {
  readonly results: JobResult[] = [];
  /** The project with the changes of `results`. */
  state: Analysed;
  private readonly waiting: Set<Job>;

  constructor(
    private readonly request: Request,
    private readonly alone: Set<Job>,
  ) {
    this.state = request.state;
    this.waiting = new Set(request.plans.map(({ job }) => job));
  }

  async run(): Promise<void> {
    for (let plans = await this.planWaiting(); plans.size > 0; plans = await this.planWaiting())
      await this.addBatch(plans);
    for (const job of this.waiting) {
      if (this.countRoom() === 0) return;
      const result = await this.prepare(job, false);
      this.add(result);
      if (result.prepared.changes.length === 0) continue;
      const { context } = this.state;
      const workspace = withChanges(context.workspace, result.prepared.changes);
      this.state = { context: { ...context, workspace }, analysis: analyseState('current', workspace, context.config) };
    }
  }

  private countRoom(): number {
    return this.request.max - this.countMade();
  }

  private countMade(): number {
    return this.results.filter(({ prepared }) => prepared.reasons.length === 0).length;
  }

  /** Returns the plans of the jobs that are ready. One that asks or is refused has its result. */
  private async planWaiting(): Promise<Map<UnverifiedRewrite, JobResult>> {
    const plans = new Map<UnverifiedRewrite, JobResult>();
    for (const job of this.waiting) {
      if (plans.size === this.countRoom()) break;
      if (this.alone.has(job)) continue;
      const result = await this.prepare(job, true);
      if (result.prepared.unverified === undefined) this.add(result);
      else plans.set(result.prepared.unverified, result);
    }
    return plans;
  }

  private async addBatch(plans: Map<UnverifiedRewrite, JobResult>): Promise<void> {
    while (plans.size > 0) {
      const input = toInput(this.state);
      const batch = await takeBatch(input, [...plans.keys()]);
      const verified = verifyBatch(input, batch);
      if ('analysis' in verified) {
        const results = batch.flatMap(({ rewrite, changes }) => {
          const plan = plans.get(rewrite);
          return plan === undefined ? [] : { ...plan, prepared: { ...plan.prepared, changes } };
        });
        for (const result of results) this.add(result);
        this.state = { context: { ...this.state.context, workspace: verified.workspace }, analysis: verified.analysis };
        return;
      }
      for (const [rewrite, { job }] of plans) {
        if (verified.suspects.every((each) => each.rewrite !== rewrite)) continue;
        plans.delete(rewrite);
        this.alone.add(job);
      }
    }
  }

  private async prepare(job: Job, defersVerification: boolean): Promise<JobResult> {
    await checkForInterrupt(this.request.signal);
    const first = this.request.plans.find((each) => each.job === job);
    if (first !== undefined && defersVerification && this.state === this.request.state) return first;
    const result = await planJob(this.state, job, (first?.current ?? job).again(this.state), defersVerification);
    return { ...result, firstPlan: (first ?? result).prepared, plannedAfter: this.countMade() };
  }

  private add(result: JobResult): void {
    this.results.push(result);
    this.waiting.delete(result.job);
  }
}
