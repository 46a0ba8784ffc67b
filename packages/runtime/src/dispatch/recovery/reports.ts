// Tells the operator of rows that wait: in the log, and in the relay's gauges. No line is written for each message.
import { safeReasonOf } from '../../brokers/shared/safe-reason.js';
import type { Delivery } from '../../message/delivery.js';
import { sampleLimit } from '../../store/shared/claimed-row.js';
import type { ClaimedRow } from '../../store/shared/claimed-row.js';
import { decryptColumn } from '../../store/shared/payload-cipher.js';
import type { RowGroup } from '../../store/shared/recovery-store.js';
import { readNote } from '../../store/shared/row-notes.js';
import type { Rejection } from '../engine/batch.js';
import type { Host } from './host.js';

const reminderMs = 60_000;
/** A type may have a backlog for each of many destinations. Beyond this many, they share their lines. */
const maxEpisodes = 20;
const otherDestinations = 'further destinations';
/** An error may differ for each message. The reminder has the latest. */
const maxReasons = 5;
const maxJobs = 5;

/** A period during which the rows of one lane wait. */
interface Episode {
  readonly beganAt: number;
  noticedAt: number;
  remindedAt: number;
  reason: string;
  readonly loggedReasons: Set<string>;
}

export class Reports {
  /** By the name of the lane. */
  private readonly episodes = new Map<string, Episode>();
  /** By problem: when it was last logged. */
  private readonly loggedAt = new Map<string, number>();
  /** By the name of an episode: the jobs that this process has seen waiting in it. */
  private readonly jobs = new Map<string, Set<string>>();

  private readonly host: Host;

  constructor(host: Host) {
    this.host = host;
  }

  /** Records the name of a job that waits, for the lines about its lane. */
  noteJob(lane: string, job: string | null): void {
    const name = this.nameEpisode(lane);
    const jobs = this.jobs.get(name) ?? new Set<string>();
    if (job !== null && jobs.size < maxJobs) this.jobs.set(name, jobs.add(job));
  }

  /** Returns the quoted name of a row's job, or null. Never throws. */
  findJob({ type, storedDelivery }: ClaimedRow): string | null {
    try {
      const delivery = JSON.parse(decryptColumn(String(storedDelivery))) as Partial<Delivery>;
      return describeJob(this.host.routes.get(type)?.route.transport ?? '', delivery);
    } catch {
      return null;
    }
  }

  private describeRow(row: ClaimedRow): string {
    const job = this.findJob(row);
    return `'${row.type}' ${row.id}${job === null ? '' : ` (job ${job})`}`;
  }

  private listJobs(name: string): string {
    const jobs = Array.from(this.jobs.get(name) ?? []);
    return jobs.length === 0 ? '' : ` (jobs such as ${jobs.join(', ')})`;
  }

  /** Logs that the rows of a lane wait, and again if the reason is a new one. */
  waiting(lane: string, error: unknown): void {
    const reason = safeReasonOf(error);
    const name = this.nameEpisode(lane);
    const isNew = !this.episodes.has(name);
    const episode = this.notice(name, reason);
    const kind = toKind(reason);
    if (episode.loggedReasons.has(kind) || episode.loggedReasons.size >= maxReasons) return;
    episode.loggedReasons.add(kind);
    const state = isNew ? 'cannot be sent for now, and wait in the outbox' : 'still wait';
    this.host.log.warn(`${describe(name)}${this.listJobs(name)} ${state}: ${reason}`);
  }

  /** Records that rows of a lane are leaving, so that a reminder does not repeat the error of an outage that is over. */
  moving(lane: string): void {
    const episode = this.episodes.get(lane);
    if (episode !== undefined) episode.reason = 'they are being sent';
  }

  /** Logs that new messages now overtake a backlog. */
  outrun(lane: string, count: number): void {
    const state = `${count} wait, and they come faster than they are sent`;
    this.host.log.warn(`new ${describe(lane)} now overtake the backlog: ${state}.`);
  }

  rejected({ row, reason: error }: Rejection, isLast: boolean): void {
    const { type } = row;
    const reason = safeReasonOf(error);
    const episode = this.episodes.get(type);
    if (episode !== undefined) episode.reason = reason;
    if (!this.mayRepeat(`${isLast ? 'failed' : 'rejected'} ${type}`)) return;
    const next = isLast ? "It is marked as failed; 'outboxify ops failed' lists all" : 'It will be tried again';
    this.host.log.error(`${this.describeRow(row)} was not sent: ${reason.replace(/\.$/, '')}. ${next}.`);
  }

  /** Logs the rows of a batch whose send a crash has cut short. */
  recovered([first, ...others]: readonly ClaimedRow[]): void {
    if (first === undefined) return;
    const more = others.length === 0 ? '' : `, and ${others.length} more`;
    const seconds = Math.round((Date.now() - first.occurredAt) / 1_000);
    this.host.log.warn(`recovered ${this.describeRow(first)}, stored ${seconds} s ago${more}.`);
  }

  /** Logs the first fault of the database, and one each minute. */
  databaseFault(error: unknown): void {
    const hint = 'It keeps trying. If the table is missing, run its migration';
    if (this.mayRepeat('database'))
      this.host.log.warn(`recovery cannot use the outbox. ${hint}: ${safeReasonOf(error)}`);
  }

  /** Takes a poll's result. `overdueMs` is the age from which a row outside a backlog counts as waiting. */
  surveyed(groups: readonly RowGroup[], startedAt: number, overdueMs: number): void {
    const own = groups.filter(({ type }) => this.host.routes.has(type));
    const pending = own.filter(({ isFailed }) => !isFailed);
    const unrouted = groups.filter((group) => !group.isFailed && !own.includes(group));
    const metrics = this.host.metrics();
    metrics.set('outbox_pending_seconds', oldest(pending) / 1_000);
    metrics.set('outbox_pending_count', Math.min(total(pending), sampleLimit));
    metrics.set('outbox_failed_count', total(own) - total(pending));
    metrics.set('outbox_unrouted_seconds', oldest(unrouted) / 1_000);
    metrics.add('outbox_samples_total', 1);
    for (const { type, ageMs } of unrouted)
      if (ageMs > overdueMs && this.mayRepeat(`unrouted ${type}`, 60 * reminderMs))
        this.host.log.error(
          `rows of '${type}' wait, and this process has no route for them. Run a release or a service that has.`,
        );
    const waiting = new Map<string, RowGroup[]>();
    for (const group of pending) {
      const lane = group.backlog ?? group.type;
      if (group.backlog === null && group.ageMs <= overdueMs && !this.episodes.has(lane)) continue;
      const name = this.nameEpisode(lane);
      if (!this.episodes.has(name) && group.backlog !== null) this.found(name);
      if (!this.episodes.has(name)) this.notice(name, 'they are not confirmed, or wait for a further attempt');
      waiting.set(name, [...(waiting.get(name) ?? []), group]);
    }
    this.episodes.forEach((episode, name) => {
      const rows = waiting.get(name) ?? [];
      // A row from before the last failure may be the one that has failed.
      const newMs = Math.min(overdueMs / 2, startedAt - episode.noticedAt);
      const isOver = rows.every(({ backlog, ageMs }) => backlog === null && ageMs < newMs);
      if (!isOver) this.remind(name, episode, rows);
      // The poll may have begun before the first row was committed.
      else if (episode.noticedAt < startedAt - 1_000) this.end(name, episode);
    });
  }

  private found(name: string): void {
    const reason = 'an earlier send has failed';
    this.notice(name, reason).loggedReasons.add(reason);
    this.host.log.warn(`${describe(name)} wait in the outbox, because ${reason}. Recovery sends them.`);
  }

  private remind(name: string, episode: Episode, rows: readonly RowGroup[]): void {
    const now = this.host.clock.now();
    if (now - episode.remindedAt < reminderMs) return;
    episode.remindedAt += reminderMs * Math.floor((now - episode.remindedAt) / reminderMs);
    episode.loggedReasons.add(toKind(episode.reason));
    const seconds = Math.round(oldest(rows) / 1_000);
    this.host.log.warn(
      `${total(rows)} ${describe(name)}${this.listJobs(name)} wait, the oldest for ${seconds} s: ${episode.reason}`,
    );
  }

  private end(name: string, { beganAt, loggedReasons }: Episode): void {
    this.episodes.delete(name);
    this.jobs.delete(name);
    const seconds = Math.round((this.host.clock.now() - beganAt) / 1_000);
    const what = this.host.routes.has(name) ? 'wait' : 'backlog';
    if (loggedReasons.size > 0)
      this.host.log.warn(`the ${what} of ${describe(name)} has ended, after about ${seconds} s.`);
  }

  private nameEpisode(lane: string): string {
    return this.episodes.has(lane) || this.episodes.size < maxEpisodes ? lane : otherDestinations;
  }

  private notice(name: string, reason: string): Episode {
    const now = this.host.clock.now();
    const episode = this.episodes.get(name) ?? { beganAt: now, remindedAt: now, loggedReasons: new Set<string>() };
    const noticed = Object.assign(episode, { noticedAt: now, reason });
    this.episodes.set(name, noticed);
    return noticed;
  }

  private mayRepeat(problem: string, pauseMs = reminderMs): boolean {
    const now = this.host.clock.now();
    if (now - (this.loggedAt.get(problem) ?? -Infinity) < pauseMs) return false;
    this.loggedAt.set(problem, now);
    return true;
  }
}

/** Returns the quoted name of a job of Bull or BullMQ. Null for any other message, and for a job without a name. */
export function describeJob(transport: string, { name }: Partial<Delivery>): string | null {
  if (!transport.startsWith('bull') || name === undefined || name === '__default__') return null;
  return `'${name.replace(/\s+/g, ' ').slice(0, 100)}'`;
}

function describe(lane: string): string {
  const note = readNote(lane);
  if (note?.kind === 'backlog') return `messages for ${note.destination}`;
  return lane === otherDestinations ? `messages for ${lane}` : `messages of '${lane}'`;
}

/** Ports, ids and counts do not make a reason a new one. */
function toKind(reason: string): string {
  return reason.replace(/[\w-]*\d[\w-]*/g, '');
}

function total(groups: readonly RowGroup[]): number {
  return groups.reduce((sum, { count }) => sum + count, 0);
}

function oldest(groups: readonly RowGroup[]): number {
  return groups.reduce((most, { ageMs }) => Math.max(most, ageMs), 0);
}
