// The part of `joinPool` that the SQL drivers share. Inside a scope, `SqlPool` hands out proxies of the scope's
// connection. `Watch` tracks the transactions on all other connections, because a scope may write in one of them.

import { currentTrace, inTrace, traceStatement } from '../../prove/trace.js';
import { classify } from '../../scope/connection/classify-statement.js';
import { OuterTransaction } from '../../scope/connection/outer-transaction.js';
import type { Loan } from '../../scope/connection/pool-scope.js';
import type { Answer, Batched, Connection, Pool, Send, Statement } from '../../core/connection/pool.js';
import { notePool } from '../../core/connection/separate-connection.js';
import { findTableWait, readsHeldTable, withoutWaiting } from '../../scope/connection/table-waits.js';
import { activate } from '../../scope/join/activate.js';
import { currentScope } from '../../scope/join/current-scope.js';
import { bindToScope, openFrame, outside } from '../../core/state/frames.js';
import type { Runner } from '../../store/run.js';

/** A driver's connection, with the statements of a scope. */
export interface SqlConnection<Raw> extends Connection {
  readonly raw: Raw;
}

/** Gets a statement to the connection that has to run it. */
export type Route<Raw> = <T>(statement: Statement, send: Send<Raw, T>) => Promise<T | Answer>;

/** What differs between the drivers. */
export interface Client<Raw extends object> {
  readonly dialect: 'postgresql' | 'mysql';
  /** Runs a statement of the runtime. `command` is PostgreSQL's answer to it. `isPatient` lifts the client's timeout. */
  query(
    raw: Raw,
    statement: string,
    values: readonly unknown[],
    isPatient?: boolean,
  ): Promise<{ rows: unknown[]; affected: number; command?: string }>;
  /** Returns a function that sends several statements through `plain` in one round trip, and resolves to the last response. */
  batchOf?(raw: Raw, plain: Raw): ((statements: readonly Batched[]) => Promise<string>) | null;
  /** Passes a real connection's statements through `watch`. Returns a connection that bypasses it. */
  watch(raw: Raw, watch: Watch<Raw>): Raw;
  /** Returns the proxy connection that a borrower gets. */
  standIn(raw: Raw, route: Route<Raw>, lease: Loan<SqlConnection<Raw>>): Raw;
}

/** Where the real connections come from. */
export interface Source<Raw> {
  acquire(): Promise<Raw>;
  release(raw: Raw, isBroken: boolean): void;
  /** Returns the source of connections beyond the pool's size, if the pool is full and can make them. */
  findExtra?(): Source<Raw> | null;
  mayPoll?(): boolean;
  /** The pool of pg that these come from. */
  readonly driverPool?: object;
  /** The pool's setting for the most connections. */
  readonly size?: unknown;
  readonly hasHiddenHooks?: boolean;
  readonly hidesFailedCommits?: boolean;
  /** Runs the application's pool listeners for a proxy connection, as the pool does for a real one. */
  emit?(event: 'acquire' | 'release', standIn: Raw): void;
}

const leases = new WeakMap<object, { release(isBroken: boolean): void }>();

/** Releases a proxy connection. Returns false for a real one. */
export function releaseStandIn(connection: object, isBroken: boolean): boolean {
  const lease = leases.get(connection);
  lease?.release(isBroken);
  return lease !== undefined;
}

const timed = new WeakSet<object>();

/** Records that a library above the driver may time out the statements of a connection, until its next checkout. */
export function noteTimeout(connection: object): void {
  timed.add(connection);
}

export function isStandIn(connection: unknown): boolean {
  return leases.has(connection as object);
}

const usualSize = 10;

/** A pool of connections that take SQL. */
export class SqlPool<Raw extends object> implements Pool<SqlConnection<Raw>> {
  readonly dialect: 'postgresql' | 'mysql';
  readonly database: object;
  readonly driverPool: object | undefined;
  readonly size: number;
  readonly hasHiddenHooks: boolean;
  readonly hidesFailedCommits: boolean;
  private readonly watches = new WeakMap<Raw, { readonly watch: Watch<Raw>; readonly plain: Raw }>();

  private readonly client: Client<Raw>;
  private readonly source: Source<Raw>;

  constructor(client: Client<Raw>, source: Source<Raw>, database?: object) {
    this.client = client;
    this.source = source;
    this.dialect = client.dialect;
    this.database = database ?? this;
    this.driverPool = source.driverPool;
    this.size = Number(source.size) || usualSize;
    this.hasHiddenHooks = source.hasHiddenHooks === true;
    this.hidesFailedCommits = source.hidesFailedCommits === true;
    notePool(this, 'joined');
    activate();
  }

  mayPoll(): boolean {
    return this.source.mayPoll?.() ?? true;
  }

  /** Returns a proxy of the connection of the caller's scope, or null if the caller needs a real connection. */
  borrow(): Promise<Raw> | null {
    let standIn: Raw | undefined;
    const borrowed = currentScope()?.borrow(this, () => standIn && this.source.emit?.('release', standIn)) ?? null;
    if (borrowed === null) return null;
    const { lease, shared } = borrowed;
    let isOfListener = true;
    const describe = (statement: Statement): Statement => {
      if (isOfListener) return { ...statement, isOfListener };
      return standIn !== undefined && timed.has(standIn) ? { ...statement, mayTimeOut: true } : statement;
    };
    const route: Route<Raw> = (statement, send) =>
      traceStatement(statement, () => lease.run(describe(statement), ({ raw }) => send(raw)));
    const toStandIn = ({ raw }: SqlConnection<Raw>): Raw => {
      standIn = this.client.standIn(raw, route, lease);
      leases.set(standIn, lease);
      // A pool calls these listeners in any context, so a trace cannot compare their statements.
      inTrace(undefined, () => standIn && this.source.emit?.('acquire', standIn));
      isOfListener = false;
      return standIn;
    };
    return shared
      .connect()
      .then(toStandIn)
      .catch((error: unknown) => {
        lease.release(false);
        throw error;
      });
  }

  /** Called with each real connection that leaves the pool. A scope may be given it later, in a transaction. */
  watch(raw: Raw): Raw {
    notePool(this, 'used');
    const known = this.watches.get(raw);
    timed.delete(raw);
    // An old pool of pg does not report a release.
    known?.watch.noteRelease(false);
    known?.watch.reset();
    if (known !== undefined) return raw;
    const watch = new Watch<Raw>(this, raw, () => this.runnerOf(plain));
    const plain: Raw = this.client.watch(raw, watch);
    this.watches.set(raw, { watch, plain });
    return raw;
  }

  /** Called when the application gives a real connection back. */
  noteRelease(raw: Raw, isBroken: boolean): void {
    this.watches.get(raw)?.watch.noteRelease(isBroken);
  }

  acquire(): Promise<SqlConnection<Raw>> {
    return this.acquireFrom(this.source);
  }

  acquireExtra(): Promise<SqlConnection<Raw>> | null {
    const extra = this.source.findExtra?.() ?? null;
    return extra === null ? null : this.acquireFrom(extra);
  }

  private async acquireFrom(source: Source<Raw>): Promise<SqlConnection<Raw>> {
    const raw = this.watch(await source.acquire());
    const plain = this.watches.get(raw)?.plain ?? raw;
    const isMysql = this.dialect === 'mysql';
    const send = (statement: string, isPatient?: boolean): ReturnType<Client<Raw>['query']> =>
      this.client.query(plain, statement, [], isPatient);
    const sendEach = async (statements: readonly string[]): Promise<boolean> => {
      for (const statement of statements) await send(statement);
      return true;
    };
    const level = 'ISOLATION LEVEL READ COMMITTED';
    // A library for tests may turn BEGIN and COMMIT into savepoints, and would miss the COMMIT of a batch.
    let isRealBegin = false;
    return {
      raw,
      handle: this.runnerOf(plain),
      async begin(isReadCommitted) {
        if (isReadCommitted && isMysql) await send(`SET TRANSACTION ${level}`);
        isRealBegin = (await send(isReadCommitted && !isMysql ? `BEGIN ${level}` : 'BEGIN')).command === 'BEGIN';
      },
      async commit(isPatient) {
        // After a failed statement, PostgreSQL answers COMMIT with a rollback and no error.
        if ((await send('COMMIT', isPatient)).command === 'ROLLBACK') throw notCommitted();
      },
      findBatchCommit: () => {
        const batch = isRealBegin ? (this.client.batchOf?.(raw, plain) ?? null) : null;
        if (batch === null) return null;
        return (statements) =>
          batch([...statements, { text: 'COMMIT', values: [] }]).then((answer) => {
            if (answer !== 'COMMIT') throw notCommitted();
          });
      },
      rollBack: () => send('ROLLBACK'),
      resumeTransaction: () => this.watches.get(raw)?.watch.resume() === true,
      release: listenForErrors(raw, (isBroken) => inTrace(undefined, () => source.release(raw, isBroken))),
      sql: {
        control: isMysql ? sendEach : (statements) => send(statements.join('; ')).then(() => true),
        select: async <Row>(statement: string, values: readonly unknown[]) =>
          (await this.client.query(plain, statement, values)).rows as Row[],
      },
    };
  }

  private runnerOf(raw: Raw): Runner {
    return {
      runStatement: <Row>(statement: string, values: readonly unknown[]) =>
        this.client.query(raw, statement, values) as Promise<{ rows: Row[]; affected: number }>,
    };
  }
}

function notCommitted(): Error {
  return new Error('The database has rolled the scope back after an error.');
}

/** The connections of mariadb 3.0 cannot remove a listener, so each keeps its first one. */
const keptListeners = new WeakMap<object, { isLost: boolean }>();

/** Without a listener, a connection that is lost between two statements would end the process. */
function listenForErrors(raw: object, release: (isBroken: boolean) => void): (isBroken: boolean) => void {
  const emitter = raw as Partial<NodeJS.EventEmitter>;
  const kept = keptListeners.get(raw);
  if (kept !== undefined) return (isBroken) => release(isBroken || kept.isLost);
  const state = { isLost: false };
  const onError = (): void => void (state.isLost = true);
  // Each borrower may add listeners of its own.
  emitter.setMaxListeners?.(0);
  emitter.on?.('error', onError);
  if (emitter.removeListener === undefined) keptListeners.set(raw, state);
  return (isBroken) => {
    release(isBroken || state.isLost);
    if (!state.isLost) emitter.removeListener?.('error', onError);
  };
}

const mayBeControl = /^\s*(?:begin|start|commit|end|rollback|abort|--|\/\*)/i;

/** Follows the transactions of a real connection, since a scope can write in one that its caller has opened. */
export class Watch<Raw> {
  private isInTransaction = false;
  /** Unlike `isInTransaction`, it outlasts a release. */
  private hasSeenBegin = false;
  private outer: OuterTransaction | null = null;
  private last: Promise<unknown> = Promise.resolve();
  private running = 0;

  private readonly pool: Pool & { readonly dialect: 'postgresql' | 'mysql' };
  private readonly connection: object;
  private readonly createRunner: () => Runner;

  constructor(
    pool: Pool & { readonly dialect: 'postgresql' | 'mysql' },
    connection: object,
    createRunner: () => Runner,
  ) {
    this.connection = connection;
    this.pool = pool;
    this.createRunner = createRunner;
  }

  reset(isInTransaction = false): void {
    this.isInTransaction = isInTransaction;
    this.outer = null;
  }

  /** The database rolls back the transaction of a connection that is closed. On any other, it stays open. */
  noteRelease(isBroken: boolean): void {
    if (isBroken) void this.outer?.run({ kind: 'rollBack' }, () => Promise.resolve());
    else this.outer?.leaveOpen();
  }

  /** Returns true if the connection has come from the pool with a transaction open. */
  resume(): boolean {
    this.isInTransaction ||= this.hasSeenBegin;
    return this.hasSeenBegin;
  }

  /** Returns true if no scope is concerned, so that the statement goes straight to the driver. */
  passes(text: string, mayWait = true): boolean {
    if (this.outer !== null || this.running > 0 || openFrame() !== null || currentTrace() !== undefined) return false;
    if (mayWait && readsHeldTable(text)) return false;
    if (mayBeControl.test(text)) this.note(classify(text, undefined, this.pool.dialect));
    return true;
  }

  /** Returns the route for the other statements. `raw` must not lead back to this watch. */
  routeTo(raw: Raw): Route<Raw> {
    return (statement, send) => {
      const wait = findTableWait(
        timed.has(this.connection) ? { ...statement, mayTimeOut: true } : statement,
        this.pool,
      );
      const ready = wait === null ? this.last : Promise.all([this.last, wait]);
      // Outside the scope, the statement's bytes are not taken for output of the handler.
      const sendNow = (): ReturnType<typeof send> => outside(() => withoutWaiting(() => send(raw)));
      const result = traceStatement(statement, () => ready.then(() => this.run(statement, sendNow)));
      const done = (): number => (this.running -= 1);
      this.running += 1;
      this.last = result.then(done, done);
      return result;
    };
  }

  private async run<T>(statement: Statement, send: () => Promise<T>): Promise<T> {
    const scope = currentScope();
    if (scope !== null && this.isInTransaction) this.outer ??= new OuterTransaction(this.pool, this.createRunner());
    const { outer } = this;
    await scope?.meet(statement, this.pool, outer);
    this.note(statement);
    if (outer === null) return send();
    const result = await outer.run(
      statement,
      send,
      (answer) => (answer as { command?: string } | undefined)?.command !== 'ROLLBACK',
    );
    if (statement.kind === 'savepoint') scope?.markMessages(outer);
    return result;
  }

  private note({ kind, isScript }: Statement): void {
    const isControl = kind === 'begin' || kind === 'commit' || kind === 'rollBack';
    if (isControl) this.reset(kind === 'begin');
    if (isControl || isScript === true) this.hasSeenBegin = kind === 'begin';
  }
}

/** Binds the callback among the arguments of a query. A connection calls back in the context that it was made in. */
export function bindCallback(args: unknown[]): unknown[] {
  const last = args[args.length - 1];
  if (typeof last === 'function') args[args.length - 1] = bindToScope(last as () => void);
  return args;
}

/** Returns an object with some members of its own, and all others from a real connection. */
export function overlay<Raw extends object>(raw: Raw, members: object, traps: ProxyHandler<Raw> = {}): Raw {
  const own = Object.assign(Object.create(Object.getPrototypeOf(raw) as object | null) as Raw, members);
  const isOwn = (name: PropertyKey): boolean => Object.prototype.hasOwnProperty.call(own, name);
  const standIn: Raw = new Proxy(own, {
    get(_, name) {
      const member: unknown = Reflect.get(isOwn(name) ? own : raw, name);
      if (isOwn(name) || typeof member !== 'function' || name === 'constructor') return member;
      return (...args: unknown[]): unknown => {
        const result: unknown = Reflect.apply(member, raw, args);
        return result === raw ? standIn : result;
      };
    },
    ...traps,
  });
  return standIn;
}
