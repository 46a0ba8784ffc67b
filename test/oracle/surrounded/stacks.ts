// Each library as an ordinary service uses it. `on` is the handle of a transaction, or null outside one.
import { itemModels } from '../../drivers/prisma-client.js';

const url = 'process.env.DATABASE_URL';
const size = 'Number(process.env.POOL_SIZE)';
const inCallback = (method) => (body) => `await ${method}(async (tx) => {\n${body}\n});`;
const byHand =
  (connect) =>
  (body, beforeRelease = '') =>
    `const tx = await db.${connect}();\ntry {\nawait tx.query('BEGIN');\n${body}\nawait tx.query('COMMIT');\n${beforeRelease}\n} catch (error) {\nawait tx.query('ROLLBACK');\nthrow error;\n} finally {\ntx.release();\n}`;
const pgPool = `new (require('pg').Pool)({ connectionString: ${url}, max: ${size}, ...options })`;
const rawTypes = '{ types: { getTypeParser: () => (text) => text } }';

const pg = () => ({
  packages: ['pg'],
  open: `const { Pool } = require('pg');\nconst db = new Pool({ connectionString: ${url}, max: ${size}, ...options });`,
  insert: (on) => `${on ?? 'db'}.query('INSERT INTO items (id) VALUES ($1)', [id])`,
  update: (on) => `${on ?? 'db'}.query('UPDATE items SET amount = $1 WHERE id = $2', [amount, id])`,
  read: "db.query('SELECT id FROM parts')",
  findParts: "(await db.query('SELECT id FROM parts WHERE item_id = $1', [id])).rows",
  findOpen: "(await db.query('SELECT id FROM items WHERE amount = 0')).rows",
  transact: byHand('connect'),
  isByHand: true,
  close: 'db.end()',
  resultOptions: [rawTypes],
  mock: '{ db: { query: resolves, connect: async () => ({ query: resolves, release() {} }) } }',
});

const mysql2 = () => ({
  packages: ['mysql2'],
  open: `const mysql = require('mysql2/promise');\nconst db = mysql.createPool({ uri: ${url}, connectionLimit: ${size}, ...options });`,
  insert: (on) => `${on ?? 'db'}.execute('INSERT INTO items (id) VALUES (?)', [id])`,
  update: (on) => `${on ?? 'db'}.execute('UPDATE items SET amount = ? WHERE id = ?', [amount, id])`,
  remove: (on) => `${on ?? 'db'}.execute('DELETE FROM items WHERE id = ?', [id])`,
  read: "db.query('SELECT id FROM parts')",
  transact: byHand('getConnection'),
  isByHand: true,
  close: 'db.end()',
  resultOptions: ['rowsAsArray', 'nestTables', 'dateStrings', 'namedPlaceholders'].map((name) => `{ ${name}: true }`),
  mock: '{ db: { execute: resolves, getConnection: async () => ({ query: resolves, execute: resolves, release() {} }) } }',
});

const knex = (driver) => ({
  packages: ['knex', driver],
  open: `const db = require('knex')({ client: '${driver}', connection: ${url}, pool: { min: 0, max: ${size} }, ...options });`,
  insert: (on) => `${on ?? 'db'}('items').insert({ id })`,
  update: (on) => `${on ?? 'db'}('items').where({ id }).update({ amount })`,
  remove: (on) => `${on ?? 'db'}('items').where({ id }).del()`,
  read: "db('parts').select('id')",
  findParts: "await db('parts').where({ item_id: id })",
  findOpen: "await db('items').where({ amount: 0 })",
  transact: inCallback('db.transaction'),
  transaction: 'db.transaction',
  close: 'db.destroy()',
  resultOptions: ["require('objection').knexSnakeCaseMappers()"],
  mock: '{ db: Object.assign(() => ({ insert: resolves }), { transaction: resolves }) }',
});

const objection = () => ({
  packages: ['objection', 'knex', 'pg'],
  names: ['db', 'Item'],
  open: `${knex('pg').open}
const { Model } = require('objection');
Model.knex(db);
class Item extends Model {\nstatic tableName = 'items';\n}`,
  insert: (on) => `Item.query(${on ?? ''}).insert({ id })`,
  update: (on) => `Item.query(${on ?? ''}).patch({ amount }).where({ id })`,
  read: 'Item.query().findById(id)',
  transact: inCallback('Item.transaction'),
  transaction: 'Item.transaction',
  close: 'db.destroy()',
  resultOptions: knex('pg').resultOptions,
});

const kysely = (isLazy = false) => ({
  packages: ['kysely', 'pg'],
  open: `const { Kysely, PostgresDialect } = require('kysely');
const { Pool } = require('pg');
const pool = ${isLazy ? 'async () => ' : ''}new Pool({ connectionString: ${url}, max: ${size} });
const db = new Kysely({ dialect: new PostgresDialect({ pool }), ...options });`,
  names: ['db', 'pool'],
  insert: (on) => `${on ?? 'db'}.insertInto('items').values({ id }).execute()`,
  update: (on) => `${on ?? 'db'}.updateTable('items').set({ amount }).where('id', '=', id).execute()`,
  read: "db.selectFrom('parts').select('id').execute()",
  findParts: "await db.selectFrom('parts').select('id').where('item_id', '=', id).execute()",
  findOpen: "await db.selectFrom('items').select('id').where('amount', '=', 0).execute()",
  transact: inCallback('db.transaction().execute'),
  close: 'db.destroy()',
  resultOptions: ["{ plugins: [new (require('kysely').CamelCasePlugin)()] }"],
});

const drizzle = (driver) => ({
  packages: ['drizzle-orm', driver],
  names: ['db', 'client', 'eq', 'items'],
  open: `const { eq } = require('drizzle-orm');
const { integer, pgTable, text } = require('drizzle-orm/pg-core');
const { drizzle } = require('drizzle-orm/${driver === 'pg' ? 'node-postgres' : 'postgres-js'}');
const items = pgTable('items', { id: text('id').primaryKey(), amount: integer('amount').default(0) });
${driver === 'pg' ? `const client = ${pgPool};` : `const { default: postgres } = require('postgres');\nconst client = postgres(${url}, { max: ${size}, ...options });`}
const db = drizzle(client);`,
  insert: (on) => `${on ?? 'db'}.insert(items).values({ id })`,
  update: (on) => `${on ?? 'db'}.update(items).set({ amount }).where(eq(items.id, id))`,
  read: 'db.select().from(items)',
  findOpen: 'await db.select().from(items).where(eq(items.amount, 0))',
  transact: inCallback('db.transaction'),
  transaction: 'db.transaction',
  close: 'client.end()',
  resultOptions:
    driver === 'pg' ? [rawTypes] : ["{ transform: require('postgres').default.camel }", '{ prepare: false }'],
});

const typeorm = (driver) => ({
  packages: ['typeorm', driver],
  names: ['db', 'Item', 'ready'],
  open: `const { DataSource, EntitySchema } = require('typeorm');
const columns = { id: { type: 'varchar', primary: true }, amount: { type: 'int', default: 0 } };
const Item = new EntitySchema({ name: 'Item', tableName: 'items', columns });
const db = new DataSource({ type: '${driver === 'pg' ? 'postgres' : 'mariadb'}', url: ${url}, entities: [Item], poolSize: ${size}, ...options });
const ready = db.initialize();`,
  insert: (on) => `${on ?? 'db'}.getRepository(Item).insert({ id })`,
  update: (on) => `${on ?? 'db'}.getRepository(Item).save({ id, amount })`,
  remove: (on) => `${on ?? 'db'}.getRepository(Item).delete({ id })`,
  read: 'db.getRepository(Item).count()',
  findOpen: 'await db.getRepository(Item).findBy({ amount: 0 })',
  transact: inCallback('db.transaction'),
  transaction: 'db.transaction',
  close: 'db.destroy()',
  resultOptions: [driver === 'pg' ? '{ parseInt8: true }' : '{ dateStrings: true, bigNumberStrings: false }'],
});

const sequelize = (driver, hasCls = false) => {
  const passing = (on) => (on ? `transaction: ${on}` : '');
  // That driver waits one second for a connection, which a busy machine can exceed.
  const patient = driver === 'mariadb' ? 'dialectOptions: { connectTimeout: 10000 }, ' : '';
  return {
    packages: ['sequelize', driver, ...(hasCls ? ['cls-hooked'] : [])],
    names: ['db', 'Item'],
    open: `const { DataTypes, Sequelize } = require('sequelize');
${hasCls ? "Sequelize.useCLS(require('cls-hooked').createNamespace('service'));" : ''}
const db = new Sequelize(${driver === 'mariadb' ? `${url}.replace('mysql:', 'mariadb:')` : url}, { logging: false, pool: { max: ${size} }, ${patient}...options });
const Item = db.define('item', { id: { type: DataTypes.STRING, primaryKey: true }, amount: DataTypes.INTEGER }, { timestamps: false });`,
    insert: (on) => `Item.create({ id, amount: 0 }${on ? `, { ${passing(on)} }` : ''})`,
    update: (on) => `Item.update({ amount }, { where: { id }, ${passing(on)} })`,
    remove: (on) => `Item.destroy({ where: { id }, ${passing(on)} })`,
    read: 'Item.count()',
    findOpen: 'await Item.findAll({ where: { amount: 0 } })',
    transact: inCallback('db.transaction'),
    transaction: 'db.transaction',
    ambient: hasCls && { begin: 'db.transaction', select: "(text) => db.query(text, { type: 'SELECT' })" },
    close: 'db.close()',
    resultOptions: ['{ query: { raw: true, nest: true } }', '{ query: { plain: true } }', '{ minifyAliases: true }'],
    mock: '{ db: { transaction: resolves }, Item: { create: resolves } }',
  };
};

/** Both versions connect at the first query. */
const mikroOrm = (create) => ({
  packages: ['@mikro-orm/core', '@mikro-orm/postgresql'],
  names: ['db', 'Item'],
  open: `const { EntitySchema, MikroORM } = require('@mikro-orm/postgresql');
const properties = { id: { type: 'string', primary: true }, amount: { type: 'number', default: 0 } };
const Item = new EntitySchema({ name: 'Item', tableName: 'items', properties });
const db = ${create}({ entities: [Item], clientUrl: ${url}, pool: { min: 0, max: ${size} }, ...options });`,
  insert: (on) => `${on ?? 'db.em'}.insert(Item, { id })`,
  flush: (on) => `${on ?? 'db.em'}.persist(${on ?? 'db.em'}.create(Item, { id })).flush()`,
  update: (on) => `${on ?? 'db.em'}.nativeUpdate(Item, { id }, { amount })`,
  read: 'db.em.count(Item)',
  transact: inCallback('db.em.transactional'),
  inRequest: "(work) => require('@mikro-orm/core').RequestContext.create(db.em, work)",
  ambient: { begin: 'db.em.transactional', select: '(text) => db.em.execute(text)' },
  close: 'db.close()',
  resultOptions: ['{ forceUtcTimezone: true, forceUndefined: true }'],
});

const prisma = () => ({
  packages: ['@prisma/client', '@prisma/adapter-pg'],
  files: { 'prisma/schema.prisma': `datasource db {\n  provider = "postgresql"\n}\n\n${itemModels}` },
  open: `const { PrismaPg } = require('@prisma/adapter-pg');
const { PrismaClient } = require('@prisma/client');
const adapter = new PrismaPg({ connectionString: ${url}, max: ${size} });
const db = new PrismaClient({ adapter, transactionOptions: { maxWait: 60000, timeout: 60000 }, ...options });`,
  insert: (on) => `${on ?? 'db'}.item.create({ data: { id } })`,
  update: (on) => `${on ?? 'db'}.item.update({ where: { id }, data: { amount } })`,
  read: 'db.part.count()',
  findOpen: 'await db.item.findMany({ where: { amount: 0 } })',
  transact: inCallback('db.$transaction'),
  transaction: 'db.$transaction',
  close: 'db.$disconnect()',
  resultOptions: ['{ omit: { item: { amount: true } } }'],
  mock: '{ db: { item: { create: resolves }, $transaction: resolves } }',
});

const inSession = (on) => (on ? `, { session: ${on} }` : '');

const mongodb = () => ({
  packages: ['mongodb'],
  names: ['db', 'items'],
  open: `const { MongoClient } = require('mongodb');
const db = new MongoClient(${url}, { maxPoolSize: ${size}, ...options });
const items = db.db().collection('items');`,
  insert: (on) => `items.insertOne({ _id: id, at: new Date() }${inSession(on)})`,
  read: 'items.findOne({ _id: id })',
  transact: (body) =>
    `const tx = db.startSession();\ntry {\nawait tx.withTransaction(async () => {\n${body}\n});\n} finally {\nawait tx.endSession();\n}`,
  close: 'db.close()',
  resultOptions: ['{ promoteValues: false }', '{ useBigInt64: true, ignoreUndefined: true }'],
  mock: '{ db: { startSession: () => ({ withTransaction: resolves, endSession: resolves }) }, items: { insertOne: resolves } }',
});

const mongoose = () => ({
  packages: ['mongoose'],
  names: ['db', 'Item', 'ready'],
  open: `const mongoose = require('mongoose');
const ready = mongoose.connect(${url}, { maxPoolSize: ${size}, ...options });
const db = mongoose.connection;
const Item = mongoose.model('Item', new mongoose.Schema({ _id: String, at: Date }, { autoCreate: false }));`,
  insert: (on) => `new Item({ _id: id, at: new Date() }).save(${on ? `{ session: ${on} }` : ''})`,
  read: 'Item.findById(id)',
  transact: inCallback('db.transaction'),
  transaction: 'db.transaction',
  close: 'db.close()',
  resultOptions: ['{ useBigInt64: true, ignoreUndefined: true }'],
});

const on = (engine, stacks) =>
  Object.entries(stacks).map(([name, stack]) => ({
    name,
    engine,
    names: ['db'],
    forms: ['explicit', 'captured'],
    ...stack,
  }));

/** A stack has the newest major version of its packages, unless `from` names a folder with older ones. */
export const stacks = [
  ...on('postgresql', {
    pg: pg(),
    knex: knex('pg'),
    objection: objection(),
    kysely: kysely(),
    drizzle: drizzle('pg'),
    'drizzle on Postgres.js': drizzle('postgres'),
    typeorm: typeorm('pg'),
    sequelize: sequelize('pg', true),
    'mikro-orm 6': { ...mikroOrm('MikroORM.initSync'), from: 'test/tools/mikro-orm-6' },
    // It cannot be joined. Its only scope is that of one transaction, which changes what a handler does, and is no default.
    'mikro-orm': { ...mikroOrm('new MikroORM'), forms: ['explicit'] },
    prisma: prisma(),
  }),
  ...on('mariadb', {
    mysql2: mysql2(),
    'knex on MariaDB': knex('mysql2'),
    'typeorm on MariaDB': typeorm('mysql2'),
    'sequelize on MariaDB': sequelize('mariadb'),
  }),
  ...on('mongodb', {
    mongodb: mongodb(),
    mongoose: mongoose(),
  }),
];

/** No other test runs this version. Its command is large, so no seed draws it. */
export const [prisma6] = on('postgresql', { 'prisma 6': { ...prisma(), prismaVersion: '6.19.3' } });
export const [lazyKysely] = on('postgresql', { 'kysely with a lazy pool': kysely(true) });
const mikroOrm6 = stacks.find(({ name }) => name === 'mikro-orm 6');
export const connectedMikroOrm = {
  ...mikroOrm6,
  name: 'mikro-orm 6 that connects at start-up',
  names: [...mikroOrm6.names, 'ready'],
  open: `${mikroOrm6.open}\nconst ready = Promise.resolve().then(() => db.connect());`,
};
