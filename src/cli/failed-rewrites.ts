/**
 * Remembers the rewrites that failed their verification. A preview only plans, so it would go on offering them.
 * `rewrite` and `inbox` never rely on this: they always try again.
 */
import { serialize } from 'node:v8';
import type { Finding, Subscriber } from '../core/finding.js';
import type { Reason } from '../core/outcome.js';
import { buildOf } from '../workspace/package.js';
import { digestOf, isCurrent, restore, type Recorded } from '../workspace/result-cache.js';
import type { Workspace } from '../workspace/workspace.js';

type Subject = Finding | Subscriber;

/** Returns a function that tells why the last attempt failed, unless the subject's code or a manifest has changed since. */
export function readFailedRewrites(workspace: Workspace): (subject: Subject) => readonly Reason[] {
  const failures = readFailures(workspace);
  return (subject) => {
    const failure = failures.get(toKey(subject));
    if (failure === undefined || !isCurrent(workspace, failure)) return [];
    return failure.found.map((reason) => ({ ...reason, message: `The last attempt was refused. ${reason.message}` }));
  };
}

export function rememberFailure(workspace: Workspace, subjects: readonly Subject[], reasons: readonly Reason[]): void {
  const files = [...subjects.flatMap(listSourceFiles), ...listManifests(workspace)];
  const seen = new Map(files.map((file) => [file, digestOf(workspace.read(file))]));
  const failures = readFailures(workspace);
  for (const subject of subjects) failures.set(toKey(subject), { seen, found: reasons });
  writeFailures(workspace, failures);
}

export function forgetFailure(workspace: Workspace, subjects: readonly Subject[]): void {
  const failures = readFailures(workspace);
  const before = failures.size;
  for (const subject of subjects) failures.delete(toKey(subject));
  if (failures.size < before) writeFailures(workspace, failures);
}

type Failures = Map<string, Recorded<readonly Reason[]>>;

function readFailures(workspace: Workspace): Failures {
  return new Map(restore<Failures>(workspace.caches?.refusals?.get(buildOf('.')) ?? null));
}

function writeFailures(workspace: Workspace, failures: Failures): void {
  workspace.caches?.refusals?.replace(new Map([[buildOf('.'), serialize(failures)]]));
}

function toKey(subject: Subject): string {
  if ('handler' in subject) return `${subject.id} ${subject.stage}`;
  return JSON.stringify([subject.file, subject.line, subject.name, subject.destination, subject.onlyJob]);
}

function listSourceFiles(subject: Subject): readonly string[] {
  if (!('handler' in subject)) return [subject.file];
  const calls = [subject.publish, ...subject.writes].flatMap((effect) => [effect, ...effect.path]);
  return [subject.handler, ...calls].map(({ file }) => file);
}

/** A new dependency or setting may fix the failure too. */
function listManifests(workspace: Workspace): readonly string[] {
  return workspace.files().filter((file) => /(?:^|\/)(?:package|composer|outboxify|tsconfig[\w.-]*)\.json$/.test(file));
}
