// Wraps the `sql` object of Postgres.js for `joinPool`, so that a query inside a scope runs on the scope's connection.

import { readFile } from 'fs';
import { hasServer } from '../../common/active-handles.js';
import { processWide } from '../../common/process-wide.js';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { isHolding } from '../../output/state.js';
import { currentTrace, noteStatement } from '../../prove/trace.js';
import { classify } from '../../scope/connection/classify-statement.js';
import { ignore, isAnswer, requireMember } from '../../core/connection/pool.js';
import type { Statement } from '../../core/connection/pool.js';
import { findTableWait } from '../../scope/connection/table-waits.js';
import { settleBefore } from '../../scope/join/closing.js';
import { currentScope } from '../../scope/join/current-scope.js';
import { outside } from '../../core/state/frames.js';
import { isLost, postgresJs } from '../pg/postgres-js-library.js';
import { SqlPool } from '../shared/sql-pool.js';
import type { Client, Route, Watch } from '../shared/sql-pool.js';

/** A query of Postgres.js. It calls its handler when it is first awaited. */
interface Query extends Promise<unknown[] & { readonly count?: number; readonly command?: string }> {
  strings: readonly string[];
  /** The queries of a batch. */
  readonly parts?: readonly Query[];
  readonly args: readonly unknown[];
  readonly cursorFn?: unknown;
  readonly streaming?: boolean;
  handler: Handler;
  resolve(result: unknown): void;
  reject(error: unknown): void;
}

type Handler = (query: Query) => void;
type Work = (sql: Sql) => unknown;

export interface Sql {
  (...args: unknown[]): unknown;
  unsafe(text: string, ...rest: unknown[]): Query;
  file(path: string, ...rest: unknown[]): Query;
  notify(channel: string, payload: unknown): Promise<unknown>;
  /** Since version 4, as are `rollback` and a `begin` inside a transaction. */
  batch?(queries: unknown): Query;
  rollback?(): unknown;
  prepare?(name: string): void;
  reserve(): Promise<Sql>;
  release(): void;
  begin(...args: unknown[]): Promise<unknown>;
  savepoint(...args: unknown[]): Promise<unknown>;
}

export function isPostgresJs(value: unknown): value is Sql {
  return typeof value === 'function' && hasMethod(value, 'unsafe') && hasMethod(value, 'begin');
}

const watches = new WeakMap<Sql, Watch<Sql>>();
const joined = processWide('postgresJs', new WeakMap<Sql, Sql>());

interface Socket {
  onclose: unknown;
}

/**
 * Before version 4, a reserved `sql` does not notice that its connection is lost. It would end the process, or go on in a new session that others
 * use, too. So the scope takes the callback that `begin` of Postgres.js has for this.
 */
const sessions = new WeakMap<Sql, { readonly connection: Socket; error?: Error }>();

function observe(sql: Sql, connection: Socket): boolean {
  const session: { readonly connection: Socket; error?: Error } = { connection };
  connection.onclose = (error: Error) => (session.error = error);
  sessions.set(sql, session);
  return true;
}

function assertConnected(sql: Sql): void {
  const error = sessions.get(sql)?.error;
  if (error !== undefined) throw error;
}

function release(sql: Sql, isBroken: boolean): void {
  // Postgres.js cannot close one connection. Its own settings are start-up parameters, which outlast a reset.
  if (isBroken)
    return void client
      .query(sql, 'RESET ROLE; RESET ALL', [])
      .catch(ignore)
      .then(() => release(sql, false));
  const session = sessions.get(sql);
  if (session?.error !== undefined) return;
  if (session !== undefined) session.connection.onclose = null;
  sql.release();
}

/** `using` releases a connection through these symbols, where Node has them. */
const releasers = [
  'release',
  ...['dispose', 'asyncDispose'].flatMap((name) => propertyOf(Symbol, name) ?? []),
] as PropertyKey[];

const client: Client<Sql> = {
  dialect: 'postgresql',
  async query(sql, statement, values) {
    assertConnected(sql);
    const options = statement.startsWith('BEGIN')
      ? { onexecute: (connection: Socket) => observe(sql, connection) }
      : {};
    const rows = await sql.unsafe(statement, values, options).catch((error: Error) => {
      // A connection without a transaction has no such callback.
      if (isLost(error) && !sessions.has(sql)) sessions.set(sql, { connection: { onclose: null }, error });
      throw error;
    });
    return { rows, affected: rows.count ?? 0, command: rows.command ?? '' };
  },
  watch(sql, watch) {
    watches.set(sql, watch);
    return sql;
  },
  // A connection that the borrower has for itself is watched like any other.
  standIn: (sql, route, lease) =>
    intercept(sql, (query) => dispatch(route, query, (raw) => (lease.isInTransaction === null ? watched(raw) : raw)), {
      ...Object.fromEntries(releasers.map((name) => [name, () => lease.release(false)])),
    }),
};

/** Changes the methods of `sql`, and returns a proxy of it for tagged templates. */
export function joinPostgresJs(sql: Sql): Sql {
  const known = joined.get(sql);
  if (known !== undefined) return known;
  requireMember(
    hasMethod(sql, 'reserve') && hasMethod(sql.unsafe(''), 'handler'),
    'reserve() or the handler of a query',
  );
  const [direct, reserve, begin] = [directHandlerOf(sql), sql.reserve.bind(sql), sql.begin.bind(sql)];
  const size = propertyOf(propertyOf(sql, 'options'), 'max');
  // It cannot close one connection, and a script that has not used its pool will not close that either.
  const mayPoll = (): boolean => postgresJs.stateOf(sql) !== 'idle' || hasServer();
  const pool = new SqlPool(client, { acquire: reserve, release, size, mayPoll });
  settleBefore(sql, 'end', pool);
  const handler: Handler = (query) => {
    const scope = currentScope();
    if (scope === null) return direct(traced(query));
    const borrowed = isStream(query) ? null : pool.borrow();
    const fail = (error: unknown): void => query.reject(error);
    if (borrowed === null)
      return void scope.meet(statementOf(query), pool, null).then(() => direct(traced(query)), fail);
    borrowed.then((standIn) => {
      handlerOf(standIn)(query);
      standIn.release();
    }, fail);
  };
  Object.assign(sql, queryMethods(sql, handler));
  sql.notify = async (channel, payload) => await sql.unsafe('select pg_notify($1, $2)', [channel, String(payload)]);
  const giveBack = (reserved: Sql): void => {
    pool.noteRelease(reserved, false);
    reserved.release();
  };
  sql.reserve = () => {
    const borrowed = pool.borrow();
    if (borrowed !== null) return cancellable(borrowed);
    const reserving: Promise<Sql> = reserve();
    return cancellable(
      reserving.then((reserved) => watched(pool.watch(reserved), { release: () => giveBack(reserved) })),
      reserving,
    );
  };
  sql.begin = (...args) => {
    const [modes, work] = (args.length > 1 ? args : ['', args[0]]) as [string, Work];
    const borrowed = pool.borrow();
    let real: Promise<unknown> | undefined;
    if (borrowed === null)
      return cancellable(
        beginWatched(pool, (inner) => (real = begin(modes, inner)), work),
        real,
      );
    const statements = [`BEGIN ${modes.replace(/[^a-z ]/gi, '')}`, 'COMMIT', 'ROLLBACK'] as const;
    return cancellable(
      borrowed.then((standIn) => transact(standIn, statements, work).finally(() => standIn.release())),
    );
  };
  const proxy = intercept(sql, handler, {});
  joined.set(sql, proxy).set(proxy, proxy);
  return proxy;
}

/** Records a query that goes straight to the pool. */
function traced(query: Query): Query {
  const onFailure = currentTrace() === undefined ? null : noteStatement(statementOf(query));
  if (onFailure !== null) query.catch(onFailure);
  return query;
}

function handlerOf(sql: Sql): Handler {
  return sql.unsafe('').handler;
}

/** Like `handlerOf`, for the pool itself. A query waits for holds before it gets a connection. */
function directHandlerOf(sql: Sql): Handler {
  const handler = handlerOf(sql);
  return (query) => {
    const wait = isHolding() ? findTableWait({ subject: textOf(query) }, null) : null;
    outside(() => (wait === null ? handler(query) : void wait.then(() => handler(query))));
  };
}

/** Since version 4, the wait for a connection can be cancelled. The wait for a scope's connection cannot. */
function cancellable<T>(promise: Promise<T>, real: object = {}): Promise<T> {
  const { cancel, signal } = real as { cancel?: () => unknown; signal?: (given: unknown) => unknown };
  return Object.assign(promise, {
    cancel: () => cancel?.() ?? Promise.resolve(),
    signal(given: unknown) {
      signal?.(given);
      return promise;
    },
  });
}

/** Calling `sql` also makes identifiers and lists, which have no handler. Version 4 keeps its options on the handler. */
function withHandler<T>(value: T, handler: Handler): T {
  if (!hasMethod(value, 'handler')) return value;
  return Object.assign(value as T & object, { handler: Object.assign(handler, propertyOf(value, 'handler')) });
}

/** Returns the methods of `sql` that make a query, with another handler. */
function queryMethods(sql: Sql, handler: Handler): Partial<Sql> {
  const [unsafe, file, batch] = [sql.unsafe.bind(sql), sql.file.bind(sql), sql.batch?.bind(sql)];
  const load = (path: string, query: Query): void =>
    readFile(path, 'utf8', (error, text) => {
      if (error !== null) return query.reject(error);
      query.strings = [text.replace(/^\ufeff/, '')];
      handler(query);
    });
  return {
    unsafe: (...args) => withHandler(unsafe(...args), handler),
    file: (path, ...rest) => withHandler(file(path, ...rest), (query) => load(path, query)),
    ...(batch && { batch: (queries: unknown) => withHandler(batch(queries), handler) }),
  };
}

function intercept(sql: Sql, handler: Handler, members: Partial<Sql>): Sql {
  const own: Partial<Sql> = { ...queryMethods(sql, handler), ...members };
  return new Proxy(sql, {
    apply: (_, __, args: unknown[]) => withHandler(sql(...args), handler),
    get: (_, name): unknown => Reflect.get(own, name) ?? Reflect.get(sql, name),
  });
}

function isStream({ cursorFn, streaming }: Query): boolean {
  return cursorFn !== undefined || streaming === true;
}

/** A fragment is a query among the arguments, and may hold any part of the statement. */
function textOf({ strings, args, parts }: Query): string {
  if (parts !== undefined) return parts.map(textOf).join('\n;');
  const between = (at: number): string =>
    Array.isArray(propertyOf(args[at - 1], 'strings')) ? textOf(args[at - 1] as Query) : `$${at}`;
  return strings.map((text, at) => (at === 0 ? text : between(at) + text)).join('');
}

function statementOf(query: Query): Statement {
  return isStream(query) ? { kind: 'apart', reason: 'session' } : classify(textOf(query), query.args, 'postgresql');
}

function dispatch(route: Route<Sql>, query: Query, through = (raw: Sql): Sql => raw): void {
  const [resolve, reject] = [query.resolve.bind(query), query.reject.bind(query)];
  if (isStream(query))
    return void route(statementOf(query), (raw) => Promise.resolve(handlerOf(raw)(query))).catch(reject);
  const send = (raw: Sql): Promise<unknown> =>
    new Promise((done, fail) => {
      assertConnected(raw);
      handlerOf(through(raw))(Object.assign(query, { resolve: done, reject: fail }));
    });
  route(statementOf(query), send).then(
    (result) => resolve(isAnswer(result) ? Object.assign([], { command: result.command, count: null }) : result),
    reject,
  );
}

function watched(sql: Sql, members: Partial<Sql> = {}, watch = watches.get(sql)): Sql {
  if (watch === undefined) return sql;
  const route = watch.routeTo(sql);
  return intercept(
    sql,
    (query) => (watch.passes(textOf(query)) ? handlerOf(sql)(query) : dispatch(route, query)),
    members,
  );
}

async function call(work: Work, sql: Sql): Promise<unknown> {
  const result = work(sql);
  return await (Array.isArray(result) ? Promise.all(result) : result);
}

/** `savepoint` takes a callback, with or without a name, or is the tag of one query. */
function workOf(args: readonly unknown[]): Work {
  return Array.isArray(args[0]) ? (sql) => sql(...args) : (args[args.length - 1] as Work);
}

let savepoints = 0;

/** Runs a transaction or savepoint by statements. As in Postgres.js, a failed query fails it even if the work catches that. */
async function transact(
  sql: Sql,
  [begin, commit, rollBack]: readonly [string, string, string],
  work: Work,
): Promise<unknown> {
  const errors: unknown[] = [];
  let undone: Promise<void> | undefined;
  const rollback = (): Promise<void> => (undone ??= sql.unsafe(rollBack).then(ignore));
  const open = intercept(
    sql,
    (query) => (undone === undefined ? handlerOf(sql)(query) : query.reject(rolledBack())),
    {},
  );
  const handler: Handler = (query) => {
    query.catch((error: unknown) => errors.push(error));
    handlerOf(open)(query);
  };
  const savepoint = (...args: unknown[]): Promise<unknown> => {
    const name = `SAVEPOINT s${(savepoints += 1)}`;
    return transact(open, [name, `RELEASE ${name}`, `ROLLBACK TO ${name}`], workOf(args));
  };
  await sql.unsafe(begin);
  let result: unknown;
  try {
    result = await call(work, intercept(sql, handler, { savepoint, begin: savepoint, rollback, prepare }));
    if (undone === undefined && errors.length > 0) throw errors[0];
  } catch (error) {
    await rollback().catch(ignore);
    throw error;
  }
  await (undone ?? sql.unsafe(commit));
  return result;
}

function rolledBack(): Error {
  return Object.assign(new Error('The transaction has been rolled back.'), { code: 'TRANSACTION_ROLLED_BACK' });
}

function prepare(): never {
  throw new Error('A transaction inside withOutbox cannot be prepared. Move it out of the scope.');
}

/** Postgres.js runs this transaction itself. Its watch is told of each step, as a scope may write in it. */
async function beginWatched(pool: SqlPool<Sql>, begin: (work: Work) => Promise<unknown>, work: Work): Promise<unknown> {
  let committed: Promise<unknown> | undefined;
  const ended = begin(async (sql) => {
    const watch = watches.get(pool.watch(sql)) as Watch<Sql>;
    const route = watch.routeTo(sql);
    const tell = (statement: Statement): Promise<unknown> => route(statement, () => Promise.resolve());
    const run = (inner: Sql, each: Work, undo: Statement): Promise<unknown> => {
      const nest =
        (method: 'savepoint' | 'begin') =>
        async (...args: unknown[]): Promise<unknown> => {
          const name = `s${(savepoints += 1)}`;
          await tell({ kind: 'savepoint', name });
          return inner[method]((nested: Sql) => run(nested, workOf(args), { kind: 'rollBackTo', name }));
        };
      const rollback = (): Promise<unknown> => Promise.all([inner.rollback?.(), tell(undo)]).then(ignore);
      const members = {
        savepoint: nest('savepoint'),
        ...(hasMethod(inner, 'rollback') && { begin: nest('begin'), rollback }),
      };
      return call(each, watched(inner, members, watch)).catch((error: unknown) =>
        tell(undo).then(() => Promise.reject(error as Error)),
      );
    };
    watch.reset(true);
    const result = await run(sql, work, { kind: 'rollBack' });
    await new Promise<void>((commit, rollBack) => {
      committed = route({ kind: 'commit' }, () => {
        commit();
        return ended;
      });
      committed.catch(rollBack);
    });
    return result;
  });
  const result = await ended;
  await committed;
  return result;
}
