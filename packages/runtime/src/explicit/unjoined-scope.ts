// The messages of one publisher, or of a scope in a service that hooks no pool. It sees no statement, and so holds no write.
import { isTracing } from '../prove/trace.js';
import { deleteRows } from '../store/update-rows.js';
import type { OutboxRow } from '../store/shared/types.js';
import { log } from '../telemetry/logger.js';
import { logOnce, reportStoreFailure } from '../telemetry/scope-reports.js';
import { resolved } from '../core/connection/pool.js';
import type { Pool } from '../core/connection/pool.js';
import { runAloneInTime } from '../core/connection/separate-connection.js';
import { notesIn, runPromptly } from '../core/connection/spare-connection.js';
import { storeApart } from '../core/connection/lock-timeout.js';
import { OneWriteSends } from '../core/capture/ordered-sends.js';
import type { Stored } from '../core/capture/ordered-sends.js';
import { waitForMarks } from '../core/sends/wait-for-marks.js';
import { addCommitNote } from '../core/state/commit-note.js';
import type { Separation } from '../core/state/commit-note.js';
import { rowsOf } from '../core/state/deferred.js';
import { outside } from '../core/state/frames.js';
import { insertCompleted } from '../core/state/incomplete-rows.js';
import { nameOf } from '../core/state/scope.js';
import type { Frame, OneWrite, OneWriteMessage, Scope } from '../core/state/scope.js';

const notHeld: Separation = { reason: 'not-held', cause: '' };

/** Each message is stored by itself and then sent. While the scope is paused, its messages wait for `outboxEvent` instead. */
export class UnjoinedScope implements OneWrite {
  usesDatabase = false;
  readonly hasWriteWithoutMessage = false;
  /** Called for each message that comes while the scope is paused. */
  private onMessage: (() => void) | null = null;
  private readonly sends = new OneWriteSends();
  private readonly waiting: OneWriteMessage[] = [];
  /** Resolves when the messages so far are stored. It is pending while the scope is paused. */
  private stored: Promise<void> = resolved;
  private endPause: (() => void) | null = null;

  private readonly scope: Scope;
  private readonly pool: Pool | null;

  constructor(scope: Scope, pool: Pool | null) {
    this.scope = scope;
    this.pool = pool;
  }

  get hasPool(): boolean {
    return this.pool !== null;
  }

  get isUncommitted(): boolean {
    return this.waiting.length > 0;
  }

  get messageCount(): number {
    return this.sends.count;
  }

  isInTransaction(): boolean {
    return false;
  }

  add(message: OneWriteMessage): void {
    this.usesDatabase = true;
    this.sends.number(message);
    this.waiting.push(message);
    if (this.endPause !== null) this.onMessage?.();
    else if (!message.isDeferred || message.isCall === true) void this.nextCommit();
  }

  pause(onMessage: () => void): void {
    this.onMessage = onMessage;
    this.usesDatabase = true;
    this.stored = new Promise((resolve) => (this.endPause = resolve));
  }

  /** Returns the messages of a paused scope. Pass them to `resume`, unless their transaction has rolled back. */
  takeWaiting(): readonly OneWriteMessage[] {
    return this.waiting.splice(0);
  }

  /** Sends the messages. `stored` is null if they have no rows, and missing if they are still to be stored. */
  resume(messages: readonly OneWriteMessage[], stored?: Stored | null): void {
    if (stored === undefined) this.waiting.unshift(...messages);
    else this.sends.add(messages, stored);
    this.endPause?.();
    this.endPause = null;
    if (this.waiting.length > 0) void this.nextCommit();
  }

  nextCommit(): Promise<void> {
    return (this.stored = outside(() => this.stored.then(() => this.storeWaiting())));
  }

  async flush(): Promise<void> {
    await this.nextCommit();
    await this.sends.made;
  }

  async commitSoFar(): Promise<void> {
    await this.flush();
    await this.sends.queued;
    this.sends.throwFailure();
  }

  async endLevel(mustCommit: boolean, level?: Frame['level']): Promise<void> {
    if (!mustCommit && this.waiting.length > 0 && this.waiting.every(({ frame }) => frame.level !== level)) return;
    await this.commitSoFar();
    // An event waits once, for all of its publishers.
    if (mustCommit && this.scope.options.isUnjoined !== true) await waitForMarks(this.takeCommitted());
    this.sends.throwErrorOfCall();
  }

  /** Returns the messages whose marks the handler has yet to wait for. */
  takeCommitted(): readonly OneWriteMessage[] {
    return this.sends.committed.splice(0);
  }

  /** Never rejects. */
  private async storeWaiting(): Promise<void> {
    const { pool } = this;
    const messages = this.takeWaiting();
    const rows = toRows(messages, notHeld);
    if (rows.length === 0 || pool === null) return this.sends.add(messages, null);
    if (!isTracing() && messages.some(({ frame }) => frame.options.protection !== 'gap'))
      logOnce(
        `'${nameOf(this.scope)}' was stored apart from its write, so a crash in between would lose it. Pass 'store' the transaction of that write, or for a scope pass the pool to 'joinPool'.`,
      );
    try {
      await storeApart(pool, (handle) => insertCompleted(handle, rows), rows);
      this.sends.add(messages, storedIn(pool));
    } catch (error) {
      reportStoreFailure(nameOf(this.scope), rows.length, error);
      this.sends.add(messages, null);
    }
  }
}

/** `separation` is null for rows that commit with their write. */
export function toRows(messages: readonly OneWriteMessage[], separation: Separation | null): readonly OutboxRow[] {
  return messages.flatMap((message) => addCommitNote(rowsOf(message), message.frame, separation));
}

/** Returns the operations on committed rows. */
export function storedIn(pool: Pool): Required<Stored> {
  const remove = (ids: readonly string[]): Promise<void> =>
    runAloneInTime(pool, (handle) => deleteRows(handle, ids), true).catch((error: unknown) =>
      log.error(`the rows ${ids.join(', ')} could not be deleted, so they may be sent.`, error),
    );
  return { note: notesIn(pool), remove, run: (work) => runPromptly(pool, work, true) };
}
