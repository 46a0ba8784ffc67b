/// <reference lib="es2020" />
// With `OUTBOX_TRACE=<folder>`, each call of a scope writes a record there. `outboxify prove` compares them.
import { AsyncLocalStorage } from 'async_hooks';
import { createHash, randomBytes } from 'crypto';
import { appendFileSync, existsSync, mkdirSync } from 'fs';
import { performance } from 'perf_hooks';
import type { CapturedRoute } from '../message/delivery.js';
import { log } from '../telemetry/logger.js';
import { childProcess, watchOutsideCalls } from './outside-calls.js';
import { describeError, findOrigin } from './trace-text.js';
import type { Origin } from './trace-text.js';

export interface Step {
  isLate?: boolean;
  [field: string]: unknown;
}

/** Spelled out, because the row type of an older outbox has no `delivery`. */
export interface TracedRow {
  readonly id: string;
  readonly type: string;
  readonly payload: string;
  readonly delivery?: string;
}

type Steps = Record<'statements' | 'messages' | 'outsideCalls' | 'stubs', Step[]>;

/** Changes fields of a step that is recorded already. */
export type UpdateStep = (fields: Step) => void;

/** The step of a stored message, and the place of its scope. */
export interface TracedMessage {
  /** For a stored call: runs its function as recovery would. Never rejects. */
  repeat?: () => Promise<void>;
  readonly site: string;
  readonly update: UpdateStep;
}

/** What the transaction of an outbox event had at its `store`. `late`: the publisher had not reached its `capture`. */
export type TracedStore = 'written' | 'empty' | 'unknown' | 'late';

interface JoinState {
  readonly isActive: boolean;
  /** Whether what the caller sends now waits for the commit. */
  readonly holdsOutput?: boolean;
}

interface TransactionTrace {
  beganAt: number | null;
  readonly traces: Trace[];
}

const initial = {
  current: new AsyncLocalStorage<Trace | undefined>(),
  /** By the state of an outermost scope. */
  transactions: new WeakMap<object, TransactionTrace>(),
  /** By outbox row. */
  messages: new WeakMap<object, TracedMessage>(),
  /** Kept, because a test may replace `process.env`. */
  folder: process.env['OUTBOX_TRACE'] ?? '',
  file: '',
  count: 0,
  running: 0,
  stopWatching: null as (() => void) | null,
  hasWarned: false,
};

/** One for all copies of the runtime, so that a trace also shows the statements that its own copy has missed. */
const stateKey = Symbol.for('outboxify.trace.v1');
if (!Reflect.has(globalThis, stateKey)) Reflect.set(globalThis, stateKey, initial);
const tracing = Reflect.get(globalThis, stateKey) as typeof initial;

/** What `prove` loads into the processes of its command, to see past the stubs of tests. */
interface Preload {
  /** Returns a publish with the client and the send that it is to use, and fields for its messages in the trace. */
  adapt<Publish>(publish: Publish): Publish & { readonly marks: Step };
  /** Passes the databases that a test makes itself to a function. */
  joinOwnDatabases(joinPool: (database: unknown) => unknown): void;
}

export function findPreload(): Preload | undefined {
  if (tracing.folder === '') return undefined;
  return Reflect.get(globalThis, Symbol.for('outboxify.preload.v2')) as Preload | undefined;
}

/** A timer or socket keeps its context forever, so a trace takes only this much after its work has ended. */
const lateLimits = { ms: 5_000, steps: 200 };

/** Lets the first pass of `prove` tell the later ones that this call, known by its stack, connects to the database. */
export function findFirstQuery(): { readonly wasNoted: boolean; note(): void } | null {
  const folder = process.env['OUTBOX_TRACE'] ?? '';
  if (folder === '') return null;
  const name = `${createHash('sha256').update(String(new Error().stack)).digest('hex')}.connects`;
  const note = (): void => {
    mkdirSync(folder, { recursive: true });
    appendFileSync(`${folder}/${name}`, '');
  };
  return { wasNoted: existsSync(`${folder}/../1-off/${name}`), note };
}

/** Reads `OUTBOX_TRACE` again. Each scope calls it once, when it opens. */
export function isTraceOn(): boolean {
  return (tracing.folder = process.env['OUTBOX_TRACE'] ?? tracing.folder) !== '';
}

/** Returns the last answer of `isTraceOn`. Reading `process.env` is too slow for each statement. */
export function isTracing(): boolean {
  return tracing.folder !== '';
}

export function getTraceFolder(): string {
  return tracing.folder;
}

export function linkTracedRow(row: object, message: TracedMessage): void {
  tracing.messages.set(row, message);
}

export function findTracedRow(row: object): TracedMessage | undefined {
  return tracing.messages.get(row);
}

export function currentTrace(): Trace | undefined {
  const trace = tracing.folder === '' ? undefined : tracing.current.getStore();
  return trace?.isRecording === true ? trace : undefined;
}

/** Runs a call in a trace, or in none. */
export function inTrace<T>(trace: Trace | undefined, call: () => T): T {
  return tracing.folder === '' ? call() : tracing.current.run(trace, call);
}

/** The record of one call of `withOutbox`. What an inner scope does also counts for those around it. */
export class Trace {
  readonly origin: Origin;
  readonly routes: readonly CapturedRoute[];
  private readonly isOff: boolean;
  private readonly joins: JoinState;
  private readonly number = (tracing.count += 1);
  private readonly chain: readonly Trace[];
  private readonly inner: Trace[] = [];
  private readonly earlyCommits: string[] = [];
  private steps: Steps = { statements: [], messages: [], outsideCalls: [], stubs: [] };
  private transaction: TransactionTrace | undefined;
  private transactionMs: number | null = null;
  private workEndedAt: number | null = null;
  private lateSteps = 0;
  private store: TracedStore | undefined;
  private ending: { readonly outcome: string; readonly error?: string } | null = null;

  constructor(origin: Origin, routes: readonly CapturedRoute[], isOff: boolean, joins: JoinState) {
    this.joins = joins;
    this.origin = origin;
    this.routes = routes;
    this.isOff = isOff;
    const outer = currentTrace()?.chain.filter(({ isRecording }) => isRecording) ?? [];
    for (const each of outer) each.inner.push(this);
    this.chain = [this, ...outer];
  }

  get isRecording(): boolean {
    const { workEndedAt, lateSteps } = this;
    return workEndedAt === null || (lateSteps < lateLimits.steps && performance.now() - workEndedAt < lateLimits.ms);
  }

  /** Runs the scope, and writes the record at its end. */
  async run<T>(runScope: () => Promise<T>): Promise<T> {
    if ((tracing.running += 1) === 1)
      tracing.stopWatching = watchOutsideCalls((text) => currentTrace()?.addOutsideCall(text));
    try {
      const result = await inTrace(undefined, runScope);
      this.ending ??= { outcome: 'returned' };
      return result;
    } catch (error) {
      this.ending ??= { outcome: 'threw', error: describeError(error) };
      throw error;
    } finally {
      if ((tracing.running -= 1) === 0) tracing.stopWatching?.();
      this.write();
    }
  }

  /** Runs the work. If the scope repeats it, only the last attempt counts. */
  async attempt<T>(scope: object | undefined, work: () => Promise<T>): Promise<T> {
    for (const each of this.inner.splice(0)) {
      each.ending = { outcome: 'repeated' };
      each.write();
    }
    this.steps = { statements: [], messages: [], outsideCalls: [], stubs: [] };
    this.workEndedAt = null;
    this.transaction = scope && transactionOf(scope);
    this.transaction?.traces.push(this);
    try {
      return await inTrace(this, work);
    } finally {
      this.workEndedAt = performance.now();
    }
  }

  add(list: keyof Steps, step: Step): UpdateStep {
    const copies = this.chain.map((trace) => {
      const copy = trace.workEndedAt === null ? { ...step } : { ...step, isLate: true };
      if (trace.ending !== null) trace.lateSteps += 1;
      trace.steps[list].push(copy);
      trace.write();
      return copy;
    });
    return (fields) => {
      for (const copy of copies) Object.assign(copy, fields);
      for (const trace of this.chain) trace.write();
    };
  }

  private addOutsideCall(text: string): void {
    const isHeld = text !== childProcess && this.joins.holdsOutput === true;
    const isInTransaction = !isHeld && typeof this.transaction?.beganAt === 'number';
    this.add('outsideCalls', { text, site: siteOf(this, text), isInTransaction });
  }

  noteTransaction(openMs: number): void {
    this.transactionMs = Math.max(this.transactionMs ?? 0, Math.ceil(openMs));
    this.write();
  }

  get lastSite(): string {
    const { statements } = this.steps;
    return (statements[statements.length - 1]?.['site'] as string | undefined) ?? '';
  }

  noteStore(store: TracedStore): void {
    this.store = store;
    this.write();
  }

  noteEarlyCommit(reason: string): void {
    this.earlyCommits.push(reason);
    this.write();
  }

  /** Synchronous, because a test runner may end the process at any time. Of the lines with one id, the last counts. */
  private write(): void {
    if (this.ending === null) return;
    try {
      tracing.file ||= `${process.pid}-${randomBytes(6).toString('hex')}`;
      const record = {
        version: 1,
        id: `${tracing.file}-${this.number}`,
        ...this.origin,
        events: this.routes.map(({ type }) => type),
        scope: this.isOff ? 'off' : 'on',
        ...this.ending,
        ...this.steps,
        outsideCalls: tracing.stopWatching === null ? null : this.steps.outsideCalls,
        stubs: findPreload() === undefined ? null : this.steps.stubs,
        store: this.store,
        isJoined: this.joins.isActive,
        transactionMs: this.transactionMs,
        earlyCommits: this.earlyCommits,
      };
      mkdirSync(tracing.folder, { recursive: true });
      appendFileSync(`${tracing.folder}/${tracing.file}.jsonl`, `${JSON.stringify(record)}\n`);
    } catch (error) {
      if (!tracing.hasWarned) log.error(`cannot write to the folder of OUTBOX_TRACE.`, error);
      tracing.hasWarned = true;
    }
  }
}

const sites = new Map<string, string>();

/** Cached, because reading a stack through source maps takes milliseconds. */
function siteOf({ origin }: Trace, text: string): string {
  const key = `${origin.site} ${text}`;
  if (sites.size > 5_000) sites.clear();
  if (!sites.has(key)) sites.set(key, findOrigin(siteOf).site);
  return sites.get(key) ?? '';
}

function transactionOf(scope: object): TransactionTrace {
  const transaction: TransactionTrace = tracing.transactions.get(scope) ?? { beganAt: null, traces: [] };
  tracing.transactions.set(scope, transaction);
  return transaction;
}

/** Called when the transaction of a scope has begun or ended. */
export function traceTransaction(scope: object, isOpen: boolean): void {
  if (tracing.folder === '') return;
  const transaction = transactionOf(scope);
  const { beganAt, traces } = transaction;
  transaction.beganAt = isOpen ? performance.now() : null;
  if (beganAt !== null) for (const trace of traces) trace.noteTransaction(performance.now() - beganAt);
}

export function traceEarlyCommit(scope: object, reason: string): void {
  for (const trace of tracing.transactions.get(scope)?.traces ?? []) trace.noteEarlyCommit(reason);
}

/** Returns where a scope has sent its latest statement. Empty unless it is traced. */
export function findLastSite(scope: object): string {
  return tracing.transactions.get(scope)?.traces[0]?.lastSite ?? '';
}

interface TracedStatement {
  readonly kind: string;
  readonly text?: string;
}

/** Records a statement of the application. Returns a function that marks it as failed, or null if it is not traced. */
export function noteStatement({ kind, text }: TracedStatement): (() => void) | null {
  const trace = text === undefined ? undefined : currentTrace();
  if (trace === undefined || text === undefined) return null;
  const update = trace.add('statements', { text, isWrite: kind === 'write', site: siteOf(trace, text) });
  return () => update({ hasFailed: true });
}

/** Records and sends a statement. `send` is not traced, since it may pass a second place that records. */
export function traceStatement<T>(statement: TracedStatement, send: () => Promise<T>): Promise<T> {
  const onFailure = noteStatement(statement);
  if (onFailure === null) return send();
  return inTrace(undefined, send).catch((error: unknown) => {
    onFailure();
    throw error;
  });
}
