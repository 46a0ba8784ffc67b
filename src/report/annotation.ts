import path from 'node:path';
import { busLabel, OUTBOX, type Finding } from '../core/finding.js';
import { describeMessage, jobOf, queueOf } from '../core/jobs.js';
import type { Place } from '../core/place.js';
import type { ScanResult } from '../core/report.js';
import { byStake, describeStake } from '../core/stake.js';
import { titleOf } from '../core/subject.js';
import { findingRules, type RuleText } from './rules.js';

/** One remark on a line of code, as code hosts show it. Findings and problems of the check both become these. */
export interface Annotation {
  readonly rule: string;
  readonly level: 'error' | 'warning';
  /** Null when it is about no file, such as a table. */
  readonly place: Place | null;
  /** Name of the function, table or index that it is about. */
  readonly subject: string;
  readonly message: string;
  /** Stable across edits that move lines. */
  readonly fingerprint: string;
  readonly steps: readonly (Place & { readonly text: string })[];
  /** The reason of the comment that leaves it on purpose. It is then only a notice. */
  readonly justification?: string | undefined;
}

/** The findings of a scan as annotations, at the line of the handler that publishes. */
export function toAnnotations(result: ScanResult): readonly Annotation[] {
  return byStake(result.findings).map(annotateFinding);
}

export function annotateFinding(finding: Finding): Annotation {
  return {
    rule: finding.kind,
    level: finding.severity,
    place: publishPlace(finding),
    subject: titleOf(finding.handler),
    message: findingSentence(finding),
    fingerprint: finding.id,
    steps: finding.witness.map(({ file, line, text }) => ({ file, line, text })),
    justification: finding.ignored?.reason,
  };
}

/** The rules that a scan can report. */
export const scanRules: readonly RuleText[] = Object.values(findingRules);

/** Where the handler publishes: the call in the handler itself, also when the publish is further down. */
export function publishPlace({ publish }: Finding): Place {
  const { file, line } = publish.path[0] ?? publish;
  return { file, line };
}

/** What goes wrong, in one sentence, and then any fact about what that costs. */
export function findingSentence(finding: Finding): string {
  const [risk, stake] = [describeRisk(finding), describeStake(finding)];
  return stake === undefined ? risk : `${risk} ${stake}`;
}

function describeRisk({ kind, handler, publish, writes, stage, protection }: Finding): string {
  const [name, job] = [titleOf(handler), jobOf(publish)];
  const destination = publish.destination === null ? 'an event' : `'${publish.destination}'`;
  const event = job === undefined ? destination : describeMessage(queueOf(publish), job);
  const targets = [...new Set(writes.flatMap(({ target }) => (target === null ? [] : [target])))];
  const state =
    targets.length === 0
      ? 'a write'
      : `${targets.slice(0, 3).join(', ')}${targets.length > 3 ? ` and ${targets.length - 3} more` : ''}`;
  if (protection === 'gap')
    return `${name} commits ${state} before it stores ${event} in the outbox: a crash between the two loses the event.`;
  if (protection === 'conditional')
    return `${name} stores ${event} in the outbox with its last write, unless that has to commit early: a crash in such a run loses the event.`;
  if (stage === 'dual-publish')
    return `${name} stores ${event} in the outbox and still publishes it itself (${busLabel(publish)}).`;
  if (publish.bus === OUTBOX)
    return `${name} stores an event in ${event} outside of the transaction that writes ${state}: ${kind === 'lost-event' ? 'a crash between the two loses the event' : 'a rollback leaves an event without its state'}.`;
  if (kind === 'lost-event')
    return `${name} commits ${state} and then publishes ${event} (${busLabel(publish)}): a crash between the two loses the event.`;
  return `${name} publishes ${event} (${busLabel(publish)}) before ${state} is committed: a rollback leaves an event without its state.`;
}

/** Where formats that require a location show a problem that has no file, such as one in a live table. */
export const fallbackPlace: Place = { file: 'outboxify.json', line: 1 };

/** Code hosts look files up from the top of the repository. `folder` is the project's path from there. */
export function toRepositoryPath(folder: string, file: string): string {
  return path.posix.join(folder, file);
}
