// Tracks a transaction that the application has opened, so that a scope can store messages in it and send them after
// its commit.

import { clearTimeout, setTimeout } from 'timers';
import { checkRows, dropsSend } from '../../prove/crash-pass.js';
import { findTracedRow, isTracing } from '../../prove/trace.js';
import type { Handle } from '../../store/run.js';
import { isConflict } from '../../store/shared/database-errors.js';
import { log } from '../../telemetry/logger.js';
import { noteHolder } from '../../core/connection/spare-connection.js';
import { waitForMarks } from '../../core/sends/wait-for-marks.js';
import { outside } from '../../core/state/frames.js';
import type { Deferred, Scope } from '../../core/state/scope.js';
import { limits } from '../../core/connection/pool.js';
import type { Pool, Statement } from '../../core/connection/pool.js';
import { SavepointLog } from './savepoint-log.js';

/** The callbacks that a scope registers on a transaction of the application. */
export interface Follower {
  beforeCommit?(): Promise<void>;
  /** May resolve to messages that it has sent, whose marks the commit then waits for. Never rejects. */
  afterCommit?(): Promise<readonly Deferred[] | void>;
  /** Also called after a commit that has failed. MongoDB's driver may still repeat that one. */
  afterRollBack?(): void;
  /** Called if the application seems to have left the transaction open. It may still commit or roll back. */
  whenLeftOpen?(): void;
  /** Whether the code that would end the transaction has finished. */
  isOwnerDone?(): boolean;
}

/** Returns a follower's `isOwnerDone`. The owner is the HTTP request, or else the scope if that has begun the transaction. */
export function watchOwner(scope: Scope, isBegunInScope: boolean): () => boolean {
  const response = scope.quiet?.response;
  // Background work keeps the async context of a request that is over.
  return response?.writableEnded === false ? () => response.writableEnded : () => isBegunInScope && !scope.isOpen;
}

/** After a deadlock MySQL has rolled the whole transaction back, and would still answer its COMMIT with success. */
export function endsTransaction({ dialect }: Pool, error: unknown): boolean {
  return dialect === 'mysql' && isConflict(error);
}

/** A real transaction of the application in which a scope has written, such as that of the handler's caller. */
export class OuterTransaction {
  isOpen = true;
  hasCommitted = false;
  hasRolledBack = false;
  /** Set while its commit is under way. It never rejects. */
  committing: Promise<void> | null = null;
  private readonly log = new SavepointLog<Follower>();
  private running = 0;
  private timer: ReturnType<typeof setTimeout> | null = null;

  readonly pool: Pool;
  readonly handle: Handle;

  constructor(pool: Pool, handle: Handle) {
    this.pool = pool;
    this.handle = handle;
  }

  get hasFollowers(): boolean {
    return this.log.entries.length > 0;
  }

  follow(follower: Follower): void {
    this.log.entries.push(follower);
    if (follower.whenLeftOpen !== undefined) this.watchForPause();
  }

  leaveOpen(): void {
    this.stopTimer();
    if (this.isOpen) for (const follower of this.log.entries.slice()) follower.whenLeftOpen?.();
  }

  private watchForPause(pausedMs = 0): void {
    this.stopTimer();
    const isAwaited = this.log.entries.some((follower) => follower.whenLeftOpen !== undefined);
    if (isAwaited && this.running === 0)
      this.timer = outside(() => setTimeout(() => this.onPause(pausedMs + limits.idleMs), limits.idleMs));
  }

  private onPause(pausedMs: number): void {
    const isOwnerDone = this.log.entries.some((follower) => follower.isOwnerDone?.() === true);
    if (!isOwnerDone && pausedMs < limits.leftOpenMs) return this.watchForPause(pausedMs);
    if (!isOwnerDone)
      log.warn(
        `a transaction has had no statement for ${pausedMs / 1_000} s, so its messages are sent before its commit. If the code waits for their effect, give its scope 'inTransaction: false'.`,
      );
    this.leaveOpen();
  }

  private stopTimer(): void {
    if (this.timer !== null) clearTimeout(this.timer);
    this.timer = null;
  }

  /** Records in the trace that messages have their rows here. A crash pass reads those at once, since a test may never commit. */
  async traceRows(messages: readonly Deferred[]): Promise<void> {
    if (!isTracing()) return;
    const mark = (isUncommitted: boolean): void => {
      for (const row of messages.flatMap(({ rows }) => rows)) findTracedRow(row)?.update({ isUncommitted });
    };
    mark(true);
    this.follow({ afterCommit: () => Promise.resolve(mark(false)) });
    for (const { rows, frame } of messages)
      await outside(() => checkRows(rows.filter(dropsSend), frame.options.events, (work) => work(this.handle)));
  }

  /** Runs a statement of the transaction. `isCommitted` reads the answer to a COMMIT. */
  async run<T>(
    { kind, name }: Statement,
    send: () => Promise<T>,
    isCommitted: (result: T) => boolean = () => true,
  ): Promise<T> {
    this.stopTimer();
    if (kind === 'commit') return this.commit(send, isCommitted);
    if (kind === 'rollBack') this.noteRollBack();
    if (kind === 'rollBackTo') this.undo(name);
    if (kind === 'savepoint') this.log.setSavepoint(name ?? '');
    this.running += 1;
    try {
      return await send();
    } catch (error) {
      if (endsTransaction(this.pool, error)) this.undo();
      throw error;
    } finally {
      this.running -= 1;
      this.watchForPause();
    }
  }

  private noteRollBack(): void {
    this.hasRolledBack ||= this.isOpen;
    this.isOpen = false;
    this.undo();
  }

  private undo(savepoint?: string): void {
    for (const follower of this.log.rollBack(savepoint)) follower.afterRollBack?.();
  }

  private async commit<T>(send: () => Promise<T>, isCommitted: (result: T) => boolean): Promise<T> {
    const answer = this.sendCommit(send, isCommitted);
    const forget = (): void => void (this.committing = null);
    this.committing = answer.then(forget, forget);
    const result = await answer;
    const followers = this.log.rollBack();
    if (followers.length > 0) await outside(() => runAfterCommit(this.pool, followers));
    return result;
  }

  private async sendCommit<T>(send: () => Promise<T>, isCommitted: (result: T) => boolean): Promise<T> {
    try {
      for (const follower of this.log.entries.slice()) await follower.beforeCommit?.();
      const result = await send().finally(() => (this.isOpen = false));
      this.hasCommitted = isCommitted(result);
      this.hasRolledBack = !this.hasCommitted;
      if (this.hasRolledBack) this.undo();
      return result;
    } catch (error) {
      for (const follower of this.log.entries) follower.afterRollBack?.();
      throw error;
    }
  }
}

/** The caller still holds its connection, so it does not wait long for a slow broker, or a call that needs the pool. */
function runAfterCommit(pool: Pool, followers: readonly Follower[]): Promise<void> {
  const forget = noteHolder(pool, () => true);
  return new Promise<void>((resolve) => {
    const timer = setTimeout(resolve, limits.patienceMs);
    const runAll = async (): Promise<void> => {
      const sent: (readonly Deferred[])[] = [];
      for (const follower of followers) sent.push((await follower.afterCommit?.()) || []);
      await waitForMarks(sent.flat());
      clearTimeout(timer);
    };
    void runAll().then(resolve);
  }).finally(forget);
}
