// Finds the branch of a worker that an argument names: `Worker.process#moored`, or a `file:line` inside the branch.
import { UsageError } from '../../core/errors.js';
import type { Subscriber } from '../../core/finding.js';
import { lookUp } from '../../core/look-up.js';
import { isAt } from '../../core/subject.js';

/** Splits an argument into the name of a subscriber and, if it names a branch, its job. */
export function splitSubject(all: readonly Subscriber[], given: string): { subject: string; job?: string } {
  const isKnown = (name: string): boolean =>
    lookUp(all, name, (each) => ({ ...each, isAt: isAt(name, each) })).length > 0;
  if (isKnown(given)) return { subject: given };
  const hash = [...given.matchAll(/#/g)].findLast(({ index }) => isKnown(given.slice(0, index)))?.index;
  if (hash !== undefined) return { subject: given.slice(0, hash), job: given.slice(hash + 1) };
  const wanted = Number(/:(\d+)$/.exec(given)?.[1]);
  for (const { file, line, branches = [] } of all) {
    const job = branches.find((each) => each.line <= wanted && wanted <= each.endLine)?.jobs[0];
    if (job !== undefined && isAt(given, { file, line: wanted })) return { subject: `${file}:${line}`, job };
  }
  return { subject: given };
}

export function assertBranch({ name, file, line, branches = [] }: Subscriber, job: string): void {
  const jobs = branches.flatMap((each) => each.jobs);
  if (jobs.includes(job)) return;
  const known = jobs.length === 0 ? '' : `It has branches for ${jobs.map((each) => `'${each}'`).join(', ')}. `;
  throw new UsageError(`'${name}' (${file}:${line}) has no branch of its own for the job '${job}'.`, {
    code: 'unknown-subscriber',
    hint: `${known}Name the worker alone to put the inbox around all of it.`,
  });
}
