import { AsyncLocalStorage, AsyncResource } from 'async_hooks';
import { isConflict, repeat } from './conflicts.js';
import { checkRows, dropsSend } from './crash-pass.js';
import type { RunAlone } from './crash-pass.js';
import type { CapturedRoute } from './delivery.js';
import type { OnSent } from './legacy-send.js';
import { log } from './logger.js';
import { processWide } from './process-wide.js';
import { findRecoveredSends, findWaiting, withdrawRows } from './recovered-send.js';
import type { PublisherCall } from './recovered-send.js';
import { insertRows } from './rows.js';
import { isQuiet, keepOpen, runLevel } from './scope-quiet.js';
import type { Quiet, QuietLevels } from './scope-quiet.js';
import { reportUnstored } from './scope-reports.js';
import { isSwitchedOff } from './scope-switch.js';
import { currentTrace, inTrace, isTraceOn, Trace, tracing } from './scope-trace.js';
import { findOrigin } from './scope-trace-text.js';
import type { Origin } from './scope-trace-text.js';
import { ScopeTransaction } from './scope-transaction.js';
import { notConfirmed, unconfirmable, yieldToNotes } from './send-notes.js';
import type { OutboxRow } from './types.js';
import { holdRows, recovery, releaseRows, waitForKill } from './under-way.js';

/** How the code treated a publish: it awaited it, awaited it and caught its error, or did not wait. */
export type SendMode = 'awaited' | 'caught' | 'unawaited';

export interface ScopeOptions {
  /** At `dual-publish` a message is stored and also sent after the commit. At `outbox-only` the relay alone sends it. */
  readonly stage: 'dual-publish' | 'outbox-only';
  /** The events that the work may publish. */
  readonly events: readonly CapturedRoute[];
  /** For all events, or by type. Only an `awaited` send (the default) passes its error on; the others log it. */
  readonly send?: SendMode | Readonly<Record<string, SendMode>>;
  /** With a joined pool: nothing is rolled back, and each message is stored, committed and sent where the work publishes it. */
  readonly quiet?: boolean;
  /** Of a quiet scope that protects less than all writes, or of each of its types. Unless it is `gap`, a message that is stored after its write has committed is logged and counted. */
  readonly protection?: 'last-write' | 'gap' | Readonly<Record<string, 'all-writes' | 'last-write' | 'gap'>>;
  /** In a quiet scope: lets the writes after the first message commit by themselves, or all writes. */
  readonly holds?: 'until-send' | 'none';
  /** In a quiet scope at `dual-publish`: sends each message before it is stored, so that no later call overtakes it. */
  readonly sendFirst?: boolean;
  /** In a quiet scope: the types whose sends wait for the next send or commit, so that their rows are stored together. */
  readonly defer?: true | readonly string[];
  /** With a joined pool: an outage of the broker is logged, and recovery sends the event. After any other error of a send, no event follows. */
  readonly recover?: boolean;
  /** In a quiet scope: deletes the rows of messages that an error has kept from being sent, as other code may undo the work. */
  readonly withdraw?: boolean;
  /** In a quiet scope: the work runs in a transaction that is open around it, and its sends follow that commit. With `false`, they do not wait for any. */
  readonly inTransaction?: boolean;
  /** Gives each query a savepoint, for work that catches a database error and goes on. */
  readonly savepoints?: boolean;
  /** For MySQL, where reads would otherwise see the database as the first one did. A scope inside another has that one's level. */
  readonly isolation?: 'read-committed';
  /** With a joined pool: runs the work again after a deadlock or write conflict. Only for work without other effects. */
  readonly retry?: boolean;
  /** With a joined pool: how long the work may send no statement before the scope commits early. The default is 5 s, or about 10 ms if it is quiet. */
  readonly idleMs?: number;
  /** With a joined pool: if the work throws, what it has written and published so far commits before the error is thrown on. */
  readonly keep?: boolean;
  /** Set by `withInbox`, whose own level stores no messages: whether its transaction holds a record of the delivery. */
  readonly inbox?: 'recorded' | 'unrecorded';
  /** Set by `withInbox`. */
  readonly record?: 'before' | 'last';
  /** Set for a level that `OUTBOX_SCOPES` has switched off inside an open scope. It stores no messages. */
  readonly isOff?: boolean;
  /** Where the application opens the scope, if it does not call `withOutbox` itself. */
  readonly origin?: Origin;
}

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

/** What tells an event's own id from one that was copied into it. All are in lower case. */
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
  /** Like `commit`, but the next write begins a new transaction. Does nothing inside a transaction of the code's own. */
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
  /** Writes it by itself. */
  recordAgain(): Promise<unknown>;
}

/** The state of one outermost `withOutbox` or `withInbox`. */
export interface Scope {
  readonly options: ScopeOptions;
  /** The transaction of `enlist`ed queries. It also counts the writes of a joined pool. */
  readonly transaction: ScopeTransaction;
  joined: Joined | null;
  /** Set if the outermost level is quiet. Such a scope uses neither `transaction` nor `joined`. */
  quiet?: QuietLevels;
  readonly deliveries: RecordedDelivery[];
  /** The longest that one of its levels asks for. */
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
  readonly options: ScopeOptions;
  readonly parent: Frame | null;
  /** The queries of a level take turns on the one connection. */
  readonly queue: Queue;
  /** For work that nothing awaits in a quiet scope: how many messages there were when it began. */
  readonly messagesBefore?: number;
  /** Set where a publisher's own code has to get the error of a send that recovery takes over. */
  readonly publisherCall?: PublisherCall;
}

export interface Queue {
  last: Promise<unknown>;
  /** Set when the level has ended. Queries that it left behind take their turns there. */
  successor?: Queue;
}

export const frames = processWide('frames', new AsyncLocalStorage<Frame>());

/** Set for the work of an outermost scope that is switched off. Its messages must still not pass on the id of another. */
export const switchedOff = processWide('switchedOff', new AsyncLocalStorage<Pick<Scope, 'options' | 'eventIds'>>());

/** Set by `joinPool`. `afterStore` is called after each commit of stored messages, and `afterError` when a work has failed. */
export const joins: {
  isActive: boolean;
  afterStore?(): void;
  afterError?(scope: Scope): Promise<void>;
  createQuiet?(scope: Scope): Quiet;
  /** Returns the joined pools that are open. Their type is in `pool/`, which only `joinPool` loads. */
  findPools?(): readonly unknown[];
  /** Missing once the self-test of the join has started. */
  startSelfTest?(): void;
  /** Null once it has ended. */
  selfTest?: Promise<void> | null;
  /** Whether it has failed. */
  isBroken?: boolean;
} = processWide('joins', { isActive: false });

/** Returns the transaction of a quiet scope, or null if no pool is joined. */
export function quietOf(scope: Scope): Quiet | null {
  return isQuiet(scope) ? (scope.quiet.transaction ??= joins.createQuiet?.(scope) ?? null) : null;
}

/** What shared libraries forward to, as they cannot import this folder. Each file adds its functions when it is loaded. */
export const runtime: Record<string, unknown> = processWide('runtime', {
  waitFor,
  afterCommit,
  eventIds: currentEventIds,
  sending() {
    const frame = sendingFrame();
    const isQuietLevel = (frame ?? switchedOff.getStore())?.options.quiet === true;
    const isInPlace = frame === null || (frame.scope.options.quiet === true && frame.options.stage === 'dual-publish');
    return { isQuiet: isQuietLevel, isAnswered: isQuietLevel && isInPlace };
  },
});

/** A quiet scope also stores the messages of work that outlives it. */
function sendingFrame(): Frame | null {
  const frame = frames.getStore();
  return frame?.scope.quiet !== undefined && switchedOff.getStore() === undefined ? frame : openFrame();
}

export function currentEventIds(): EventIds | undefined {
  return (sendingFrame()?.scope ?? switchedOff.getStore())?.eventIds;
}

/** One for the process, so that with several services in it a library finds the one whose scope is running. */
const runtimesKey = Symbol.for('outboxify.runtime.v1');
const shared = globalThis as unknown as { [runtimesKey]?: AsyncLocalStorage<object> };
const runtimes = (shared[runtimesKey] ??= new AsyncLocalStorage<object>());

export function runIn<T>(frame: Frame, work: () => T): T {
  return runtimes.run(runtime, () => frames.run(frame, work));
}

/** Runs a call in no scope. A socket or timer keeps the context that it was made in. */
export function outside<T>(call: () => T): T {
  return frames.run(undefined as unknown as Frame, () => inTrace(undefined, call));
}

/** Returns a callback that runs in the caller's scope, or in none, whoever calls it. */
export function bindToScope<Args extends unknown[]>(callback: (...args: Args) => void): (...args: Args) => void {
  const frame = frames.getStore();
  const trace = currentTrace();
  return function (this: unknown, ...args) {
    const call = (): void => inTrace(trace, () => callback.apply(this, args));
    return frame === undefined ? outside(call) : runIn(frame, call);
  };
}

/** Returns the caller's frame. Work that outlives its scope has none. */
export function openFrame(): Frame | null {
  const frame = frames.getStore();
  return frame?.scope.isOpen === true ? frame : null;
}

/**
 * Runs `work` so that its writes and its `capture`d messages commit together or not at all. A query takes part through
 * `joinPool` or `enlist`. The transaction begins at the first write. Messages are sent after the commit, in order. A scope inside another one joins it.
 *
 * With `quiet`, nothing is rolled back: each message is stored, committed with the write before it, and sent in its place.
 * If `work` is not async, what it throws at once is thrown at once.
 */
export function withOutbox<T>(options: ScopeOptions, work: () => PromiseLike<T>): Promise<T> {
  const thrown: unknown[] = [];
  const result = enter(options, () => {
    try {
      return Promise.resolve(work());
    } catch (error) {
      thrown.push(error);
      throw error;
    }
  });
  if (options.quiet !== true || thrown.length === 0) return result;
  result.catch((): undefined => undefined);
  throw thrown[0];
}

/** The route of each event that a handler may publish. */
export type Routes = CapturedRoute | readonly CapturedRoute[];

/** What differs from the usual `dualPublish` or `storeOnly`. */
export type HandlerOptions = Pick<
  ScopeOptions,
  'protection' | 'withdraw' | 'send' | 'holds' | 'sendFirst' | 'defer' | 'inTransaction' | 'idleMs'
>;

type Work<T> = () => PromiseLike<T>;

/**
 * Runs `work`. Each `capture`d message is stored in the outbox in one transaction with the write before it, and then sent
 * as before. If the process dies or the broker is down, recovery sends it later, and `work` gets no error for the outage.
 * No write is ever rolled back.
 */
export function dualPublish<T>(routes: Routes, work: Work<T>): Promise<T>;
export function dualPublish<T>(routes: Routes, options: HandlerOptions, work: Work<T>): Promise<T>;
export function dualPublish<T>(routes: Routes, second: HandlerOptions | Work<T>, third?: Work<T>): Promise<T> {
  return runHandler('dual-publish', routes, second, third);
}

/** Like `dualPublish`, but only stores each message. The relay sends it, and the publish returns a placeholder. */
export function storeOnly<T>(routes: Routes, work: Work<T>): Promise<T>;
export function storeOnly<T>(routes: Routes, options: HandlerOptions, work: Work<T>): Promise<T>;
export function storeOnly<T>(routes: Routes, second: HandlerOptions | Work<T>, third?: Work<T>): Promise<T> {
  return runHandler('outbox-only', routes, second, third);
}

function runHandler<T>(
  stage: ScopeOptions['stage'],
  routes: Routes,
  second: HandlerOptions | Work<T>,
  third: Work<T> | undefined,
): Promise<T> {
  const called = stage === 'dual-publish' ? dualPublish : storeOnly;
  const work = third ?? second;
  if (typeof work !== 'function') throw new TypeError(`The last argument of ${called.name} must be a function.`);
  const options = toScopeOptions(stage, routes, typeof second === 'function' ? {} : second);
  return withOutbox(isTraceOn() ? { ...options, origin: findOrigin(called) } : options, work);
}

/** Returns the options of `withOutbox` that `dualPublish` and `storeOnly` stand for. */
export function toScopeOptions(stage: ScopeOptions['stage'], routes: Routes, options: HandlerOptions): ScopeOptions {
  const events = new Array<CapturedRoute>().concat(routes);
  return { ...options, stage, events, quiet: true, recover: options.withdraw !== true };
}

async function enter<T>(options: ScopeOptions, work: () => Promise<T>): Promise<T> {
  joins.startSelfTest?.();
  if (options.inbox !== undefined) return open(options, work);
  // The work of a quiet scope has to start at once, so its first statement waits instead.
  if (options.quiet !== true && joins.selfTest) await joins.selfTest;
  const isOff = isSwitchedOff(options.events) || (joins.isBroken === true && options.stage === 'dual-publish');
  const given = isOff ? { ...options, isOff } : options;
  if (!isTraceOn()) return open(given, work);
  const trace = new Trace(options.origin ?? findOrigin(withOutbox), options.events, isOff, joins);
  // Without a scope, a shared library still has to find `capture`, which records its messages.
  return trace.run(() => open(given, () => trace.attempt(openFrame()?.scope, () => runtimes.run(runtime, work))));
}

function open<T>(options: ScopeOptions, work: () => Promise<T>): Promise<T> {
  const outer = openFrame();
  if (outer === null ? options.quiet === true && options.isOff !== true : isQuiet(outer.scope))
    return openQuiet(outer, options, work);
  if (outer !== null) return join({ ...outer, options: joinedOptions(outer.options, options), parent: outer }, work);
  if (options.isOff === true)
    return switchedOff.run({ options, eventIds: createEventIds() }, () => runtimes.run(runtime, () => outside(work)));
  let scope: Scope;
  const attempt = (): Promise<T> =>
    runOutermost((scope = createScope(options, new ScopeTransaction(options.isolation))), work);
  return options.retry === true ? repeat(attempt, () => abandoned.has(scope)) : attempt();
}

function openQuiet<T>(parent: Frame | null, options: ScopeOptions, work: () => Promise<T>): Promise<T> {
  if (options.quiet !== true || options.isOff === true) return leaveQuiet(() => open(options, work));
  const scope = parent?.scope ?? createScope(options, new ScopeTransaction());
  scope.quiet ??= { running: [], hasReturned: false, transaction: null };
  const frame: Frame = { scope, options, parent, queue: { last: Promise.resolve() } };
  return runLevel(frame, () => runIn(frame, work));
}

/** Commits the caller's quiet scope, and runs work outside it. That can then roll back without taking earlier writes along. */
export async function leaveQuiet<T>(work: () => Promise<T>): Promise<T> {
  await commitSoFar();
  return frames.run(undefined as unknown as Frame, work);
}

/** Scopes whose work has to run again. They stay open and failed: a parallel branch that is still running must not write or send. */
const abandoned = new WeakSet<Scope>();

function createEventIds(): EventIds {
  return { received: new Set(), made: new Set(), inHeaders: new Set(), inBodies: new Set() };
}

export function createScope(options: ScopeOptions, transaction: ScopeTransaction): Scope {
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

/** Runs an outermost scope and ends its transaction, which may have begun. */
export function runScope<T>(options: ScopeOptions, work: () => Promise<T>, transaction: ScopeTransaction): Promise<T> {
  return runOutermost(createScope(options, transaction), work);
}

async function runOutermost<T>(scope: Scope, work: () => Promise<T>): Promise<T> {
  const { options, transaction } = scope;
  let result: T;
  try {
    try {
      result = await runIn({ scope, options, parent: null, queue: { last: Promise.resolve() } }, work);
    } catch (error) {
      await joins.afterError?.(scope);
      if (options.keep === true) await settle(scope).then(() => keepWork(scope, error));
      throw error;
    } finally {
      if (scope.pending.size > 0) await settle(scope);
    }
    if (scope.joined !== null && !transaction.hasBegun) {
      await scope.joined.commit();
      return result;
    }
    scope.isOpen = false;
    if (scope.failure !== null) throw scope.failure.error;
    await transaction.commit(async (handle) => {
      // After a failed statement PostgreSQL answers COMMIT with a rollback and no error. Any other statement reports it.
      if (scope.deferred.every(({ rows }) => rows.length === 0)) await transaction.savepoint();
      await storeAll(handle, scope.deferred);
    });
  } catch (error) {
    if (
      options.retry === true &&
      scope.isUnrepeatable !== true &&
      scope.joined?.isSharing === true &&
      (isConflict(error) || isConflict(scope.failure?.error))
    ) {
      abandoned.add(scope);
      fail(scope, error);
      await scope.joined.abandon();
      throw error;
    }
    scope.isOpen = false;
    await transaction.rollBack();
    await scope.joined?.rollBack();
    throw error;
  }
  await scope.joined?.rollBack();
  await sendAll(scope, scope.deferred, transaction.hasBegun ? (ids) => transaction.noteSent(ids) : null);
  return result;
}

async function settle({ pending }: Scope): Promise<void> {
  while (pending.size > 0) await Promise.allSettled(Array.from(pending));
}

/** Commits after an error of the work, which is the one that its caller has to get. A deadlock is the transaction's own fault. */
async function keepWork(scope: Scope, cause: unknown): Promise<void> {
  if (scope.failure === null && !isConflict(cause))
    await commitScope(scope).catch((error: unknown) =>
      log.error('the commit or a send after an error of the work failed.', error),
    );
}

export async function commitScope(scope: Scope): Promise<void> {
  scope.isUnrepeatable = true;
  if (scope.joined !== null) await scope.joined.commitSoFar();
  else if (!scope.transaction.hasBegun) await outside(() => sendAll(scope, scope.deferred.splice(0), null));
}

/**
 * With a joined pool: stores the scope's messages so far, commits and sends them. The next write begins a new transaction, so
 * a call in between, such as a payment, holds no locks. It does nothing outside a scope, and in a quiet one that has joined
 * an inbox or a scope that is not quiet. With `ifQuiet`, it leaves any scope alone that is one transaction.
 */
export async function commitSoFar(options?: { readonly ifQuiet: boolean }): Promise<void> {
  const frame = openFrame();
  if (frame === null) return;
  if (isQuiet(frame.scope)) await frame.scope.quiet.transaction?.commitSoFar();
  else if (frame.options.quiet !== true && options?.ifQuiet !== true) await commitScope(frame.scope);
}

export async function storeAll(handle: Parameters<typeof insertRows>[0], deferred: readonly Deferred[]): Promise<void> {
  const rows = deferred.flatMap(rowsOf);
  if (rows.length > 0) await insertRows(handle, rows);
}

/** Notes on stored rows that their messages are sent, without waiting. */
interface NoteSent {
  (ids: readonly string[]): void;
  /** With a joined pool: reaches the database of those rows. */
  readonly runAlone?: RunAlone;
}

/** Notes in the trace that rows have committed. Returns the sends that a crash pass drops. */
export async function traceCommit(deferred: readonly Deferred[], { runAlone }: NoteSent): Promise<readonly Deferred[]> {
  for (const row of deferred.flatMap(({ rows }) => rows)) tracing.messages.get(row)?.update({ isStored: true });
  const dropped = deferred.filter(({ rows }) => rows.some(dropsSend));
  for (const { rows, frame } of dropped) await outside(() => checkRows(rows, frame.options.events, runAlone));
  return dropped;
}

/** Runs what has waited for the commit. `noteSent` is null if the messages were not stored: then they are sent at either stage. */
export async function sendAll(scope: Scope, deferred: readonly Deferred[], noteSent: NoteSent | null): Promise<void> {
  const { inbox } = scope.options;
  const isStored = noteSent !== null;
  const dropped = noteSent === null || tracing.folder === '' ? [] : await traceCommit(deferred, noteSent);
  if (!isStored)
    reportUnstored(
      nameOf(scope),
      scope.hasCommittedEarly ? 'early-commit' : 'no-write',
      deferred.flatMap(({ rows }) => rows).length,
    );
  else if (deferred.some(({ rows }) => rows.length > 0)) joins.afterStore?.();
  const isRelayed = ({ rows, frame }: Deferred): boolean =>
    isStored && rows.length > 0 && frame.options.stage === 'outbox-only';
  // A subscriber's error brings the message back. That repairs nothing once the delivery is recorded, or the event stored.
  const isSettled = ({ rows, mode }: Deferred): boolean =>
    mode === 'awaited' &&
    isStored &&
    inbox !== undefined &&
    (rows.length > 0 || (inbox === 'recorded' && !scope.hasCommittedEarly));
  const due = deferred.filter((each) => !isRelayed(each) && !dropped.includes(each));
  await runAll(
    due.map((each) => (isSettled(each) ? { ...each, mode: 'caught' } : each)),
    noteSent,
  );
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

/** A row whose send will be noted says so from the start: after a crash, recovery then knows that it was not sent. */
export function rowsOf(message: Deferred): readonly OutboxRow[] {
  const note = message.reportsSend === true ? notConfirmed : unconfirmable;
  return isNoted(message) ? message.rows.map((row) => ({ ...row, note })) : message.rows;
}

/** Whether a send is noted on its rows. Where recovery closes them, one that cannot be confirmed counts as sent. */
export function isNoted({ reportsSend, frame }: Deferred): boolean {
  if (frame.options.stage !== 'dual-publish') return false;
  return reportsSend === true || Boolean(recovery.hooks?.closeRows);
}

/** Returns what a send calls with its outcome. One that cannot report it is noted at once. */
export function watchOutcome(message: Deferred, note: () => void): OnSent | undefined {
  if (!isNoted(message)) return undefined;
  const fail = (): void => releaseRows(message.rows);
  if (message.reportsSend === true)
    return Object.assign(note, { fail, assume: recovery.hooks?.closeRows ? note : fail });
  note();
  return undefined;
}

function joinedOptions(outer: ScopeOptions, inner: ScopeOptions): ScopeOptions {
  return { ...inner, savepoints: inner.savepoints === true || outer.savepoints === true };
}

/** A level that keeps its work has to outlast the errors of those inside it, or it could not record them. */
function isKept(frame: Frame | null): boolean {
  return frame !== null && (frame.options.keep === true || isKept(frame.parent));
}

/** If an inner scope fails after a write that is not kept, the outer one cannot commit: that write would lack its event. */
async function join<T>(frame: Frame, work: () => Promise<T>): Promise<T> {
  const { scope } = frame;
  const { writes } = scope.transaction;
  if (frame.options.idleMs !== undefined) scope.idleMs = Math.max(scope.idleMs ?? 0, frame.options.idleMs);
  try {
    return await track(scope, runIn(frame, work));
  } catch (error) {
    if (isKept(frame) && !scope.transaction.hasBegun && joins.isActive && !isConflict(error)) {
      // A rollback of the outermost level must not take this work along.
      if (frame.options.keep === true && scope.options.keep !== true) await keepWork(scope, error);
      throw error;
    }
    discard(frame);
    if (scope.transaction.writes > writes) scope.failure ??= { error };
    throw error;
  }
}

/** A failed send does not stop the later ones: their writes are committed, too. */
async function runAll(deferred: readonly Deferred[], noteSent: NoteSent | null): Promise<void> {
  const errors: unknown[] = [];
  const sent: string[] = [];
  let isOver = false;
  const held = noteSent === null ? [] : deferred.filter(isNoted);
  holdRows(held.flatMap(({ rows }) => rows));
  const runAlone = noteSent?.runAlone;
  const recovered = findRecoveredSends(deferred, runAlone);
  const asked = findWaiting(recovered.values());
  const waiting = new Set(asked === null ? [] : await asked);
  for (const [at, each] of Array.from(deferred.entries())) {
    if (recovery.dying !== null) await waitForKill(deferred.slice(at).flatMap(({ rows }) => rows));
    const onSent = (): void => {
      for (const { id } of each.rows) sent.push(id);
      if (isOver) noteSent?.(sent.splice(0));
    };
    const send = recovered.get(each);
    if (send !== undefined && waiting.has(send.backlog.name)) {
      await send.queueBehind();
      continue;
    }
    const note = noteSent === null ? undefined : watchOutcome(each, onSent);
    const beforeError = async (error: unknown): Promise<boolean> => {
      if ((await send?.takesOver(error)) === true) return each.isBlock !== true;
      if (each.frame.options.recover === true) await withdrawRows(each.rows, runAlone);
      return false;
    };
    const watch = note && Object.assign(send?.watch(note) ?? note, { beforeError });
    const running = (async () => await each.run(watch))().catch(async (error: unknown) => {
      watch?.fail?.(error);
      if (send?.isQueued === true) return;
      if (each.mode !== 'awaited' || errors.length > 0)
        return log.error(`${each.rows[0]?.type ?? 'a call'} failed after the commit.`, error);
      errors.push(error);
      if (each.frame.options.recover === true) await withdrawRows(each.rows, runAlone);
    });
    if (each.mode !== 'unawaited') await running;
    if (send?.isQueued !== true) continue;
    waiting.add(send.backlog.name);
    await send.queued;
  }
  isOver = true;
  if (sent.length > 0) {
    noteSent?.(sent.splice(0));
    await yieldToNotes();
  }
  if (errors.length > 0) throw errors[0];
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

/**
 * Makes the scope wait for work that its caller does not await: a promise, or each call of a callback, such as that of
 * `forEach`. If that work fails, the scope rolls back. A quiet scope only stays open for it.
 */
export function waitFor<T>(work: T): T {
  const scope = openFrame()?.scope;
  if (scope === undefined) return work;
  if (typeof work === 'function' && Reflect.get(work, 'then') === undefined) {
    return function (this: unknown, ...args: unknown[]): unknown {
      return waitFor<unknown>(Reflect.apply(work, this, args));
    } as unknown as T;
  }
  if (isQuiet(scope)) return keepOpen(scope, work);
  const watched = Promise.resolve(work).catch((error: unknown) => {
    scope.failure ??= { error };
  });
  void track(scope, watched);
  return work;
}

/** Runs a call after the commit, in order with the messages, and not at all after a rollback. Outside a scope it runs at once. */
export function afterCommit<T>(call: () => T, mode: SendMode = 'awaited'): T | undefined {
  const frame = openFrame();
  const run = (): T => inTrace(undefined, call);
  if (frame === null) return run();
  const quiet = quietOf(frame.scope);
  if (quiet !== null) {
    const inContext = new AsyncResource('OutboxCall');
    const runLater = (): T => inContext.runInAsyncScope(() => outside(call));
    quiet.add({ rows: [], mode, frame, run: runLater, isDeferred: true, isCall: true });
  } else if (isQuiet(frame.scope)) return run();
  else frame.scope.deferred.push({ rows: [], mode, frame, run });
  return undefined;
}
