// Gives a failed send one outcome: either recovery sends the event, or the code gets the error.
import { clearTimeout, setTimeout } from 'timers';
import type { OnSent } from '../../brokers/shared/send-outcome.js';
import type { Handle } from '../../store/run.js';
import { notConfirmed, writeNote } from '../../store/shared/row-notes.js';
import type { OutboxRow } from '../../store/shared/types.js';
import { replaceNote } from '../../store/update-rows.js';
import { log } from '../../telemetry/logger.js';
import { findRecovery, holdRows, releaseRows } from './recovery-link.js';
import type { Backlog } from './recovery-link.js';

/** Runs statements of the outbox outside any transaction. */
export type RunApart = (work: (handle: Handle) => Promise<void>) => Promise<void>;

/** The call of a publisher that `sendAs('recovered', …)` wraps. It publishes one message, perhaps in several attempts. */
export interface PublisherCall {
  send: RecoveredSend | null;
  /** False if the call has returned no promise, so that nothing can stop its error. */
  stopsError: boolean;
  /** A client that only buffers has returned, so a later error of the publisher is not that of the send. */
  isBuffered: boolean;
}

/** The caller may itself hold the last connection of the pool. A row that joins its backlog after the request can be overtaken. */
const connectionPatienceMs = 2_000;

/** The send of a stored message that recovery takes over in an outage. */
export class RecoveredSend {
  /** Resolves when the rows are in the backlog, if they go there. Never rejects. */
  queued: Promise<void> = Promise.resolve();
  private state: 'under-way' | 'sent' | 'queued' | 'rejected' = 'under-way';
  /** The handler has continued without the broker's response, so recovery must send the event after any failure. */
  private isPromised = false;
  /** The client seems to have dropped the message, so the rows are left to recovery. The handler still waits. */
  private isGivenUp = false;
  private endWatch: (() => void) | undefined;

  private readonly rows: readonly OutboxRow[];
  readonly backlog: Backlog;
  private readonly run: RunApart;
  /** Called when the message is left to recovery. */
  onQueued: (() => void) | null = null;

  constructor(rows: readonly OutboxRow[], backlog: Backlog, run: RunApart) {
    this.rows = rows;
    this.backlog = backlog;
    this.run = run;
  }

  get isQueued(): boolean {
    return this.state === 'queued';
  }

  /** Returns the callback to which the client call reports its outcome. */
  watch(note: OnSent): OnSent {
    const end = (record: (() => void) | undefined): void => {
      this.endWatch?.();
      if (this.isGivenUp) holdRows(this.rows);
      record?.();
    };
    const onSent = (): void => {
      this.state = 'sent';
      this.backlog.onSent?.();
      end(note);
    };
    const assume = (): void => (note.assume === note ? onSent() : end(note.assume));
    const expectAnswer = (isExpected: boolean): void => {
      if (this.isGivenUp || this.state !== 'under-way') return;
      this.endWatch?.();
      if (isExpected) this.endWatch = this.backlog.watchAnswer?.(() => this.giveUp());
    };
    expectAnswer(true);
    const fail: OnSent['fail'] = (error, wasCalled) => this.fail(error, wasCalled);
    return Object.assign(onSent, { fail, assume, expectAnswer });
  }

  private giveUp(): void {
    this.isGivenUp = true;
    releaseRows(this.rows);
  }

  /** Resolves to true if recovery sends the message after this error. */
  async takesOver(error: unknown): Promise<boolean> {
    this.fail(error);
    await this.queued;
    return this.isQueued;
  }

  /** Like `takesOver`, for the error of a publisher. That may be a timeout of its own, while the client still has the message. */
  async outlasts(error: unknown, { isBuffered }: PublisherCall): Promise<boolean> {
    if (this.state !== 'under-way' || isBuffered) return this.queued.then(() => this.isQueued);
    this.isPromised = true;
    this.backlog.reportSilence(error);
    return true;
  }

  /** Whether a further publish of the same publisher's call is another attempt at this message. */
  isRepeatedBy(rows: readonly OutboxRow[], { isBuffered }: PublisherCall): boolean {
    const isOpen = this.isQueued || (this.state === 'under-way' && !isBuffered);
    const isRepeat = isOpen && rows.length === this.rows.length && rows[0]?.type === this.rows[0]?.type;
    this.isPromised ||= isRepeat;
    return isRepeat;
  }

  /** Leaves the message to recovery without a send, because earlier ones wait. */
  queueBehind(): Promise<void> {
    return this.queue(null);
  }

  private get name(): string {
    return `'${this.rows[0]?.type ?? ''}' ${this.rows.map(({ id }) => id).join(', ')}`;
  }

  /** A failure counts as a rejection only if the client was called, and returned an error that is not an outage. */
  private fail(error: unknown, wasCalled = true): void {
    if (this.state !== 'under-way') return;
    this.endWatch?.();
    const isRejected = error !== undefined && wasCalled && !this.backlog.isOutage(error);
    if (isRejected && !this.isPromised && !this.isGivenUp) {
      this.state = 'rejected';
      return releaseRows(this.rows);
    }
    void this.queue({ error });
  }

  private queue(failure: { readonly error: unknown } | null): Promise<void> {
    this.state = 'queued';
    const run: RunApart = (work) =>
      this.run(work).catch((error: unknown) => {
        releaseRows(this.rows);
        log.error(`${this.name} is sent after the grace period, and may be overtaken.`, error);
      });
    this.queued = runIfConnected(run, (handle) => {
      releaseRows(this.rows);
      return this.backlog.add(handle, failure);
    });
    this.onQueued?.();
    return this.queued;
  }
}

/** Resolves to the names of the backlogs to which these messages must be appended. Returns null if this process knows of none. */
export function findWaiting(sends: Iterable<RecoveredSend>): Promise<ReadonlySet<string>> | null {
  const backlogs = new Map(Array.from(sends, ({ backlog }): [string, Backlog] => [backlog.name, backlog]));
  const waiting = new Set<string>();
  const asked = Array.from(backlogs).flatMap(
    ([name, backlog]): Promise<unknown> | never[] =>
      backlog.isAhead()?.then((isAhead) => isAhead && waiting.add(name)) ?? [],
  );
  return asked.length === 0 ? null : Promise.all(asked).then(() => waiting);
}

/** Deletes the rows of a message whose error the code gets. Never rejects. */
export async function withdrawRows(rows: readonly OutboxRow[], run: RunApart | undefined): Promise<void> {
  const hooks = findRecovery();
  const ids = rows.map(({ id }) => id);
  if (ids.length === 0 || hooks === null || run === undefined) return;
  await runIfConnected(run, (handle) => hooks.deleteRows(handle, ids)).catch((error: unknown) =>
    log.error(`the rows ${ids.join(', ')} could not be deleted, so they will be sent.`, error),
  );
}

/** Notes on its rows that the error of a send was only logged, so that recovery sends them whatever their age. Never rejects. */
export async function noteHiddenError(rows: readonly OutboxRow[], run: RunApart | undefined): Promise<void> {
  if (rows.length === 0 || findRecovery() === null || run === undefined) return;
  const note = writeNote({ kind: 'failure', reason: 'its error was only logged', isUnconfirmed: true });
  const ids = rows.map(({ id }) => id);
  await runIfConnected(run, (handle) => replaceNote(handle, ids, notConfirmed, note)).catch((): undefined => undefined);
}

/** Waits for work only if it gets its connection soon. */
function runIfConnected(run: RunApart, work: Parameters<RunApart>[0]): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(resolve, connectionPatienceMs);
    const begin: typeof work = (handle) => {
      clearTimeout(timer);
      return work(handle);
    };
    void run(begin)
      .then(resolve, reject)
      .then(() => clearTimeout(timer));
  });
}

/** What is needed of a scope's deferred message. */
interface StoredSend {
  readonly rows: readonly OutboxRow[];
  readonly reportsSend?: boolean;
  readonly frame: { readonly options: { readonly stage: string; readonly recover?: boolean } };
}

/** Returns the sends that recovery can take over. For the others, the code gets the error. */
export function findRecoveredSends<Message extends StoredSend>(
  messages: readonly Message[],
  run: RunApart | undefined,
): ReadonlyMap<Message, RecoveredSend> {
  const sends = new Map<Message, RecoveredSend>();
  for (const message of messages) {
    const { rows, reportsSend, frame } = message;
    if (frame.options.recover !== true || frame.options.stage !== 'dual-publish') continue;
    const backlog = reportsSend === true ? findRecovery()?.findBacklog(rows) : null;
    if (backlog && run) sends.set(message, new RecoveredSend(rows, backlog, run));
  }
  return sends;
}
