// Tells `enlist` and `withInbox` how to begin a transaction with this library, and how to run a recorded query in it.
// `scope/orm-transaction/driver-types` describes each method.

import type { ClientSession, Connection } from 'mongoose';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { allArguments, lastStep, replay, unsupported, withOptions } from '../../scope/orm-transaction/driver-types.js';
import type { Driver, Query, Step } from '../../scope/orm-transaction/driver-types.js';

/** The methods that return a promise, not a query, and the position of their options argument. */
const optionsIndexes: Readonly<Record<string, number>> = {
  save: 0,
  $save: 0,
  create: 1,
  insertOne: 1,
  insertMany: 1,
  bulkWrite: 1,
  bulkSave: 1,
};
const reads =
  /^(?:find|findOne|findById|exists|count|countDocuments|distinct|populate|where|equals|in|gte?|lte?|select|sort|limit|skip|lean|orFail|session|read|exec)$/;

const primary = { readPreference: 'primary' };

/** A document keeps the session that loaded it, so a session is not always the caller's. */
const ownSessions = new WeakSet<object>();

/** Mongoose: models, documents, queries and aggregates. */
export const driver: Driver<ClientSession> = {
  isRoot: (target) => connectionOf(target) !== null,
  ownerOf(query) {
    const refused = query.steps.find(({ name }) => /^(?:startSession|transaction|collection|cursor|watch)$/.test(name));
    if (refused !== undefined)
      throw unsupported(`Mongoose's '${refused.name}'`, "Use the model's own methods: the scope is their transaction.");
    // MongoDB does not allow this command in a transaction.
    if (query.steps.some(({ name }) => name === 'estimatedDocumentCount')) return null;
    return hasOwnSession(query) ? null : connectionOf(query.target);
  },
  poolOf: (target) =>
    connectionOf(target) ?? connectionOf((propertyOf(target, 'connection') as object | undefined) ?? {}),
  isSameDatabase: (one, other) => (one as Connection).getClient() === (other as Connection).getClient(),
  isEager(query) {
    const { name } = lastStep(query);
    return (
      name === 'exec' ||
      name in optionsIndexes ||
      (name === 'populate' && query.steps.length === 1 && !isBuilder(query.target))
    );
  },
  kindOf({ target, steps }) {
    const startsAsRead = !isBuilder(target) || reads.test(String(propertyOf(target, 'op')));
    return startsAsRead && steps.every(({ name }) => reads.test(name)) ? 'read' : 'write';
  },
  transaction: (owner, work) => inTransaction(owner as Connection, work),
  execute,
  survives: (error) =>
    !/^(?:Mongo(?:Server|BulkWrite|Network|Error$)|BulkWriteError$)/.test(String(propertyOf(error, 'name'))),
};

function isBuilder(value: unknown): value is { session(session: ClientSession | null): unknown } {
  return hasMethod(value, 'exec') && hasMethod(value, 'session');
}

function isDocument(value: unknown): value is { $session(session?: ClientSession): unknown } {
  return typeof value === 'object' && hasMethod(value, '$session');
}

function connectionOf(target: object): Connection | null {
  const holders = [
    target,
    target.constructor,
    propertyOf(target, '_model'),
    isBuilder(target) ? propertyOf(target, 'model') : undefined,
  ];
  const found = [...holders.map((each) => propertyOf(each, 'db')), target].find((each) => hasMethod(each, 'getClient'));
  return (found as Connection | undefined) ?? null;
}

function hasOwnSession(query: Query): boolean {
  const { target } = query;
  const holders = [...allArguments(query), isBuilder(target) ? propertyOf(target, 'options') : undefined];
  const sessions = [
    ...holders,
    ...holders.map((each) => propertyOf(each, 'session')),
    isDocument(target) ? target.$session() : undefined,
  ];
  return sessions.some((each) => hasMethod(each, 'inTransaction') && !ownSessions.has(each as object));
}

async function execute(query: Query, session: ClientSession): Promise<unknown> {
  const { target } = query;
  const steps = query.steps.map((step) => fromPrimary(step, target));
  const { name, args } = lastStep(query);
  const bind = (value: unknown): unknown => {
    if (isBuilder(value))
      replay(value, [
        { name: 'session', args: [session] },
        { name: 'read', args: ['primary'] },
      ]);
    else if (isDocument(value)) value.$session(session);
    return value;
  };
  const run = async (last: readonly Step[]): Promise<unknown> =>
    await replay(target, [...steps.slice(0, -1), ...last], bind);
  if (name === 'create') return create(args, session, (all) => run([{ name, args: all }]));
  const index = optionsIndexes[name];
  if (index !== undefined) return run([{ name, args: withOptions(args, index, { session }) }]);
  // A builder in a variable can run again after the scope.
  return run(steps.slice(-1)).finally((): void => void (isBuilder(target) && target.session(null)));
}

/** A transaction reads only from the primary, whatever a schema or the connection prefers. `populate` makes queries of its own. */
function fromPrimary(step: Step, target: object): Step {
  const { name, args } = step;
  if (name !== 'populate' || args === undefined) return step;
  if (typeof target === 'function' && args.length === 2 && typeof args[0] === 'object')
    return { name, args: [args[0], pathsFromPrimary(args[1])] };
  return {
    name,
    args: typeof args[0] === 'string' && args.length > 1 ? withOptions(args, 4, primary) : args.map(pathsFromPrimary),
  };
}

function pathsFromPrimary(paths: unknown): unknown {
  if (Array.isArray(paths)) return paths.map(pathsFromPrimary);
  if (!paths) return paths;
  const given = (typeof paths === 'string' ? { path: paths } : paths) as {
    readonly options?: object;
    readonly populate?: unknown;
  };
  return {
    ...given,
    options: { ...given.options, ...primary },
    ...(given.populate ? { populate: pathsFromPrimary(given.populate) } : {}),
  };
}

/** `create` takes options only after an array, and in a transaction it must not save in parallel. */
async function create(
  args: readonly unknown[],
  session: ClientSession,
  call: (args: readonly unknown[]) => Promise<unknown>,
): Promise<unknown> {
  const options = { session, ordered: true };
  if (Array.isArray(args[0])) return call(withOptions(args, 1, options));
  const documents = args.filter((each) => each !== undefined);
  const created = (await call([documents, options])) as unknown[];
  return documents.length > 1 ? created : created[0];
}

/** Not `connection.transaction`, which may call `work` again. */
async function inTransaction(connection: Connection, work: (session: ClientSession) => Promise<void>): Promise<void> {
  const session = await connection.startSession();
  ownSessions.add(session);
  try {
    session.startTransaction({ readPreference: 'primary' });
    await work(session);
    await session.commitTransaction();
  } finally {
    // This aborts a transaction that is still open.
    await session.endSession();
  }
}
