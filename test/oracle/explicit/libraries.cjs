// Each library as an application uses it, on a pool of one connection.
// `db` is what `transaction` gets, `root` what set-up registers, and `own` runs work in the library's own transaction.

const insertOn = { postgresql: 'INSERT INTO items (id) VALUES ($1)', other: 'INSERT INTO items (id) VALUES (?)' };
const ignore = () => undefined;

function openDriver({ load, engine, url, hasPostgresJs }, hasPromises = true) {
  if (hasPostgresJs) return load('postgres')(url, { max: 1, onnotice: ignore, backoff: false });
  if (engine === 'postgresql') return new (load('pg').Pool)({ connectionString: url, max: 1 }).on('error', ignore);
  return load(hasPromises ? 'mysql2/promise' : 'mysql2').createPool({ uri: url, connectionLimit: 1 });
}

async function byHand(client, work) {
  client.on('error', ignore);
  try {
    await client.query('BEGIN');
    await work(client);
    await client.query('COMMIT');
  } catch (error) {
    await client.query('ROLLBACK').catch(ignore);
    throw error;
  } finally {
    client.release();
    client.removeListener('error', ignore);
  }
}

function openKnex({ load, engine, url }) {
  const client = engine === 'postgresql' ? 'pg' : 'mysql2';
  return load('knex')({ client, connection: url, pool: { min: 0, max: 1 }, log: { warn: ignore } });
}

module.exports = {
  pg(given) {
    const db = openDriver(given);
    const own = async (work) => byHand(await db.connect(), work);
    return { db, insert: (id, on = db) => on.query(insertOn.postgresql, [id]), own, close: () => db.end() };
  },
  'postgres.js'(given) {
    const db = openDriver(given);
    const insert = (id, sql = db) => sql`INSERT INTO items (id) VALUES (${id})`;
    return { db, insert, own: (work) => db.begin(work), close: () => db.end() };
  },
  mysql2(given) {
    const db = openDriver(given);
    const own = async (work) => byHand(await db.getConnection(), work);
    return { db, insert: (id, on = db) => on.execute(insertOn.other, [id]), own, close: () => db.end() };
  },
  knex(given) {
    const db = openKnex(given);
    const insert = (id, on = db) => on('items').insert({ id });
    return { db, insert, own: (work) => db.transaction(work), close: () => db.destroy() };
  },
  objection(given) {
    class Item extends given.load('objection').Model {
      static tableName = 'items';
    }
    Item.knex(openKnex(given));
    const insert = (id, on) => Item.query(on).insert({ id });
    return { db: Item.knex(), insert, own: (work) => Item.transaction(work), close: () => Item.knex().destroy() };
  },
  kysely(given) {
    const { Kysely, MysqlDialect, PostgresDialect } = given.load('kysely');
    const root = openDriver(given, false);
    const dialect = given.hasPostgresJs
      ? new (given.load('kysely-postgres-js').PostgresJSDialect)({ postgres: root })
      : new (given.engine === 'postgresql' ? PostgresDialect : MysqlDialect)({ pool: root });
    const db = new Kysely({ dialect });
    const insert = (id, on = db) => on.insertInto('items').values({ id }).execute();
    return { db, root, insert, own: (work) => db.transaction().execute(work), close: () => db.destroy() };
  },
  drizzle(given) {
    const { load, engine, hasPostgresJs } = given;
    const core = load(engine === 'postgresql' ? 'drizzle-orm/pg-core' : 'drizzle-orm/mysql-core');
    const items = (core.pgTable ?? core.mysqlTable)('items', { id: core.text('id') });
    const driver = hasPostgresJs ? 'postgres-js' : engine === 'postgresql' ? 'node-postgres' : 'mysql2';
    const pool = openDriver(given);
    const db = load(`drizzle-orm/${driver}`).drizzle(pool);
    const insert = (id, on = db) => on.insert(items).values({ id });
    return { db, insert, own: (work) => db.transaction(work), close: () => pool.end() };
  },
  async typeorm({ load, engine, url, version = 'typeorm' }) {
    const { Connection, DataSource, EntitySchema } = load(version);
    const Item = new EntitySchema({ name: 'Item', tableName: 'items', columns: { id: { type: String, primary: true } } });
    const type = engine === 'postgresql' ? 'postgres' : 'mysql';
    const options = { type, url, entities: [Item], extra: type === 'postgres' ? { max: 1 } : { connectionLimit: 1 } };
    const root = await (DataSource ? new DataSource(options).initialize() : new Connection(options).connect());
    const insert = (id, manager = root.manager) => manager.getRepository(Item).save({ id });
    const close = () => (root.destroy ?? root.close).call(root);
    return { db: root.getRepository(Item), root, insert, own: (work) => root.transaction(work), close };
  },
  async 'mikro-orm'({ load, engine, url }) {
    const { MikroORM } = load(engine === 'postgresql' ? '@mikro-orm/postgresql' : '@mikro-orm/mysql');
    const { EntitySchema } = load('@mikro-orm/core');
    const properties = { id: { type: 'string', primary: true } };
    const Item = new EntitySchema({ name: 'Item', tableName: 'items', properties });
    const dbName = new URL(url).pathname.slice(1);
    const root = await MikroORM.init({ entities: [Item], clientUrl: url, dbName, pool: { min: 0, max: 1 } });
    return {
      root,
      get db() {
        return root.em.fork();
      },
      insert: (id, em = root.em.fork()) => em.persist(em.create(Item, { id })).flush(),
      own: (work) => root.em.fork().transactional(work),
      close: () => root.close(true),
    };
  },
  sequelize({ load, url }) {
    const { DataTypes, Sequelize } = load('sequelize');
    const db = new Sequelize(url, { logging: false, pool: { max: 1 }, define: { timestamps: false } });
    const Item = db.define('item', { id: { type: DataTypes.STRING, primaryKey: true } });
    const insert = (id, transaction) => Item.create({ id }, { transaction });
    return { db, insert, own: (work) => db.transaction(work), close: () => db.close() };
  },
  prisma({ load, engine, url, prisma }) {
    const { PrismaPg, PrismaMariaDb } = load(`${prisma.folder}/node_modules/@prisma/adapter-${engine === 'postgresql' ? 'pg' : 'mariadb'}`);
    const { hostname: host, port, username: user, password, pathname } = new URL(url);
    const adapter = PrismaPg
      ? new PrismaPg({ connectionString: url, max: 1 })
      : new PrismaMariaDb({ host, port: Number(port), user, password, database: pathname.slice(1), connectionLimit: 1 });
    const db = new (load(prisma.client).PrismaClient)({ adapter });
    const own = (work) => db.$transaction(work, { maxWait: 60_000, timeout: 60_000 });
    return { db, insert: (id, on = db) => on.item.create({ data: { id } }), own, close: () => db.$disconnect() };
  },
  async mongodb({ load, url }) {
    const root = await new (load('mongodb').MongoClient)(url, { maxPoolSize: 1 }).connect();
    const items = root.db().collection('items');
    const own = (work) => root.withSession((session) => session.withTransaction(work));
    return { db: items, root, insert: (_id, session) => items.insertOne({ _id }, { session }), own, close: () => root.close() };
  },
  async mongoose({ load, url }) {
    const root = load('mongoose');
    await root.connect(url, { maxPoolSize: 1 });
    const Item = root.model('Item', new root.Schema({ _id: String }, { versionKey: false, autoCreate: false }));
    // The same document in each attempt, which has to be saved again after an abort.
    const documents = new Map();
    const insert = (_id, session) => documents.set(_id, documents.get(_id) ?? new Item({ _id })).get(_id).save({ session });
    return { db: Item, root, insert, forget: () => documents.clear(), own: (work) => root.connection.transaction(work), close: () => root.disconnect() };
  },
};
