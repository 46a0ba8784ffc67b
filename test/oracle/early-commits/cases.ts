// Handlers that make a scope commit early, by the runtime's reason, and some like them that do not.
const head = {
  pg: "const { Pool } = require('pg');\nexports.db = new Pool({ connectionString: process.env.DATABASE_URL });",
  mysql2: "exports.db = require('mysql2/promise').createPool(process.env.DATABASE_URL);",
  knex: "exports.db = require('knex')({ client: 'pg', connection: process.env.DATABASE_URL });",
  sequelize: `const { Sequelize, DataTypes } = require('sequelize');
const db = new Sequelize(process.env.DATABASE_URL.replace('mysql:', 'mariadb:'), { dialect: 'mariadb', logging: false });
const Item = db.define('Item', { id: { type: DataTypes.STRING, primaryKey: true } }, { tableName: 'items', timestamps: false });
const Hooked = db.define('Hooked', { id: { type: DataTypes.STRING, primaryKey: true } }, { tableName: 'items', timestamps: false });
Hooked.afterCreate(async () => { await Item.findOrCreate({ where: { id: 'seed' } }); });
module.exports = { db, Item, Hooked };`,
  typeorm: `const { DataSource, EntitySchema } = require('typeorm');
const columns = { id: { type: String, primary: true }, amount: { type: Number, default: 0 } };
const Item = new EntitySchema({ name: 'Item', tableName: 'items', columns });
const db = new DataSource({ type: 'mysql', url: process.env.DATABASE_URL, entities: [Item] });
module.exports = { db, Item, start: () => db.initialize() };`,
  mongodb: `const { MongoClient } = require('mongodb');
const client = new MongoClient(process.env.DATABASE_URL);
module.exports = { db: client.db(), start: () => client.connect() };`,
};

const pg = "await db.query('INSERT INTO items (id) VALUES ($1)', [id]);";
const mysql = "await db.query('INSERT INTO items (id) VALUES (?)', [id]);";
const knex = "await db('items').insert({ id });";
const count = "await db.query('SELECT count(*) FROM parts');";
const ownMysql = (inside = '') => `const own = await db.getConnection();
  await own.beginTransaction();
  ${inside}
  await own.query('INSERT INTO items (id) VALUES (?)', [id]);
  await own.commit();
  own.release();`;
const mongodb = "await db.collection('items').insertOne({ _id: id });";

/** Each case is `[reason, write, what follows it]`. Without a reason, the write commits with its event. */
export const stacks = [
  {
    library: 'pg',
    engine: 'postgresql',
    cases: [
      [null, pg, count + count],
      [null, pg, 'await db.query("SELECT lower(id), \'now()\' FROM parts WHERE id < $1", [String(Date.now())]);'],
      ['clock', pg, "await db.query('SELECT id FROM parts WHERE id < now()::text');"],
      ['statement', pg, "await db.query('SELECT id FROM parts FOR UPDATE');"],
      ['statement', pg, "await db.query('SELECT id, md5(id) FROM parts');"],
      ['lock', pg, "await db.query('SELECT pg_advisory_unlock_all()');"],
      ['length', pg, `for (let n = 0; n < 101; n += 1) ${count}`],
      ['length', pg, `await Promise.all([db.query('SELECT count(*) FROM generated'), db.query('SELECT 1')]);`],
      ['timeout', pg, "await db.query({ text: 'SELECT 1', query_timeout: 60000 });"],
      ['setting', pg, "await db.query('SELECT set_config(lower($1), $2, true)', ['my.tenant', id]);"],
      ['session', pg, "await db.query('LISTEN items');"],
      ['output', pg, 'await fetch(process.env.SERVER_URL);'],
      ['idle', pg, 'await new Promise((resolve) => setTimeout(resolve, 300));'],
    ],
  },
  {
    library: 'knex',
    engine: 'postgresql',
    cases: [
      [null, knex, "await db('parts').where({ id: 'for update (now)' });"],
      ['clock', knex, "await db('parts').select(db.fn.now());"],
      ['clock', knex, "await db('parts').whereRaw('id < current_timestamp::text');"],
      ['statement', knex, "await db('parts').forShare();"],
      ['transaction', knex, "await db.transaction((trx) => trx('parts').first());"],
      ['transaction', knex, "await db.transaction(async (trx) => { if (!id) await trx('parts').insert({ id }); });"],
      [
        'isolation',
        "await db.transaction((trx) => trx('items').insert({ id }), { isolationLevel: 'repeatable read' });",
        "await db('parts').first();",
      ],
    ],
  },
  {
    library: 'mysql2',
    engine: 'mariadb',
    cases: [
      [null, mysql, `${count + count} await db.query('SELECT now()');`],
      [null, ownMysql(), count],
      ['isolation', ownMysql(), count + count],
      ['isolation', ownMysql("await own.query('SELECT count(*) FROM parts');"), count],
      ['isolation', "await db.query('INSERT INTO items (id) SELECT ?', [id]);", count + count],
      ['lock', mysql, 'await db.query("SELECT release_lock(\'items\')");'],
      ['connection', mysql, "await db.query('DROP TABLE IF EXISTS scratch');"],
      ['statement', mysql, "await db.query('SELECT id FROM parts LOCK IN SHARE MODE');"],
    ],
  },
  {
    library: 'sequelize',
    engine: 'mariadb',
    cases: [
      [null, 'await Item.create({ id });', 'await Item.findAndCountAll();'],
      [null, 'await Item.findOrCreate({ where: { id } });', ''],
      ['isolation', 'await Item.findOrCreate({ where: { id } });', 'await Item.findAll();'],
      [
        'isolation',
        'await db.transaction((transaction) => Item.create({ id }, { transaction }));',
        'await Item.findAndCountAll();',
      ],
      ['statement', 'await Item.create({ id });', 'await Item.findAll({ lock: true });'],
      ['transaction', 'await Hooked.create({ id });', ''],
      ['transaction', 'await Item.create({ id });', "await Item.findOrCreate({ where: { id: 'seed' } });"],
    ],
  },
  {
    library: 'typeorm',
    engine: 'mariadb',
    cases: [
      [null, 'await db.getRepository(Item).save({ id });', 'await db.getRepository(Item).count();'],
      ['isolation', 'await db.getRepository(Item).save([{ id }]);', 'await db.getRepository(Item).count();'],
    ],
  },
  {
    library: 'mongodb',
    engine: 'mongodb',
    cases: [
      [null, mongodb, "await db.collection('items').findOne({ amount: { $gt: 1 } });"],
      [null, mongodb, "await db.collection('parts').findOne({ name: { $regex: 'a' } });"],
      ['statement', mongodb, "await db.collection('items').findOne({ name: { $regex: 'a' } });"],
      ['session', mongodb, "await db.collection('items').find().toArray();"],
      ['statement', "await db.collection('items').insertOne({ _id: id }, { writeConcern: { wtimeout: 900 } });", ''],
    ],
  },
].map((stack) => ({ ...stack, head: head[stack.library] }));

/** The reasons that come of a message, of the patch or of an older runtime, and not of a query or a wait. */
export const otherReasons = ['contention', 'earlier-message', 'inbox', 'not-held', 'outside-call', 'scope-end'];
