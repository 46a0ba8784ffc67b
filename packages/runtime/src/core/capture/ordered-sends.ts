// Runs a scope of one write's direct publishes in order, after the commit. Depending on the outcome, each row is marked as
// sent, left to recovery or the relay, or deleted.

import type { OnSent } from '../../brokers/shared/send-outcome.js';
import type { RunAlone } from '../../prove/crash-pass.js';
import { isTracing } from '../../prove/trace.js';
import { log } from '../../telemetry/logger.js';
import { findRecoveredSends, findWaiting, noteHiddenError } from '../sends/recovered-send.js';
import type { RecoveredSend, RunApart } from '../sends/recovered-send.js';
import { holdRows, releaseRows } from '../sends/recovery-link.js';
import { DelayedSend, withdraw } from '../sends/delete-rows.js';
import type { Recipient } from '../sends/delete-rows.js';
import { isNoted, traceCommit, watchOutcome } from '../state/deferred.js';
import { outside } from '../state/frames.js';
import { announceStore } from '../state/join-link.js';
import type { Deferred, OneWriteMessage } from '../state/scope.js';

/** The operations on the stored rows of some messages. */
export interface Stored {
  /** Records the successful direct publish on these rows, in the background. */
  readonly note: ((ids: readonly string[]) => void) & { readonly runAlone?: RunAlone };
  /** Never rejects. */
  remove(ids: readonly string[]): Promise<void>;
  /** Missing while the rows are not committed, so that recovery cannot take their sends over. */
  readonly run?: RunApart;
}

interface Failure {
  readonly error: unknown;
  /** If true, the rows of later messages are deleted, whatever the scope's options are. */
  readonly withdraws: boolean;
  /** How many messages were published before the one that failed. */
  readonly position: number;
}

/** Makes the sends of a scope of one write, in order. */
export class OneWriteSends {
  /** Resolves when the sends so far are made, and the deferred ones are answered. Null if there are none. */
  made: Promise<void> | null = null;
  /** The messages with committed rows, until the handler takes them to wait for their marks. */
  readonly committed: OneWriteMessage[] = [];
  /** The error of a send whose caller got a placeholder. It is kept until it is thrown to the handler. */
  private failure: Failure | null = null;
  /** What an unawaited call of `afterCommit` has thrown at once. In its place, that would have reached the handler's caller. */
  private readonly thrownByCalls: unknown[] = [];
  /** How many messages the code has published. */
  count = 0;
  /** Resolves when the sends that have failed so far are in their backlogs. Null if there are none. */
  queued: Promise<unknown> | null = null;
  private readonly recovered = new WeakMap<OneWriteMessage, RecoveredSend>();
  /** The names of the backlogs that this scope has added to. */
  private readonly backlogs = new Set<string>();
  private readonly positions = new WeakMap<OneWriteMessage, number>();

  /** Records that the code has published a message. */
  number(message: OneWriteMessage): void {
    this.positions.set(message, this.count);
    if (message.isCall !== true || message.mode !== 'unawaited') this.count += 1;
  }

  /** `stored` is null if the messages have no rows in the database: then they are sent at either stage. */
  add(messages: readonly OneWriteMessage[], stored: Stored | null): void {
    if (messages.length === 0) return;
    if (stored !== null) for (const message of messages) if (isNoted(message)) holdRows(message.rows);
    if (stored?.run !== undefined) for (const message of messages) this.committed.push(message);
    const recovered = findRecoveredSends(messages, stored?.run);
    recovered.forEach((send, message) => this.follow(message, send));
    const waiting = findWaiting(recovered.values());
    const made: Promise<void> = outside(() =>
      (this.made ?? Promise.resolve())
        .then(() => this.sendAll(messages, stored, waiting))
        .then(() => {
          if (this.made === made) this.made = null;
        }),
    );
    this.made = made;
  }

  get hasFailure(): boolean {
    return this.failure !== null;
  }

  private follow(message: OneWriteMessage, send: RecoveredSend): void {
    this.recovered.set(message, send);
    send.onQueued = () => {
      this.backlogs.add(send.backlog.name);
      this.queued = Promise.all([this.queued, send.queued]);
    };
  }

  /** Throws an error that the code has not seen yet. */
  throwFailure(): void {
    const { failure } = this;
    this.failure = null;
    if (failure !== null) throw failure.error;
  }

  /** Such an error stops no message, so it waits for the end of the handler. */
  throwErrorOfCall(): void {
    const errors = this.thrownByCalls.splice(0);
    if (errors.length > 0) throw errors[0];
  }

  private async sendAll(
    messages: readonly OneWriteMessage[],
    stored: Stored | null,
    asked: Promise<ReadonlySet<string>> | null,
  ): Promise<void> {
    const waiting = asked && (await asked);
    const dropped: readonly Deferred[] =
      stored === null || !isTracing() ? [] : await traceCommit(messages, stored.note);
    for (const { rows } of dropped) releaseRows(rows);
    if (stored !== null) announceStore();
    let failure: Failure | null = null;
    const skipped: OneWriteMessage[] = [];
    const parallel: Promise<void>[] = [];
    let group: object | undefined;
    for (const message of messages) {
      const { rows, frame, isAlwaysSent = false } = message;
      if (frame.group !== group) await Promise.all(parallel.splice(0));
      group = frame.group;
      failure ??= this.failure;
      // Work that began before the failed send goes on without it.
      if (failure !== null && (frame.messagesBefore ?? Infinity) > failure.position) {
        skipped.push(message);
        continue;
      }
      const isRelayed = stored !== null && rows.length > 0 && frame.options.stage === 'outbox-only' && !isAlwaysSent;
      const send = this.recovered.get(message);
      if (send !== undefined && frame.publisherCall !== undefined)
        Object.assign(frame.publisherCall, { send, isBuffered: false });
      if (isRelayed || dropped.includes(message)) message.caller?.resolve();
      else if (send !== undefined && message.isMade !== true && this.isBehind(send, waiting))
        await this.holdBack(message, send);
      else if (message.isDeferred && message.caller === undefined && group !== undefined)
        parallel.push(this.send(message, stored));
      else if (message.caller === undefined) await this.send(message, stored);
      else {
        const failing = this.start(message, stored);
        if (failing !== undefined) await failing;
      }
    }
    if (parallel.length > 0) await Promise.all(parallel);
    if (failure !== null) await this.skip(skipped, stored, failure);
  }

  private isBehind({ backlog: { name } }: RecoveredSend, waiting: ReadonlySet<string> | null): boolean {
    return waiting?.has(name) === true || this.backlogs.has(name);
  }

  /**
   * Appends a message to the backlog. The service's publishing code may reconnect only when a send fails, and recovery
   * uses its client. So that code gets recovery's last error.
   */
  private async holdBack(message: OneWriteMessage, send: RecoveredSend): Promise<void> {
    await send.queueBehind();
    const outage = message.caller === undefined ? null : send.backlog.takeOutage();
    if (outage === null) return message.caller?.resolve();
    await this.start(
      message,
      null,
      Object.assign((): undefined => undefined, { outage }),
    );
  }

  /** Makes a send whose caller gets the outcome. */
  private start(
    message: OneWriteMessage,
    stored: Stored | null,
    onSent = this.onSentOf(message, stored),
  ): Promise<void> | undefined {
    const beforeError = async (error: unknown): Promise<boolean> => {
      if (await this.takesOver(message, error)) return message.frame.publisherCall?.stopsError !== true;
      await withdrawFrom(stored, [message], 'handler');
      return false;
    };
    try {
      return void message.run(onSent, beforeError);
    } catch (error) {
      return this.failAtOnce(message, stored, onSent, error);
    }
  }

  private async failAtOnce(
    message: OneWriteMessage,
    stored: Stored | null,
    onSent: OnSent | undefined,
    error: unknown,
  ): Promise<void> {
    if (await this.takesOver(message, error)) return;
    await withdrawFrom(stored, [message], message.mode === 'awaited' ? 'handler-before-send' : 'log');
    await this.fail(message, null, onSent, error);
  }

  private async takesOver(message: OneWriteMessage, error: unknown): Promise<boolean> {
    return (await this.recovered.get(message)?.takesOver(error)) === true;
  }

  private async send(message: OneWriteMessage, stored: Stored | null): Promise<void> {
    const delayed = new DelayedSend(message, (recipient) => withdrawFrom(stored, [message], recipient));
    const onSent = this.onSentOf(message, stored, () => delayed.noteFailure());
    const run = async (): Promise<void> => {
      await this.call(message, onSent);
      return delayed.noteReturn();
    };
    const running = run().catch((error: unknown) => this.fail(message, stored, onSent, error));
    if (message.mode !== 'unawaited') await running;
  }

  private call(message: OneWriteMessage, onSent: OnSent | undefined): unknown {
    try {
      return message.run(onSent);
    } catch (error) {
      if (message.isCall === true && message.mode === 'unawaited') this.thrownByCalls.push(error);
      throw error;
    }
  }

  private async fail(
    message: OneWriteMessage,
    stored: Stored | null,
    onSent: OnSent | undefined,
    error: unknown,
  ): Promise<void> {
    const { mode, rows, isCall = false } = message;
    onSent?.fail?.(error);
    if (await this.takesOver(message, error)) return;
    if (mode !== 'awaited') {
      log.error(`${rows[0]?.type ?? 'a call'} failed after the commit.`, error);
      return noteHiddenError(rows, stored?.run);
    }
    await withdrawFrom(stored, [message], 'handler');
    // `Promise.all` rejects with the first error.
    if (message.frame.group !== undefined && this.failure !== null) return;
    this.failure = { error, withdraws: isCall, position: this.positions.get(message) ?? 0 };
  }

  /** The original code would not have reached these messages. The first that the code awaits throws the error. */
  private async skip(messages: readonly OneWriteMessage[], stored: Stored | null, failure: Failure): Promise<void> {
    await withdrawFrom(stored, messages, failure.withdraws ? 'handler-before-send' : 'handler');
    for (const { caller, mode, rows } of messages) {
      releaseRows(rows);
      const getsError = caller !== undefined && caller.mayDropError !== true && mode === 'awaited';
      if (getsError) this.failure = null;
      if (mode === 'awaited') caller?.reject(failure.error);
      else caller?.resolve();
    }
  }

  private onSentOf(
    message: OneWriteMessage,
    stored: Stored | null,
    onFailure = (): Promise<void> | undefined => withdrawFrom(stored, [message], 'handler'),
  ): OnSent | undefined {
    if (stored === null || message.rows.length === 0) return undefined;
    const note = watchOutcome(message, () => stored.note(message.rows.map(({ id }) => id)));
    const send = this.recovered.get(message);
    if (note === undefined) return undefined;
    const beforeError = async (error: unknown): Promise<boolean> => {
      // The publisher's own code has to get the error, as it may reconnect.
      if (await this.takesOver(message, error))
        return message.isBlock !== true && message.frame.publisherCall === undefined;
      await onFailure();
      return false;
    };
    // Code that has got a placeholder never sees the answer, so its row stays.
    const hooks = message.caller === undefined ? { beforeError } : { beforeError, beforeFailedResult: beforeError };
    if (send !== undefined) return Object.assign(send.watch(note), hooks);
    if (message.isBlock !== true || message.frame.options.withdraw !== true) return Object.assign(note, hooks);
    // The publisher's own `catch` or guard may replace the send, and pass no error on.
    const fail: OnSent['fail'] = (error, wasCalled = true) => {
      if (error !== undefined || !wasCalled) void onFailure();
      note.fail?.();
    };
    return Object.assign((): void => note(), note, { fail });
  }
}

function withdrawFrom(
  stored: Stored | null,
  messages: readonly OneWriteMessage[],
  recipient: Recipient,
): Promise<void> {
  return withdraw(messages, recipient, (rows) => stored?.remove(rows.map(({ id }) => id)));
}
