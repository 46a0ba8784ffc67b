// Reports a message that a quiet scope stored only after its write had committed, unless the handler declares that gap.
import { captureStack, listSitesInScope } from '../../prove/trace-text.js';
import { findLastSite, findTracedRow, isTracing } from '../../prove/trace.js';
import { reportUnprotected } from '../../telemetry/scope-reports.js';
import type { EarlyReason } from '../../telemetry/scope-reports.js';
import type { OuterTransaction } from '../connection/outer-transaction.js';
import { frames } from '../state/frames.js';
import { nameOf } from '../state/scope.js';
import type { Frame, QuietMessage, Scope } from '../state/scope.js';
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
}

export class ProtectionCheck {
  /** Null if the last write is held or has failed, or if there is none. */
  private commit: Commit | null = null;
  /** The level that has made the last write. */
  private writer: Frame | undefined;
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
    const isSuspect = this.commit !== null && this.isStatedProtected(message);
    if (isSuspect || isTracing()) this.stacks.set(message, captureStack());
  }

  /** Returns, in a trace, the place that has caused a commit with these messages. The end of a scope has none. */
  findCommitSite(reason: EarlyReason, [message]: readonly QuietMessage[]): string {
    if (!isTracing() || reason === 'scope-end') return '';
    if (reason !== 'earlier-message' || message === undefined) return findLastSite(this.scope);
    return this.listSites(message).pop() ?? '';
  }

  /** Reports the messages that were stored after `commit`, although they are stated to be protected. */
  check(messages: readonly QuietMessage[], { reason, site, stacks }: Commit): void {
    for (const message of messages.filter((each) => this.isStatedProtected(each))) {
      const sites = this.listSites(message);
      if (sites.some(isInFailurePath)) continue;
      const cause = reason === 'scope-end' ? '' : findCause(this.scope, stacks);
      const isWait = reason === 'idle' || reason === 'output';
      for (const row of message.rows) {
        reportUnprotected(nameOf(this.scope), row.type, reason, { publish: sites[sites.length - 1], cause });
        findTracedRow(row)?.update({ afterEarlyCommit: reason, commitSite: isWait ? cause : site, sites });
      }
    }
  }

  private listSites(message: QuietMessage): string[] {
    const stack = this.stacks.get(message);
    return stack === undefined ? [] : listSitesInScope(stack);
  }

  /** Reads the option `protection` of the innermost level that contains both the write and the publish. */
  private isStatedProtected({ frame, rows: [row] }: QuietMessage): boolean {
    if (row === undefined) return false;
    const [levels, aroundWrite] = [listLevels(frame), listLevels(this.writer)];
    const common = levels.find((level) => aroundWrite.includes(level)) ?? frame;
    const statesGap = ({ options: { protection } }: Frame): boolean =>
      (typeof protection === 'object' ? protection[row.type] : protection) === 'gap';
    return common.options.events.some(({ type }) => type === row.type) && !statesGap(common) && !statesGap(frame);
  }
}

function listLevels(frame: Frame | null | undefined): readonly Frame[] {
  return frame ? [frame, ...listLevels(frame.parent)] : [];
}
