import type { OrmId } from '../../src/core/config.js';
import type { Engine } from '../drivers/server.js';
import type { InstalledTool } from '../tools/link.js';
import type { PoolTimeout } from './timeouts.js';

/** Wraps the root of a query, or leaves it as it is. */
export type Root = (expression: string) => string;

/** How a service writes its queries with one ORM. `tx` is the handle of the code's own transaction. */
export interface OrmSyntax {
  readonly orm: OrmId;
  readonly engines: readonly Engine[];
  readonly packages: readonly string[];
  readonly tool?: InstalledTool;
  readonly hasJavaScript?: boolean;
  /** The setting that holds the tenant of a connection. See tenants.ts. */
  readonly tenancy?: string;
  /** See timeouts.ts. */
  readonly poolTimeout?: PoolTimeout;
  /** The module `db`: it exports `db`, `Item` and `close`. Its import lines also work as `require`. */
  module(engine: Engine): string;
  insert(root: Root, id: string): string;
  count(root: Root): string;
  /** Reads the view `report`. Missing where no read can have a timeout. */
  readonly readReport?: string;
  /** An insert and `readReport` with a timeout of their own, of `ms`. */
  readonly timed?: {
    insert(id: string, ms: string, cancels: boolean): string;
    read(ms: string, cancels: boolean): string;
  };
  /** Missing where the grammar has no transactions of its own. */
  readonly own?: {
    /** The import and the name of the handle's type. */
    readonly type: readonly [string, string];
    insert(id: string): string;
    /** The call that takes the callback. */
    managed?(root: Root): string;
    unmanaged?(root: Root): Readonly<Record<'begin' | 'commit' | 'rollBack' | 'release', string>>;
  };
}

const url = 'process.env.DATABASE_URL';
const sql = ['postgresql', 'mariadb'] as const;
const exportsOf = (db: string, item: string, close: string): string =>
  `export const db = ${db};\nexport const Item = ${item};\nexport const close = () => ${close};\n`;
const knexOf = (engine: Engine): string =>
  `knex({ client: '${engine === 'postgresql' ? 'pg' : 'mysql2'}', connection: ${url} })`;
const pool = `new Pool({ connectionString: ${url} })`;
const knexType = ["import type { Knex } from 'knex';", 'Knex.Transaction'] as const;
const knexTimeout = (ms: string, cancels: boolean): string => `.timeout(${ms}${cancels ? ', { cancel: true }' : ''})`;
const byHand = (begin: string): Record<'begin' | 'commit' | 'rollBack' | 'release', string> => ({
  begin: `const tx = await ${begin};`,
  commit: 'await tx.commit();',
  rollBack: 'await tx.rollback();',
  release: '',
});

export const orms = {
  typeorm: {
    orm: 'typeorm',
    engines: sql,
    packages: ['typeorm', '@nestjs/common', '@nestjs/typeorm'],
    module: (engine) => `import { Column, DataSource, Entity, JoinColumn, ManyToOne, PrimaryColumn } from 'typeorm';
@Entity('items')
export class Item {
  @PrimaryColumn('varchar') id!: string;
  @Column('integer', { default: 0 }) amount!: number;
}
@Entity('parts')
export class Part {
  @PrimaryColumn('varchar') id!: string;
  @ManyToOne(() => Item, { lazy: true }) @JoinColumn({ name: 'item_id' }) item!: Promise<Item>;
}
export const db = new DataSource({ type: '${engine === 'postgresql' ? 'postgres' : engine}', url: ${url}, entities: [Item, Part] });
export const open = () => db.initialize();
export const close = () => db.destroy();
`,
    insert: (root, id) => `${root('db')}.getRepository(Item).insert({ id: ${id} })`,
    count: (root) => `${root('db')}.getRepository(Item).count()`,
    readReport: "db.query('SELECT id FROM report')",
    own: {
      type: ["import type { EntityManager } from 'typeorm';", 'EntityManager'],
      insert: (id) => `tx.insert(Item, { id: ${id} })`,
      managed: (root) => `${root('db')}.transaction`,
      unmanaged: (root) => ({
        begin: `const runner = ${root('db')}.createQueryRunner();\nawait runner.connect();\nawait runner.startTransaction();\nconst tx = runner.manager;`,
        commit: 'await runner.commitTransaction();',
        rollBack: 'await runner.rollbackTransaction();',
        release: 'await runner.release();',
      }),
    },
  },
  prisma: {
    orm: 'prisma',
    engines: ['postgresql'],
    packages: ['@prisma/client', '@prisma/adapter-pg'],
    module: () =>
      `import { PrismaPg } from '@prisma/adapter-pg';\nimport { PrismaClient } from '@prisma/client';\n` +
      exportsOf(
        `new PrismaClient({ adapter: new PrismaPg({ connectionString: ${url} }) })`,
        'null',
        'db.$disconnect()',
      ),
    insert: (root, id) => `${root('db')}.item.create({ data: { id: ${id} } })`,
    count: (root) => `${root('db')}.item.count()`,
    readReport: "db.$queryRawUnsafe('SELECT id FROM report')",
    own: {
      type: ["import type { Prisma } from '@prisma/client';", 'Prisma.TransactionClient'],
      insert: (id) => `tx.item.create({ data: { id: ${id} } })`,
      managed: (root) => `${root('db')}.$transaction`,
    },
  },
  sequelize: {
    orm: 'sequelize',
    engines: sql,
    packages: ['sequelize'],
    hasJavaScript: true,
    module: () =>
      `import { DataTypes, Sequelize } from 'sequelize';\n` +
      exportsOf(
        `new Sequelize(${url}, { logging: false })`,
        "db.define('item', { id: { type: DataTypes.STRING, primaryKey: true } }, { timestamps: false })",
        'db.close()',
      ),
    insert: (root, id) => `${root('Item')}.create({ id: ${id} })`,
    count: (root) => `${root('Item')}.count()`,
    own: {
      type: ["import type { Transaction } from 'sequelize';", 'Transaction'],
      insert: (id) => `Item.create({ id: ${id} }, { transaction: tx })`,
      managed: (root) => `${root('db')}.transaction`,
      unmanaged: (root) => byHand(`${root('db')}.transaction()`),
    },
  },
  knex: {
    orm: 'knex',
    engines: sql,
    packages: ['knex'],
    hasJavaScript: true,
    module: (engine) => `import { knex } from 'knex';\n${exportsOf(knexOf(engine), 'null', 'db.destroy()')}`,
    insert: (root, id) => `${root('db')}('items').insert({ id: ${id} })`,
    count: (root) => `${root('db')}('items').select('id')`,
    readReport: "db('report').select('id')",
    timed: {
      insert: (id, ms, cancels) => `db('items').insert({ id: ${id} })${knexTimeout(ms, cancels)}`,
      read: (ms, cancels) => `db('report').select('id')${knexTimeout(ms, cancels)}`,
    },
    own: {
      type: knexType,
      insert: (id) => `tx('items').insert({ id: ${id} })`,
      managed: (root) => `${root('db')}.transaction`,
      unmanaged: (root) => byHand(`${root('db')}.transaction()`),
    },
  },
  objection: {
    orm: 'knex',
    engines: ['postgresql'],
    packages: ['knex', 'objection'],
    module: (engine) => `import { knex } from 'knex';
import { Model } from 'objection';
export const db = ${knexOf(engine)};
export class Item extends Model {
  static tableName = 'items';
  id!: string;
}
Item.knex(db);
export const close = () => db.destroy();
`,
    insert: (root, id) => `${root('Item')}.query().insert({ id: ${id} })`,
    count: (root) => `${root('Item')}.query().resultSize()`,
    readReport: "Item.query().from('report')",
    timed: {
      insert: (id, ms, cancels) => `Item.query().insert({ id: ${id} })${knexTimeout(ms, cancels)}`,
      read: (ms, cancels) => `Item.query().from('report')${knexTimeout(ms, cancels)}`,
    },
    own: {
      type: knexType,
      insert: (id) => `Item.query(tx).insert({ id: ${id} })`,
      managed: (root) => `${root('Item')}.transaction`,
      unmanaged: (root) => byHand(`${root('Item')}.startTransaction()`),
    },
  },
  drizzle: {
    orm: 'drizzle',
    engines: ['postgresql'],
    packages: ['drizzle-orm'],
    module: () =>
      `import { drizzle } from 'drizzle-orm/node-postgres';\nimport { pgTable, text } from 'drizzle-orm/pg-core';\nimport { Pool } from 'pg';\n` +
      exportsOf(`drizzle(${pool})`, "pgTable('items', { id: text('id').primaryKey() })", 'db.$client.end()'),
    insert: (root, id) => `${root('db')}.insert(Item).values({ id: ${id} })`,
    count: (root) => `${root('db')}.select().from(Item)`,
    readReport: "db.execute('SELECT id FROM report')",
    own: {
      type: ["import type { NodePgDatabase } from 'drizzle-orm/node-postgres';", 'NodePgDatabase'],
      insert: (id) => `tx.insert(Item).values({ id: ${id} })`,
      managed: (root) => `${root('db')}.transaction`,
    },
  },
  kysely: {
    orm: 'kysely',
    engines: ['postgresql'],
    packages: ['kysely'],
    module: () =>
      `import { Kysely, PostgresDialect } from 'kysely';\nimport { Pool } from 'pg';\n` +
      exportsOf(
        `new Kysely<{ items: { id: string } }>({ dialect: new PostgresDialect({ pool: ${pool} }) })`,
        'null',
        'db.destroy()',
      ),
    insert: (root, id) => `${root('db')}.insertInto('items').values({ id: ${id} }).execute()`,
    count: (root) => `${root('db')}.selectFrom('items').select('id').execute()`,
    readReport: "db.selectFrom('report').select('id').execute()",
    own: {
      type: ["import type { Transaction } from 'kysely';", 'Transaction<{ items: { id: string } }>'],
      insert: (id) => `tx.insertInto('items').values({ id: ${id} }).execute()`,
      managed: (root) => `${root('db')}.transaction().execute`,
    },
  },
  'mikro-orm': {
    orm: 'mikro-orm',
    engines: ['postgresql'],
    packages: ['@mikro-orm/core', '@mikro-orm/postgresql'],
    tool: 'mikro-orm-6',
    module: () => `import { EntityManager, EntitySchema, MikroORM, RequestContext } from '@mikro-orm/postgresql';
export const Item = new EntitySchema<{ id: string }>({ name: 'Item', tableName: 'items', properties: { id: { type: 'string', primary: true } } });
const orm = MikroORM.initSync({ entities: [Item], clientUrl: ${url} });
export const db: EntityManager = orm.em;
export const inRequest = (work: () => unknown) => RequestContext.create(db, work);
export const close = () => orm.close(true);
`,
    insert: (root, id) => `${root('db')}.insert(Item, { id: ${id} })`,
    count: (root) => `${root('db')}.count(Item)`,
    own: {
      type: ["import type { EntityManager } from '@mikro-orm/postgresql';", 'EntityManager'],
      insert: (id) => `tx.persistAndFlush(tx.create(Item, { id: ${id} }))`,
      managed: (root) => `${root('db')}.transactional`,
    },
  },
  pg: {
    orm: 'pg',
    engines: ['postgresql'],
    packages: [],
    hasJavaScript: true,
    module: () => `import { Pool } from 'pg';\n${exportsOf(pool, 'null', 'db.end()')}`,
    insert: (root, id) => `${root('db')}.query('INSERT INTO items (id) VALUES ($1)', [${id}])`,
    count: (root) => `${root('db')}.query('SELECT id FROM items')`,
    readReport: "db.query('SELECT id FROM report')",
    timed: {
      insert: (id, ms) =>
        `db.query({ text: 'INSERT INTO items (id) VALUES ($1)', values: [${id}], query_timeout: ${ms} })`,
      read: (ms) => `db.query({ text: 'SELECT id FROM report', query_timeout: ${ms} })`,
    },
    own: {
      type: ["import type { PoolClient } from 'pg';", 'PoolClient'],
      insert: (id) => `tx.query('INSERT INTO items (id) VALUES ($1)', [${id}])`,
      unmanaged: (root) => ({
        begin: `const tx = await ${root('db')}.connect();\nawait tx.query('BEGIN');`,
        commit: "await tx.query('COMMIT');",
        rollBack: "await tx.query('ROLLBACK');",
        release: 'tx.release();',
      }),
    },
  },
  mysql2: {
    orm: 'mysql2',
    engines: ['mariadb'],
    packages: [],
    hasJavaScript: true,
    module: () =>
      `import { createPool } from 'mysql2/promise';\n${exportsOf(`createPool(${url})`, 'null', 'db.end()')}`,
    insert: (root, id) => `${root('db')}.execute('INSERT INTO items (id) VALUES (?)', [${id}])`,
    count: (root) => `${root('db')}.query('SELECT id FROM items')`,
    readReport: "db.query('SELECT id FROM report')",
    timed: {
      insert: (id, ms) => `db.execute({ sql: 'INSERT INTO items (id) VALUES (?)', timeout: ${ms} }, [${id}])`,
      read: (ms) => `db.query({ sql: 'SELECT id FROM report', timeout: ${ms} })`,
    },
    own: {
      type: ["import type { PoolConnection } from 'mysql2/promise';", 'PoolConnection'],
      insert: (id) => `tx.execute('INSERT INTO items (id) VALUES (?)', [${id}])`,
      unmanaged: (root) => ({
        ...byHand(`${root('db')}.getConnection();\nawait tx.beginTransaction()`),
        release: 'tx.release();',
      }),
    },
  },
  mongoose: {
    orm: 'mongoose',
    engines: ['mongodb'],
    packages: ['mongoose'],
    tool: 'mongodb-6',
    hasJavaScript: true,
    module: () =>
      `import { createConnection, Schema } from 'mongoose';\n` +
      exportsOf(`createConnection(${url})`, "db.model('Item', new Schema({ _id: String }))", 'db.close()'),
    insert: (root, id) => `${root('Item')}.create({ _id: ${id} })`,
    count: (root) => `${root('Item')}.countDocuments()`,
  },
  mongodb: {
    orm: 'mongodb',
    engines: ['mongodb'],
    packages: ['mongodb'],
    tool: 'mongodb-6',
    hasJavaScript: true,
    module: () =>
      `import { MongoClient } from 'mongodb';\n${exportsOf(`new MongoClient(${url})`, "db.db().collection('items')", 'db.close()')}`,
    insert: (root, id) => `${root('Item')}.insertOne({ _id: ${id} })`,
    count: (root) => `${root('Item')}.countDocuments()`,
  },
  mariadb: {
    orm: 'mysql2',
    engines: ['mariadb'],
    packages: ['mariadb'],
    tool: 'mikro-orm-6',
    hasJavaScript: true,
    // Without a collation each new connection sends SET NAMES, and the driver ends the process if that is cut off.
    module: () =>
      `import { createPool } from 'mariadb';\n${exportsOf(`createPool(String(${url}).replace('mysql:', 'mariadb:') + '?collation=UTF8MB4_GENERAL_CI')`, 'null', 'db.end()')}`,
    insert: (root, id) => `${root('db')}.query('INSERT INTO items (id) VALUES (?)', [${id}])`,
    count: (root) => `${root('db')}.query('SELECT id FROM items')`,
    readReport: "db.query('SELECT id FROM report')",
    own: {
      type: ["import type { PoolConnection } from 'mariadb';", 'PoolConnection'],
      insert: (id) => `tx.query('INSERT INTO items (id) VALUES (?)', [${id}])`,
      unmanaged: (root) => ({
        ...byHand(`${root('db')}.getConnection();\nawait tx.beginTransaction()`),
        release: 'await tx.release();',
      }),
    },
  },
} satisfies Record<string, OrmSyntax>;

export type OrmName = keyof typeof orms;
