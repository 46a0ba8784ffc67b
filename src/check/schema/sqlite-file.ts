import { ToolError } from '../../core/errors.js';
import { readHead } from '../../workspace/head.js';
import type { ConnectionOptions, DatabaseConnection } from './connection.js';

/** What the drivers of SQLite have in common. */
interface SqliteDatabase {
  prepare(sql: string): {
    all(...bindings: unknown[]): unknown[];
    run(...bindings: unknown[]): { changes: number | bigint };
  };
  close(): void;
}

interface Driver {
  readonly name: string;
  readonly open: (module: Record<string, unknown>, file: string, readOnly: boolean) => SqliteDatabase;
  /** Bindings as the driver takes them. */
  readonly bind: (values: readonly unknown[]) => readonly unknown[];
}

type Opener = new (file: string, options: object) => SqliteDatabase;

/** Those that a project may have installed. They take an array: a single buffer would be an object with names. */
const others: Omit<Driver, 'name'> = {
  open: (module, file, readOnly) =>
    new (module['default'] as Opener)(file, { readonly: readOnly, fileMustExist: true }),
  bind: (values) => [values],
};

/** Node's own driver first. */
const drivers: readonly Driver[] = [
  {
    name: 'node:sqlite',
    open: (module, file, readOnly) => new (module['DatabaseSync'] as Opener)(file, { readOnly }),
    bind: (values) => values,
  },
  { name: 'better-sqlite3', ...others },
  { name: 'libsql', ...others },
];

/** Another process writes for a moment: it is waited for so many milliseconds. */
const busyTimeout = 10_000;

/** Opens a file of SQLite. Throws a ToolError when it is none, or when no driver is there. */
export async function withSqlite<T>(
  file: string,
  use: (connection: DatabaseConnection) => Promise<T>,
  { isWriting = false }: ConnectionOptions = {},
): Promise<T> {
  const fail = (error: unknown): ToolError => toToolError(error, file, isWriting);
  const { database, bind } = await open(file, { fail, readOnly: !isWriting });
  const guard = <Result>(run: () => Result): Result => {
    try {
      return run();
    } catch (error) {
      throw fail(error);
    }
  };
  try {
    guard(() => database.prepare(`PRAGMA busy_timeout = ${busyTimeout}`).all());
    return await use({
      address: file,
      dialect: 'sqlite',
      query: async <Row>(sql: string, bindings: readonly unknown[] = []) =>
        guard(
          () =>
            database
              .prepare(sql)
              .all(...bind(bindings))
              .map(withBuffers) as readonly Row[],
        ),
      execute: async (sql, bindings = []) => guard(() => Number(database.prepare(sql).run(...bind(bindings)).changes)),
    });
  } finally {
    database.close();
  }
}

/** libsql answers a blob as an ArrayBuffer, which it does not take back. */
function withBuffers(row: unknown): unknown {
  return Object.fromEntries(
    Object.entries(row as object).map(([name, value]: [string, unknown]) => [
      name,
      value instanceof ArrayBuffer ? Buffer.from(value) : value,
    ]),
  );
}

function toToolError(error: unknown, file: string, isWriting: boolean): ToolError {
  const text = error instanceof Error ? error.message : String(error);
  if (/database (?:table )?is locked/i.test(text)) {
    return new ToolError(`The SQLite file '${file}' is locked by another process (${text}).`, {
      code: 'database-locked',
      hint: 'Try again when its transaction is over.',
    });
  }
  if (/readonly database/i.test(text)) {
    return new ToolError(`The SQLite file '${file}' can't be written (${text}).`, {
      code: 'database-read-only',
      hint: 'Run the command as a user that may write the file and its folder.',
    });
  }
  return new ToolError(`The SQLite file '${file}' can't be ${isWriting ? 'used' : 'read'}: ${text}.`, {
    code: 'database-unreachable',
    hint: "Correct the path after 'sqlite:'; it starts from where the command runs.",
  });
}

async function open(
  file: string,
  { fail, readOnly }: { readonly fail: (error: unknown) => ToolError; readonly readOnly: boolean },
): Promise<{ readonly database: SqliteDatabase; readonly bind: Driver['bind'] }> {
  // A driver may make the file that is not there.
  const head = readHead(file, 16);
  if (head === null) throw fail('there is no such file');
  if (head.length > 0 && head.toString('latin1') !== 'SQLite format 3\0') throw fail('it is not a database of SQLite');
  for (const { name, open: openWith, bind } of drivers) {
    const module = await load(name);
    if (module === null) continue;
    try {
      return { database: openWith(module, file, readOnly), bind };
    } catch (error) {
      throw fail(error);
    }
  }
  throw new ToolError('No driver for SQLite is here.', {
    code: 'driver-missing',
    hint: 'Use Node 26, which has one, or install better-sqlite3 beside outboxify.',
  });
}

async function load(name: string): Promise<Record<string, unknown> | null> {
  try {
    return (await import(name)) as Record<string, unknown>;
  } catch {
    return null;
  }
}
