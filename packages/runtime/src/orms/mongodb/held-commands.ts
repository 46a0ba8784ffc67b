// Saves a held write whose transaction MongoDB has aborted, after an election or because the outbox has refused its row.
// MongoDB has no savepoints, but an aborted transaction leaves no trace. So the write runs again in a new one, which
// commits only if it gives the result that the code has got already.

import { now } from '../../common/real-timers.js';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { ignore } from '../../core/connection/pool.js';
import type { Connection } from '../../core/connection/pool.js';
import type { Work } from '../../core/connection/separate-connection.js';
import { isTransient, repeat } from '../../store/shared/database-errors.js';

interface HeldWrite {
  readonly result: string;
  send(): unknown;
}

/** By the session of a scope of one write. */
const held = new WeakMap<object, HeldWrite>();

/** By client: when the outbox last refused a row. */
const refusedAt = new WeakMap<object, number>();
const refusalMs = 60_000;

/** After this many passing failures of the rows, the write commits without them. */
const maxRowFailures = 3;

/** False for a write that returns a document while the outbox refuses rows. Its repetition may well return another one. */
export function mayBeRepeated(method: string, client: object): boolean {
  return !/find(?:One)?And/.test(method) || now() - (refusedAt.get(client) ?? -Infinity) > refusalMs;
}

/** `documents` are the write's arguments before its `options`. The code may change them from now on. */
export function recordWrite(
  session: object,
  {
    documents,
    options,
    result,
  }: { readonly documents: readonly unknown[]; readonly options: unknown; readonly result: unknown },
  send: (documents: readonly unknown[]) => unknown,
): void {
  const copies = withServerValues(documents.map(copy), options, result);
  held.set(session, { result: describe(result), send: () => send(copies) });
}

/** Commits with the rows of `last`, or else without them. Resolves to their error. Rejects if the write is lost. */
export async function commitHeld(
  connection: Connection,
  client: object,
  last: Work | null,
): Promise<{ readonly error: unknown } | null> {
  const write = held.get(connection.handle);
  held.delete(connection.handle);
  const rowFailures: unknown[] = [];
  let abort: { readonly error: unknown } | null = null;
  const givesUpRows = (): boolean => rowFailures.length >= maxRowFailures || !rowFailures.every(isTransient);
  const attempt = async (): Promise<void> => {
    if (abort !== null) await beginAgain(connection, write, abort.error);
    if (last !== null && !givesUpRows())
      await last(connection.handle).catch((error: unknown) => {
        rowFailures.push(error);
        if (givesUpRows()) refusedAt.set(client, now());
        throw error;
      });
    await connection.commit();
  };
  await repeat(attempt, (error) => {
    abort ??= { error };
    return rowFailures.includes(error) || (isTransient(error) && !isUnreachable(error));
  });
  return givesUpRows() ? { error: rowFailures[rowFailures.length - 1] } : null;
}

async function beginAgain(connection: Connection, write: HeldWrite | undefined, cause: unknown): Promise<void> {
  // The driver refuses to abort after a commit, also one that has failed.
  await (async (): Promise<unknown> => connection.rollBack())().catch(ignore);
  await connection.begin(false);
  if (write === undefined || describe(await write.send()) === write.result) return;
  throw new Error(
    `A write is not saved: MongoDB has aborted its transaction, and a second attempt gave another result. The cause was: ${String(cause)}`,
  );
}

/** The driver has already waited for a server for as long as it would for a plain write. */
function isUnreachable(error: unknown): boolean {
  return /ServerSelection|Timeout/.test(String(propertyOf(error, 'name')));
}

/** Puts what the server has chosen into an update, so that it does not choose again: the id of an upsert, and the time. */
function withServerValues(documents: readonly unknown[], options: unknown, result: unknown): readonly unknown[] {
  const [filter, given] = documents;
  const operators = documents.length === 2 && isObject(given) ? Object.entries(given) : [];
  if (operators.length === 0 || !operators.every(([name]) => name.startsWith('$'))) return documents;
  const update: Record<string, object | undefined> = Object.fromEntries(operators);
  const document = propertyOf(result, 'lastErrorObject') === undefined ? result : propertyOf(result, 'value');
  const upserted = propertyOf(result, 'upsertedId') ?? propertyOf(propertyOf(result, 'lastErrorObject'), 'upserted');
  const id =
    (propertyOf(upserted, 'index') === undefined ? upserted : propertyOf(upserted, '_id')) ??
    propertyOf(document, '_id');
  const isIdFree = operators.every(([, fields]) => propertyOf(fields, '_id') === undefined);
  if (propertyOf(options, 'upsert') === true && isIdFree && id !== undefined && id !== null)
    update['$setOnInsert'] = { ...update['$setOnInsert'], _id: copy(id) };
  const times = Object.keys(update['$currentDate'] ?? {}).map(
    (path) => [path, copy(path.split('.').reduce<unknown>(propertyOf, document))] as const,
  );
  if (returnsUpdated(options) && times.length > 0 && times.every(([, time]) => time !== undefined)) {
    update['$set'] = { ...update['$set'], ...Object.fromEntries(times) };
    delete update['$currentDate'];
  }
  return [filter, update];
}

function returnsUpdated(options: unknown): boolean {
  const { returnDocument, returnOriginal, new: isNew } = options as Readonly<Record<string, unknown>>;
  return returnDocument === 'after' || returnOriginal === false || isNew === true;
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

/** Copies what BSON would read of a value. */
function copy(given: unknown): unknown {
  const value = hasMethod(given, 'toBSON') ? (given as { toBSON(): unknown }).toBSON() : given;
  if (!isObject(value) || '_bsontype' in value) return value;
  if (Array.isArray(value)) return Array.from(value, copy);
  const type = Object.prototype.toString.call(value);
  if (type === '[object Date]') return new Date(Number(value));
  if (type === '[object Uint8Array]') return Buffer.from(value as Uint8Array);
  if (type === '[object Map]')
    return new Map(Array.from(value as Map<unknown, unknown>, ([key, each]) => [key, copy(each)]));
  if (type === '[object RegExp]') return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, copy(each)]));
}

/** The fields in which some versions of the driver pass on when and where a command has run. */
const circumstances = /^(?:\$clusterTime|operationTime|opTime|electionId)$/;

function describe(result: unknown): string {
  const keep = (key: string, value: unknown): unknown => {
    if (circumstances.test(key) || (key === 'connection' && propertyOf(value, 'port') !== undefined)) return undefined;
    return typeof value === 'bigint' ? String(value) : value;
  };
  return JSON.stringify(result ?? null, keep);
}
