// Tells `enlist` and `withInbox` how to begin a transaction with this library, and how to run a recorded query in it.
// `scope/orm-transaction/driver-types` describes each method.

import { isDeepStrictEqual } from 'util';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { lastStep, recordedQueries, replay, unsupported } from '../../scope/orm-transaction/driver-types.js';
import type { Driver, Query } from '../../scope/orm-transaction/driver-types.js';
import { log } from '../../telemetry/logger.js';
import type { Database, Transaction } from './database.js';

const reads = /^(?:find(?:Unique|First)(?:OrThrow)?|findMany|count|aggregate|groupBy)$/;

/** Prisma's defaults, 5 s for a transaction and 2 s to get a connection, would fail work that had no such limits. */
const limits = { timeout: 600_000, maxWait: 60_000 };

/** Accelerate rejects a longer transaction (P6005), unless the project's limit has been raised. */
const accelerateLimits = { timeout: 15_000, maxWait: 5_000 };

/** Prisma: a client, a subclass or extension of it, or one of its models. */
export const driver: Driver<Transaction> = {
  isRoot: (target) => hasMethod(clientOf(target), '$connect') && hasMethod(clientOf(target), '$transaction'),
  ownerOf: ({ target }) => clientOf(target),
  isSameDatabase,
  isEager: (query) => lastStep(query).name === '$transaction',
  kindOf({ steps }) {
    const name = steps.find(({ args }) => args !== undefined)?.name ?? '';
    if (name === '$transaction') return 'transaction';
    return reads.test(name) ? 'read' : 'write';
  },
  transaction: (owner, work, isReadCommitted) =>
    (owner as Database).$transaction(work, {
      ...limitsOf(owner),
      ...(isReadCommitted === true ? { isolationLevel: 'ReadCommitted' as const } : {}),
    }),
  execute,
  executeOutside,
  isMysql: (transaction) => propertyOf(transaction, '_activeProvider') === 'mysql',
  // Prisma prepares every statement, and MySQL, unlike MariaDB, cannot prepare SAVEPOINT (error 1295).
  control: (transaction, statement) =>
    transaction.$executeRawUnsafe(statement).then(undefined, (error: unknown) => {
      if (/\b1295\b/.test(String(error))) return false;
      throw error;
    }),
};

/** Returns the name by which the client has a model, or null for a client. */
function modelNameOf(target: object): string | null {
  const name = hasMethod(target, 'findMany') ? propertyOf(target, '$name') : undefined;
  return typeof name === 'string' ? name.charAt(0).toLowerCase() + name.slice(1) : null;
}

function clientOf(target: object): object {
  return modelNameOf(target) === null ? target : (propertyOf(target, '$parent') as object);
}

/** A client and its extensions share an engine. Any other client counts only if it provably sends the same queries to the same place. */
function isSameDatabase(one: object, other: object): boolean {
  if (sharesEngine(one, other)) return true;
  // Its queries would be built anew on the transaction, with the wrong extensions.
  if ([one, other].some((client) => propertyOf(propertyOf(client, '_extensions'), 'head') !== undefined)) return false;
  const [mine, theirs] = [one, other].map(settingsOf);
  return (
    mine !== null &&
    isDeepStrictEqual(mine, theirs) &&
    isSameAdapter(configOf(one, 'adapter'), configOf(other, 'adapter'))
  );
}

function sharesEngine(one: object, other: object): boolean {
  return propertyOf(one, '_engine') === propertyOf(other, '_engine');
}

function configOf(client: object, name: string): unknown {
  return propertyOf(propertyOf(client, '_engineConfig'), name);
}

/** Returns null for a version of Prisma that keeps them elsewhere. */
function settingsOf(client: object): readonly unknown[] | null {
  if (configOf(client, 'inlineSchema') === undefined) return null;
  return [
    propertyOf(client, '_globalOmit'),
    ...['inlineSchema', 'inlineDatasources', 'overrideDatasources', 'accelerateUrl'].map((name) =>
      configOf(client, name),
    ),
  ];
}

/** Some adapters, such as MariaDB's, hide their address. Two of those are two databases. */
function isSameAdapter(one: unknown, other: unknown): boolean {
  const [mine, theirs] = [one, other].map((adapter) => [
    propertyOf(adapter, 'config'),
    propertyOf(propertyOf(adapter, 'options'), 'schema'),
  ]);
  return one === other || (mine?.[0] !== undefined && isDeepStrictEqual(mine, theirs));
}

/** With Accelerate, the client's own `transactionOptions` can raise the limits. */
export function limitsOf(client: object): typeof limits {
  const engine = String(propertyOf(propertyOf(client, '_engine'), 'name'));
  if (configOf(client, 'accelerateUrl') === undefined && !/^(?:DataProxy|Accelerate)Engine$/.test(engine))
    return limits;
  const limit = (name: keyof typeof limits): number =>
    Math.max(accelerateLimits[name], Number(propertyOf(configOf(client, 'transactionOptions'), name) ?? 0));
  return { timeout: limit('timeout'), maxWait: limit('maxWait') };
}

/** `$transaction([…])` takes only Prisma's own promises, so its enlisted elements are built first. */
function executeOutside(query: Query): unknown {
  const {
    name,
    args: [work, ...rest],
  } = lastStep(query);
  if (name !== '$transaction' || !Array.isArray(work)) return replay(query.target, query.steps);
  const built = work.map((each: object): unknown => {
    const recorded = recordedQueries.get(each);
    return recorded === undefined ? each : replay(recorded.target, recorded.steps);
  });
  return replay(query.target, [...query.steps.slice(0, -1), { name, args: [built, ...rest] }]);
}

/** Repeats the recorded calls, such as `.order.create(…)`, in the transaction. A nested `$transaction` joins it. */
async function execute(query: Query, transaction: Transaction): Promise<unknown> {
  const {
    name,
    args: [work],
  } = lastStep(query);
  if (name === '$transaction')
    return Array.isArray(work)
      ? executeAll(work, transaction)
      : (work as (transaction: Transaction) => unknown)(transaction);
  const { target, steps } = query;
  const model = modelNameOf(target);
  const isOwnClient = model === null && propertyOf(target, '_extensions') === propertyOf(transaction, '_extensions');
  // An element of `$transaction([…])` can be another client's.
  if (!isSameDatabase(clientOf(target), transaction)) {
    log.error('a query goes to a second database, so it is not part of the transaction.');
    return await replay(target, steps);
  }
  if (isOwnClient || !sharesEngine(clientOf(target), transaction))
    return await replay(model === null ? transaction : propertyOf(transaction, model), steps);
  // The transaction's client may lack the extensions of this one, so the query is built where it was written.
  const built = replay(target, steps);
  return hasMethod(built, 'requestTransaction') ? adopt(built, transaction) : built;
}

async function executeAll(queries: readonly unknown[], transaction: Transaction): Promise<unknown[]> {
  const results: unknown[] = [];
  for (const each of queries) {
    const query = recordedQueries.get(each as object);
    results.push(await (query === undefined ? adopt(each, transaction) : execute(query, transaction)));
  }
  return results;
}

/** Runs a query that was built on the client in the transaction, by the method that `$transaction([…])` uses. */
async function adopt(query: unknown, transaction: Transaction): Promise<unknown> {
  if (!hasMethod(query, 'requestTransaction') || !hasMethod(transaction, '_createPrismaPromise'))
    throw unsupported(
      'This query',
      "Write it as 'enlist(prisma).model.method(…)', and do not await the elements of $transaction([…]).",
    );
  // Prisma passes a transaction's id to the callback of each promise that its client creates. This one returns that id.
  const id: unknown = await replay(transaction, [
    { name: '_createPrismaPromise', args: [(own: unknown) => Promise.resolve(own)] },
  ]);
  return replay(query, [{ name: 'requestTransaction', args: [id] }]);
}
