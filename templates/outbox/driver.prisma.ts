import type { Database, Transaction } from './database.prisma.js';
import { hasMethod, lastStep, propertyOf, recordedQueries, replay, unsupported, type Driver, type Query } from './driver-types.js';

const reads = /^(?:find(?:Unique|First)(?:OrThrow)?|findMany|count|aggregate|groupBy)$/;

/** Prisma's defaults, 5 s for a transaction and 2 s to get a connection, would fail work that had no such limits. */
const limits = { timeout: 600_000, maxWait: 60_000 };

/** Prisma: a client, a subclass or extension of it, or one of its models. All clients count as one database. */
export const driver: Driver<Transaction> = {
  isRoot: (target) => hasMethod(clientOf(target), '$connect') && hasMethod(clientOf(target), '$transaction'),
  ownerOf: ({ target }) => clientOf(target),
  isSameDatabase: () => true,
  isEager: (query) => lastStep(query).name === '$transaction',
  kindOf({ steps }) {
    const name = steps.find(({ args }) => args !== undefined)?.name ?? '';
    if (name === '$transaction') return 'transaction';
    return reads.test(name) ? 'read' : 'write';
  },
  transaction: (owner, work) => (owner as Database).$transaction(work, limits),
  execute,
  // Prisma prepares every statement, and MySQL, unlike MariaDB, cannot prepare SAVEPOINT (error 1295).
  control: (transaction, statement) => transaction.$executeRawUnsafe(statement).then(undefined, (error: unknown) => {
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

async function execute(query: Query, transaction: Transaction): Promise<unknown> {
  const { name, args: [work] } = lastStep(query);
  if (name === '$transaction') return Array.isArray(work) ? executeAll(work, transaction) : (work as (transaction: Transaction) => unknown)(transaction);
  const { target, steps } = query;
  const model = modelNameOf(target);
  const isOwnClient = model === null && propertyOf(target, '_extensions') === propertyOf(transaction, '_extensions');
  const isOtherEngine = propertyOf(clientOf(target), '_engine') !== propertyOf(transaction, '_engine');
  if (isOwnClient || isOtherEngine) return await replay(model === null ? transaction : propertyOf(transaction, model), steps);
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
    throw unsupported('This query', "Write it as 'enlist(prisma).model.method(…)', and do not await the elements of $transaction([…]).");
  const id: unknown = await replay(transaction, [{ name: '_createPrismaPromise', args: [(own: unknown) => Promise.resolve(own)] }]);
  return replay(query, [{ name: 'requestTransaction', args: [id] }]);
}
