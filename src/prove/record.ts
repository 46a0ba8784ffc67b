import type { Place } from '../core/place.js';

/**
 * What a runtime writes for one call of a scope while `OUTBOX_TRACE` names a folder: one line of JSON in a `.jsonl` file.
 * If a record changes after its scope has ended, it is written again, and the last line with its id counts.
 */
export interface TraceRecord {
  readonly version: 1;
  readonly id: string;
  /** Where the scope is opened, as `file:line` or `file:line:column`, with an absolute path. */
  readonly site: string;
  /** The function that opens it, such as `Orders.place`. Empty if the stack does not tell. */
  readonly caller: string;
  /** The message types that the scope lists. */
  readonly events: readonly string[];
  readonly scope: 'on' | 'off';
  /** `repeated`: it was part of an attempt that a scope around it ran again. */
  readonly outcome: 'returned' | 'threw' | 'repeated';
  /** The class and code of what it threw, without the message. */
  readonly error?: string;
  /** The application's own, without transaction control. */
  readonly statements: readonly TracedStatement[];
  readonly messages: readonly TracedMessage[];
  /** HTTP requests and child processes. Null if the platform does not report them. */
  readonly outsideCalls: readonly TracedCall[] | null;
  /** Calls of stubs that stand before a `capture` or a write. Null if the process lacks the preload, and missing for PHP. */
  readonly stubs?: readonly TracedStub[] | null;
  /** For Node: whether the process has joined any pool. */
  readonly isJoined?: boolean;
  /**
   * For the `store` of an outbox event in an open transaction: whether that had a write by then, which only PostgreSQL tells for certain.
   * `late`: the publisher had not reached its `capture`. Such a record has only the statements of the publisher.
   */
  readonly store?: 'written' | 'empty' | 'unknown' | 'late';
  /** For PHP: whether the entity manager has connected to a database. */
  readonly isConnected?: boolean;
  /** The longest that its transaction was open. Null if it began none. */
  readonly transactionMs: number | null;
  /** The reason for each. */
  readonly earlyCommits: readonly string[];
}

export interface TracedStep {
  /** Without values. */
  readonly text: string;
  readonly site?: string;
  /** It began after the scope had ended, in work that nothing awaits. */
  readonly isLate?: boolean;
}

export interface TracedStatement extends TracedStep {
  readonly isWrite: boolean;
  readonly hasFailed?: boolean;
}

export interface TracedCall extends TracedStep {
  readonly isInTransaction: boolean;
}

export interface TracedStub {
  /** Of the project's function that it replaces. */
  readonly name: string;
  /** Where the test makes it. */
  readonly site: string;
  /** Why the real function has not run after it. */
  readonly obstacle?: 'writes' | 'effect' | 'unreachable' | 'stalls' | 'throws' | 'breaks-tests';
  /** What an unreachable one needs of `this`. */
  readonly field?: string;
  /** What an unreachable one needs of a module that the test has not loaded, as a phrase. */
  readonly missing?: string;
  /** The stub took longer than a turn of the event loop, and the real function ran only then. */
  readonly hasWaited?: boolean;
  readonly effect?: Place & { readonly text: string };
  readonly error?: string;
}

export interface TracedMessage {
  readonly type: string;
  /** As its route spells it, so a part that varies is `*`. */
  readonly destination: string;
  /** The job's name or the routing key, without ids. */
  readonly name?: string;
  /** The body's field names and types, without `eventId`. */
  readonly shape: string;
  readonly isLate?: boolean;
  /** A test has replaced the broker's client. */
  readonly isMocked: boolean;
  /** It comes from a function that ran after its stub, and no client got it. */
  readonly isReplayed?: boolean;
  /** Its client is a mock without a name, so the destination is that of the route. */
  readonly isNamedByRoute?: boolean;
  /** The client was called. */
  readonly isSent: boolean;
  /** Its row has committed, or is where its write is and needs no commit before the send. */
  readonly isStored: boolean;
  /** Its row is in a transaction around the scope that has not committed, such as a test's. */
  readonly isUncommitted?: boolean;
  /** The reason of an early commit between the last write and this message's row. */
  readonly afterEarlyCommit?: string;
  /**
   * With that: where it was published, innermost call first. The runtime has then checked the message's own protection.
   * Those of 0.5.0 and 0.6.0 have no sites, and also mark a message that is stated as a gap.
   */
  readonly sites?: readonly string[];
  /** With that: the publish, `commitSoFar` or statement that committed the write, or the last statement before a wait. */
  readonly commitSite?: string;
  /** With that: its scope states conditional protection, which allows such a commit. */
  readonly isConditional?: boolean;
  /** For a stored call: the destination and shape of each message that its function has sent. */
  readonly sends?: readonly string[];
  /** With that: the class and code of what the function threw. */
  readonly error?: string;
  /** Only in a crash pass: the same for the repeat of a stored call. */
  readonly repeatedSends?: readonly string[];
  readonly repeatError?: string;
  /** Only in a crash pass: what was found when the row was read back. */
  readonly row?: 'deliverable' | 'missing' | 'refused' | 'changed' | 'unreadable';
}

/**
 * A runtime drops the sends of stored messages only while its trace folder has this file, and the file was touched within the
 * last 30 seconds. `prove` keeps touching it, so no leftover setting can drop anything. It holds a JSON list of sites to spare.
 */
export const crashFile = 'drop-sends.json';

export function hasWritten({ statements, store }: TraceRecord): boolean {
  if (store !== undefined) return store !== 'empty';
  return statements.some(({ isWrite, hasFailed, isLate }) => isWrite && hasFailed !== true && isLate !== true);
}

export function messagesOf(records: readonly TraceRecord[]): readonly TracedMessage[] {
  return records.flatMap(({ messages }) => messages);
}

export function hasRow({ isStored, isUncommitted }: TracedMessage): boolean {
  return isStored || isUncommitted === true;
}

/** True for a message that no client got and no relay will send. */
export function isWithheld({ isSent, isStored }: TracedMessage): boolean {
  return !isSent && !isStored;
}
