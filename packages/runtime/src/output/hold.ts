// One hold: the time from telling the code that its write has committed until it has.
import { clearTimeout, now, setImmediate, setTimeout } from '../common/real-timers.js';
import { output } from './state.js';
import type { OpenHold, Response, Stream } from './state.js';

export const holdLimits = {
  /** How long the handler's own output waits. */
  outputMs: 100,
  /** Once its output or a call of `afterCommit` has waited this long, the scope commits before its next statement. */
  overdueMs: 25,
  /** For how long after the write the queries on its table wait. */
  tableMs: 2_000,
  /** The same for a query that cannot afford to wait. It counts from the handler's latest statement. */
  briefMs: 50,
};

/** What a hold needs of its scope. */
export interface Holder {
  isOwn(): boolean;
  /** Called when output of the handler begins to wait. */
  onOutput(): void;
  /** Called once if that output leaves without a commit. */
  onEscape(): void;
  /** Called if the process exits during the hold. */
  onExit(): void;
}

export class Hold implements OpenHold {
  isWaiting = false;
  hasOwnOutput = false;
  readonly tables: readonly string[];
  private readonly beganAt = now();
  activeAt = this.beganAt;
  private isLost = false;
  private hasEscaped = false;
  private outputWait: Promise<void> | null = null;
  private readonly response: Response | undefined;
  /** The stream of that response, once the handler has written to it. */
  private guarded: Stream | null = null;
  private readonly waiters: (() => void)[] = [];
  private readonly holder: Holder;

  constructor(holder: Holder, tables: readonly string[], response?: Response) {
    this.holder = holder;
    this.tables = tables;
    // A response that has begun may be an event stream, whose async context the handler has only inherited.
    this.response = response?.headersSent === false ? response : undefined;
    output.holds.add(this);
  }

  isOwn(): boolean {
    return this.holder.isOwn();
  }

  guards(stream: Stream): boolean {
    return this.guarded === stream;
  }

  delayOutput(stream: Stream | null): Promise<void> | null {
    const isResponse = stream === (this.response?.socket ?? this.response);
    if (isResponse) this.guarded = stream;
    if (this.isLost) return isResponse ? Promise.resolve().then((): void => void stream?.destroy()) : this.escape();
    this.hasOwnOutput = true;
    this.holder.onOutput();
    if (isResponse) return new Promise((resolve) => this.waiters.push(resolve));
    if (this.hasEscaped) return null;
    return (this.outputWait ??= this.waitAtMost(holdLimits.outputMs, () => this.escape()));
  }

  delayQuery(isBrief: boolean): Promise<void> | null {
    const until = Math.max(this.activeAt + holdLimits.briefMs, isBrief ? 0 : this.beganAt + holdLimits.tableMs);
    const leftMs = until - now();
    return this.isLost || leftMs <= 0 ? null : this.waitAtMost(leftMs);
  }

  onExit(): void {
    if (!this.isLost) this.holder.onExit();
  }

  /** The write is lost. Until `end`, the handler does not know that, so a response that it still writes is cut too. */
  lose(): void {
    this.isLost = true;
    this.guarded?.destroy();
    // Any other connection may be shared, and would not survive a part of its bytes being dropped.
    if (this.outputWait !== null) this.escape();
    for (const resume of this.waiters.splice(0)) resume();
  }

  end(): void {
    output.holds.delete(this);
    for (const resume of this.waiters.splice(0)) resume();
  }

  private escape(): null {
    if (this.hasEscaped) return null;
    this.hasEscaped = true;
    this.holder.onEscape();
    return null;
  }

  private waitAtMost(limitMs: number, onLimit?: () => void): Promise<void> {
    return new Promise((resolve) => {
      const giveUp = (): void => {
        if (output.holds.has(this)) onLimit?.();
        resolve();
      };
      // A process that was busy first reads what has arrived meanwhile, which may be the commit's answer.
      const timer = setTimeout(() => setImmediate(giveUp), limitMs);
      this.waiters.push(resolve, () => clearTimeout(timer));
    });
  }
}
