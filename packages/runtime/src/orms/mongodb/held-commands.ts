// Saves a held write whose transaction MongoDB has aborted, after an election or because the outbox has refused its row.
// MongoDB has no savepoints, but an aborted transaction leaves no trace. So its commands run again in a new one, which
// commits only if each gives the result that the code has got already.

import { hasMethod, propertyOf } from '../../common/reflection.js';
import { ignore } from '../../scope/connection/pool.js';
import type { Connection } from '../../scope/connection/pool.js';
import type { Work } from '../../scope/connection/separate-connection.js';
import { isTransient, repeat } from '../../store/shared/database-errors.js';

interface Command {
  readonly result: string;
  send(): unknown;
}

/** For each session of a default scope: the held write, and the reads that have seen it. */
const held = new WeakMap<object, Command[]>();

/** After this many passing failures of the rows, the write commits without them. */
const maxRowFailures = 3;

export function forgetCommands(session: object): void {
  held.delete(session);
}

/** Records a command that has succeeded. `documents` are its arguments before the options, which the code may change from now on. */
export function recordCommand(
  session: object,
  documents: readonly unknown[],
  result: unknown,
  send: (documents: readonly unknown[]) => unknown,
): void {
  const copies = withUpsertedId(documents.map(copy), result);
  held.set(session, [...(held.get(session) ?? []), { result: describe(result), send: () => send(copies) }]);
}

/** Commits with the rows of `last`, or else without them. Resolves to their error. Rejects if the write is lost. */
export async function commitHeld(
  connection: Connection,
  last: Work | null,
): Promise<{ readonly error: unknown } | null> {
  const commands = held.get(connection.handle) ?? [];
  const failures: unknown[] = [];
  let isFirst = true;
  const givesUpRows = (): boolean => failures.length >= maxRowFailures || !failures.every(isTransient);
  const attempt = async (): Promise<void> => {
    if (!isFirst) await beginAgain(connection, commands, failures[0]);
    isFirst = false;
    if (last !== null && !givesUpRows())
      await last(connection.handle).catch((error: unknown) => {
        failures.push(error);
        throw error;
      });
    await connection.commit();
  };
  const isAborted = (error: unknown): boolean =>
    failures.includes(error) || (isTransient(error) && !isUnreachable(error));
  await repeat(attempt, isAborted).finally(() => forgetCommands(connection.handle));
  return givesUpRows() ? { error: failures[failures.length - 1] } : null;
}

async function beginAgain(connection: Connection, commands: readonly Command[], cause: unknown): Promise<void> {
  // The driver refuses to abort after a commit, also one that has failed.
  await (async (): Promise<unknown> => connection.rollBack())().catch(ignore);
  await connection.begin(false);
  for (const command of commands)
    if (describe(await command.send()) !== command.result)
      throw Object.assign(
        new Error('MongoDB has aborted the transaction of a write, and another writer has changed its result since.'),
        { cause },
      );
}

/** The driver has already waited for a server for as long as it would for a plain write. */
function isUnreachable(error: unknown): boolean {
  return /ServerSelection|Timeout/.test(String(propertyOf(error, 'name')));
}

/** The server would give the document of an upsert a new id. */
function withUpsertedId(documents: readonly unknown[], result: unknown): readonly unknown[] {
  const [filter, update] = documents;
  const upserted = propertyOf(result, 'upsertedId') ?? propertyOf(propertyOf(result, 'lastErrorObject'), 'upserted');
  const id =
    propertyOf(upserted, 'index') === undefined ? (upserted ?? propertyOf(result, '_id')) : propertyOf(upserted, '_id');
  const operators = documents.length === 2 && isObject(update) ? Object.entries(update) : [];
  const leavesId = operators.every(([name, fields]) => name.startsWith('$') && propertyOf(fields, '_id') === undefined);
  if (id === undefined || id === null || operators.length === 0 || !leavesId) return documents;
  return [
    filter,
    { ...(update as object), $setOnInsert: { _id: id, ...(propertyOf(update, '$setOnInsert') as object) } },
  ];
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
