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
import type { Frame, QuietMessage, Scope } from '../../core/state/scope.js';
import { findCause } from './call-lines.js';
import { isInFailurePath } from './failure-path.js';

/** Why and where a write was committed. */
export interface Commit {
  readonly reason: EarlyReason;
  /** Empty unless the scope is traced. */
  readonly site: string;
  /** Set for a write in a transaction of another connection, which may still be open, or roll back. */
  readonly outer?: OuterTransaction | null;
  /** What the handler did before it, if that was watched. */
  readonly stacks: readonly Error[];
  /** Caches the line that those stacks lead to. */
  cause?: string;
}

export class ProtectionCheck {
  /** Null if the last write is held or has failed, or if there is none. */
  private commit: Commit | null = null;
  /** The level that has made the last write. */
  private writer: Frame | undefined;
  private hasSeenWrite = false;
  /** Whether a message without a stated gap was stored by itself. */
  private expectsWrite = false;
  private readonly stacks = new WeakMap<QuietMessage, Error>();

  private readonly scope: Scope;

  constructor(scope: Scope) {
    this.scope = scope;
  }

  /** The commit that separates the last write from a message that is stored now, if there is one. */
  get lastCommit(): Commit | null {
    return this.commit?.outer?.hasCommitted === false ? null : this.commit;
  }

  /** Called in the context of the code that writes. */
  noteWriter(): void {
    const frame = frames.getStore();
    this.writer = frame?.scope === this.scope ? frame : undefined;
    if (!this.hasSeenWrite) noteWriteSeen(this.scope.options.origin?.site ?? '');
    this.hasSeenWrite = true;
  }

  /** A later write takes the place of the one that has committed, whether or not it succeeds. */
  forgetCommit(): void {
    this.commit = null;
  }

  noteCommit(
    reason: EarlyReason,
    site = findLastSite(this.scope),
    outer: OuterTransaction | null = null,
    stacks: readonly Error[] = [],
  ): void {
    this.commit = { reason, site, outer, stacks };
  }

  /** Called in the context of the code that publishes. A message that is stored with its write costs no stack. */
  notePublish(message: QuietMessage): void {
    const isSuspect = this.commit !== null && this.findStated(message) !== 'gap';
    if (isSuspect || isTracing()) this.stacks.set(message, captureStack());
  }

  /** Returns, in a trace, the place that has caused a commit with these messages. The end of a scope has none. */
  findCommitSite(reason: EarlyReason, [message]: readonly QuietMessage[]): string {
    if (!isTracing() || reason === 'scope-end') return '';
    if (reason !== 'earlier-message' || message === undefined) return findLastSite(this.scope);
    return this.listSites(message).pop() ?? '';
  }

  /** Returns the rows of some messages, each with the note of whether it commits with a write. */
  toRows(messages: readonly QuietMessage[], isWithWrite: boolean): readonly NotedRow[] {
    const { commit } = this;
    return messages
      .filter(({ rows }) => rows.length > 0)
      .flatMap((message) => {
        const [rows, level] = [rowsOf(message), this.findLevel(message)];
        if (isWithWrite) return addCommitNote(rows, level, null);
        this.expectsWrite ||= this.findStated(message) !== 'gap';
        return addCommitNote(rows, level, commit ? { reason: commit.reason, cause: this.findCause(commit) } : noWrite);
      });
  }

  /** Reports the messages that were stored after `commit`, unless they are stated to have a gap. */
  check(messages: readonly QuietMessage[], commit: Commit): void {
    const { reason, site } = commit;
    for (const message of messages) {
      const stated = this.findStated(message);
      if (stated === 'gap') continue;
      const sites = this.listSites(message);
      if (sites.some(isInFailurePath)) continue;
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

  private listSites(message: QuietMessage): string[] {
    const stack = this.stacks.get(message);
    return stack === undefined ? [] : listSitesInScope(stack);
  }

  /** Returns the innermost level that contains both the write and the publish. */
  private findLevel({ frame }: QuietMessage): Frame {
    const aroundWrite = listLevels(this.writer);
    return listLevels(frame).find((level) => aroundWrite.includes(level)) ?? frame;
  }

  /** Reads the option `protection` of that level and of the publish's own. The weaker one counts. */
  findStated(message: QuietMessage): 'protected' | 'conditional' | 'gap' {
    const [row] = message.rows;
    const level = this.findLevel(message);
    if (row === undefined || !level.options.events.some(({ type }) => type === row.type)) return 'gap';
    const stated = [level, message.frame].map(({ options: { protection } }) =>
      typeof protection === 'object' ? protection[row.type] : protection,
    );
    if (stated.includes('gap')) return 'gap';
    return stated.includes('conditional') ? 'conditional' : 'protected';
  }
}

function listLevels(frame: Frame | null | undefined): readonly Frame[] {
  return frame ? [frame, ...listLevels(frame.parent)] : [];
}
