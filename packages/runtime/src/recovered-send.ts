// Gives a failed send one outcome: either recovery sends the event, or the code gets the error.
import { clearTimeout, setTimeout } from 'timers';
import type { OnSent } from './legacy-send.js';
import type { Handle } from './run.js';
import type { Deferred } from './scope.js';
import type { OutboxRow } from './types.js';
import { recovery, releaseRows } from './under-way.js';
import type { Backlog } from './under-way.js';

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

/** The caller may itself hold the last connection of the pool. */
const connectionPatienceMs = 500;

/** The send of a stored message that recovery takes over in an outage. */
export class RecoveredSend {
  /** Resolves when the rows are in the backlog, if they go there. Never rejects. */
  queued: Promise<void> = Promise.resolve();
  private state: 'under-way' | 'sent' | 'queued' | 'rejected' = 'under-way';
  /** The handler has gone on without an answer, so its event must follow whatever the answer is. */
  private isPromised = false;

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

  /** Returns what the client's call reports its outcome to. */
  watch(note: OnSent): OnSent {
    const onSent = (): void => {
      this.state = 'sent';
      note();
    };
    const fail: OnSent['fail'] = (error, wasCalled) => this.fail(error, wasCalled);
    return Object.assign(onSent, { fail, assume: () => (note.assume === note ? onSent() : note.assume?.()) });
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
    console.error(`outbox: ${this.name} has no answer yet. The handler goes on, and the event follows.`, error);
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
    return this.queue(false);
  }

  private get name(): string {
    return `'${this.rows[0]?.type ?? ''}' ${this.rows.map(({ id }) => id).join(', ')}`;
  }

  /** A client that gives no error, or that the publisher has not reached, has not judged the message. */
  private fail(error: unknown, wasCalled = true): void {
    if (this.state !== 'under-way') return;
    const isRejected = error !== undefined && wasCalled && !this.backlog.isOutage(error);
    if (isRejected && !this.isPromised) {
      this.state = 'rejected';
      return releaseRows(this.rows);
    }
    console.error(`outbox: ${this.name} was not sent, so recovery sends it later.`, error ?? '');
    void this.queue(true);
  }

  private queue(hasFailed: boolean): Promise<void> {
    this.state = 'queued';
    const run: RunApart = (work) =>
      this.run(work).then(
        () => this.backlog.wake(),
        (error: unknown) => {
          releaseRows(this.rows);
          console.error(`outbox: ${this.name} is sent after the grace period, and may be overtaken.`, error);
        },
      );
    this.queued = runIfConnected(run, (handle) => {
      releaseRows(this.rows);
      return this.backlog.add(handle, hasFailed);
    });
    this.onQueued?.();
    return this.queued;
  }
}

/** Returns the sends that recovery can take over. For the others, the code gets the error. */
export function findRecoveredSends<Message extends Deferred>(
  messages: readonly Message[],
  run: RunApart | undefined,
): ReadonlyMap<Message, RecoveredSend> {
  const sends = new Map<Message, RecoveredSend>();
  for (const message of messages) {
    const { rows, reportsSend, frame } = message;
    if (frame.options.recover !== true || frame.options.stage !== 'dual-publish') continue;
    const backlog = reportsSend === true ? recovery.hooks?.findBacklog(rows) : null;
    if (backlog && run) sends.set(message, new RecoveredSend(rows, backlog, run));
  }
  return sends;
}

/** Resolves to the names of the backlogs that have rows. A database that cannot tell holds nothing back. */
export async function findWaiting(sends: Iterable<RecoveredSend>, run: RunApart): Promise<ReadonlySet<string>> {
  const backlogs = new Map(Array.from(sends, ({ backlog }): [string, Backlog] => [backlog.name, backlog]));
  const waiting = new Set<string>();
  if (backlogs.size === 0) return waiting;
  await runIfConnected(run, async (handle) => {
    for (const [name, backlog] of Array.from(backlogs)) if (await backlog.hasRows(handle)) waiting.add(name);
  }).catch((): undefined => undefined);
  return waiting;
}

/** Deletes the rows of a message whose error the code gets. Never rejects. */
export async function withdrawRows(rows: readonly OutboxRow[], run: RunApart | undefined): Promise<void> {
  const { hooks } = recovery;
  const ids = rows.map(({ id }) => id);
  if (ids.length === 0 || hooks === null || run === undefined) return;
  await runIfConnected(run, (handle) => hooks.deleteRows(handle, ids)).catch((error: unknown) =>
    console.error(`outbox: the rows ${ids.join(', ')} could not be withdrawn, so they will be sent.`, error),
  );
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
