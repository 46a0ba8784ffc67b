// Measures whether a scope of one write stores a message with its write, and reports one that it does not, unless the handler
// declares that gap.
import { captureStack, listSitesInScope } from '../../prove/trace-text.js';
import { findLastSite, findTracedRow, isTracing } from '../../prove/trace.js';
import { noteWriteSeen, reportNoWrite, reportUnprotected } from '../../telemetry/scope-reports.js';
import type { EarlyReason } from '../../telemetry/scope-reports.js';
import type { OuterTransaction } from '../connection/outer-transaction.js';
import { addCommitNote, noWrite } from '../../core/state/commit-note.js';
import type { NotedRow } from '../../core/state/commit-note.js';
import { rowsOf } from '../../core/state/deferred.js';
import { frames } from '../../core/state/frames.js';
import { nameOf } from '../../core/state/scope.js';
import type { Frame, OneWriteMessage, Scope } from '../../core/state/scope.js';
import { findCause } from './call-lines.js';
import { isInFailurePath } from './failure-path.js';

/** Why and where a write was committed. */
export interface Commit {
  readonly reason: EarlyReason;
  /** Empty unless the scope is traced. */
  readonly site: string;
  /** Set for a write in a transaction of another connection, which may still be open, or roll back. */
  readonly outer: OuterTransaction | null;
  /** What the handler did before it, if that was watched. */
  readonly stacks: readonly Error[];
  /** Caches the line that those stacks lead to. */
  cause?: string;
}

export interface Measured {
  /** Each has the note of whether it commits with the write that it announces. */
  readonly rows: readonly NotedRow[];
  /** Called once they are stored. Reports those that lack their stated protection. */
  readonly report: () => void;
}

const weakestFirst = ['gap', 'conditional', 'last-write', 'all-writes'] as const;

/** Only code that the rewrite has not seen causes these between the writes of a `last-write` patch. */
const unforeseen: readonly EarlyReason[] = ['output', 'earlier-message'];

export class ProtectionCheck {
  /** Null if the last write is held or has failed, or if there is none. */
  private commit: Commit | null = null;
  /** The early commits that a further write has followed. That write may be a hook's, so it does not make up for them. */
  private overtaken: readonly Commit[] = [];
  /** Since the last write, the patch has stored a message or asked for a commit. So the next write is announced anew. */
  private isAccountedFor = false;
  private firstCommit: Commit | null = null;
  /** The level that has made the last write. */
  private writer: Frame | undefined;
  private hasSeenWrite = false;
  /** Whether a message without a stated gap was stored by itself. */
  private expectsWrite = false;
  private readonly stacks = new WeakMap<OneWriteMessage, Error>();

  private readonly scope: Scope;

  constructor(scope: Scope) {
    this.scope = scope;
  }

  /** Called in the context of the code that writes. */
  noteWriter(): void {
    const frame = frames.getStore();
    this.writer = frame?.scope === this.scope ? frame : undefined;
    if (!this.hasSeenWrite) noteWriteSeen(this.scope.options.origin?.site ?? '');
    this.hasSeenWrite = true;
  }

  /** Called before a write, whether or not that succeeds. */
  forgetCommit(): void {
    const { commit, overtaken } = this;
    if (this.isAccountedFor || commit?.reason === 'not-held') this.overtaken = [];
    // The commit before a transaction is early only if that writes nothing.
    else if (commit?.outer === null && commit.reason !== 'transaction')
      this.overtaken = [...overtaken.filter(({ reason }) => reason !== commit.reason), commit];
    this.commit = null;
    this.isAccountedFor = false;
  }

  noteCommitCall(): void {
    this.isAccountedFor = true;
  }

  noteCommit(
    reason: EarlyReason,
    site = findLastSite(this.scope),
    outer: OuterTransaction | null = null,
    stacks: readonly Error[] = [],
  ): void {
    this.commit = { reason, site, outer, stacks };
    if (outer === null) this.firstCommit ??= this.commit;
  }

  /** Called in the context of the code that publishes. A message that is stored with its write costs no stack. */
  notePublish(message: OneWriteMessage): void {
    const isSuspect = (this.commit !== null || this.overtaken.length > 0) && this.findStated(message) !== 'gap';
    if (isSuspect || isTracing()) this.stacks.set(message, captureStack());
  }

  /** Returns, in a trace, the place that has caused a commit with these messages. The end of a scope has none. */
  findCommitSite(reason: EarlyReason, [message]: readonly OneWriteMessage[]): string {
    if (!isTracing() || reason === 'scope-end') return '';
    if (reason !== 'earlier-message' || message === undefined) return findLastSite(this.scope);
    return this.listSites(message).pop() ?? '';
  }

  /** Measures some messages that are about to be stored. `isWithWrite`: their transaction has a write. */
  measure(messages: readonly OneWriteMessage[], isWithWrite: boolean): Measured {
    const stored = messages.filter(({ rows }) => rows.length > 0);
    const commits = new Map(stored.map((message) => [message, this.findSeparation(message, isWithWrite)]));
    this.isAccountedFor ||= stored.some((message) => this.isListed(message));
    const rows = stored.flatMap((message) => {
      const commit = commits.get(message);
      const withoutCommit = isWithWrite ? null : noWrite;
      const separation = commit ? { reason: commit.reason, cause: this.findCause(commit) } : withoutCommit;
      this.expectsWrite ||= !isWithWrite && this.findStated(message) !== 'gap';
      return addCommitNote(rowsOf(message), this.findLevel(message), separation);
    });
    return { rows, report: () => commits.forEach((commit, message) => commit && this.report(message, commit)) };
  }

  /** Returns the commit that separates a message from the write that it announces, if it is stored now. */
  private findSeparation(message: OneWriteMessage, isWithWrite: boolean): Commit | null {
    if (!isWithWrite && this.commit !== null) return this.commit;
    const stated = this.findStated(message);
    if (stated === 'gap' && this.isListed(message)) return this.firstCommit;
    return this.overtaken.find(({ reason }) => stated !== 'last-write' || unforeseen.includes(reason)) ?? null;
  }

  /** Reports a message that was stored after `commit`, unless it is stated to have a gap. */
  private report(message: OneWriteMessage, commit: Commit): void {
    const { reason, site } = commit;
    const stated = this.findStated(message);
    if (stated === 'gap' || commit.outer?.hasCommitted === false) return;
    const sites = this.listSites(message);
    if (sites.some(isInFailurePath)) return;
    const cause = this.findCause(commit);
    const commitSite = reason === 'idle' || reason === 'output' ? cause : site;
    const isConditional = stated === 'conditional';
    const publish = sites[sites.length - 1];
    for (const row of message.rows) {
      reportUnprotected(nameOf(this.scope), row.type, reason, { publish, cause, isConditional });
      findTracedRow(row)?.update({ afterEarlyCommit: reason, commitSite, sites });
      if (isConditional) findTracedRow(row)?.update({ isConditional });
    }
  }

  /** Called when the scope has ended. Its handler may write through a pool that is not joined. */
  checkWriteSeen(): void {
    if (this.expectsWrite && !this.hasSeenWrite)
      reportNoWrite(nameOf(this.scope), this.scope.options.origin?.site ?? '');
    this.expectsWrite = false;
  }

  private findCause(commit: Commit): string {
    const hasNoLine = commit.reason === 'scope-end' || commit.reason === 'not-held';
    commit.cause ??= hasNoLine ? '' : findCause(this.scope, commit.reason, commit.stacks);
    return commit.cause;
  }

  private listSites(message: OneWriteMessage): string[] {
    const stack = this.stacks.get(message);
    return stack === undefined ? [] : listSitesInScope(stack);
  }

  /** Returns the innermost level that contains both the write and the publish. */
  private findLevel({ frame }: OneWriteMessage): Frame {
    const aroundWrite = listLevels(this.writer);
    return listLevels(frame).find((level) => aroundWrite.includes(level)) ?? frame;
  }

  /** False for the message of code that the rewrite has not seen, such as a listener with a scope of its own. */
  private isListed(message: OneWriteMessage): boolean {
    return this.findLevel(message).options.events.some(({ type }) => type === message.rows[0]?.type);
  }

  /** Reads the option `protection` of that level and of the publish's own. The weaker one counts. */
  findStated(message: OneWriteMessage): (typeof weakestFirst)[number] {
    const [row] = message.rows;
    if (row === undefined || !this.isListed(message)) return 'gap';
    const stated = [this.findLevel(message), message.frame].map(({ options: { protection } }) =>
      typeof protection === 'object' ? protection[row.type] : protection,
    );
    return weakestFirst.find((each) => stated.includes(each)) ?? 'all-writes';
  }
}

function listLevels(frame: Frame | null | undefined): readonly Frame[] {
  return frame ? [frame, ...listLevels(frame.parent)] : [];
}
