// Patches a mysql2 or mysql pool for `joinPool`, so that a query inside a scope runs on the scope's connection.

import { EventEmitter } from 'events';
import { hasServer } from '../../common/active-handles.js';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { inTrace } from '../../prove/trace.js';
import { classify } from '../../scope/connection/classify-statement.js';
import { ignore, isAnswer, isJoinable, joined, requireMember } from '../../core/connection/pool.js';
import { activate } from '../../scope/join/activate.js';
import { settleBefore } from '../../scope/join/closing.js';
import { bindToScope } from '../../core/state/frames.js';
import { checkEarlierWrapper } from '../shared/checkout.js';
import { beyondLimit } from '../shared/extra-connection.js';
import { bindCallback, overlay, releaseStandIn, SqlPool } from '../shared/sql-pool.js';
import type { Client, Route } from '../shared/sql-pool.js';
import { isFullMysqlPool } from './library.js';
import { isOfMariadb, queryMariadb } from './mariadb.js';

/** A connection of mysql2 or mysql, with callbacks, or one of mariadb. */
export interface Raw {
  query(...args: unknown[]): unknown;
  execute?(...args: unknown[]): unknown;
  batch?(...args: unknown[]): unknown;
  prepare?(query: unknown, callback: Callback): unknown;
  changeUser?(...args: unknown[]): unknown;
  reset?(...args: unknown[]): unknown;
  release?(): void;
  destroy?(): void;
}

type Method = 'query' | 'execute' | 'batch';
type Callback = (error: unknown, ...results: unknown[]) => void;
type OnConnection = (error: unknown, connection?: Raw) => void;

interface DriverPool {
  getConnection(callback: OnConnection): void;
  releaseConnection(connection: Raw): void;
  emit?(event: string, connection: Raw): unknown;
}

/** What `query` of a pool hands to its connection. mysql2 and mysql name the callback differently. */
interface Command extends EventEmitter {
  onResult?: Callback | undefined;
  _callback?: Callback | undefined;
}

export const client: Client<Raw> = {
  dialect: 'mysql',
  async query(raw, statement, values) {
    const [answer] = await queryPlainly(raw, statement, values);
    const affected = Number(propertyOf(answer, 'affectedRows') ?? 0);
    return Array.isArray(answer) ? { rows: answer, affected: answer.length } : { rows: [], affected };
  },
  watch(raw, watch) {
    const methods = (['query', 'execute', 'batch'] as const).filter((name) => hasMethod(raw, name));
    const plain = overlay(raw, Object.fromEntries(methods.map((name) => [name, raw[name]?.bind(raw)])));
    const route = watch.routeTo(plain);
    for (const name of methods)
      raw[name] = (...args) =>
        watch.passes(textOf(args[0]), !isStreamed(raw, args))
          ? plain[name]?.(...bindCallback(bindCommand(args)))
          : send(route, raw, name, args);
    const prepare = raw.prepare?.bind(raw);
    if (prepare !== undefined && !isOfMariadb(raw))
      raw.prepare = (query, callback) =>
        prepare(
          query,
          routePrepared(raw, query, callback, () => watch.passes(textOf(query))),
        );
    return plain;
  },
  standIn(raw, route, lease) {
    const sender =
      (name: Method, ...first: string[]) =>
      (...args: unknown[]) =>
        send(
          route,
          raw,
          name,
          first.length === 0 ? args : [...first, ...args.filter((each) => typeof each === 'function')],
        );
    const standIn: Raw = overlay(raw, {
      query: sender('query'),
      execute: sender('execute'),
      ...(hasMethod(raw, 'batch') ? { batch: sender('batch') } : {}),
      beginTransaction: sender('query', 'START TRANSACTION'),
      commit: sender('query', 'COMMIT'),
      rollback: sender('query', 'ROLLBACK'),
      prepare: (query: unknown, callback: Callback) => raw.prepare?.(query, routePrepared(standIn, query, callback)),
      changeUser: (...args: unknown[]) => restart(route, raw, 'changeUser', args),
      reset: (...args: unknown[]) => restart(route, raw, 'reset', args),
      release: () => lease.release(false),
      destroy: () => lease.release(true),
      end(callback?: () => void) {
        lease.release(false);
        callback?.();
      },
      promise: (...args: unknown[]): unknown =>
        Reflect.apply(propertyOf(raw, 'promise') as () => unknown, standIn, args),
    });
    return standIn;
  },
};

/** True for a query whose rows the code reads from the driver's own command, which cannot be delayed unnoticed. */
function isStreamed(raw: Raw, args: readonly unknown[]): boolean {
  const callbacks = [...args, propertyOf(args[0], 'onResult'), propertyOf(args[0], '_callback')];
  return !isOfMariadb(raw) && !callbacks.some((each) => typeof each === 'function');
}

const plainRows = { rowsAsArray: false, nestTables: false, typeCast: (_: unknown, next: () => unknown) => next() };

/** Sends a statement of the runtime without the pool's own formats for values and rows. */
function queryPlainly(raw: Raw, sql: string, values: readonly unknown[]): Promise<unknown[]> {
  if (isOfMariadb(raw)) return queryMariadb(raw, sql, values).then((answer) => [answer]);
  const config = Object(propertyOf(raw, 'config')) as Record<string, unknown>;
  const { queryFormat, rowsAsArray, nestTables, typeCast = true } = config;
  const hasOwnRows = Boolean(rowsAsArray || nestTables) || typeCast !== true;
  // The driver formats a statement before `query` returns, and has no option for one statement.
  if (queryFormat) config['queryFormat'] = undefined;
  try {
    return call(raw, 'query', [hasOwnRows ? { sql, ...plainRows } : sql, values], false);
  } finally {
    if (queryFormat) config['queryFormat'] = queryFormat;
  }
}

/** A pool's `query` hands its callback on inside a command, which would call back in the context of the socket. */
function bindCommand(args: unknown[]): unknown[] {
  if (!(args[0] instanceof EventEmitter)) return args;
  const command = args[0] as Command;
  const key = command.onResult === undefined ? '_callback' : 'onResult';
  const callback = command[key];
  if (callback !== undefined) command[key] = bindToScope(callback);
  return args;
}

/** Returns the callback of `prepare`. A prepared statement bypasses `execute` of its connection, so it is sent there. */
function routePrepared(
  connection: Raw,
  query: unknown,
  callback: Callback | undefined,
  passes = (): boolean => false,
): Callback {
  return bindToScope((error, given) => {
    const prepared = given as Required<Pick<Raw, 'execute'>> | undefined;
    const execute = (...args: unknown[]): unknown =>
      passes() ? prepared?.execute(...bindCallback(args)) : connection.execute?.(query, ...args);
    callback?.(error, prepared && overlay(prepared, { execute }));
  });
}

/** These commands start a new session, which would roll the scope back without an error. */
function restart(route: Route<Raw>, like: Raw, name: 'changeUser' | 'reset', args: readonly unknown[]): unknown {
  const callback = args.find((each): each is Callback => typeof each === 'function');
  const rest = args.filter((each) => each !== callback);
  const done = route({ kind: 'apart', reason: 'statement' }, (raw) => call(raw, name, rest, isOfMariadb(raw)));
  return isOfMariadb(like)
    ? done
    : answer(
        new EventEmitter(),
        callback ?? ignore,
        done.then((): unknown[] => []),
      );
}

export function textOf(query: unknown): string {
  const text = typeof query === 'string' ? query : propertyOf(query, 'sql');
  return typeof text === 'string' ? text : '';
}

/** Resolves to what the callback gets after the error. */
function call(
  raw: Raw,
  name: Method | 'changeUser' | 'reset',
  args: readonly unknown[],
  isPromised: boolean,
): Promise<unknown[]> {
  if (isPromised) return Promise.resolve(raw[name]?.(...args)).then((result) => [result]);
  return new Promise((resolve, reject): void => void raw[name]?.(...args, settler(resolve, reject)));
}

function settler(resolve: (results: unknown[]) => void, reject: (error: unknown) => void): Callback {
  return (error, ...results) => (error === null || error === undefined ? resolve(results) : reject(error));
}

function send(route: Route<Raw>, like: Raw, name: Method, args: readonly unknown[]): unknown {
  const mayTimeOut =
    typeof args[0] === 'object' && Boolean(propertyOf(args[0], 'timeout') ?? propertyOf(args[0], '_timeout'));
  const statement = { ...classify(textOf(args[0]), undefined, 'mysql'), mayTimeOut };
  const run = (sendTo: (raw: Raw) => Promise<unknown[]>): Promise<unknown[]> =>
    route(statement, sendTo).then((answer) =>
      isAnswer(answer) ? [{ affectedRows: 0, insertId: 0, warningStatus: 0 }] : answer,
    );
  if (isOfMariadb(like)) return run((raw) => call(raw, name, args, true)).then(([result]) => result);
  const callback = args.find((each): each is Callback => typeof each === 'function');
  const rest = args.filter((each, at) => each !== callback && (at < 2 || each !== undefined));
  if (callback !== undefined)
    return answer(
      new EventEmitter(),
      callback,
      run((raw) => call(raw, name, rest, false)),
    );
  const command = args[0] instanceof EventEmitter ? (args[0] as Command) : createCommand(like, args);
  const key = command.onResult === undefined ? '_callback' : 'onResult';
  const onResult = command[key];
  if (onResult === undefined) return stream(route, command);
  // The driver runs a command only once, and a write that MySQL has refused for its level is sent again.
  const unsent = statement.kind === 'write' ? [command, copyCommand(command)] : [command];
  const sendCommand = (raw: Raw): Promise<unknown[]> =>
    new Promise((resolve, reject) => {
      raw.query(Object.assign(unsent.shift() ?? command, { [key]: settler(resolve, reject) }));
    });
  return answer(new EventEmitter(), onResult, run(sendCommand));
}

function copyCommand(command: Command): Command {
  return Object.assign(Object.create(Object.getPrototypeOf(command) as object) as Command, command);
}

/** A pool releases its connection at the event 'end'. */
function answer(events: EventEmitter, callback: Callback, results: Promise<unknown[]>): EventEmitter {
  const finish = (error: unknown, ...values: unknown[]): void => {
    callback(error, ...values);
    events.emit('end');
  };
  results.then(
    (values) => process.nextTick(finish, null, ...values),
    (error: unknown) => process.nextTick(finish, error),
  );
  return events;
}

function createCommand(like: Raw, [sql, values]: readonly unknown[]): Command {
  // In mysql, the class of a pool's connection does not inherit static methods.
  const owner = hasMethod(like.constructor, 'createQuery') ? like.constructor : propertyOf(like.constructor, 'super_');
  const create = propertyOf(owner, 'createQuery') as (...args: unknown[]) => Command;
  return create(sql, values, undefined, propertyOf(like, 'config'));
}

/** A query without a callback keeps its connection while the code reads from it, which may query in between. */
function stream(route: Route<Raw>, command: Command): Command {
  const statement = classify(textOf(command), undefined, 'mysql');
  const isRead = statement.kind === 'read' && statement.changes === undefined;
  const start = (raw: Raw): Promise<void> =>
    new Promise((resolve, reject) => {
      if (!isRead) command.once('error', reject).once('end', resolve);
      raw.query(command);
      if (isRead) resolve();
    });
  let hasEnded = false;
  command.once('end', () => (hasEnded = true));
  const end = (): boolean => hasEnded || command.emit('end');
  route(isRead ? { kind: 'apart', reason: 'session' } : statement, start).then(
    (result) => isAnswer(result) && end(),
    (error: unknown) => hasEnded || process.nextTick(() => [command.emit('error', error), end()]),
  );
  return command;
}

/** Joins a pool or a pool cluster of mysql2 or mysql, with callbacks or with promises. Its `query` goes through `getConnection`. */
export function joinDriverPool(given: unknown): void {
  const core = (propertyOf(given, 'poolCluster') ?? propertyOf(given, 'pool') ?? given) as object;
  const isPool =
    hasMethod(core, 'getConnection') && (propertyOf(core, 'config') !== undefined || hasMethod(core, 'of'));
  if (joined.has(core) || !isJoinable(isPool, 'a pool of mysql2')) return;
  if (hasMethod(core, 'of')) joinCluster(core);
  else joinOne(core, core);
  joined.add(core);
}

/** Its pools count as one database, so a read after a write goes where that went. */
function joinCluster(cluster: object): void {
  requireMember(hasMethod(cluster, '_getConnection'), '_getConnection');
  const getConnection = propertyOf(cluster, '_getConnection') as (...args: unknown[]) => unknown;
  // Pools can be added at any time, so each is joined at its first use.
  Reflect.set(cluster, '_getConnection', (node: { readonly pool: object }, callback: OnConnection) => {
    if (!joined.has(node.pool)) joined.add(joinOne(node.pool, cluster));
    return getConnection.call(cluster, node, callback);
  });
  activate();
}

function joinOne(given: object, database: object): object {
  requireMember(hasMethod(given, 'releaseConnection'), 'releaseConnection');
  const target = given as DriverPool;
  const [getConnection, releaseConnection] = [target.getConnection.bind(target), target.releaseConnection.bind(target)];
  // After a lost connection, the pool passes a waiting callback to `getConnection` again, in any context.
  const waiting = new WeakSet<OnConnection>();
  const getReal = (callback: OnConnection): void => {
    waiting.add(callback);
    inTrace(undefined, () => getConnection(callback));
  };
  const acquire = (): Promise<Raw> =>
    new Promise((resolve, reject) => getReal((error, raw) => (raw === undefined ? reject(error) : resolve(raw))));
  // A script that has not used its pool will not close it either, so recovery leaves no connection in it.
  let isUsed = false;
  const release = (raw: Raw, isBroken: boolean): void =>
    raw[isBroken || !(isUsed || hasServer()) ? 'destroy' : 'release']?.();
  const pool = new SqlPool(
    client,
    {
      acquire,
      release,
      findExtra: () =>
        isFullMysqlPool(target)
          ? beyondLimit(propertyOf(target, 'config'), 'connectionLimit', { acquire, release })
          : null,
      size: propertyOf(propertyOf(target, 'config'), 'connectionLimit'),
      hasHiddenHooks: checkEarlierWrapper(target, 'getConnection'),
      emit: (event, standIn) => target.emit?.(event, standIn),
    },
    database,
  );
  settleBefore(target, 'end', pool);
  target.getConnection = (callback) => {
    if (waiting.has(callback)) return getConnection(callback);
    isUsed = true;
    const borrowed = pool.borrow();
    const onReal: OnConnection = (error, raw) => callback(error, raw && pool.watch(raw));
    if (borrowed === null) return getReal(bindToScope(onReal));
    borrowed.then(
      (standIn) => process.nextTick(callback, null, standIn),
      (error: unknown) => process.nextTick(callback, error),
    );
  };
  target.releaseConnection = (connection): void => {
    if (releaseStandIn(connection, false)) return;
    // mysql2 also releases a connection that is lost or destroyed, after it has cleared `_pool`.
    pool.noteRelease(connection, propertyOf(connection, '_pool') === null);
    releaseConnection(connection);
  };
  return target;
}
