// Patches a pg pool for `joinPool`, so that a query inside a scope runs on the scope's connection.

import { hasMethod, propertyOf } from '../../common/reflection.js';
import { inTrace } from '../../prove/trace.js';
import { classify } from '../../scope/connection/classify-statement.js';
import { ignore, isAnswer, isJoinable, joined } from '../../core/connection/pool.js';
import { settleBefore } from '../../scope/join/closing.js';
import { bindToScope, outside } from '../../core/state/frames.js';
import { belowOverrides, checkEarlierWrapper } from '../shared/checkout.js';
import { beyondLimit } from '../shared/extra-connection.js';
import { bindCallback, overlay, SqlPool } from '../shared/sql-pool.js';
import type { Client, Route } from '../shared/sql-pool.js';
import { sendBatch, takesBatches } from './batch-commit.js';
import { listenToIdleErrors } from './idle-errors.js';
import { isFullPgPool } from './library.js';
import { asRuntimeValues, keepResetErrors } from './reset-errors.js';

/** A client of node-postgres. */
export interface Raw {
  query(...args: unknown[]): unknown;
  release?(error?: unknown): void;
  getTransactionStatus?(): string | null;
}

type Callback = (error: unknown, client?: Raw, release?: (error?: unknown) => void) => void;

interface DriverPool {
  connect(callback?: Callback): Promise<Raw> | undefined;
  emit?(event: string, ...args: unknown[]): unknown;
  on?(event: string, listener: (error: unknown, client: Raw) => void): unknown;
}

const longestTimerMs = 2 ** 31 - 1;

export const client: Client<Raw> = {
  dialect: 'postgresql',
  async query(raw, statement, values, isPatient) {
    const query = isPatient === true ? { text: statement, query_timeout: longestTimerMs } : statement;
    const answer = await (raw.query(query, asRuntimeValues(values)) as Promise<{
      rows?: unknown[];
      rowCount?: number;
      command: string;
    }>);
    return { rows: answer.rows ?? [], affected: answer.rowCount ?? 0, command: answer.command };
  },
  batchOf: (raw, plain) => (takesBatches(raw) ? (statements) => sendBatch(plain, statements) : null),
  watch(raw, watch) {
    keepResetErrors(raw);
    const query = raw.query.bind(raw);
    const route = watch.routeTo({ query });
    raw.query = (...args) =>
      watch.passes(textOf(args[0]), !hasMethod(args[0], 'submit'))
        ? query(...bindCallback(args))
        : send(route, raw, args);
    return { query };
  },
  standIn: (raw, route, lease) =>
    overlay(
      raw,
      {
        query: (...args: unknown[]) => send(route, raw, args),
        release: (error?: unknown) => lease.release(Boolean(error)),
        end: () => Promise.resolve(lease.release(true)),
        getTransactionStatus: () => ((lease.isInTransaction ?? raw.getTransactionStatus?.() !== 'I') ? 'T' : 'I'),
      },
      shareMarks(raw),
    ),
};

/**
 * pg-promise marks a client. Its error listener reads `$ctx` from the real one, and would end the process without it.
 * It sets up a client that has no `$useCount`. That mark stays on the proxy, since the settings end with the loan.
 */
function shareMarks(raw: Raw): ProxyHandler<Raw> {
  return {
    has: (target, name) => name in target || (name === '$useCount' && name in raw),
    defineProperty(target, name, descriptor) {
      if (name === '$ctx') Reflect.defineProperty(raw, name, descriptor);
      return Reflect.defineProperty(target, name, descriptor);
    },
  };
}

function textOf(config: unknown): string {
  const text = typeof config === 'string' ? config : propertyOf(config, 'text');
  return typeof text === 'string' ? text : '';
}

function send(route: Route<Raw>, like: Raw, [config, ...rest]: readonly unknown[]): unknown {
  if (hasMethod(config, 'submit')) return submit(route, config as Submittable, rest);
  const callback = [...rest, propertyOf(config, 'callback')].find((each) => typeof each === 'function');
  const values = rest.find((each) => typeof each !== 'function');
  // pg writes the callback into the config, so it gets one of its own.
  const given: unknown = typeof config === 'object' ? Object.create(config, { callback: { writable: true } }) : config;
  const statement = classify(textOf(config), values ?? propertyOf(config, 'values'), 'postgresql');
  const timed = hasTimeout(config) || hasTimeout(propertyOf(like, 'connectionParameters'));
  const described = timed ? { ...statement, mayTimeOut: true } : statement;
  const result = route(described, (raw) => attempt(() => raw.query(given, values)));
  if (typeof callback !== 'function') return result.then(toResult);
  result.then(
    (answer) => process.nextTick(callback, null, toResult(answer)),
    (error: unknown) => process.nextTick(callback, error),
  );
  return undefined;
}

/** Like an async function, without its promises. */
function attempt(query: () => unknown): Promise<unknown> {
  try {
    return Promise.resolve(query());
  } catch (error) {
    return Promise.resolve().then(() => {
      throw error;
    });
  }
}

function toResult(answer: unknown): unknown {
  return isAnswer(answer) ? { command: answer.command, rowCount: null, rows: [], fields: [] } : answer;
}

function hasTimeout(settings: unknown): boolean {
  return typeof settings === 'object' && Boolean(propertyOf(settings, 'query_timeout'));
}

/** A cursor, a stream or a COPY. */
interface Submittable {
  handleError(error: unknown): void;
}

/** It keeps its connection while the code reads from it, which may query in between. */
function submit(route: Route<Raw>, query: Submittable, rest: readonly unknown[]): Submittable {
  const start = (raw: Raw): Promise<void> => Promise.resolve(void raw.query(query, ...rest));
  route({ kind: 'apart', reason: 'session' }, start).catch((error: unknown) => query.handleError(error));
  return query;
}

/** Joins a Pool of node-postgres. Its `query` goes through `connect`. */
export function joinDriverPool(given: unknown): void {
  const target = given as DriverPool;
  if (
    joined.has(target) ||
    !isJoinable(hasMethod(given, 'connect') && typeof propertyOf(given, 'idleCount') === 'number', 'a Pool of pg')
  )
    return;
  joined.add(target);
  const methods = belowOverrides(target, ['connect']);
  const connect = methods.connect.bind(target);
  const acquire = (): Promise<Raw> => connect() as Promise<Raw>;
  const release = (raw: Raw, isBroken: boolean): void => raw.release?.(isBroken);
  const pool = new SqlPool(client, {
    acquire,
    release,
    driverPool: target,
    findExtra: () => (isFullPgPool(target) ? beyondLimit(target.options, 'max', { acquire, release }) : null),
    size: propertyOf(propertyOf(target, 'options'), 'max'),
    hasHiddenHooks: checkEarlierWrapper(target, 'connect'),
    emit: (event, standIn) => target.emit?.(event, ...(event === 'release' ? [undefined, standIn] : [standIn])),
  });
  settleBefore(target, 'end', pool);
  target.on?.('release', (error, raw) => pool.noteRelease(raw, Boolean(error)));
  listenToIdleErrors(target);
  methods.connect = (callback): Promise<Raw> | undefined => {
    const borrowed = pool.borrow();
    if (callback === undefined) return borrowed ?? outside(acquire).then((raw) => pool.watch(raw));
    // The pool calls back in the context of whoever has released a connection.
    const onReal: Callback = (error, raw, release) => callback(error, raw && pool.watch(raw), release);
    if (borrowed === null) return inTrace(undefined, connect.bind(null, bindToScope(onReal)));
    borrowed.then(
      (standIn) => process.nextTick(callback, undefined, standIn, (error?: unknown) => standIn.release?.(error)),
      (error: unknown) => process.nextTick(callback, error, undefined, ignore),
    );
    return undefined;
  };
}
