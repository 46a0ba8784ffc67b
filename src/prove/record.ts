/**
 * What a run time writes for one call of a scope while `OUTBOX_TRACE` names a folder: one line of JSON in a `.jsonl` file.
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
  /** The client was called. */
  readonly isSent: boolean;
  /** Its row has committed. */
  readonly isStored: boolean;
  /** The reason of an early commit between the last write and this message's row. */
  readonly afterEarlyCommit?: string;
  /** Only in a crash pass: what was found when the committed row was read back. */
  readonly row?: 'deliverable' | 'missing' | 'refused' | 'changed' | 'unreadable';
}

/**
 * A run time drops the sends of stored messages only while its trace folder has this file, and the file was touched within the
 * last 30 seconds. `prove` keeps touching it, so no leftover setting can drop anything. It holds a JSON list of sites to spare.
 */
export const crashFile = 'drop-sends.json';
