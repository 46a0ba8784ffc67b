// Connects a scope of one write with `output/`: it opens a hold for each write that the scope keeps uncommitted.
import { now } from '../../common/real-timers.js';
import { Hold, holdLimits } from '../../output/hold.js';
import type { Holder } from '../../output/hold.js';
import { log } from '../../telemetry/logger.js';
import { reportEscapedOutput } from '../../telemetry/scope-reports.js';
import { frames, outside } from '../../core/state/frames.js';
import { nameOf } from '../../core/state/scope.js';
import type { Scope } from '../../core/state/scope.js';
import { CallLines } from './call-lines.js';

export class HeldOutput implements Holder {
  /** Null unless a write is held. */
  hold: Hold | null = null;
  readonly lines: CallLines;
  /** A hold whose write is lost, until the code gets that error. */
  private lost: Hold | null = null;
  /** Since when output or a call of the handler has waited for the current hold. */
  private waitsSince = Infinity;

  private readonly scope: Scope;
  private readonly onWaiting: () => void;

  /** `onWaiting` is called when output of the handler begins to wait. */
  constructor(scope: Scope, onWaiting: () => void) {
    this.scope = scope;
    this.onWaiting = onWaiting;
    this.lines = new CallLines(scope);
  }

  /** True if something has waited so long for the commit that it must not wait for another read. */
  get isOverdue(): boolean {
    return now() - this.waitsSince >= holdLimits.overdueMs;
  }

  noteWaiting(): void {
    this.waitsSince = Math.min(this.waitsSince, now());
  }

  begin(tables: readonly string[]): void {
    this.waitsSince = Infinity;
    this.hold = new Hold(this, tables, this.scope.quiet?.response);
    this.lines.start();
  }

  end(): void {
    this.hold?.end();
    this.hold = null;
    this.lines.stop();
  }

  lose(): void {
    this.forgetLoss();
    [this.lost, this.hold] = [this.hold, null];
    this.lost?.lose();
    this.lines.stop();
    if (!this.scope.isOpen) this.forgetLoss();
  }

  /** Called when the code gets an error, so that its answer to that can leave. */
  forgetLoss(): void {
    this.lost?.end();
    this.lost = null;
  }

  /** The handler runs again now, and may tell others of its write in memory. */
  afterRead(): void {
    this.lines.clear();
    if (this.hold !== null) this.hold.activeAt = now();
  }

  isOwn(): boolean {
    const frame = frames.getStore();
    return frame?.scope === this.scope && frame.harmlessCall?.isRunning !== true;
  }

  onOutput(): void {
    this.noteWaiting();
    this.onWaiting();
  }

  onEscape(): void {
    outside(() => reportEscapedOutput(nameOf(this.scope)));
  }

  onExit(): void {
    log.error(
      `the process is exiting while the scope of '${nameOf(this.scope)}' holds a write, so that write may be lost. If your code calls process.exit, await the handler first.`,
    );
    if (!Number(process.exitCode)) process.exitCode = 1;
  }
}
