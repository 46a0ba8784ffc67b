// One run of a stored call, by its handler, recovery or the relay. The function may hide an error of its client, so the
// sends inside it report here, and they decide whether the row is sent.
import { AsyncLocalStorage } from 'async_hooks';
import { createHash } from 'crypto';
import type { CapturedMessage, StoredCallOptions } from '../shared/bus.js';
import type { OnSent } from '../shared/send-outcome.js';

export type CallOutcome =
  | { readonly kind: 'sent' }
  /** The client has failed. Without an error, the function has not reached it. */
  | { readonly kind: 'unsent'; readonly error?: unknown }
  /** Something else in the function has failed. */
  | { readonly kind: 'thrown'; readonly error: unknown };

/** A call of the broker's client inside the function. */
export interface Attempt {
  /** Returns the id of its next message. */
  readonly newId: () => string;
  readonly onSent: OnSent;
}

interface Shared {
  readonly running: AsyncLocalStorage<RunningCall>;
  /** The ids of the latest calls whose send has failed. */
  readonly unsent: Set<string>;
  /** Set by `capture`, so that the sends of a shared library find it. */
  enter?: <T>(work: () => T) => T;
  /** Set for an ORM whose queries need the context of a request. */
  inRequest?: (work: () => unknown) => unknown;
}

/** One for the process: each service in it may have its own instance of this file. */
const sharedKey = Symbol.for('outboxify.stored-calls.v1');
const globals = globalThis as unknown as { [sharedKey]?: Shared };
export const storedCalls: Shared = (globals[sharedKey] ??= {
  running: new AsyncLocalStorage<RunningCall>(),
  unsent: new Set<string>(),
});

const maxUnsent = 10_000;

/** A timer or a socket keeps its context after the call has ended, and its sends are no part of that call. */
export function findRunningCall(): RunningCall | null {
  const call = storedCalls.running.getStore();
  return call?.isRunning === true ? call : null;
}

export class RunningCall {
  isRunning = true;
  /** Called when the function begins to wait for its client, and when it stops. */
  onWaiting: ((isWaiting: boolean) => void) | undefined;
  /** Set for `prove`, which lists the messages of a run, and lets none of a repeat reach its client. */
  onMessage: ((message: CapturedMessage) => void) | undefined;
  onThrown: ((error: unknown) => void) | undefined;
  dropsSends = false;
  /** A scope inside the function has taken a message, and answers for it. */
  hasInnerScope = false;
  /** By message. Another attempt at a message that has failed takes its place. */
  private readonly attempts = new Map<string, CallOutcome | null>();
  private readonly answers: Promise<void>[] = [];
  private thrown: CallOutcome | null = null;
  private readonly id: string;
  readonly options: StoredCallOptions;

  constructor(id: string, options: StoredCallOptions) {
    this.id = id;
    this.options = options;
  }

  get isWaiting(): boolean {
    return Array.from(this.attempts.values()).includes(null);
  }

  async run(call: () => unknown): Promise<unknown> {
    const { running, enter = (work) => work() } = storedCalls;
    try {
      return await running.run(this, () => enter(call));
    } catch (error) {
      this.thrown = { kind: 'thrown', error };
      this.onThrown?.(error);
      throw error;
    } finally {
      this.isRunning = false;
    }
  }

  /** `content` tells the messages of a function that sends several apart. It is empty for one that does not. */
  begin(content: string): Attempt {
    let key = content;
    while (this.attempts.has(key) && this.attempts.get(key)?.kind !== 'unsent') key += '+';
    let answer: (() => void) | null = null;
    this.answers.push(new Promise<void>((resolve) => (answer = resolve)));
    const record = (outcome: CallOutcome | null): void => {
      this.attempts.set(key, outcome);
      this.onWaiting?.(this.isWaiting);
    };
    const end = (outcome: CallOutcome): void => {
      if (answer === null) return;
      answer();
      answer = null;
      record(outcome);
    };
    record(null);
    const confirm = (): void => end({ kind: 'sent' });
    const fail = (error?: unknown): void => end({ kind: 'unsent', error });
    let count = 0;
    return { newId: () => deriveId(this.id, key, count++), onSent: Object.assign(confirm, { fail, assume: confirm }) };
  }

  /** Call it after `run`. Resolves when every send has its answer. */
  async findOutcome(): Promise<CallOutcome> {
    await Promise.all(this.answers);
    const { hasFallback = false, mustSend = false, sendsSeveral = false } = this.options;
    if (hasFallback && this.thrown === null) return { kind: 'sent' };
    const failure = Array.from(this.attempts.values()).find((each) => each?.kind === 'unsent');
    const hasSent = this.attempts.size > 0;
    if (hasSent) noteAttempt(this.id, failure === undefined);
    if (failure) return failure;
    if (this.thrown !== null && (sendsSeveral || !hasSent)) return this.thrown;
    if (mustSend && !hasSent && !this.hasInnerScope) return { kind: 'unsent' };
    // The function may remember its first run, and take the message for sent.
    if (!storedCalls.unsent.has(this.id)) return { kind: 'sent' };
    return { kind: 'thrown', error: new Error('the function has skipped the message that it failed to send before') };
  }
}

function noteAttempt(id: string, isSent: boolean): void {
  const { unsent } = storedCalls;
  if (isSent) unsent.delete(id);
  else if (unsent.add(id).size > maxUnsent) unsent.delete(String(unsent.values().next().value));
}

/** The only message of a call has the row's id. Any other gets one that each run derives alike, in its last ten digits. */
function deriveId(id: string, key: string, position: number): string {
  if (key === '' && position === 0) return id;
  return id.slice(0, 26) + createHash('sha256').update(`${id} ${position} ${key}`).digest('hex').slice(0, 10);
}
