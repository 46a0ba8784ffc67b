/** The names that code usually gives to a transaction's handle and to a cache. Each constant is part of a pattern. */

/** These mean a transaction, wherever they stand. */
export const TRANSACTION = 'tx|trx|txn|transaction';

/** An ORM's object, which may be bound to a transaction. */
const MANAGER = 'manager|entityManager|em|queryRunner';

const CONNECTION = 'conn|connection';

/** A caller may pass its transaction through a parameter of such a name. */
const HANDLE = `${TRANSACTION}|t|${MANAGER}|${CONNECTION}`;

const OF_CONNECTION = new RegExp(`^(?:${HANDLE}|client)$`);
const OF_DATABASE = new RegExp(`^(?:${HANDLE}|session|prisma|db)$`);
const ENDS_LIKE_HANDLE = new RegExp(
  String.raw`^(?:t|em|transacting|client|\w*(?:${TRANSACTION}|manager|runner|session|${CONNECTION}))$`,
  'i',
);
const MENTIONS_TRANSACTION = /transaction|\b_?(?:trx|txn?)\b/i;

/** True for a handle or a driver's client. A `db` is taken for the pool. */
export function isConnectionName(name: string): boolean {
  return OF_CONNECTION.test(name);
}

/** True for a handle or a database object. A `client` may be a broker's. */
export function isDatabaseName(name: string): boolean {
  return OF_DATABASE.test(name);
}

/** The widest test. It also takes a name such as `outerTx`. */
export function mayNameHandle(name: string): boolean {
  return ENDS_LIKE_HANDLE.test(name);
}

export function mentionsTransaction(source: string): boolean {
  return MENTIONS_TRANSACTION.test(source);
}

/** True if code names a cache in the process's memory, or a function that fills one. */
export function mentionsMemoryCache(source: string): boolean {
  return /cache|memo/i.test(source);
}
