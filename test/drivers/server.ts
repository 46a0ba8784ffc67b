import { randomBytes } from 'node:crypto';
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import type { mongo as Mongo } from 'mongoose';
import mysql from 'mysql2/promise';
import pg from 'pg';
import { asOtherProcess } from './other-process.js';
import { createStatements } from '../../src/sql/create.js';
import { deliveryColumn, tableSpecs } from '../../src/sql/tables.js';
import { repository } from './runtime.js';

export type Engine = 'postgresql' | 'mysql' | 'mariadb' | 'mongodb';
export type Row = Readonly<Record<string, unknown>>;

/** A database with an outbox, an inbox and the tables `items` and `parts`, seen through a connection that no ORM has. It stands for another process, so its statements wait for no hold. */
export interface TestDatabase {
  readonly engine: Engine;
  readonly url: string;
  /** The committed rows of a table, by id. */
  rows(table: 'items' | 'parts' | 'outbox' | 'inbox'): Promise<Row[]>;
  /** Runs statements. Missing for MongoDB. */
  query?(statement: string): Promise<Row[]>;
  /** Only for MongoDB. */
  collection?(name: string): Mongo.Collection;
  /** Leaves only one item, by default 'seed'. */
  reset(id?: string): Promise<void>;
  /** Makes every insert into the outbox fail while `work` runs. Missing for MongoDB. */
  withoutOutbox?<T>(work: () => Promise<T>): Promise<T>;
  /** How many transactions other connections have open. */
  openTransactions(): Promise<number>;
  /** Ends the other connections, as a restart of the server would. Missing for MongoDB. */
  disconnectOthers?(): Promise<void>;
  drop(): Promise<void>;
}

export async function createDatabase(engine: Engine, serverUrl: string): Promise<TestDatabase> {
  const url = new URL(serverUrl);
  const name = `scope_${randomBytes(5).toString('hex')}`;
  url.pathname = `/${name}`;
  if (engine === 'mongodb') return createMongodb(`${url.href}${url.search === '' ? '?' : '&'}appName=${name}`, name);
  const server = await connect(engine, serverUrl);
  await server.query(`CREATE DATABASE ${name}`);
  // PostgreSQL looks for a deadlock only after a second.
  if (engine === 'postgresql') await server.query(`ALTER DATABASE ${name} SET deadlock_timeout = '20ms'`);
  const { query, end } = await connect(engine, url.href);
  const outbox = { ...tableSpecs.outbox, columns: [...tableSpecs.outbox.columns, deliveryColumn] };
  for (const [name, spec] of Object.entries({ outbox, inbox: tableSpecs.inbox }))
    for (const statement of createStatements(spec, { schema: null, name, dialect: engine })) await query(statement);
  await query('CREATE TABLE items (id varchar(64) PRIMARY KEY, amount integer NOT NULL DEFAULT 0)');
  await query('CREATE TABLE parts (id varchar(64) PRIMARY KEY, item_id varchar(64))');
  const isPostgres = engine === 'postgresql';
  const others = isPostgres
    ? `FROM pg_stat_activity WHERE datname = '${name}' AND pid <> pg_backend_pid()`
    : `FROM information_schema.processlist WHERE db = '${name}' AND id <> CONNECTION_ID()`;
  const disconnectOthers = async (): Promise<void> => {
    for (const { id } of await query(`SELECT ${isPostgres ? 'pg_terminate_backend(pid, 5000) AS id' : 'id'} ${others}`))
      if (!isPostgres) await query(`KILL ${String(id)}`).catch(() => undefined);
  };
  return {
    engine,
    url: url.href,
    query,
    rows: async (table) =>
      (await query(`SELECT * FROM ${table} ORDER BY ${table === 'inbox' ? 'consumer' : 'id'}`)).map((row) => ({
        ...row,
        // MySQL has bytes there.
        ...('consumer' in row ? { consumer: String(row['consumer']) } : {}),
      })),
    async reset(id = 'seed') {
      await query(
        `DELETE FROM outbox; DELETE FROM inbox; DELETE FROM parts; DELETE FROM items; INSERT INTO items VALUES ('${id}', 1)`,
      );
    },
    async withoutOutbox(work) {
      await query('ALTER TABLE outbox ADD CONSTRAINT refuse CHECK (attempts < 0)');
      return work().finally(() => query('ALTER TABLE outbox DROP CONSTRAINT refuse'));
    },
    async openTransactions() {
      if (isPostgres) return (await query(`SELECT pid ${others} AND state LIKE 'idle in transaction%'`)).length;
      // InnoDB's list of transactions is cached, so this looks for their locks.
      const probe = 'SELECT id FROM items FOR UPDATE NOWAIT; SELECT id FROM parts FOR UPDATE NOWAIT';
      return query(probe).then(
        () => 0,
        () => 1,
      );
    },
    disconnectOthers,
    async drop() {
      // A pool that has ended may still be closing its connections, and would report their loss as an error.
      for (let tries = 0; tries < 100 && (await query(`SELECT 1 ${others}`)).length > 0; tries += 1) await sleep(10);
      await disconnectOthers();
      await end();
      await server.query(`DROP DATABASE ${name}${isPostgres ? ' WITH (FORCE)' : ''}`);
      await server.end();
    },
  };
}

interface Connection {
  readonly query: (statement: string) => Promise<Row[]>;
  readonly end: () => Promise<void>;
}

export async function connect(engine: Engine, url: string): Promise<Connection> {
  if (engine === 'postgresql') {
    const client = new pg.Client({ connectionString: url });
    await client.connect();
    let last: Promise<unknown> = Promise.resolve();
    const query = async (statement: string): Promise<Row[]> => {
      const running = last.then(() => asOtherProcess(() => client.query<Row>(statement)));
      last = running.catch(() => undefined);
      return (await running).rows;
    };
    return { query, end: () => client.end() };
  }
  const connection = await mysql.createConnection({ uri: url, multipleStatements: true });
  return {
    query: async (statement) => (await asOtherProcess(() => connection.query(statement)))[0] as Row[],
    end: () => connection.end(),
  };
}

async function createMongodb(url: string, name: string): Promise<TestDatabase> {
  const load = createRequire(`${repository}/test/tools/mongodb-6/package.json`);
  const { MongoClient } = load('mongodb') as typeof Mongo;
  const client = await new MongoClient(url).connect();
  const collection = (table: string): Mongo.Collection<{ _id: string; amount?: number }> =>
    client.db().collection(table);
  const tables = ['items', 'parts', 'outbox', 'inbox'];
  for (const table of tables) await client.db().createCollection(table);
  await collection('inbox').createIndex({ event_id: 1, consumer: 1 }, { unique: true });
  const open = [{ $currentOp: { idleSessions: true } }, { $match: { transaction: { $exists: true }, appName: name } }];
  const listTransactions = () => asOtherProcess(() => client.db('admin').aggregate(open).toArray());
  const toRow = ({ _id: id, ...fields }: Row): Row => ({ id, ...fields });
  return {
    engine: 'mongodb',
    url,
    collection,
    rows: async (table) => (await asOtherProcess(() => collection(table).find().sort('_id').toArray())).map(toRow),
    async reset(id = 'seed') {
      await Promise.all(tables.map((table) => collection(table).deleteMany({})));
      await collection('items').insertOne({ _id: id, amount: 1 });
    },
    openTransactions: async () => (await listTransactions()).length,
    async drop() {
      // The transaction of a killed process would keep its locks for a minute.
      const sessions = (await listTransactions()).map(({ lsid }) => lsid);
      if (sessions.length > 0) await client.db('admin').command({ killSessions: sessions });
      await client.db().dropDatabase();
      await client.close();
    },
  };
}
