// The state of a running scope.
import type { LateCall } from '../../brokers/shared/bus.js';
import type { OnSent } from '../../brokers/shared/send-outcome.js';
import type { OutboxRow } from '../../store/shared/types.js';
import type { PublisherCall } from '../sends/recovered-send.js';
import type { LevelOptions, SendMode } from './options.js';

/** A send or another call that waits for the commit. */
export interface Deferred {
  /** Empty for a call that is not stored. */
  readonly rows: readonly OutboxRow[];
  readonly mode: SendMode;
  readonly frame: Frame;
  /** Whether `run` calls `onSent` if the send succeeds. */
  readonly reportsSend?: boolean;
  /** Its send is the callback of `captureCall`. */
  readonly isBlock?: boolean;
  run(onSent?: OnSent): unknown;
}

/** The ids that a scope has seen, in lower case. They distinguish an event's own id from a copied one. */
export interface EventIds {
  /** Of the messages that the scope's inboxes process. */
  readonly received: Set<string>;
  /** From `integrationEvent`, in this scope. */
  readonly made: Set<string>;
  /** The application's own, in the headers and in the bodies of the messages so far. */
  readonly inHeaders: Set<string>;
  readonly inBodies: Set<string>;
  /** How often a bus has found a copied id. */
  copies?: number;
}

/** The transaction of a scope whose queries join at the pool. */
export interface Joined {
  readonly hasBegun: boolean;
  /** Whether a transaction that the work has opened is part of it right now. */
  readonly hasNested: boolean;
  /** Whether a statement is running, or a borrower is waiting for the connection. */
  readonly isBusy: boolean;
  /** Stores the messages, commits and sends. */
  commit(): Promise<void>;
  /** Like `commit`, but the next write begins a new transaction. Does nothing inside a transaction opened by the handler. */
  commitSoFar(): Promise<void>;
  /** Never rejects. */
  rollBack(): Promise<void>;
  /** Whether a rollback leaves nothing of the work. */
  readonly isSharing: boolean;
  /** Rolls back, and goes on refusing the work's statements. */
  abandon(): Promise<void>;
}

/** An inbox record in a joined scope's transaction. */
export interface RecordedDelivery {
  readonly id: string;
  readonly consumer: string;
  /** Whether the open transaction has the record. */
  isHeld: boolean;
  /** Its work has thrown, so it is not recorded, whatever else commits. */
  hasFailed: boolean;
  /** A copy of the message was processed between two commits of the work. */
  isOvertaken: boolean;
  /** Begins the scope's next transaction with it. Fails the scope if it is overtaken. */
  resume(): Promise<void>;
  /** Writes the record in a separate transaction. */
  recordAgain(): Promise<unknown>;
}

/** What every kind of scope tells of its transaction through the ORM. */
interface OrmProgress {
  readonly hasBegun: boolean;
  writes: number;
}

/**
 * The state of one outermost `withOutbox` or `withInbox`. Runtimes of different releases in one process read each other's
 * scopes, so the fields keep their names.
 */
export interface Scope {
  readonly options: LevelOptions;
  /** Use `ormTransactionOf`, `hasOrmTransaction` and `countWrite`. */
  readonly transaction: OrmProgress;
  joined: Joined | null;
  /** Set if the outermost level is quiet. Such a scope has no ORM transaction, and `joined` stays null. */
  quiet?: OneWriteLevels;
  readonly deliveries: RecordedDelivery[];
  /** The largest `idleMs` among its levels. */
  idleMs?: number;
  hasCommittedEarly: boolean;
  /** Set once it has committed a part of its work, which must not run twice. */
  isUnrepeatable?: boolean;
  /** True while an inbox writes its record through the ORM. */
  isRecording?: boolean;
  readonly pending: Set<Promise<unknown>>;
  readonly eventIds: EventIds;
  deferred: Deferred[];
  /** The first failure that forbids the commit, even if the work has caught it. */
  failure: { readonly error: unknown } | null;
  isOpen: boolean;
}

/** A level of a scope: the work of a `withOutbox`, or what runs during one query, such as a nested transaction. */
export interface Frame {
  readonly scope: Scope;
  readonly options: LevelOptions;
  readonly parent: Frame | null;
  /** In a scope of one write: one object for each call of `dualPublish`, with the frame in which that was made. */
  readonly level?: Level | undefined;
  /** The queries of a level take turns on the one connection. */
  readonly queue: Queue;
  /** For work that nothing awaits in a scope of one write: how many messages there were when it began. */
  readonly messagesBefore?: number;
  /** The same object for the deferred sends that start together. */
  readonly group?: object;
  /** Set where a publisher's own code has to get the error of a send that recovery takes over. */
  readonly publisherCall?: PublisherCall;
  /** Set inside `harmless`. A socket that the call has opened keeps this frame after the call has ended. */
  readonly harmlessCall?: { readonly isRunning: boolean };
  /** Set in the callback of `storeAhead`. `called` resolves when the code calls it, and is null from then on. */
  readonly ahead?: {
    readonly called: Promise<void> | null;
    add?(quiet: OneWrite, message: OneWriteMessage, called: Promise<void>): void;
  };
}

interface Level {
  readonly caller: Frame | null;
  /** The level holds no write as long as its scope has this many messages. See `commitSoFar`. */
  unheldAt?: number;
}

export interface Queue {
  last: Promise<unknown>;
  /** Set when the level has ended. Its remaining queries join this queue. */
  successor?: Queue;
}

export function createEventIds(): EventIds {
  return { received: new Set(), made: new Set(), inHeaders: new Set(), inBodies: new Set() };
}

/** A scope of one write works at the pool, so it never begins a transaction through the ORM. */
export function createOneWriteScope(options: LevelOptions, response?: OneWriteLevels['response']): ScopeWithLevels {
  const quiet: OneWriteLevels = { running: [], hasReturned: false, transaction: null, response };
  return Object.assign(createScope(options, { hasBegun: false, writes: 0 }), { quiet });
}

export function createScope(options: LevelOptions, transaction: OrmProgress): Scope {
  const scope: Scope = {
    options,
    transaction,
    joined: null,
    deliveries: [],
    hasCommittedEarly: false,
    pending: new Set(),
    eventIds: createEventIds(),
    deferred: [],
    failure: null,
    isOpen: true,
  };
  if (options.idleMs !== undefined) scope.idleMs = options.idleMs;
  return scope;
}

/** Returns the transaction of `enlist`ed queries. Only a scope that is no scope of one write has one. */
export function ormTransactionOf<Transaction extends OrmProgress>(scope: Scope): Transaction {
  return scope.transaction as Transaction;
}

/** Whether the scope has begun a transaction through the ORM. A joined pool then leaves it alone. */
export function hasOrmTransaction(scope: Scope): boolean {
  return scope.transaction.hasBegun;
}

/** Counts a write, whether it is `enlist`ed or goes through a joined pool. */
export function countWrite(scope: Scope): void {
  scope.transaction.writes += 1;
}

/** Names a scope in logs and metrics. */
export function nameOf({ options, deliveries }: Scope): string {
  return options.events[0]?.type ?? deliveries[0]?.consumer ?? 'unnamed';
}

/** Forbids the commit, even if the work catches the error. Returns the error. */
export function fail(scope: Scope, error: unknown): unknown {
  scope.failure ??= { error };
  return error;
}

/** Keeps the scope open until a promise has settled. */
export function track<T>(scope: Scope, promise: Promise<T>): Promise<T> {
  const forget = (): boolean => scope.pending.delete(promise);
  scope.pending.add(promise);
  promise.then(forget, forget);
  return promise;
}

/** Forgets what was deferred in a frame that has failed. */
export function discard(frame: Frame): void {
  const isBelow = (each: Frame | null): boolean => each !== null && (each === frame || isBelow(each.parent));
  frame.scope.deferred = frame.scope.deferred.filter((each) => !isBelow(each.frame));
}

/** A send, or a call of `afterCommit`, in a scope of one write. */
export interface OneWriteMessage extends Deferred {
  /** It waits for the next commit instead of causing one. */
  readonly isDeferred: boolean;
  /** A test double gets its call at both stages. */
  readonly isAlwaysSent?: boolean;
  /** The client has been called already. */
  readonly isMade?: boolean;
  /** Its caller is a callback that runs after the commit, and so can wait for that. */
  readonly isAhead?: boolean;
  /** A call of `afterCommit`. */
  readonly isCall?: boolean;
  /** Set if the code gets the client's own result. `run` then passes that on, and throws only an error that no code can wait for. */
  readonly caller?: Caller;
  run(onSent?: OnSent, withdraw?: LateCall['withdraw']): unknown;
  /** Called when the transaction that it was stored in has not committed. */
  onDropped?(): void;
}

/** Settles the handler's publish call when the client is not called. */
export interface Caller {
  resolve(): void;
  reject(error: unknown): void;
  /** A publisher that is not async drops the promise, so the scope has to throw the error too. */
  readonly mayDropError?: boolean;
}

/** The transaction and the messages of a scope of one write. */
export interface OneWrite {
  /** Whether the work has sent a statement or stored a message. */
  readonly usesDatabase: boolean;
  /** Whether there is a pool in which a message can be stored. */
  readonly hasPool: boolean;
  /** Whether a write or a message waits for the commit. */
  readonly isUncommitted: boolean;
  /** Whether a write waits for the commit, and no message has been published. */
  readonly hasWriteWithoutMessage: boolean;
  readonly messageCount: number;
  /** Whether no write, message or send is waiting, and none is lost. Only a scope on a joined pool has it. */
  readonly isSettled?: boolean;
  /** Whether what the caller sends now waits for the commit. Only a scope on a joined pool has it. */
  readonly holdsOutput?: boolean;
  /** Whether a message has to wait for the commit of a transaction that the code ends itself. */
  isInTransaction(frame: Frame): boolean;
  add(message: OneWriteMessage): void;
  /** Resolves at the next commit. */
  nextCommit(): Promise<void>;
  /** Commits and sends. It rejects with an error that the code has not seen yet. */
  commitSoFar(): Promise<void>;
  /** Like `commitSoFar`, but leaves any error for the code. */
  flush(): Promise<void>;
  /** Waits while work that the handler has not awaited only reads, since it may be about to publish. Only a scope on a joined pool has it. */
  linger?(): Promise<void>;
  /** Like `commitSoFar`. Unless `mustCommit`, the level around decides when to commit, if no message waits for this level's end. */
  endLevel(mustCommit: boolean, level?: Frame['level']): Promise<void>;
}

/** The state of a scope of one write that needs no pool. */
export interface OneWriteLevels {
  /** The `idleMs` of each level that is running. */
  readonly running: (number | undefined)[];
  /** Whether the outermost level has returned. */
  hasReturned: boolean;
  /** The response to the HTTP request in whose async context the scope has begun. */
  readonly response?:
    { readonly headersSent: boolean; readonly writableEnded: boolean; readonly socket?: unknown } | undefined;
  /** How many calls of `harmless` are running. */
  harmlessCalls?: number;
  /** Made at the first statement or message. Use `findOneWrite` or `getOneWrite`. */
  transaction: OneWrite | null;
}

export type ScopeWithLevels = Scope & { readonly quiet: OneWriteLevels };

/** Returns null if the scope is no scope of one write, or has had no statement or message yet. */
export function findOneWrite(scope: Scope | undefined): OneWrite | null {
  return scope?.quiet?.transaction ?? null;
}

export function isQuiet(scope: Scope | undefined): scope is ScopeWithLevels {
  return scope?.quiet !== undefined;
}
