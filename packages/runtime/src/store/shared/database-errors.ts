// Recognizes deadlocks, write conflicts and lost connections in any ORM's errors, and retries after a conflict.

import { propertyOf } from '../../common/reflection.js';

/** A deadlock or a failure to serialize: on PostgreSQL, MySQL and MariaDB, and as Prisma reports it. Messages can be translated. */
const conflictCodes = /^(?:40P01|40001|1213|1020|P2034|TransactionWriteConflict)$/;
const mongodbWriteConflict = 112;
const codeFields = ['code', 'errno', 'originalCode', 'kind'];
/** Where the ORMs keep the driver's error. */
const causeFields = ['cause', 'original', 'driverError', 'nativeError', 'meta', 'driverAdapterError'];
const maxDepth = 6;

/** Whether the database has refused a transaction because of another one, so that a second attempt can succeed. */
export function isConflict(error: unknown): boolean {
  return hasCode(error, conflictCodes, mongodbWriteConflict);
}

/** Whether an error, or the driver's error inside it, has one of these codes, or MongoDB's `numericCode`. */
export function hasCode(error: unknown, codes: RegExp, numericCode = NaN, depth = 0): boolean {
  if (typeof error !== 'object' || error === null || depth > maxDepth) return false;
  // Prisma's engine has some codes only in its message.
  const isUnmapped = propertyOf(error, 'name') === 'PrismaClientUnknownRequestError';
  const quoted = isUnmapped ? /Error \{ code: "?(\w+)/.exec(String(propertyOf(error, 'message')))?.[1] : undefined;
  return (
    propertyOf(error, 'code') === numericCode ||
    [quoted, ...codeFields.map((name) => propertyOf(error, name))].some((code) => codes.test(String(code))) ||
    causeFields.some((name) => hasCode(propertyOf(error, name), codes, numericCode, depth + 1))
  );
}

/** Whether MongoDB has aborted a transaction for a reason that passes, such as an election or a new index. */
export function isTransient(error: unknown): boolean {
  const labels = propertyOf(error, 'errorLabels');
  return isConflict(error) || (Array.isArray(labels) && labels.includes('TransientTransactionError'));
}

/** Whether PostgreSQL has refused a statement because an earlier error has aborted its transaction. */
export function isInAbortedTransaction(error: unknown): boolean {
  return hasCode(error, /^25P02$/);
}

/** Whether pg's `query_timeout` has given a statement up. The server still runs it. */
export function isClientTimeout(error: unknown): error is Error {
  return [error, propertyOf(error, 'cause')].some((each) =>
    /Query read timeout$/.test(String(propertyOf(each, 'message'))),
  );
}

/** Whether a SQL driver's error is the database's answer, and not a timeout or a lost connection. */
export function isFromServer(error: unknown): boolean {
  return Boolean(propertyOf(error, 'severity') ?? propertyOf(error, 'sqlState'));
}

/** Whether a SQL driver's error says that its connection is gone, or no longer answers. */
export function isConnectionLost(error: unknown): boolean {
  return !isFromServer(error) || hasCode(error, /^57P0\d$/);
}

/**
 * Whether an inbox record has collided with a concurrent delivery. That happens on MongoDB, on MySQL with three
 * deliveries, and on PostgreSQL above READ COMMITTED.
 */
export function isCopyAtOnce(error: unknown): boolean {
  return isConflict(error) || propertyOf(error, 'code') === 11000;
}

/** As long as MongoDB's drivers repeat a transaction. */
const patienceMs = 120_000;

/** Repeats an attempt while it fails with an error that `canRepeat` accepts. Random pauses let rivals take turns. */
export async function repeat<T>(attempt: () => Promise<T>, canRepeat: (error: unknown) => boolean): Promise<T> {
  const deadline = Date.now() + patienceMs;
  for (let pauseMs = 5; ; pauseMs = Math.min(2 * pauseMs, 250)) {
    try {
      return await attempt();
    } catch (error) {
      if (!canRepeat(error) || Date.now() > deadline) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, 2 * pauseMs * Math.random()));
  }
}
