import { fileURLToPath } from 'node:url';
import type knex from 'knex';
import type { TablesConfig } from '../../core/config.js';
import { ToolError, UsageError } from '../../core/errors.js';
import { mysqlAddress, withUsualScheme } from './driver-address.js';
import { withSqlite } from './sqlite-file.js';
import { withOwnColumns, type Dialect } from '../../sql/tables.js';

/** A database, as far as the check and the operations need one. */
export interface DatabaseConnection {
  /** Address without the password, for messages. */
  readonly address: string;
  readonly dialect: Dialect;
  /** True for MySQL 5.7, which has no SKIP LOCKED, CHECK constraints, or hidden and functional indexes. */
  readonly isOldMysql?: boolean;
  /** Runs one statement; `?` stands for a binding. */
  query<Row>(sql: string, bindings?: readonly Binding[]): Promise<readonly Row[]>;
  /** Runs one statement and answers how many rows it touched. */
  execute(sql: string, bindings?: readonly Binding[]): Promise<number>;
}

export type Binding = string | number | boolean | null | Date | Uint8Array | readonly string[];

interface QueryResult {
  readonly rows: readonly unknown[];
  readonly rowCount: number | null;
}

const connectTimeout = 10_000;
/** How long a question is waited for, in milliseconds: somebody may hold a lock on the table. Kept on this side, as a pooler takes no setting of a session. */
const questionTimeout = 15_000;

const silence = (): void => undefined;
/** knex prints what it throws, too; everything that is thrown here is told once, by the command line. */
const silent: knex.Knex.Logger = { warn: silence, error: silence, debug: silence, deprecate: silence };

export interface ConnectionOptions {
  /** Whether rows are to be changed: a file of SQLite is opened for reading only unless it says so. */
  readonly isWriting?: boolean;
}

/** Opens a connection for the time of `use`. Failures of the connection or of a statement become a ToolError that shows no password. */
export async function withConnection<T>(
  given: string,
  use: (connection: DatabaseConnection) => Promise<T>,
  options: ConnectionOptions = {},
): Promise<T> {
  const url = withUsualScheme(given);
  const target = parseUrl(url);
  if (target.family === 'sqlite') return withSqlite(target.file, use, options);
  const { address, family } = target;
  // Loaded here, since most commands need no database.
  const { default: connect } = await import('knex');
  const database = connect({
    ...(family === 'postgresql'
      ? {
          client: 'pg',
          connection: { connectionString: url, connectionTimeoutMillis: connectTimeout, application_name: 'outboxify' },
        }
      : {
          client: 'mysql2',
          connection: { uri: mysqlAddress(url), connectTimeout } as knex.Knex.MySql2ConnectionConfig,
        }),
    pool: { min: 0, max: 1 },
    acquireConnectionTimeout: connectTimeout + 1000,
    log: silent,
  });
  const raw = async (sql: string, bindings: readonly Binding[], timeout: number | null): Promise<QueryResult> => {
    try {
      // knex types raw() as any; it answers the driver's result.
      const statement = database.raw(sql, bindings as knex.Knex.RawBinding[]);
      return toResult(await (timeout === null ? statement : statement.timeout(timeout)), family);
    } catch (error) {
      throw toToolError(error, url, address);
    }
  };
  const query = async <Row>(sql: string, bindings: readonly Binding[] = []): Promise<readonly Row[]> =>
    (await raw(sql, bindings, questionTimeout)).rows as readonly Row[];
  try {
    const server = family === 'mysql' ? await readMysqlVersion(query) : { dialect: family };
    return await use({
      address,
      ...server,
      query,
      execute: async (sql, bindings = []) => (await raw(sql, bindings, null)).rowCount ?? 0,
    });
  } finally {
    await database.destroy();
  }
}

/** Milliseconds that a question may wait for a lock, and that it may take, as the server sees to it. */
const [lockTimeout, statementTimeout] = [3000, 12_000];

/** Settings of PostgreSQL are for the transaction: a pooler may give the next one to another session. */
const beginnings: Readonly<Record<Dialect, readonly string[]>> = {
  postgresql: [
    'BEGIN READ ONLY',
    `SET LOCAL lock_timeout = ${lockTimeout}`,
    `SET LOCAL statement_timeout = ${statementTimeout}`,
  ],
  mysql: [
    `SET SESSION lock_wait_timeout = ${lockTimeout / 1000}, SESSION max_execution_time = ${statementTimeout}`,
    'START TRANSACTION READ ONLY',
  ],
  mariadb: [
    `SET SESSION lock_wait_timeout = ${lockTimeout / 1000}, SESSION max_statement_time = ${statementTimeout / 1000}`,
    'START TRANSACTION READ ONLY',
  ],
  sqlite: [],
};

/** Asks all its questions in one transaction that can't write, and waits for nobody. */
export async function readOnly<T>(connection: DatabaseConnection, ask: () => Promise<T>): Promise<T> {
  const statements = beginnings[connection.dialect];
  if (statements.length === 0) return ask();
  for (const statement of statements) await connection.execute(statement);
  try {
    return await ask();
  } finally {
    await connection.execute('ROLLBACK');
  }
}

/** The same connection for SQL that calls the columns of the outbox as usual, whatever the project calls them. */
export function forUsualColumns(
  connection: DatabaseConnection,
  tables: Pick<TablesConfig, 'columns'>,
): DatabaseConnection {
  return {
    ...connection,
    query: (sql, bindings) => connection.query(withOwnColumns(sql, tables), bindings),
    execute: (sql, bindings) => connection.execute(withOwnColumns(sql, tables), bindings),
  };
}

/** pg answers an object, mysql2 a pair: rows or a count, and the fields. */
function toResult(answer: unknown, family: 'postgresql' | 'mysql'): QueryResult {
  if (family === 'postgresql') return answer as QueryResult;
  const [result] = answer as readonly [readonly unknown[] | { readonly affectedRows: number }];
  return Array.isArray(result)
    ? { rows: result as readonly unknown[], rowCount: null }
    : { rows: [], rowCount: (result as { readonly affectedRows: number }).affectedRows };
}

async function readMysqlVersion(
  query: DatabaseConnection['query'],
): Promise<Pick<DatabaseConnection, 'dialect' | 'isOldMysql'>> {
  const [row] = await query<{ readonly version: string }>('SELECT VERSION() AS version');
  const version = row?.version ?? '';
  return /mariadb/i.test(version) ? { dialect: 'mariadb' } : { dialect: 'mysql', isOldMysql: version.startsWith('5.') };
}

type Target =
  | { readonly family: 'postgresql' | 'mysql'; readonly address: string }
  | { readonly family: 'sqlite'; readonly file: string };

const families: Readonly<Record<string, Target['family']>> = {
  'postgres:': 'postgresql',
  'postgresql:': 'postgresql',
  'mysql:': 'mysql',
  'mariadb:': 'mysql',
  'sqlite:': 'sqlite',
  'file:': 'sqlite',
};
const ports = { postgresql: '5432', mysql: '3306' } as const;

const urlHint =
  "Give it as 'postgres://user:password@host:5432/database'; 'mysql://…' and 'sqlite:<file>' will do, too; a password with special characters is percent-encoded.";

/** The address for messages; refuses what is no address of a database. */
function parseUrl(text: string): Target {
  // A path on this machine is no URL of the usual form: `sqlite:./app.db`.
  if (/^(?:sqlite|file):/.test(text))
    return {
      family: 'sqlite',
      file: text.startsWith('file://') ? fileURLToPath(text) : text.replace(/^(?:sqlite|file):(?:\/\/(?=\/))?/, ''),
    };
  // The address of a replica set has several hosts, and is no URL either.
  if (/^mongodb(?:\+srv)?:/.test(text))
    throw new UsageError('This command does not serve MongoDB: it reads and changes tables by SQL.', {
      code: 'unsupported-database',
      hint: "'status', 'ops' and 'check --db' serve MongoDB.",
    });
  let url: URL;
  try {
    url = new URL(text);
  } catch {
    throw new UsageError('The database URL is not a URL.', { code: 'bad-database-url', hint: urlHint });
  }
  const family = families[url.protocol];
  if (family === undefined || family === 'sqlite') {
    throw new UsageError(
      `The database URL begins with '${url.protocol}//'; only PostgreSQL, MySQL, MariaDB and SQLite are supported.`,
      { code: 'unsupported-database', hint: urlHint },
    );
  }
  return { family, address: `${url.hostname || 'localhost'}:${url.port || ports[family]}${url.pathname}` };
}

const untrusted = {
  code: 'database-tls',
  message: 'shows a certificate that this machine does not trust',
  hint: "Name the one that signed it: 'sslrootcert=<file>' for PostgreSQL, 'ssl={\"ca\":\"…\"}' for MySQL. 'sslmode=no-verify' and 'ssl-mode=REQUIRED' encrypt, and trust anybody.",
};

/** What to say for the failures that people meet, by SQLSTATE or Node's error code. */
const explanations: Readonly<
  Record<string, { readonly code: string; readonly message: string; readonly hint: string }>
> = {
  ECONNREFUSED: {
    code: 'database-unreachable',
    message: 'refused the connection',
    hint: 'Start the database, or correct host and port of the URL.',
  },
  ECONNRESET: {
    code: 'database-unreachable',
    message: 'closed the connection',
    hint: 'See whether the server is of the kind that the URL says, and is not shutting down.',
  },
  ENOTFOUND: {
    code: 'database-unreachable',
    message: 'is a host that is not known',
    hint: 'Correct the host of the URL.',
  },
  EAI_AGAIN: {
    code: 'database-unreachable',
    message: 'is a host whose name could not be looked up',
    hint: 'Correct the host of the URL, or see whether the network is up.',
  },
  ETIMEDOUT: {
    code: 'database-unreachable',
    message: 'did not answer in time',
    hint: 'See whether a firewall blocks the connection, or correct host and port of the URL.',
  },
  KnexTimeoutError: {
    code: 'database-locked',
    message: 'did not answer a question in time',
    hint: 'Somebody may hold a lock on the table: see pg_locks, or try again when the migration or transaction is over.',
  },
  '55P03': {
    code: 'database-locked',
    message: 'has the table locked',
    hint: 'Try again when the migration or transaction of somebody else is over.',
  },
  '57014': {
    code: 'database-locked',
    message: 'ended a statement that took too long',
    hint: 'Try again when the server is less busy.',
  },
  ER_LOCK_WAIT_TIMEOUT: {
    code: 'database-locked',
    message: 'has the table locked',
    hint: 'Try again when the migration or transaction is over.',
  },
  '28P01': {
    code: 'database-login-failed',
    message: 'refused the user or the password',
    hint: 'Correct user and password of the URL.',
  },
  '28000': {
    code: 'database-login-failed',
    message: 'refused the user',
    hint: 'Correct the user of the URL, or allow it in pg_hba.conf.',
  },
  '3D000': {
    code: 'database-missing',
    message: 'has no database of that name',
    hint: 'Correct the database of the URL.',
  },
  '42501': {
    code: 'database-permission',
    message: 'does not allow this to the user',
    hint: 'Use a user with the rights on schema and tables.',
  },
  '42P01': {
    code: 'table-missing',
    message: 'has no such table',
    hint: "Run the migrations, or correct 'tables' in outboxify.json.",
  },
  ER_ACCESS_DENIED_ERROR: {
    code: 'database-login-failed',
    message: 'refused the user or the password',
    hint: 'Correct user and password of the URL.',
  },
  ER_DBACCESS_DENIED_ERROR: {
    code: 'database-permission',
    message: 'does not allow this to the user',
    hint: 'Use a user with rights on the database.',
  },
  ER_SPECIFIC_ACCESS_DENIED_ERROR: {
    code: 'database-permission',
    message: 'does not allow this to the user',
    hint: 'GRANT to it the privilege that is named, or use another user.',
  },
  ER_BAD_DB_ERROR: {
    code: 'database-missing',
    message: 'has no database of that name',
    hint: 'Correct the database of the URL.',
  },
  ER_NO_SUCH_TABLE: {
    code: 'table-missing',
    message: 'has no such table',
    hint: "Run the migrations, or correct 'tables' in outboxify.json.",
  },
  HANDSHAKE_SSL_ERROR: {
    code: 'database-tls',
    message: 'and this machine could not agree on TLS',
    hint: 'See the options of TLS in the URL.',
  },
  DEPTH_ZERO_SELF_SIGNED_CERT: untrusted,
  SELF_SIGNED_CERT_IN_CHAIN: untrusted,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: untrusted,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: untrusted,
  CERT_HAS_EXPIRED: untrusted,
  ERR_TLS_CERT_ALTNAME_INVALID: untrusted,
  PUBLIC_KEY_RETRIEVAL_NOT_ALLOWED: {
    code: 'database-tls',
    message: 'needs an encrypted login',
    hint: "Add 'ssl-mode=REQUIRED' to the URL, or 'allowPublicKeyRetrieval=true' on a network that you trust.",
  },
  HANDSHAKE_NO_SSL_SUPPORT: {
    code: 'database-tls',
    message: 'does not offer TLS',
    hint: 'Take the option out of the URL, or turn TLS on at the server.',
  },
  '25006': {
    code: 'database-read-only',
    message: 'is read-only',
    hint: 'Use the primary server and a user that may write.',
  },
};

function toToolError(error: unknown, url: string, address: string): ToolError {
  const text = redact(error instanceof Error ? error.message : String(error), url);
  const code =
    error instanceof Error && error.name === 'KnexTimeoutError'
      ? error.name
      : error instanceof Error && 'code' in error
        ? String(error.code)
        : /timeout/i.test(text)
          ? 'ETIMEDOUT'
          : /does not support SSL/.test(text)
            ? 'HANDSHAKE_NO_SSL_SUPPORT'
            : '';
  const known = explanations[code];
  if (known !== undefined)
    return new ToolError(`The database '${address}' ${known.message}${text === '' ? '' : ` (${text})`}.`, {
      code: known.code,
      hint: known.hint,
    });
  return new ToolError(`The database '${address}' answered with an error: ${text}${code === '' ? '' : ` (${code})`}.`, {
    code: 'database-error',
    hint: 'See the log of the database server.',
  });
}

/** Takes the password and the URL out of a text; also out of one that the driver made. */
export function redact(text: string, url: string): string {
  const secrets = [url];
  try {
    const { password, search } = new URL(url);
    secrets.push(password, decode(password));
    for (const [name, value] of new URLSearchParams(search))
      if (/pass|secret|token|key$/i.test(name)) secrets.push(value, encodeURIComponent(value));
  } catch {
    // Not a URL: it is taken out as a whole.
  }
  return secrets.filter((secret) => secret !== '').reduce((result, secret) => result.replaceAll(secret, '***'), text);
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
