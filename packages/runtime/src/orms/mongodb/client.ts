// Patches the MongoDB driver's collection methods, so that a command inside a scope runs in the scope's session.
// `joinPool` calls it for the driver, Mongoose and TypeORM.

import { AsyncResource } from 'async_hooks';
import { hasServer } from '../../common/active-handles.js';
import { isTestRun } from '../../common/mocks.js';
import { processWide } from '../../common/process-wide.js';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { maskIds } from '../../prove/trace-text.js';
import { currentTrace, inTrace, noteStatement } from '../../prove/trace.js';
import { OuterTransaction } from '../../scope/connection/outer-transaction.js';
import type { PoolScope } from '../../scope/connection/pool-scope.js';
import { ignore, joined, requireMember } from '../../core/connection/pool.js';
import type { Pool, Statement } from '../../core/connection/pool.js';
import { lateJoins, notePool } from '../../core/connection/separate-connection.js';
import { activate } from '../../scope/join/activate.js';
import { settleBefore } from '../../scope/join/closing.js';
import { currentScope } from '../../scope/join/current-scope.js';
import { tryMongoClient } from '../../scope/join/join-check.js';
import { withOptions } from '../../scope/orm-transaction/driver-types.js';
import type { Transaction } from './database.js';
import { commitHeld, mayBeRepeated, recordWrite } from './held-commands.js';
import { isStartedBy, watchSessions, written } from './scope-sessions.js';
import type { SessionConnection } from './scope-sessions.js';
import { connectsLazily, findOlderClient, olderClients } from './versions.js';
import { cursorReads, sendCommand, wrapReads } from './wait-for-holds.js';
import { commitWith, findCommitOptions, findOwnConcern, isReplicated, mayWaitForCommit } from './write-concern.js';
import type { WriteConcern } from './write-concern.js';

type Method = (...args: unknown[]) => unknown;

interface Client {
  startSession(): Transaction;
}

/** The position of the options argument of each method of a collection. */
const optionsIndexes: Readonly<Record<string, number>> = {
  find: 1,
  findOne: 1,
  countDocuments: 1,
  distinct: 2,
  aggregate: 1,
  insertOne: 1,
  insertMany: 1,
  bulkWrite: 1,
  updateOne: 2,
  updateMany: 2,
  replaceOne: 2,
  deleteOne: 1,
  deleteMany: 1,
  findOneAndUpdate: 2,
  findOneAndReplace: 2,
  findOneAndDelete: 1,
};
/** The same for the methods of older versions that do not call one of those. Mongoose 5 and TypeORM use them. */
const olderIndexes: Readonly<Record<string, number>> = {
  count: 1,
  update: 2,
  remove: 1,
  removeOne: 1,
  removeMany: 1,
  save: 1,
  findAndModify: 3,
  _findAndModify: 3,
  findAndRemove: 2,
};
const optionsIndexOf = (name: string): number =>
  optionsIndexes[name] ?? olderIndexes[name] ?? (name === 'executeBulk' ? 1 : 0);
const reads = /^(?:find|findOne|count|countDocuments|distinct|aggregate)$/;

/** In place of a name, for a bulk of the client or of a builder. */
const anyCollection = '$any';

/** Options that clear a command's read and write concerns, because a transaction has its own. */
const inTransaction: object = { readConcern: undefined, writeConcern: undefined };

const { tests, pools, sessions, outers } = processWide('mongodb', {
  tests: [] as ((client: unknown) => boolean)[],
  pools: new WeakMap<object, Pool<SessionConnection>>(),
  sessions: new WeakMap<PoolScope, Transaction>(),
  outers: new WeakMap<object, OuterTransaction>(),
});

/** The sessions in which scopes of one write have run commands. Those have waited for holds already. */
const scopeSessions = new WeakSet<object>();

/** Registers a client of version 3, so that it can be found by the topology of its collections. */
export function joinTopology(getClient: () => unknown): void {
  olderClients.push(getClient);
}

/** Joins the client that `getClient` returns, which may change. The prototypes are those of its driver's classes. */
export function joinClients(
  prototypes: Readonly<Record<'collection' | 'client', object>>,
  getClient: () => unknown,
): void {
  const { collection, client } = prototypes;
  const isVersion3 = hasMethod(collection, 'findAndModify');
  if (isVersion3) joinTopology(getClient);
  tests.push((each) => each !== undefined && each === getClient());
  lateJoins.push((mayConnect) => {
    const isConnected = propertyOf(getClient(), 'topology') !== undefined;
    // A script would never close a client that recovery has connected.
    const mayConnectNow = mayConnect ? !isVersion3 : !isTestRun && connectsLazily(getClient()) && hasServer();
    const pool = isConnected || mayConnectNow ? poolOf(getClient()) : null;
    if (pool !== null) notePool(pool, 'joined');
  });
  activate(transact);
  tryMongoClient(getClient);
  if (joined.has(collection)) return;
  joined.add(collection);
  watchSessions(client);
  for (const name of Object.keys(optionsIndexes)) joinMethod(collection, name, clientOf);
  for (const name of Object.keys(olderIndexes)) if (hasMethod(collection, name)) joinMethod(collection, name, clientOf);
  if (hasMethod(client, 'bulkWrite')) joinMethod(client, 'bulkWrite', (each) => each);
  for (const name of ['initializeOrderedBulkOp', 'initializeUnorderedBulkOp']) {
    const original = propertyOf(collection, name) as Method;
    Reflect.set(collection, name, function (this: object, options?: object): unknown {
      const builder = original.call(this, options) as Record<'execute', Method>;
      if (isVersion3) return joinOlderBuilder(builder, this, propertyOf(options, 'session'));
      joinMethod(builder, 'execute', () => clientOf(this));
      const execute = builder.execute.bind(builder);
      const session = propertyOf(options, 'session');
      // The builder's own session has to show in the call that is routed.
      if (session !== undefined)
        builder.execute = (...args) =>
          typeof args[0] === 'function'
            ? execute({ session }, args[0])
            : execute({ session, ...(args[0] as object) }, ...args.slice(1));
      return builder;
    });
  }
}

/** In version 3, `execute` takes a write concern before its options. */
function joinOlderBuilder(builder: Record<'execute', Method>, collection: object, session: unknown): unknown {
  const routed = { executeBulk: builder.execute.bind(builder) };
  joinMethod(routed, 'executeBulk', () => clientOf(collection));
  builder.execute = (...args) => {
    const callback = typeof args[args.length - 1] === 'function' ? args.splice(-1) : [];
    return routed.executeBulk(args[0], { session, ...(args[1] as object) }, ...callback);
  };
  return builder;
}

function joinMethod(owner: object, name: string, findClient: (receiver: object) => unknown): void {
  const original = propertyOf(owner, name) as Method;
  requireMember(typeof original === 'function', name);
  Reflect.set(owner, name, function (this: object, ...passed: unknown[]): unknown {
    const args = withBoundCallback(passed, name === 'find' || name === 'aggregate');
    if (currentTrace() === undefined || poolOf(findClient(this)) === null) return send.call(this, args);
    const collection = propertyOf(this, 'collectionName');
    const text = typeof collection === 'string' ? `${maskIds(collection)}.${name}` : name;
    const onFailure = noteStatement({ kind: reads.test(name) ? 'read' : 'write', text });
    const result = inTrace(undefined, (): unknown => send.call(this, args));
    if (!hasMethod(result, 'then')) return result;
    return Promise.resolve(result).catch((error: unknown) => {
      onFailure?.();
      throw error;
    });
  });

  function send(this: object, args: unknown[]): unknown {
    const scope = currentScope();
    const pool = poolOf(findClient(this));
    if (pool === null) return original.apply(this, args);
    notePool(pool, 'used');
    const call = { pool, name, args, collection: String(propertyOf(this, 'collectionName') ?? anyCollection) };
    if (scope === null) return callDriver(call, args, (given) => original.apply(this, given));
    const sendWith = (given: unknown[]): unknown => {
      // MongoDB does not allow `count` in a transaction.
      const isCount = name === 'count' && propertyOf(given[1], 'session') !== undefined;
      const method = isCount ? (propertyOf(this, 'countDocuments') as Method) : original;
      return callDriver(call, given, (each) => method.apply(this, each));
    };
    const concern = reads.test(name) ? null : findOwnConcern(args[optionsIndexOf(name)], this, pool.database);
    return route({ ...call, scope, concern }, sendWith);
  }
}

/** A cursor sends its commands when it is read. */
function callDriver(
  call: Pick<Call, 'name' | 'collection'>,
  args: unknown[],
  send: (args: unknown[]) => unknown,
): unknown {
  const { name } = call;
  const isOfScope = scopeSessions.has(propertyOf(args[optionsIndexOf(name)], 'session') as object);
  const subject = isOfScope ? '' : findReadCollection(call);
  if (name !== 'find' && name !== 'aggregate') return sendCommand(subject, args, send);
  // Only the first read of a cursor waits, or each document would wait for another hold.
  const subjects = [subject];
  return wrapReads(send(args), (read, given) => sendCommand(subjects.pop() ?? '', given, (each) => read(...each)));
}

function findReadCollection({ name, collection }: Pick<Call, 'name' | 'collection'>): string {
  return name.startsWith('insert') ? '' : collection;
}

/** The driver calls back in the async context of its socket, which may be the scope of another request. */
function withBoundCallback(args: unknown[], getsCursor = false): unknown[] {
  const callback = args[args.length - 1];
  if (typeof callback !== 'function') return args;
  const caller = new AsyncResource('OutboxCallback');
  const bound: Method = (...results) => {
    if (getsCursor) wrapReads(results[1], (read, given) => read(...withBoundCallback(given)));
    return caller.runInAsyncScope(callback as Method, undefined, ...results);
  };
  return [...args.slice(0, -1), bound];
}

function callBack(work: unknown, callback: Method): void {
  void Promise.resolve(work).then(
    (result) => process.nextTick(callback, null, result),
    (error: unknown) => process.nextTick(callback, error),
  );
}

/** Before version 6, a collection has its client only in private members. */
export function clientOf(collection: object): unknown {
  const database = propertyOf(propertyOf(collection, 's'), 'db');
  return (
    propertyOf(collection, 'client') ??
    propertyOf(database, 'client') ??
    propertyOf(propertyOf(database, 's'), 'client') ??
    findOlderClient(collection)
  );
}

function poolOf(given: unknown): Pool<SessionConnection> | null {
  const client = given as Client;
  const known = pools.get(client);
  if (known !== undefined || !tests.some((isJoined) => isJoined(client))) return known ?? null;
  const pool: Pool<SessionConnection> = {
    dialect: 'mongodb',
    database: client,
    acquire: () => Promise.resolve(connect(client)),
  };
  pools.set(client, pool);
  settleBefore(client, 'close', pool);
  return pool;
}

function connect(client: Client): SessionConnection {
  const session = client.startSession();
  const options: object = { readPreference: 'primary' }; // the typings of version 4 do not list the string
  const connection: SessionConnection = {
    handle: session,
    begin: () => Promise.resolve(session.startTransaction({ ...options, ...findCommitOptions(client) })),
    commit: () => session.commitTransaction(),
    commitHeld: (last) => commitHeld(connection, client, last),
    rollBack: () => session.abortTransaction(),
    release: () => void Promise.resolve(session.endSession()).catch(ignore),
  };
  return connection;
}

interface Call {
  readonly scope: PoolScope;
  readonly pool: Pool<SessionConnection>;
  readonly name: string;
  readonly args: readonly unknown[];
  readonly collection: string;
  /** The write's own, if it has one. */
  readonly concern?: WriteConcern | null;
}

/** Returns the session of a call if that has a transaction. */
function transactionOf({ name, args }: Call): Transaction | null {
  const given = propertyOf(args[optionsIndexOf(name)], 'session') as Transaction | undefined;
  return hasMethod(given, 'inTransaction') && given?.inTransaction() === true ? given : null;
}

/** Prepares for a command in a transaction of the code. That commits at its own end, where the driver may run it again. */
async function meetTransaction({ scope, pool, name }: Call, session: Transaction): Promise<void> {
  const begins = outers.get(session)?.isOpen !== true && isStartedBy(scope, session);
  const outer = outerOf(session, pool);
  if (begins) await scope.meet({ kind: 'begin' }, pool, null);
  await scope.meet({ kind: reads.test(name) ? 'read' : 'write' }, pool, outer);
}

/** Passes each read of a cursor through `around`. */
function aroundReads(given: unknown, around: (read: () => unknown) => unknown): unknown {
  return wrapReads(given, (read, [callback]) =>
    typeof callback === 'function' ? callBack(around(read), callback as Method) : around(read),
  );
}

/** Whether a read could miss the write that a scope of one write has not committed. A pipeline can read any collection. */
function isAffected({ scope, name, collection }: Call): boolean {
  const names = written.get(scope) ?? new Set([anyCollection]);
  return name === 'aggregate' || names.has(collection) || names.has(anyCollection);
}

/** A cursor dies with its transaction, which may commit at any time. So it gets none, and the write commits if it could miss that. */
function openOneWriteCursor(call: Call, send: (args: unknown[]) => unknown): unknown {
  const { scope, args } = call;
  // Before version 6, `stream` and `forEach` bypass the methods that are replaced here.
  if (isAffected(call)) void scope.stepAside('session');
  return aroundReads(send([...args]), (read) => {
    if (!scope.hasBegun || currentScope() !== scope) return read();
    return isAffected(call) ? scope.stepAside('session').then(read) : runInScope(call, unaffected, () => read());
  });
}

const unaffected: Statement = { kind: 'read', isUnaffected: true };

const plainOperators = /^\$(?:eq|ne|gte?|lte?|n?in|and|or|exists)$/;

/** True for a read that only compares fields with values, and has no time limit. Only a lost connection lets that fail. */
function isLookup({ name, args, pool }: Call): boolean {
  const at = optionsIndexOf(name);
  const isLimited = (options: unknown): boolean =>
    ['maxTimeMS', 'timeoutMS', 'signal', 'hint'].some((each) => Boolean(propertyOf(options, each)));
  return !isLimited(args[at]) && !isLimited(propertyOf(pool.database, 'options')) && isPlain(args[at - 1]);
}

function isPlain(filter: unknown): boolean {
  if (Array.isArray(filter)) return filter.every(isPlain);
  if (typeof filter !== 'object' || filter === null || '_bsontype' in filter || ArrayBuffer.isView(filter)) return true;
  const isAllowed = (key: string): boolean => !key.startsWith('$') || plainOperators.test(key);
  return Object.entries(filter).every(([key, value]) => isAllowed(key) && isPlain(value));
}

function runInOneWrite(call: Call, send: (args: unknown[]) => unknown): Promise<unknown> {
  const { scope, name, args, collection, concern } = call;
  const isRead = reads.test(name);
  if (isRead && scope.hasBegun && !isAffected(call)) return runInScope(call, unaffected, () => send([...args]));
  // A builder cannot be executed a second time, as a write is after a conflict.
  const kind = name.startsWith('execute') ? 'apart' : 'write';
  const mayBeHeld = mayWaitForCommit(concern ?? {}) && mayBeRepeated(name, call.pool.database);
  const write: Statement = { kind, tables: [collection], mayFailAtCommit: !mayBeHeld };
  const hasReadConcern = Boolean(propertyOf(args[optionsIndexOf(name)], 'readConcern'));
  const statement: Statement = isRead ? { kind: 'read', mayAbort: hasReadConcern || !isLookup(call) } : write;
  return runInScope(call, statement, async (session) => {
    if (!isRead) written.set(scope, new Set([collection]));
    if (session === null) return send([...args]);
    const at = optionsIndexOf(name);
    const options: unknown = { ...(args[at] as object) };
    const sendInside = (documents: readonly unknown[]): unknown =>
      send(withSession({ ...call, args: documents }, session));
    if (isRead) return retryRead(call, () => sendInside(args));
    const result = await sendInside(args);
    const documents = Array.from({ length: at }, (_, index) => args[index]);
    recordWrite(session, { documents, options, result }, (copies) =>
      sendInside([...copies, options, ...args.slice(at + 1)]),
    );
    return result;
  });
}

/** The driver repeats a read once after a network error, but not in a transaction, which the code has not asked for. */
async function retryRead({ pool }: Call, read: () => unknown): Promise<unknown> {
  try {
    return await read();
  } catch (error) {
    const mayRetry = propertyOf(propertyOf(pool.database, 'options'), 'retryReads') !== false;
    if (!mayRetry || propertyOf(error, 'name') !== 'MongoNetworkError') throw error;
    return read();
  }
}

function route(call: Call, send: (args: unknown[]) => unknown): unknown {
  const { scope, name, args } = call;
  const callback = args[args.length - 1];
  const isCursor = name === 'find' || name === 'aggregate';
  const given = propertyOf(args[optionsIndexOf(name)], 'session');
  const own = transactionOf(call);
  // Only the driver has implicit sessions: one of its methods is calling another.
  if (propertyOf(given, 'explicit') === false || (isCursor && own !== null && !scope.isQuiet)) return send([...args]);
  if (typeof callback === 'function')
    return callBack(route({ ...call, args: args.slice(0, -1) }, send), callback as Method);
  if (isCursor && own !== null)
    return aroundReads(send([...args]), (read) =>
      currentScope() === scope && own.inTransaction() ? meetTransaction(call, own).then(read) : read(),
    );
  if (isCursor) return scope.isQuiet ? openOneWriteCursor(call, send) : openCursor(call, send);
  const statement: Statement = { kind: reads.test(name) ? 'read' : 'write' };
  if (own !== null) return meetTransaction(call, own).then(() => send([...args]));
  if (scope.isQuiet) return runInOneWrite(call, send);
  return runInScope(call, statement, (session) => send(session === null ? [...args] : withSession(call, session)));
}

/** `send` gets the session if that has a transaction. */
async function runInScope(
  call: Call,
  statement: Statement,
  send: (session: Transaction | null) => unknown,
): Promise<unknown> {
  const { scope, pool } = call;
  const lease = scope.borrow(pool)?.lease;
  if (lease === undefined) return scope.meet(statement, pool, null).then(() => send(null));
  const running = lease.run({ ...statement, subject: findReadCollection(call) }, async ({ handle }) => {
    if (scope.isQuiet) scopeSessions.add(handle);
    sessions.set(scope, handle);
    return await send(handle.inTransaction() ? handle : null);
  });
  return running.finally(() => lease.release(false));
}

/** A filter or a pipeline that was left out has to be spelled out before the options. */
function withSession({ scope, pool, name, args, concern }: Call, session: Transaction): unknown[] {
  if (concern && (scope.isQuiet || isReplicated(concern))) commitWith(concern, session, pool.database);
  // Version 3 does not take a name for each method. Without one it follows the transaction's preference.
  const readPreference = olderClients.length > 0 ? undefined : 'primary';
  const all = withOptions(args, optionsIndexOf(name), { ...inTransaction, readPreference, session });
  return all.map((each) => each ?? (name === 'aggregate' ? [] : {}));
}

/** A cursor gets its session when it is made, and takes its turns when it is read. */
function openCursor(call: Call, send: (args: unknown[]) => unknown): unknown {
  const { scope, pool, args } = call;
  const stages: readonly unknown[] = Array.isArray(args[0]) ? args[0] : [];
  const writes = stages.some((stage) => (propertyOf(stage, '$out') ?? propertyOf(stage, '$merge')) !== undefined);
  const session = scope.isBegunOn(pool) && !writes ? sessions.get(scope) : undefined;
  const cursor = send(session === undefined ? [...args] : withSession(call, session)) as Record<string, Method>;
  if (session === undefined && !writes) return cursor;
  let hasStarted = false;
  let copy: Record<string, Method> | undefined;
  for (const name of cursorReads) {
    const original = cursor[name]?.bind(cursor);
    // A cursor that outlasts the transaction unread is replaced by its clone, which has no session.
    const read: Method = (...given) => {
      if (propertyOf(session, 'hasEnded') === true && !hasStarted)
        return (copy ??= cursor['clone']?.() as typeof cursor)[name]?.(...given);
      hasStarted = true;
      return original?.(...given);
    };
    const statement: Statement = writes ? { kind: 'apart', reason: 'statement' } : { kind: 'read' };
    cursor[name] = (...given) => {
      if (currentScope() !== scope) return read(...given);
      const reading = runInScope(call, statement, () => read());
      return typeof given[0] === 'function' ? callBack(reading, given[0] as Method) : reading;
    };
  }
  return cursor;
}

/** Follows a transaction that the application has started on a session of its own. */
function outerOf(session: Transaction, pool: Pool): OuterTransaction {
  const known = outers.get(session);
  if (known?.isOpen === true) return known;
  const outer = new OuterTransaction(pool, session);
  outers.set(session, outer);
  if (known !== undefined) return outer;
  const follow = (name: string, kind: Statement['kind']): void => {
    const original = (propertyOf(session, name) as Method).bind(session);
    Reflect.set(session, name, (...args: unknown[]) =>
      outers.get(session)?.run({ kind }, async () => await original(...args)),
    );
  };
  follow('commitTransaction', 'commit');
  follow('abortTransaction', 'rollBack');
  // After a failed commit, `withTransaction` starts again without an abort.
  const start = (propertyOf(session, 'startTransaction') as Method).bind(session);
  Reflect.set(session, 'startTransaction', (...args: unknown[]) => {
    start(...args);
    void outers.get(session)?.run({ kind: 'rollBack' }, () => Promise.resolve());
  });
  return outer;
}

/** Writes the inbox's record. `owner` is a client, or a connection of Mongoose. */
async function transact(owner: object, work: (transaction: Transaction) => Promise<void>): Promise<boolean> {
  const scope = currentScope();
  const pool = poolOf(hasMethod(owner, 'getClient') ? (owner as { getClient(): unknown }).getClient() : owner);
  const lease = pool === null ? undefined : scope?.borrow(pool)?.lease;
  if (scope === null || lease === undefined) return false;
  const write = ({ handle }: SessionConnection): Promise<void> => {
    sessions.set(scope, handle);
    return work(handle);
  };
  await lease.run({ kind: 'write' }, write).finally(() => lease.release(false));
  return true;
}
