// What the observers in `packages/preload/crash` tell the crash test, and what it tells them.
//
// An observed process gets two variables: OUTBOXIFY_CRASH names a private folder, and OUTBOXIFY_CRASH_PROCESS the number of
// its launch. It appends one line of JSON for each event to `events` in that folder, and reads `plan` anew for each decision.

/** The file `plan`. */
export interface Plan {
  /** Hosts beside this machine to which a process may connect, in lower case. */
  readonly hosts: readonly string[];
  readonly kill: KillOrder | null;
}

export interface KillOrder {
  /** The `key` of a commit or a publish. */
  readonly key: string;
  /** Which occurrence, from 1. All processes count together, by appending one byte to `counter`. */
  readonly nth: number;
  /** An absolute path. */
  readonly counter: string;
}

interface Stamp {
  /** The value of OUTBOXIFY_CRASH_PROCESS. */
  readonly launch: number;
  /** Milliseconds since 1970, with fractions. */
  readonly at: number;
}

/** A request, a job or a console command. Work outside of these has none. */
export interface Unit {
  /** Unique among all processes. */
  readonly id: string;
  readonly kind: 'request' | 'job' | 'command';
  /** Such as `POST /orders/*` or `job mail/welcome`. It is equal in each run, so it has no ids. */
  readonly label: string;
}

/** A frame of a call stack outside of libraries. */
export interface Frame {
  /** `file:line` or `file:line:column`, with an absolute path. */
  readonly site: string;
  /** The function that has this site, such as `Orders.place`, or ''. */
  readonly caller: string;
}

/** A statement that has changed rows. */
export interface Write {
  readonly at: number;
  readonly verb: 'INSERT' | 'UPDATE' | 'DELETE';
  /** Without its schema and quotes. */
  readonly table: string;
  /** With its placeholders: `$1`, `?` or `:name`. MongoDB, a batch and a `DO` block have none. */
  readonly sql?: string;
  /** A backslash in its strings is an escape. */
  readonly isMysql?: boolean;
  /** A list or, for `:name`, an object. For MongoDB: the documents, or the filters and changes. */
  readonly parameters: unknown;
  /** The first 200 rows that the server has returned, by column. An id that it has generated is `{ id }`. */
  readonly rows: readonly Readonly<Record<string, unknown>>[];
}

/** The process has written a line with `isFatal`, and does nothing more. It may leave the kill itself to the tool. */
interface Step extends Stamp {
  readonly unit?: Unit;
  /** The unit's label, with the verbs and tables of a commit or the destination of a publish. Equal in each run. */
  readonly key: string;
  /** Innermost first. */
  readonly stack: readonly Frame[];
  readonly isFatal?: boolean;
  /** NODE_ENV or APP_ENV is `test`, where our runtime recovers nothing. */
  readonly isTest?: boolean;
}

/** The server has confirmed the commit of these writes, and the service does not know yet. */
export interface Commit extends Step {
  readonly type: 'commit';
  readonly writes: readonly Write[];
}

export interface Message {
  /** The queue, topic, exchange or transport. */
  readonly destination: string;
  /** The job's name, the routing key or the message's class, or ''. */
  readonly name: string;
  /** A value, or its text. */
  readonly body: unknown;
  /** Its key and headers, where an id may stand as well. */
  readonly headers?: unknown;
  /** An id by which the broker drops a second copy. */
  readonly jobId?: string;
}

/**
 * The broker has these messages. If a message is a row that commits together with a write, the publish is written just after
 * that commit, also a fatal one, and `startedAt` is not before it.
 */
export interface Publish extends Step {
  readonly type: 'publish';
  readonly startedAt: number;
  readonly messages: readonly Message[];
}

export interface UnitEvent extends Stamp {
  readonly type: 'begin' | 'end';
  readonly unit: Unit;
  /** For the begin of a job: the broker's id, if it is the same in each delivery. */
  readonly jobId?: string;
  /** The broker has delivered it before. Its steps do not count towards a kill. */
  readonly isAgain?: boolean;
}

/** A sign of a start: the process runs, has connected to a server, takes jobs, or listens on a port. */
export interface Signal extends Stamp {
  readonly type: 'run' | 'connect' | 'consume' | 'listen';
}

/** The process was about to connect to another machine. */
export interface Refusal extends Stamp {
  readonly type: 'remote';
  readonly host: string;
  /** Only this connection has failed. After any other, the process has stopped. */
  readonly isWeb?: boolean;
}

export type CrashEvent = Commit | Publish | UnitEvent | Signal | Refusal;
