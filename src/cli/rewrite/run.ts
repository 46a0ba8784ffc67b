/** The state of one run of `--all`. */
import { weakestOf } from '../../core/protection.js';
import type { PendingBranch } from '../git/pending.js';
import type { ChangeOptions } from '../options.js';
import type { Row } from './all-table.js';
import type { Analysed, Job } from './job.js';
import type { JobResult, Planning } from './series.js';

export interface Run extends Analysed {
  readonly options: ChangeOptions;
  readonly jobs: readonly Job[];
  readonly open: readonly PendingBranch[];
  /** False with integration events, whose generated classes act without a scope. */
  readonly mayShare: boolean;
  /** Filled as the run goes on, so that an error leaves a record of what was done. */
  readonly rows: Map<Job, Row>;
  readonly signal: AbortSignal;
}

export function countRows(rows: Run['rows'], ...statuses: readonly Row['status'][]): number {
  return [...rows.values()].filter(({ status }) => statuses.includes(status)).length;
}

export function listWaiting({ jobs, rows }: Run): readonly Job[] {
  return jobs.filter((job) => !rows.has(job));
}

export function compareWithFirstPlan({ plans }: Planning, { job, prepared }: JobResult): Pick<Row, 'alone'> {
  const { reasons, protection } = plans.find((each) => each.job === job)?.prepared ?? prepared;
  // The first plan was not verified, so it might have failed too.
  if (reasons.length > 0 || prepared.failedVerification === true) return {};
  const isWorse = prepared.reasons.length > 0 || weakestOf([prepared.protection, protection]) !== protection;
  return isWorse ? { alone: { status: 'ready', protection } } : {};
}
