// Connects a quiet scope with `output/`: it opens a hold for each write that the scope keeps uncommitted.
import { Hold } from '../../output/hold.js';
import type { Holder } from '../../output/hold.js';
import type { Wait, Writer } from '../../output/state.js';
import { findStatementWait } from '../../output/waits.js';
import { log } from '../../telemetry/logger.js';
import { countSlowHold } from '../../telemetry/scope-reports.js';
import type { Statement } from '../connection/pool.js';
import { frames } from '../state/frames.js';
import { nameOf } from '../state/scope.js';
import type { Scope } from '../state/scope.js';
import { CallLines } from './call-lines.js';

export class HeldOutput implements Holder {
  /** Null unless a write is held. */
  hold: Hold | null = null;
  readonly lines: CallLines;
  /** A hold whose write is lost, until the code gets that error. */
  private lost: Hold | null = null;

  private readonly scope: Scope;
  readonly onOutput: () => void;

  /** `onOutput` is called when output of the handler begins to wait. */
  constructor(scope: Scope, onOutput: () => void) {
    this.scope = scope;
    this.onOutput = onOutput;
    this.lines = new CallLines(scope);
  }

  /** True if the handler's own output has waited so long that it must not wait for another read. */
  get isOverdue(): boolean {
    return this.hold?.isSlow === true && this.hold.hasOwnOutput;
  }

  begin(tables: readonly string[]): void {
    this.hold = new Hold(this, tables);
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

  /** Returns what a statement of this scope has to wait for: the holds of others. */
  findWait({ subject = '' }: Statement): Wait | null {
    return findStatementWait(subject, this.hold);
  }

  /** Runs a read during the hold. */
  async read<T>(statement: Statement, send: () => Promise<T>): Promise<T> {
    const { hold } = this;
    hold?.beforeRead();
    const wait = this.findWait(statement);
    if (wait !== null) await wait;
    try {
      return await send();
    } finally {
      this.lines.clear();
      hold?.afterRead();
    }
  }

  findWriter(): Writer {
    const frame = frames.getStore();
    if (frame?.scope !== this.scope) return 'other';
    return frame.harmlessCall?.isRunning === true ? 'harmless' : 'own';
  }

  onSlow(): void {
    countSlowHold(nameOf(this.scope));
  }

  onHung(): void {
    log.error(
      `the scope of '${nameOf(this.scope)}' has not committed in time, and the output of other requests was waiting behind its own. Their shared connection was closed, so that output is lost unless its client sends it again.`,
    );
  }

  onExit(): void {
    log.error(
      `the process is exiting while the scope of '${nameOf(this.scope)}' holds a write, so that write may be lost. Await the handler before you call process.exit.`,
    );
    if (!Number(process.exitCode)) process.exitCode = 1;
  }
}
