import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as MikroOrm from '@mikro-orm/postgresql';
import { drizzle as drizzleMysql } from 'drizzle-orm/mysql2';
import { drizzle as drizzlePostgres } from 'drizzle-orm/node-postgres';
import knex from 'knex';
import { Kysely, MysqlDialect, PostgresDialect, SqliteDialect, type Dialect as KyselyDialect } from 'kysely';
import Database from 'libsql';
import { createPool as createCallbackPool } from 'mysql2';
import { createPool } from 'mysql2/promise';
import pg from 'pg';
import { Sequelize } from 'sequelize';
import { DataSource } from 'typeorm';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { createStatements } from '../../../src/sql/create.js';
import { defaultTables, specOf, type Dialect } from '../../../src/sql/tables.js';
import type { Database as PrismaDatabase } from '../../../packages/runtime/src/orms/prisma/database.js';
import type * as Inbox from '../../../packages/runtime/src/inbox/first-delivery.js';
import { integrationEvent } from '../../../packages/runtime/src/message/integration-event.js';
import { RelayMetrics } from '../../../packages/runtime/src/telemetry/relay-metrics.js';
import type { OutboxMessage } from '../../../packages/runtime/src/brokers/shared/publisher.js';
import type * as RelayModule from '../../../packages/runtime/src/dispatch/relay/relay.js';
import type * as Store from '../../../packages/runtime/src/manual/store.js';
import { repetitions } from '../../repetitions.js';
import { eventually, fakePublisher, quickOptions } from '../relay/relay-kit.js';
import { service } from '../service.js';
import { isHere, target, type Target } from '../target.js';
import { createFolder, writeRuntime } from '../../drivers/runtime.js';
import { forgetRuntimes } from '../../new-process.js';

const prisma = await service('prisma');
const require = createRequire(import.meta.url);

/** A handle as the ORM under test gives it: only the generated code knows its type. */
type Handle = never;

/** An ORM as a service has it. */
interface Connected {
  /** What the relay is given. */
  readonly database: never;
  transaction(work: (handle: Handle) => Promise<unknown>): Promise<unknown>;
  /** What somebody may hand over by mistake: it commits each statement. */
  readonly outside: Handle;
  close(): Promise<unknown>;
}

const orms: readonly {
  readonly name: string;
  readonly dialects: readonly Dialect[];
  readonly connect: (url: string, dialect: Dialect) => Promise<Connected>;
}[] = [
  {
    name: 'typeorm',
    dialects: ['postgresql', 'mysql', ...repetitions('mariadb'), 'sqlite'],
    async connect(url, dialect) {
      const options = {
        postgresql: { type: 'postgres', url },
        mysql: { type: 'mysql', url },
        mariadb: { type: 'mariadb', url },
        sqlite: { type: 'better-sqlite3', database: url, driver: Database },
      }[dialect];
      const database = await new DataSource(options as never).initialize();
      return {
        database: database as never,
        transaction: (work) => database.transaction((manager) => work(manager as never)),
        outside: database.manager as never,
        close: () => database.destroy(),
      };
    },
  },
  {
    name: 'knex',
    dialects: ['postgresql', ...repetitions('mysql', 'mariadb', 'sqlite')],
    async connect(url, dialect) {
      const database =
        dialect === 'sqlite'
          ? knex({ client: sqliteClient(), connection: { filename: url }, useNullAsDefault: true })
          : knex({ client: dialect === 'postgresql' ? 'pg' : 'mysql2', connection: url });
      return {
        database: database as never,
        transaction: (work) => database.transaction((trx) => work(trx as never)),
        outside: database as never,
        close: () => database.destroy(),
      };
    },
  },
  {
    name: 'kysely',
    dialects: ['postgresql', ...repetitions('mysql', 'mariadb', 'sqlite')],
    async connect(url, dialect) {
      const server = (): KyselyDialect =>
        dialect === 'postgresql'
          ? new PostgresDialect({ pool: new pg.Pool({ connectionString: url }) })
          : new MysqlDialect({ pool: createCallbackPool(url) as never });
      const database = new Kysely({
        dialect: dialect === 'sqlite' ? new SqliteDialect({ database: new Database(url) as never }) : server(),
      });
      return {
        database: database as never,
        transaction: (work) => database.transaction().execute((trx) => work(trx as never)),
        outside: database as never,
        close: () => database.destroy(),
      };
    },
  },
  {
    name: 'sequelize',
    dialects: ['postgresql', ...repetitions('mysql', 'mariadb')],
    async connect(url, dialect) {
      const database = new Sequelize(url, { dialect: dialect === 'postgresql' ? 'postgres' : 'mysql', logging: false });
      const ended = await database.transaction();
      await ended.commit();
      return {
        database: database as never,
        transaction: (work) => database.transaction((transaction) => work(transaction as never)),
        outside: ended as never,
        close: () => database.close(),
      };
    },
  },
  {
    // This driver connects with utf8mb3 unless it is told otherwise.
    name: 'typeorm (mysql)',
    dialects: ['mariadb'],
    async connect(url) {
      const driver: unknown = require('mysql-classic');
      const database = await new DataSource({ type: 'mysql', url, driver, connectorPackage: 'mysql' }).initialize();
      return {
        database: database as never,
        transaction: (work) => database.transaction((manager) => work(manager as never)),
        outside: database.manager as never,
        close: () => database.destroy(),
      };
    },
  },
  {
    // This version binds every number as a DOUBLE, which MySQL refuses for LIMIT.
    name: 'sequelize (mysql2 3.15)',
    dialects: ['mysql'],
    async connect(url) {
      const database = new Sequelize(url, { dialectModule: require('mysql2-3.15') as object, logging: false });
      const ended = await database.transaction();
      await ended.commit();
      return {
        database: database as never,
        transaction: (work) => database.transaction((transaction) => work(transaction as never)),
        outside: ended as never,
        close: () => database.close(),
      };
    },
  },
  {
    // Its other driver gives back other things.
    name: 'sequelize (mariadb)',
    dialects: ['mariadb'],
    async connect(url) {
      const database = new Sequelize(url.replace('mysql:', 'mariadb:'), { logging: false });
      const ended = await database.transaction();
      await ended.commit();
      return {
        database: database as never,
        transaction: (work) => database.transaction((transaction) => work(transaction as never)),
        outside: ended as never,
        close: () => database.close(),
      };
    },
  },
  {
    name: 'drizzle',
    dialects: ['postgresql', ...repetitions('mysql', 'mariadb')],
    async connect(url, dialect) {
      const pool = dialect === 'postgresql' ? new pg.Pool({ connectionString: url }) : createPool(url);
      const database = pool instanceof pg.Pool ? drizzlePostgres(pool) : drizzleMysql(pool);
      return {
        database: database as never,
        transaction: (work) => (database as ReturnType<typeof drizzlePostgres>).transaction((tx) => work(tx as never)),
        outside: database as never,
        close: () => pool.end(),
      };
    },
  },
  {
    name: 'prisma',
    dialects: prisma.available ? ['postgresql', ...repetitions('mysql', 'mariadb')] : [],
    async connect(url, dialect) {
      const load = createRequire(path.join(prisma.url, 'package.json'));
      const { hostname: host, port, username: user, password, pathname } = new URL(url);
      const adapter: unknown =
        dialect === 'postgresql'
          ? new (load('@prisma/adapter-pg') as { PrismaPg: new (options: object) => unknown }).PrismaPg({
              connectionString: url,
            })
          : new (load('@prisma/adapter-mariadb') as { PrismaMariaDb: new (options: object) => unknown }).PrismaMariaDb({
              host,
              port: Number(port),
              user,
              password,
              database: pathname.slice(1),
            });
      const { PrismaClient } = load(dialect === 'postgresql' ? './postgresql' : './mysql') as {
        PrismaClient: new (options: object) => PrismaDatabase & { $disconnect(): Promise<void> };
      };
      const database = new PrismaClient({ adapter });
      return {
        database: database as never,
        transaction: (work) => database.$transaction((tx) => work(tx as never)),
        outside: database as never,
        close: () => database.$disconnect(),
      };
    },
  },
  ...[...repetitions(5, 6), 7].map((major) => ({
    name: `mikro-orm ${major}`,
    dialects:
      major === 7
        ? (['postgresql', ...repetitions('mysql', 'mariadb')] as const)
        : (['postgresql', ...repetitions('mariadb')] as const),
    async connect(url: string, dialect: Dialect): Promise<Connected> {
      const driver = createRequire(path.resolve(`test/tools/mikro-orm-${major}/package.json`)).resolve(
        `@mikro-orm/${dialect}`,
      );
      const { MikroORM } = (await import(/* @vite-ignore */ pathToFileURL(driver).href)) as typeof MikroOrm;
      const orm = await MikroORM.init({
        entities: [],
        discovery: { warnWhenNoEntities: false },
        clientUrl: url,
        dbName: new URL(url).pathname.slice(1),
        connect: true,
      });
      return {
        database: orm.em as never,
        transaction: (work) => orm.em.fork().transactional((em) => work(em as never)),
        outside: orm.em.fork() as never,
        close: () => orm.close(true),
      };
    },
  })),
  {
    name: 'pg',
    dialects: ['postgresql'],
    async connect(url) {
      const pool = new pg.Pool({ connectionString: url });
      const outside = await pool.connect();
      return {
        database: pool as never,
        transaction: (work) => onClient(pool, work),
        outside: outside as never,
        close: async () => {
          outside.release();
          await pool.end();
        },
      };
    },
  },
  {
    name: 'mysql2',
    dialects: ['mysql', ...repetitions('mariadb')],
    async connect(url) {
      const pool = createPool(url);
      const outside = await pool.getConnection();
      const transaction = async (work: (handle: Handle) => Promise<unknown>): Promise<unknown> => {
        const connection = await pool.getConnection();
        await connection.beginTransaction();
        try {
          const result = await work(connection as never);
          await connection.commit();
          return result;
        } catch (error) {
          await connection.rollback();
          throw error;
        } finally {
          connection.release();
        }
      };
      return {
        database: pool as never,
        transaction,
        outside: outside as never,
        close: async () => {
          outside.release();
          await pool.end();
        },
      };
    },
  },
];

async function onClient(pool: pg.Pool, work: (handle: Handle) => Promise<unknown>): Promise<unknown> {
  const client = await pool.connect();
  await client.query('BEGIN');
  try {
    const result = await work(client as never);
    await client.query('COMMIT');
    return result;
  } catch (error) {
    await client.query('ROLLBACK');
    throw error;
  } finally {
    client.release();
  }
}

const ends: (() => Promise<unknown> | void)[] = [];
afterAll(async () => {
  for (const end of ends.reverse()) await end();
});

/** The runtime for one ORM and database. */
async function generated(orm: string, dialect: Dialect) {
  const folder = createFolder();
  ends.push(() => rmSync(folder, { recursive: true, force: true }));
  writeRuntime(folder, { orm: orm.startsWith('typeorm') ? 'typeorm' : orm.split(' ')[0], database: dialect });
  forgetRuntimes();
  const load = async (name: string): Promise<unknown> => createRequire(path.join(folder, 'package.json'))(`./${name}`);
  return {
    store: (await load('store')) as typeof Store,
    notes: { ...((await load('legacy-send')) as object), ...((await load('send-notes')) as object) },
    inbox: (await load('inbox')) as typeof Inbox,
    relay: (await load('relay/relay')) as typeof RelayModule,
    load,
  };
}

/** A database with both tables, and a look into it. */
async function fresh(dialect: Dialect): Promise<Target> {
  const at = await target(dialect);
  if (dialect === 'sqlite') await at.run('PRAGMA journal_mode = WAL');
  for (const spec of [specOf(defaultTables, 'outbox'), specOf(defaultTables, 'inbox')])
    for (const statement of createStatements(spec, { schema: null, name: spec.role, dialect })) await at.run(statement);
  return at;
}

/** libsql has the interface of better-sqlite3, and needs no compiler. */
function sqliteClient(): typeof knex.Client {
  const Client = require('knex/lib/dialects/better-sqlite3/index.js') as typeof knex.Client;
  return class extends Client {
    _driver(): unknown {
      return Database;
    }
  } as typeof knex.Client;
}

const entry = { type: 'order.placed', aggregateType: 'Order', aggregateId: 7 };

describe.each(orms.flatMap(({ name, dialects, connect }) => dialects.map((dialect) => ({ name, dialect, connect }))))(
  'store and inbox through $name on $dialect',
  ({ name, dialect, connect }) => {
    it.skipIf(!isHere[dialect])(
      'store with the transaction, refuse without one, and let one of two deliveries work',
      async () => {
        const { url, query } = await fresh(dialect);
        const database = await connect(url, dialect);
        ends.push(() => database.close());
        const {
          store: { store, storeAll },
          inbox: { isFirstDelivery },
          notes: { noteSend, flushSendNotes },
        } = await generated(name, dialect);
        const stored = async (): Promise<readonly Record<string, unknown>[]> =>
          query(`SELECT payload, aggregate_id, status FROM outbox ORDER BY occurred_at, id`);

        vi.stubEnv('OUTBOX_NOTIFY', 'on');
        onTestFinished(() => void vi.unstubAllEnvs());
        const content = { note: "O'Neil \\ ? $1 🛒", cut: '\ud83d', nul: '\0' };
        await database.transaction((handle) => store(handle, integrationEvent(content), entry));
        const [row] = await stored();
        expect(row).toMatchObject({ aggregate_id: '7', status: 'pending' });
        expect(typeof row?.['payload'] === 'string' ? JSON.parse(row['payload']) : row?.['payload']).toMatchObject({
          note: content.note,
          cut: dialect === 'sqlite' ? content.cut : '\ufffd',
          nul: dialect === 'postgresql' ? '\ufffd' : content.nul,
        });

        await expect(
          database.transaction(async (handle) => {
            await store(handle, integrationEvent({}), entry);
            throw new Error('no stock');
          }),
        ).rejects.toThrow('no stock');
        await expect(store(database.outside, integrationEvent({}), entry)).rejects.toThrow(
          "Cannot store 'order.placed': no transaction is active",
        );
        await expect(store(undefined as never, integrationEvent({}), entry)).rejects.toThrow(
          "Cannot store 'order.placed': no transaction is active",
        );
        await expect(isFirstDelivery(database.outside, { eventId: randomUUID() }, 'billing')).rejects.toThrow(
          'needs the transaction',
        );
        expect(await stored()).toHaveLength(1);

        await database.transaction((handle) =>
          storeAll(
            handle,
            [1, 2, 3].map((number) => ({ event: integrationEvent({}), ...entry, aggregateId: number })),
          ),
        );
        expect((await stored()).map((each) => each['aggregate_id'])).toEqual(['7', '1', '2', '3']);

        const [sent, missed] = [integrationEvent({}), integrationEvent({})];
        await database.transaction((handle) =>
          storeAll(
            handle,
            [sent, missed].map((event) => ({ event, ...entry, noteSendIn: database.database })),
          ),
        );
        noteSend({ send: vi.fn() }).send(sent);
        await flushSendNotes();
        expect(await query('SELECT last_error FROM outbox WHERE last_error IS NOT NULL ORDER BY id')).toMatchObject([
          { last_error: 'legacy publish: sent' },
          { last_error: 'legacy publish: not confirmed' },
        ]);

        // The second delivery begins while the first works, and waits for it.
        const message = { eventId: randomUUID() };
        let arrived: () => void = () => undefined;
        const isWorking = new Promise<void>((resolve) => {
          arrived = resolve;
        });
        const first = database.transaction(async (handle) => {
          const answer = await isFirstDelivery(handle, message, 'billing');
          arrived();
          await new Promise((resolve) => setTimeout(resolve, 100));
          return answer;
        });
        await isWorking;
        const second = database.transaction((handle) => isFirstDelivery(handle, message, 'billing'));
        expect(await Promise.all([first, second])).toEqual([true, false]);
        expect(
          await database.transaction((handle) => isFirstDelivery(handle, message, 'shipping', 'order.placed')),
        ).toBe(true);
        expect(
          (await query('SELECT consumer, duplicates, message_type FROM inbox ORDER BY consumer')).map((each) => ({
            ...each,
            consumer: String((each as { readonly consumer: unknown }).consumer),
          })),
        ).toEqual([
          { consumer: 'billing', duplicates: 1, message_type: null },
          { consumer: 'shipping', duplicates: 0, message_type: 'order.placed' },
        ]);

        const other = { eventId: randomUUID() };
        await expect(
          database.transaction(async (handle) => {
            await isFirstDelivery(handle, other, 'billing');
            throw new Error('work failed');
          }),
        ).rejects.toThrow('work failed');
        expect(await database.transaction((handle) => isFirstDelivery(handle, other, 'billing'))).toBe(true);
      },
    );

    it.skipIf(dialect === 'sqlite' || !isHere[dialect])(
      'relays share the rows, publish each once, and try again what fails',
      async () => {
        const { url, query } = await fresh(dialect);
        const database = await connect(url, dialect);
        ends.push(() => database.close());
        const {
          store: { storeAll },
          relay: { Relay },
          load,
        } = await generated(name, dialect);
        // The relay of such a service opens the database through the driver.
        const own = /^(?:drizzle|prisma|mikro-orm)/.test(name)
          ? await (await load('relay/open-database')).openDatabase(url)
          : null;
        if (own !== null) ends.push(() => own.close());
        const events = Array.from({ length: 300 }, (_, index) => ({
          event: integrationEvent({ index, text: 'thanks 😀 𠮷野家' }),
          type: index === 7 ? 'order.odd' : index === 8 ? 'order.unknown' : 'order.placed',
          aggregateType: 'Order',
          aggregateId: index,
        }));
        await database.transaction((handle) => storeAll(handle, events));

        const published: OutboxMessage[] = [];
        const publisher = fakePublisher(async (message) => {
          if (message.type === 'order.odd') throw new Error("can't be sent");
          published.push(message);
        });
        const route = { transport: 'nest', client: 'X', pattern: 'x' } as const;
        const log: string[] = [];
        const relays = [1, 2].map(
          () =>
            new Relay({
              database: (own ?? database).database,
              publishers: [publisher],
              routes: { 'order.placed': route, 'order.odd': route },
              metrics: new RelayMetrics(),
              options: quickOptions({ batchSize: 40, maxAttempts: 2 }),
              log: (_level, event) => log.push(event),
            }),
        );
        const running = relays.map((relay) => relay.start());
        const counts = async (): Promise<Record<string, number>> =>
          Object.fromEntries(
            (await query('SELECT status, COUNT(*) AS count FROM outbox GROUP BY status ORDER BY status')).map((row) => [
              String(row['status']),
              Number(row['count']),
            ]),
          );
        expect(await eventually(counts, (found) => found['pending'] === 1)).toEqual({
          sent: 298,
          failed: 1,
          pending: 1,
        });
        await Promise.all([...relays.map((relay) => relay.stop()), ...running]);

        expect(log).not.toContain('lease-over');
        expect(published.map(({ id }) => id).sort()).toEqual(
          events
            .filter(({ type }) => type === 'order.placed')
            .map(({ event }) => event.eventId)
            .sort(),
        );
        expect(JSON.parse(published.find(({ id }) => id === events[0]?.event.eventId)?.payload ?? '')).toEqual(
          events[0]?.event,
        );
        expect(
          (
            await query(
              "SELECT message_type, attempts, last_error FROM outbox WHERE status <> 'sent' ORDER BY message_type",
            )
          ).map((row) => ({ ...row })),
        ).toMatchObject([
          { message_type: 'order.odd', attempts: 2, last_error: "can't be sent" },
          { message_type: 'order.unknown', attempts: 0 },
        ]);
      },
    );
  },
);
