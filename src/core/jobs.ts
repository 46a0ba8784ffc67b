// Bull gives a job to the processor of its name, or else to that of `*`. Other queues give every job to every worker.

/** Bull's name for a job, or a processor, that was given none. */
export const UNNAMED_JOB = '__default__';
export const ANY_JOB = '*';

export interface JobNames {
  /** Every name that its jobs can have. Absent if they can have any, or the code does not tell. */
  readonly jobs?: readonly string[] | undefined;
}

/** Returns the names of all parts, which are known only if those of each part are. */
export function mergeJobs(parts: readonly JobNames[]): JobNames {
  if (parts.length === 0 || parts.some(({ jobs }) => jobs === undefined)) return {};
  return { jobs: [...new Set(parts.flatMap(({ jobs = [] }) => jobs))] };
}

/** Whether a subscriber can get one of these jobs, if they are added to its queue. */
export function takesJobs(
  { jobs: taken, exceptJobs = [] }: JobNames & { readonly exceptJobs?: readonly string[] },
  { jobs }: JobNames,
): boolean {
  return jobs === undefined || jobs.some((name) => taken?.includes(name) ?? !exceptJobs.includes(name));
}

type Sent = {
  readonly destination: string | null;
  readonly job?: string | undefined;
  readonly jobTitle?: string | undefined;
};

/** Returns the name of a publish's job for people, if that says more than its destination. */
export function jobOf({ destination, job, jobTitle = job }: Sent): string | undefined {
  return jobTitle === UNNAMED_JOB || jobTitle === destination ? undefined : jobTitle;
}

/** Returns its destination, unless that is only the one name of all jobs. */
export function queueOf({ destination, jobTitle }: Sent): string | null {
  return jobTitle === undefined ? destination : null;
}

/** Names what a publish sends in a heading: its destination, or else its job. */
export function labelMessage(publish: Sent): string {
  return queueOf(publish) ?? jobOf(publish) ?? 'destination unknown';
}

/** Names what a publish sends in a sentence: its job and queue, or else its destination. */
export function describeMessage(destination: string | null, job: string | undefined): string {
  if (job === undefined || job === UNNAMED_JOB || job === destination) return destination ?? 'the event';
  return destination === null ? `the job ${job}` : `the job ${job} (queue '${destination}')`;
}
