import { createRequire } from 'node:module';
import path from 'node:path';
import { ToolError, UsageError } from '../../../core/errors.js';
import { redact } from '../connection.js';

/** The part of the driver that is used here; it is the same in versions 3 to 7. */
export interface Collection {
  aggregate<Answer>(pipeline: readonly object[], options: object): { toArray(): Promise<Answer[]> };
  updateMany(filter: object, update: readonly object[]): Promise<{ readonly modifiedCount: number }>;
  deleteMany(filter: object): Promise<{ readonly deletedCount: number }>;
  indexes(): Promise<readonly Index[]>;
}

export interface Index {
  readonly name: string;
  readonly key: Readonly<Record<string, unknown>>;
  readonly unique?: boolean;
  readonly hidden?: boolean;
  readonly partialFilterExpression?: object;
  readonly expireAfterSeconds?: number;
  readonly collation?: { readonly locale: string; readonly strength?: number };
}

interface Database {
  readonly databaseName: string;
  collection(name: string): Collection;
  command(command: object): Promise<Hello>;
  listCollections(filter: object, options: object): { toArray(): Promise<readonly unknown[]> };
}

export interface Hello {
  readonly localTime: Date;
  /** Set by a member of a replica set. */
  readonly setName?: string;
  /** `isdbgrid` for a sharded cluster. */
  readonly msg?: string;
}

interface Driver {
  /** Only version 3 has it. */
  readonly ReplSet?: unknown;
  readonly MongoClient: new (
    url: string,
    options: object,
  ) => { connect(): Promise<unknown>; db(name?: string): Database; close(): Promise<void> };
}

export interface MongodbConnection {
  /** Without the password, for messages. */
  readonly address: string;
  hello(): Promise<Hello>;
  /** Null if the collection does not exist. */
  find(name: string): Promise<Collection | null>;
}

export interface MongodbTarget {
  readonly url: string;
  /** Absolute folders from which the project's driver may be found. */
  readonly folders: readonly string[];
  /** The database that the generated code names; missing: that of the address. */
  readonly database?: string | undefined;
}

export function isMongodb(url: string): boolean {
  return /^mongodb(?:\+srv)?:/.test(url);
}

/** Opens a connection for the time of `use`. The driver's errors become a ToolError that shows no password. */
export async function withMongodb<T>(
  { url, folders, database: name }: MongodbTarget,
  use: (connection: MongodbConnection) => Promise<T>,
): Promise<T> {
  const { MongoClient, ReplSet } = loadDriver(folders);
  // The address of a replica set has several hosts, so it is no URL.
  const hosts = /^[^:]*:\/\/(?:.*@)?([^/?]*)/.exec(url)?.[1] ?? '';
  let client: InstanceType<Driver['MongoClient']> | undefined;
  try {
    const patience = /serverSelectionTimeoutMS=/i.test(url) ? {} : { serverSelectionTimeoutMS: 10_000 };
    const naming =
      ReplSet === undefined ? { appName: 'outboxify' } : { appname: 'outboxify', useUnifiedTopology: true };
    client = new MongoClient(url, { ...patience, ...naming, readPreference: 'primary' });
    await client.connect();
    const database = client.db(name);
    // With these options, a user who may read only some collections can list them.
    const listed = { nameOnly: true, authorizedCollections: true };
    return await use({
      address: `${hosts}/${database.databaseName}`,
      hello: () => database.command({ hello: 1 }),
      find: async (collection) =>
        (await database.listCollections({ name: collection }, listed).toArray()).length === 0
          ? null
          : database.collection(collection),
    });
  } catch (error) {
    const isOfDriver =
      error instanceof Error && (error.name.startsWith('Mongo') || client === undefined || 'syscall' in error);
    throw isOfDriver ? toToolError(error, url, hosts) : error;
  } finally {
    await client?.close();
  }
}

/** A service on MongoDB has the driver, so outboxify does not ship one. */
function loadDriver(folders: readonly string[]): Driver {
  for (const folder of folders) {
    const load = createRequire(path.join(folder, 'package.json'));
    const mongoose = resolve(load, 'mongoose');
    const file = resolve(load, 'mongodb') ?? (mongoose === null ? null : resolve(createRequire(mongoose), 'mongodb'));
    if (file !== null) return load(file) as Driver;
  }
  throw new ToolError(
    "outboxify reaches MongoDB through the project's driver, and neither 'mongodb' nor 'mongoose' is installed.",
    {
      code: 'driver-missing',
      hint: "Install the service's dependencies, and run this again.",
    },
  );
}

function resolve(load: NodeJS.Require, name: string): string | null {
  try {
    return load.resolve(name);
  } catch {
    return null;
  }
}

function toToolError({ name, message }: Error, url: string, hosts: string): ToolError {
  if (name === 'MongoParseError' || (!name.startsWith('Mongo') && !/query(?:Srv|Txt)/.test(message)))
    return new UsageError('The database URL is no connection string of MongoDB.', {
      code: 'bad-database-url',
      hint: "Give it as 'mongodb://user:password@host:27017/database'; a password with special characters is percent-encoded.",
    });
  const password = /^[^:]*:\/\/[^:]*:(.+)@/.exec(url)?.[1];
  const text = redact(password === undefined ? message : message.replaceAll(password, '***'), url);
  return /Selection|Network/.test(name) || !name.startsWith('Mongo')
    ? new ToolError(`The database '${hosts}' cannot be reached (${text}).`, {
        code: 'database-unreachable',
        hint: 'Start the database, or correct host and port of the URL.',
      })
    : new ToolError(`The database '${hosts}' answered with an error: ${text}.`, {
        code: 'database-error',
        hint: "Check the URL's user, password and 'authSource', and the log of the database server.",
      });
}
