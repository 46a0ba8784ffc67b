import { AsyncResource } from 'async_hooks';
import type { Transaction } from '../database.mongodb.js';
import { hasMethod, propertyOf, withOptions } from '../driver-types.js';
import { processWide } from '../process-wide.js';
import { currentTrace, inTrace, noteStatement } from '../scope-trace.js';
import { maskIds } from '../scope-trace-text.js';
import { activate } from './activate.js';
import { currentScope } from './joined-scope.js';
import { OuterTransaction } from './outer-transaction.js';
import { ignore, joined, requireMember } from './pool.js';
import type { Connection, Pool, PoolScope, Statement } from './pool.js';

type Method = (...args: unknown[]) => unknown;

interface Client {
  startSession(): Transaction;
}

interface SessionConnection extends Connection {
  readonly handle: Transaction;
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
const cursorReads = ['toArray', 'next', 'tryNext', 'hasNext'];
const reads = /^(?:find|findOne|count|countDocuments|distinct|aggregate)$/;

/** A transaction has its own concerns. */
const inTransaction: object = { readConcern: undefined, writeConcern: undefined };

const { tests, pools, sessions, outers } = processWide('mongodb', {
  tests: [] as ((client: unknown) => boolean)[],
  pools: new WeakMap<object, Pool<SessionConnection>>(),
  sessions: new WeakMap<PoolScope, Transaction>(),
  outers: new WeakMap<object, OuterTransaction>(),
});

const olderClients = processWide('mongodb-3', [] as (() => unknown)[]);

/** In version 3, a collection has only its client's topology, by which the client is then found. */
export function joinTopology(getClient: () => unknown): void {
  olderClients.push(getClient);
}

/** Joins the clients that pass a test. The prototypes are those of their driver's classes. */
export function joinClients(
  prototypes: Readonly<Record<'collection' | 'client', object>>,
  isJoined: (client: unknown) => boolean,
): void {
  const { collection, client } = prototypes;
  tests.push(isJoined);
  activate(transact);
  if (joined.has(collection)) return;
  joined.add(collection);
  for (const name of Object.keys(optionsIndexes)) joinMethod(collection, name, clientOf);
  const isVersion3 = hasMethod(collection, 'findAndModify');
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
    const pool = scope === null ? null : poolOf(findClient(this));
    if (scope === null || pool === null) return original.apply(this, args);
    return route({ scope, pool, name, args }, (given) => {
      // MongoDB does not allow `count` in a transaction.
      const isCount = name === 'count' && propertyOf(given[1], 'session') !== undefined;
      return (isCount ? (propertyOf(this, 'countDocuments') as Method) : original).apply(this, given);
    });
  }
}

/** The driver calls back in the async context of its socket, which may be the scope of another request. */
function withBoundCallback(args: unknown[], getsCursor = false): unknown[] {
  const callback = args[args.length - 1];
  if (typeof callback !== 'function') return args;
  const caller = new AsyncResource('OutboxCallback');
  const bound: Method = (...results) => {
    if (getsCursor && hasMethod(results[1], 'toArray')) bindReads(results[1] as Record<string, Method>);
    return caller.runInAsyncScope(callback as Method, undefined, ...results);
  };
  return [...args.slice(0, -1), bound];
}

function bindReads(cursor: Record<string, Method>): void {
  for (const name of cursorReads) {
    const original = cursor[name]?.bind(cursor);
    if (original !== undefined) cursor[name] = (...args) => original(...withBoundCallback(args));
  }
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
  const topology = propertyOf(propertyOf(collection, 's'), 'topology');
  return (
    propertyOf(collection, 'client') ??
    propertyOf(database, 'client') ??
    propertyOf(propertyOf(database, 's'), 'client') ??
    olderClients.map((getClient) => getClient()).find((client) => propertyOf(client, 'topology') === topology)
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
  return pool;
}

function connect(client: Client): SessionConnection {
  const session = client.startSession();
  const options: object = { readPreference: 'primary' }; // the typings of version 4 do not list the string
  return {
    handle: session,
    begin: () => Promise.resolve(session.startTransaction(options)),
    commit: () => session.commitTransaction(),
    rollBack: () => session.abortTransaction(),
    release: (): void => void Promise.resolve(session.endSession()).catch(ignore),
  };
}

interface Call {
  readonly scope: PoolScope;
  readonly pool: Pool<SessionConnection>;
  readonly name: string;
  readonly args: readonly unknown[];
}

function route(call: Call, send: (args: unknown[]) => unknown): unknown {
  const { scope, pool, name, args } = call;
  const callback = args[args.length - 1];
  const isCursor = name === 'find' || name === 'aggregate';
  const given = propertyOf(args[optionsIndexOf(name)], 'session') as Transaction | undefined;
  const own = hasMethod(given, 'inTransaction') && given?.inTransaction() === true ? given : null;
  // Only the driver has implicit sessions: one of its methods is calling another.
  if (propertyOf(given, 'explicit') === false || (isCursor && own !== null)) return send([...args]);
  if (typeof callback === 'function')
    return callBack(route({ ...call, args: args.slice(0, -1) }, send), callback as Method);
  if (isCursor) return openCursor(call, send);
  const statement: Statement = { kind: reads.test(name) ? 'read' : 'write' };
  if (own !== null) return scope.meet(statement, pool, outerOf(own, pool)).then(() => send([...args]));
  return runInScope(call, statement, (session) => send(session === null ? [...args] : withSession(call, session)));
}

/** `send` gets the session if that has a transaction. */
async function runInScope(
  { scope, pool }: Pick<Call, 'scope' | 'pool'>,
  statement: Statement,
  send: (session: Transaction | null) => unknown,
): Promise<unknown> {
  const lease = scope.borrow(pool)?.lease;
  if (lease === undefined) return scope.meet(statement, pool, null).then(() => send(null));
  const running = lease.run(statement, async ({ handle }) => {
    sessions.set(scope, handle);
    return await send(handle.inTransaction() ? handle : null);
  });
  return running.finally(() => lease.release(false));
}

/** A filter or a pipeline that was left out has to be spelled out before the options. */
function withSession({ name, args }: Call, session: Transaction): unknown[] {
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
