// Each library as a small shop uses it. `on` is the handle of a transaction, or null outside one.
const url = 'process.env.DATABASE_URL';
const inCallback = (method) => (body) => `await ${method}(async (tx) => {\n${body}\n});`;
const byHand = (connect) => (body) =>
  `const tx = await db.${connect}();\ntry {\nawait tx.query('BEGIN');\n${body}\nawait tx.query('COMMIT');\n} finally {\ntx.release();\n}`;
const onClient = (driver) => (driver === 'pg' ? 'postgresql' : 'mariadb');

/** Knex, TypeORM and the others share this statement. Its values are our own, so it needs no escaping. */
const note = "`INSERT INTO pending_events (payload) VALUES ('${JSON.stringify(message)}')`";

/** `values` is the text of the order's fields, and `create` leaves the order in a variable of that name. */
export const databases = {
  pg: (isUuid) => ({
    engine: 'postgresql',
    packages: ['pg'],
    open: `const { Pool } = require('pg');\nconst db = new Pool({ connectionString: ${url} });`,
    create: (on) =>
      isUuid
        ? `const order = { id: randomUUID() };\nawait ${on ?? 'db'}.query('INSERT INTO orders (id, title) VALUES ($1, $2)', [order.id, title]);`
        : `const { rows: [order] } = await ${on ?? 'db'}.query('INSERT INTO orders (title) VALUES ($1) RETURNING id', [title]);`,
    note: "await tx.query('INSERT INTO pending_events (payload) VALUES ($1)', [JSON.stringify(message)]);",
    transact: byHand('connect'),
  }),
  mysql2: () => ({
    engine: 'mariadb',
    packages: ['mysql2'],
    open: `const mysql = require('mysql2/promise');\nconst db = mysql.createPool(${url});`,
    create: (on) =>
      `const [{ insertId }] = await ${on ?? 'db'}.execute('INSERT INTO orders (title) VALUES (?)', [title]);\nconst order = { id: insertId };`,
    note: "await tx.query('INSERT INTO pending_events SET ?', { payload: JSON.stringify(message) });",
    transact: byHand('getConnection'),
  }),
  knex: (_, values) => ({
    engine: 'postgresql',
    packages: ['knex', 'pg'],
    open: `const db = require('knex')({ client: 'pg', connection: ${url} });`,
    create: (on) => `const [order] = await ${on ?? 'db'}('orders').insert(${values}).returning('id');`,
    note: "await tx('pending_events').insert({ payload: JSON.stringify(message) });",
    transact: inCallback('db.transaction'),
  }),
  objection: (_, values) => ({
    engine: 'mariadb',
    packages: ['objection', 'knex', 'mysql2'],
    names: ['Order'],
    open: `const { Model } = require('objection');
const db = require('knex')({ client: 'mysql2', connection: ${url} });
Model.knex(db);
class Order extends Model {\nstatic tableName = 'orders';\n}`,
    create: (on) => `const order = await Order.query(${on ?? ''}).insert(${values});`,
    note: "await tx('pending_events').insert({ payload: JSON.stringify(message) });",
    transact: inCallback('Order.transaction'),
  }),
  kysely: (_, values) => ({
    engine: 'postgresql',
    packages: ['kysely', 'pg'],
    open: `const { Kysely, PostgresDialect } = require('kysely');
const { Pool } = require('pg');
const db = new Kysely({ dialect: new PostgresDialect({ pool: new Pool({ connectionString: ${url} }) }) });`,
    create: (on) =>
      `const order = await ${on ?? 'db'}.insertInto('orders').values(${values}).returning('id').executeTakeFirstOrThrow();`,
    note: "await tx.insertInto('pending_events').values({ payload: JSON.stringify(message) }).execute();",
    transact: inCallback('db.transaction().execute'),
  }),
  drizzle: (_, values) => ({
    engine: 'postgresql',
    packages: ['drizzle-orm', 'pg'],
    names: ['orders'],
    open: `const { pgTable, serial, text } = require('drizzle-orm/pg-core');
const { drizzle } = require('drizzle-orm/node-postgres');
const { Pool } = require('pg');
const orders = pgTable('orders', { id: serial('id').primaryKey(), title: text('title') });
const db = drizzle(new Pool({ connectionString: ${url} }));`,
    create: (on) => `const [order] = await ${on ?? 'db'}.insert(orders).values(${values}).returning();`,
    note: `await tx.execute(${note});`,
    transact: inCallback('db.transaction'),
  }),
  typeorm: (isUuid, values, driver) => ({
    engine: onClient(driver),
    packages: ['typeorm', driver],
    names: ['Order'],
    open: `const { DataSource, EntitySchema } = require('typeorm');
const columns = { id: { primary: true, ${isUuid ? "type: 'varchar'" : "type: 'int', generated: true"} }, title: { type: 'varchar' } };
const Order = new EntitySchema({ name: 'Order', tableName: 'orders', columns });
const db = new DataSource({ type: '${driver === 'pg' ? 'postgres' : 'mariadb'}', url: ${url}, entities: [Order] });`,
    ready: 'db.initialize()',
    create: (on) => `const order = await ${on ?? 'db'}.getRepository(Order).save(${values});`,
    note: `await tx.query(${note});`,
    transact: inCallback('db.transaction'),
  }),
  sequelize: (isUuid, values, driver) => ({
    engine: onClient(driver),
    packages: ['sequelize', driver],
    names: ['Order'],
    open: `const { DataTypes, Sequelize } = require('sequelize');
const db = new Sequelize(${url}, { logging: false });
const id = { primaryKey: true, ${isUuid ? 'type: DataTypes.STRING' : 'type: DataTypes.INTEGER, autoIncrement: true'} };
const Order = db.define('order', { id, title: DataTypes.STRING }, { timestamps: false });`,
    create: (on) => `const order = await Order.create(${values}${on ? `, { transaction: ${on} }` : ''});`,
    note: `await db.query(${note}, { transaction: tx });`,
    transact: inCallback('db.transaction'),
  }),
  'mikro-orm': (_, values) => ({
    engine: 'postgresql',
    packages: ['@mikro-orm/core', '@mikro-orm/postgresql'],
    names: ['Order'],
    open: `const { EntitySchema, MikroORM } = require('@mikro-orm/postgresql');
const properties = { id: { type: 'number', primary: true }, title: { type: 'string' } };
const Order = new EntitySchema({ name: 'Order', tableName: 'orders', properties });
const db = new MikroORM({ entities: [Order], clientUrl: ${url} });`,
    create: (on) => `const order = { id: await ${on ?? 'db.em'}.insert(Order, ${values}) };`,
    note: `await tx.execute(${note});`,
    transact: inCallback('db.em.transactional'),
    around: (call) => `require('@mikro-orm/core').RequestContext.create(require('./db').db.em, () => ${call})`,
  }),
  prisma: (isUuid, values, driver) => ({
    engine: onClient(driver),
    packages: ['@prisma/client', `@prisma/adapter-${driver}`],
    models: `model Order {\n  id ${isUuid ? 'String @id' : 'Int @id @default(autoincrement())'}\n  title String\n\n  @@map("orders")\n}\n`,
    open: `const { ${driver === 'pg' ? 'PrismaPg' : 'PrismaMariaDb'}: Adapter } = require('@prisma/adapter-${driver}');
const { PrismaClient } = require('@prisma/client');
const adapter = new Adapter(${driver === 'pg' ? `{ connectionString: ${url} }` : `\`\${${url}}?connectTimeout=30000\``});
const db = new PrismaClient({ adapter, transactionOptions: { maxWait: 60000, timeout: 60000 } });`,
    create: (on) => `const order = await ${on ?? 'db'}.order.create({ data: ${values} });`,
    note: 'await tx.$executeRaw`INSERT INTO pending_events (payload) VALUES (${JSON.stringify(message)})`;',
    transact: inCallback('db.$transaction'),
  }),
  mongodb: () => ({
    engine: 'mongodb',
    packages: ['mongodb'],
    names: ['orders'],
    open: `const { MongoClient } = require('mongodb');\nconst db = new MongoClient(${url});\nconst orders = db.db().collection('orders');`,
    create: (on) =>
      `const { insertedId } = await orders.insertOne({ title }${on ? `, { session: ${on} }` : ''});\nconst order = { id: String(insertedId) };`,
    note: "await db.db().collection('pending_events').insertOne({ payload: message }, { session: tx });",
    transact: (body) => inCallback('db.withSession')(`await tx.withTransaction(async () => {\n${body}\n});`),
  }),
  mongoose: () => ({
    engine: 'mongodb',
    packages: ['mongoose', 'mongodb'],
    names: ['Order'],
    open: `const mongoose = require('mongoose');
const db = mongoose.connection;
const Order = mongoose.model('Order', new mongoose.Schema({ title: String }));`,
    ready: `require('mongoose').connect(${url})`,
    create: (on) => `const order = await new Order({ title }).save(${on ? `{ session: ${on} }` : ''});`,
    note: "await db.collection('pending_events').insertOne({ payload: message }, { session: tx });",
    transact: inCallback('db.transaction'),
  }),
};

const nest = (transport, options) => `require('reflect-metadata');
const { ClientProxyFactory, Transport } = require('@nestjs/microservices');
const bus = ClientProxyFactory.create({ transport: Transport.${transport}, options: ${options} });`;
const emit = (name) => `await require('rxjs').lastValueFrom(bus.emit('${name}', message));`;
const nestPackages = ['@nestjs/microservices', '@nestjs/common', '@nestjs/core', 'reflect-metadata', 'rxjs'];

/** `queue` is a name that no other test uses. */
export const brokers = {
  BullMQ: (queue) => ({
    service: 'redis',
    packages: ['bullmq', 'ioredis'],
    open: `const { Queue } = require('bullmq');\nconst bus = new Queue('${queue}', { connection: { url: process.env.BROKER_URL } });`,
    publish: (name) => `await bus.add('${name}', message);`,
  }),
  Bull: (queue) => ({
    service: 'redis',
    packages: ['bull'],
    open: `const Queue = require('bull');\nconst bus = new Queue('${queue}', process.env.BROKER_URL);`,
    publish: (name) => `await bus.add('${name}', message);`,
  }),
  amqplib: (queue, method = 'createChannel') => ({
    service: 'rabbitmq',
    packages: ['amqplib'],
    open: `const amqp = require('amqplib');
const bus = {};
bus.open = async () => {
  const connection = await amqp.connect(process.env.BROKER_URL);
  bus.channel = await connection.${method}();
  await bus.channel.assertExchange('${queue}', 'topic');
  await bus.channel.assertQueue('${queue}');
  await bus.channel.bindQueue('${queue}', '${queue}', '#');
};`,
    ready: 'bus.open()',
    publish: (name) => `bus.channel.publish('${queue}', '${name}', Buffer.from(JSON.stringify(message)));`,
  }),
  'amqplib with confirms': (queue) => {
    const plain = brokers.amqplib(queue, 'createConfirmChannel');
    return { ...plain, publish: (name) => `${plain.publish(name)}\nawait bus.channel.waitForConfirms();` };
  },
  KafkaJS: (queue) => ({
    service: 'kafka',
    packages: ['kafkajs'],
    open: `const { Kafka } = require('kafkajs');\nconst bus = new Kafka({ brokers: [process.env.BROKER_URL] }).producer();`,
    ready: 'bus.connect()',
    publish: (name) => `await bus.send({ topic: '${queue}.${name}', messages: [{ value: JSON.stringify(message) }] });`,
  }),
  "Nest's RabbitMQ": (queue) => ({
    service: 'rabbitmq',
    packages: [...nestPackages, 'amqplib', 'amqp-connection-manager'],
    open: nest('RMQ', `{ urls: [process.env.BROKER_URL], queue: '${queue}' }`),
    ready: 'bus.connect()',
    publish: emit,
  }),
  "Nest's Kafka": (queue) => ({
    service: 'kafka',
    packages: [...nestPackages, 'kafkajs'],
    open: nest('KAFKA', '{ client: { brokers: [process.env.BROKER_URL] }, producerOnlyMode: true }'),
    ready: 'bus.connect()',
    publish: (name) => emit(`${queue}.${name}`),
  }),
};

/** The relay of the outbox by hand uses the plain driver. */
export const pendingEvents = {
  postgresql: `const pool = new (require('pg').Pool)({ connectionString: ${url} });
const list = async () => (await pool.query('SELECT id, payload FROM pending_events ORDER BY id')).rows;
const remove = (id) => pool.query('DELETE FROM pending_events WHERE id = $1', [id]);`,
  mariadb: `const pool = require('mysql2/promise').createPool(${url});
const list = async () => (await pool.query('SELECT id, payload FROM pending_events ORDER BY id'))[0];
const remove = (id) => pool.query('DELETE FROM pending_events WHERE id = ?', [id]);`,
  mongodb: `const events = new (require('mongodb').MongoClient)(${url}).db().collection('pending_events');
const list = async () => (await events.find().toArray()).map(({ _id, payload }) => ({ id: _id, payload: JSON.stringify(payload) }));
const remove = (_id) => events.deleteOne({ _id });`,
};
