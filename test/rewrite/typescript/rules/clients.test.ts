import { describe, expect, test } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { temporaryProject } from '../../../project.js';

// These tests are about verdicts: which ways to set up a client of a database or a broker are refused, or lead to a question.

type Files = Readonly<Record<string, string>>;

async function project(dependencies: readonly string[], files: Files) {
  const manifest = { name: 'orders', dependencies: Object.fromEntries(dependencies.map((name) => [name, '*'])) };
  const cwd = temporaryProject({ 'package.json': JSON.stringify(manifest), ...files });
  const run = async (...args: string[]) => JSON.parse((await outboxify([...args, '--format', 'json'], { cwd })).stdout);
  await run('init');
  return { cwd, run };
}

/** Returns the refusals and the kinds of question, sorted. These projects have no outbox, which keeps them fast. */
function verdictOf({ reasons = [], questions = [] }: { reasons?: { code: string }[]; questions?: { id: string }[] }) {
  const kinds = [...reasons.map(({ code }) => code), ...questions.map(({ id }) => `${id.split(':')[0]}?`)];
  return [...new Set(kinds)]
    .filter((kind) => !/^(?:no-outbox|no-inbox|unanswered)$/.test(kind))
    .sort()
    .join(' ');
}

/** Set-up joins only a service that has no scope yet. */
const unjoined = {
  'src/earlier.ts':
    "import { withOutbox } from './outbox';\nexport const run = (work) => withOutbox({ events: [] }, work);\n",
  'src/outbox/index.ts': "export { withOutbox } from '@outboxify/runtime/scope';\n",
};

const broker = `import { Queue, Worker } from 'bullmq';\nconst queue = new Queue('mail');\n`;

/** A service with a handler for each piece of work. Returns the verdict of each. */
async function verdicts(dependencies: readonly string[], setup: string, work: Files, more: Files = {}): Promise<Files> {
  const handlers = Object.entries(work).map(
    ([name, body]) =>
      `export async function ${name}(order, given) {\n${body}\nawait queue.add('${name}', { id: order.id });\n}\n`,
  );
  const { run } = await project([...dependencies, 'bullmq'], {
    'src/db.ts': setup,
    'src/orders.ts': `${broker}import * as all from './db';\nimport { db, other } from './db';\n${handlers.join('')}`,
    ...more,
  });
  const { findings } = await run('scan');
  return Object.fromEntries(findings.map(({ handler, rewrite }) => [handler.name, verdictOf(rewrite)]));
}

describe('Prisma', () => {
  const schema = {
    'prisma/schema.prisma': 'datasource db {\n  provider = "postgresql"\n}\nmodel Order {\n  id Int @id\n}\n',
  };
  const head = "import { PrismaClient } from '@prisma/client';\n";
  const move = 'await db.order.delete({ where: order });\nawait other.order.create({ data: order });';
  const both = (make: (name: string) => string): string =>
    `export const db = ${make('live')};\nexport const other = ${make('archive')};`;

  test.each([
    ['two adapters', both((name) => `new PrismaClient({ adapter: ${name} })`), 'database?'],
    [
      'a factory that is called twice',
      `function open(adapter) { return new PrismaClient({ adapter }); }\n${both((name) => `open(${name})`)}`,
      'database?',
    ],
    [
      'two objects of a subclass',
      `class Db extends PrismaClient { constructor(adapter) { super({ adapter }); } }\n${both((name) => `new Db(${name})`)}`,
      'database?',
    ],
    [
      'clients of two schemas',
      "import { PrismaClient as Archive } from '../generated/archive';\nexport const db = new PrismaClient();\nexport const other = new Archive();",
      'database?',
    ],
    ['two clients without arguments', both(() => 'new PrismaClient()'), ''],
    [
      'a singleton',
      `let client;\nfunction get() { return (client ??= new PrismaClient({ adapter })); }\n${both(() => 'get()')}`,
      '',
    ],
  ])('%s', async (_, setup, verdict) => {
    expect(await verdicts(['@prisma/client'], head + setup, { move }, schema)).toEqual({ move: verdict });
  });

  test.each([
    ['the same words', 'process.env.URL', 'process.env.URL', false],
    ['another address', 'process.env.URL', 'process.env.ARCHIVE_URL', true],
    ['a variable', 'url', 'url', true],
  ])('a server and a worker that make their clients with %s', async (_, server, worker, isInDoubt) => {
    const entry = (url) =>
      `${head}${broker}const db = new PrismaClient({ adapter: new PrismaPg({ connectionString: ${url} }) });\n`;
    const { run } = await project(['@prisma/client', 'bullmq'], {
      ...schema,
      'src/server.ts': `${entry(server)}export async function place(order) {\nawait db.order.create({ data: order });\nawait queue.add('placed', { id: order.id });\n}\n`,
      'src/worker.ts': `${entry(worker)}new Worker('mail', async (job) => { await db.order.delete({ where: job.data }); });\n`,
    });
    expect((await run('scan')).findings.map(({ rewrite }) => verdictOf(rewrite))).toEqual(['']);
    await run('migration', 'outbox', '--tool', 'sql', '--write');
    const planned = JSON.stringify(await run('rewrite', 'place', '--to', 'dual-publish'));
    expect(planned.includes('says that the scope saw no write')).toBe(isInDoubt);
  });

  test('without a join, an extension that opens a transaction is refused where it is used', async () => {
    const setup = `${head}import { forTenant } from './tenant';
export const db = new PrismaClient();
export const other = db.$extends(forTenant());`;
    const tenant = `import { Prisma } from '@prisma/client';
export const forTenant = () => Prisma.defineExtension((client) => client.$extends({ query: { $allModels: {
  async $allOperations({ args, query }) { return (await client.$transaction([setTenant(), query(args)]))[1]; } } } }));`;
    const work = {
      extended: 'await other.order.create({ data: order });',
      plain: 'await db.order.create({ data: order });',
    };
    const files = { ...schema, 'src/tenant.ts': tenant };
    const injected = `${broker}import { PrismaClient } from '@prisma/client';
export class Orders {
  constructor(private readonly prisma: PrismaClient) {}
  async place(order) { await this.prisma.order.create({ data: order }); await queue.add('placed', { id: order.id }); }
}`;
    const more = { ...files, 'src/class.ts': injected };
    expect(Object.values(await verdicts(['@prisma/client'], setup, work, more))).toEqual(['', '', '']);
    expect(await verdicts(['@prisma/client'], setup, work, { ...more, ...unjoined })).toEqual({
      extended: 'hook',
      plain: 'database?',
      'Orders.place': 'database? extension?',
    });
  });
});

describe('Drizzle', () => {
  const insert = { place: 'await db.insert(all.orders).values(order);' };
  const onPg = "import { drizzle } from 'drizzle-orm/node-postgres';\nimport pg from 'pg';\n";
  const onNeon = "import { drizzle as overHttp } from 'drizzle-orm/neon-http';\n";

  test.each([
    ["Neon's HTTP driver", `${onNeon}export const db = overHttp(url);`, 'database-unsupported'],
    [
      'one client',
      `${onPg}const client = new pg.Client();\nexport const db = drizzle({ client });`,
      'database-unsupported',
    ],
    [
      'a pool, beside an HTTP driver for other work',
      `${onPg}${onNeon}export const db = drizzle(new pg.Pool());\nexport const other = overHttp(url);`,
      '',
    ],
  ])('on %s', async (_, setup, verdict) => {
    expect(await verdicts(['drizzle-orm', 'pg'], setup, insert)).toEqual({ place: verdict });
  });
});

test.each([
  ['', 'database-unsupported'],
  ['export const inContext = (next) => RequestContext.create(db.em, next);', 'request-context?'],
])("MikroORM's global entity manager, with %j", async (more, verdict) => {
  const setup = `import { MikroORM, RequestContext } from '@mikro-orm/postgresql';
export const db = await MikroORM.init({ allowGlobalContext: true });\n${more}`;
  const work = { place: 'await db.em.persistAndFlush(order);' };
  expect(await verdicts(['@mikro-orm/core', '@mikro-orm/postgresql'], setup, work)).toEqual({ place: verdict });
});

test("TypeORM's connection named 'default' is no second one", async () => {
  const names = { literal: "'default'", constant: 'MAIN', reports: "'reports'" };
  const classes = Object.entries(names).map(
    ([name, connection]) => `export class Of_${name} {
  constructor(@InjectRepository(Order) private orders: Repository<Order>, @InjectEntityManager(${connection}) private manager: EntityManager) {}
  async ${name}(id: number) {
    await this.orders.update(id, {});
    await this.manager.delete(Order, id);
    await queue.add('${name}', { id });
  }
}`,
  );
  const { run } = await project(['typeorm', '@nestjs/typeorm', 'pg', 'bullmq'], {
    'src/orders.ts': `${broker}import { InjectEntityManager, InjectRepository, TypeOrmModule } from '@nestjs/typeorm';
import { EntityManager, Repository } from 'typeorm';
const MAIN = 'default';
class Order {}
export const imports = [TypeOrmModule.forRoot({ name: MAIN, type: 'postgres' })];
${classes.join('\n')}`,
  });
  const { findings } = await run('scan');
  expect(findings.map(({ rewrite }) => verdictOf(rewrite))).toEqual(['', '', 'several-data-sources']);
});

test("a transaction's callback is no option, wherever it is written", async () => {
  const setup = `import { drizzle } from 'drizzle-orm/node-postgres';
export const db = drizzle('');
export async function work(tx) { await tx.delete(orders); }
export const workFor = (id) => async (tx) => { await tx.insert(orders).values({ id }); };`;
  const work = {
    named: 'await db.transaction(all.work);',
    made: 'await db.transaction(all.workFor(order.id));',
    strict: "await db.transaction(all.work, { isolationLevel: 'serializable' });",
  };
  expect(await verdicts(['drizzle-orm', 'pg'], setup, work)).toEqual({ named: '', made: '', strict: 'gap?' });
});

test("Kysely's objects for a schema are refused only beside another object", async () => {
  const setup =
    "import { Kysely } from 'kysely';\nexport const db = new Kysely({});\nexport const other = db.withSchema('audit');";
  const insert = (on: string): string => `await ${on}.insertInto('orders').values(order).execute();`;
  const work = {
    shared: insert('db') + insert('other'),
    local: `const audit = db.withSchema('audit');\n${insert('db')}${insert('audit')}`,
    nested: `await db.transaction().execute(async (trx) => { const audit = trx.withSchema('audit'); ${insert('audit')} });`,
    alone: insert('other') + insert('other'),
    inline: insert('db') + insert("db.withSchema('audit')"),
  };
  expect(await verdicts(['kysely', 'pg'], setup, work)).toEqual({
    shared: 'several-data-sources',
    local: 'several-data-sources',
    nested: '',
    alone: '',
    inline: '',
  });
});

test.each([
  ['mysql2', 'gap?'],
  ['pg', ''],
])('a truncation as an option of Sequelize on %s', async (driver, verdict) => {
  const setup = `import { Sequelize } from 'sequelize';
export const other = new Sequelize(url);
export const db = other.define('order', {});
export const everything = { truncate: true };
export const statement = 'TRUNCATE orders';`;
  const after = (query: string): string => `await db.create(order);\nawait ${query};`;
  const work = {
    inline: after('db.destroy({ truncate: true })'),
    constant: after('db.destroy({ ...all.everything })'),
    off: after('db.destroy({ where: {}, truncate: false })'),
    raw: after('other.query(all.statement)'),
  };
  expect(await verdicts(['sequelize', driver], setup, work)).toEqual({
    inline: verdict,
    constant: verdict,
    off: '',
    raw: 'gap?',
  });
});

describe('MongoDB', () => {
  const setup = `import mongoose from 'mongoose';
mongoose.connect('mongodb://database/orders?replicaSet=main');
export const db = mongoose.model('Order', new mongoose.Schema({}));
const readings = new mongoose.Schema({}, { timeseries: { timeField: 'at' } });
export const other = mongoose.model('Reading', readings);
const lines = new mongoose.Schema({});
lines.set('capped', 1024);
export const Line = mongoose.model('Line', lines);`;

  test('an update needs an answer about conflicts, and some collections allow no transaction', async () => {
    const work = {
      insert: 'await db.create(order);',
      saveNew: 'const made = new db(order);\nawait made.save();',
      saveFound: 'const found = await db.findById(order.id);\nawait found.save();',
      update: 'await db.updateOne({}, { $inc: { count: 1 } });',
      series: 'await other.create(order);',
      capped: 'await new all.Line(order).save();',
    };
    // A joined scope repeats a first write that conflicts.
    expect(await verdicts(['mongoose'], setup, work)).toMatchObject({ saveFound: '', update: '' });
    expect(await verdicts(['mongoose'], setup, work, unjoined)).toEqual({
      insert: '',
      saveNew: '',
      saveFound: 'conflict?',
      update: 'conflict?',
      series: 'query-unsupported',
      capped: 'query-unsupported',
    });
  });

  test('so does an inbox', async () => {
    const { run } = await project(['mongoose', 'bullmq'], {
      'src/db.ts': setup,
      'src/worker.ts': `${broker}import { db, other } from './db';
async function count(job) { await db.updateOne({}, { $inc: { count: job.data.count++ } }); }
async function measure(job) { await other.create(job.data); }
new Worker('counts', count);
new Worker('readings', measure);`,
    });
    await run('migration', 'inbox', '--write');
    expect(verdictOf(await run('inbox', '--transaction', 'count'))).toBe('conflict?');
    expect(verdictOf(await run('inbox', '--transaction', 'measure'))).toBe('query-unsupported');
  });
});

describe('brokers', () => {
  const knex = "const knex = require('knex');\nexports.db = knex({ client: 'pg' });\n";
  const service = (name: string, clients: string, publish: string) =>
    project(['knex', 'pg', name], {
      'src/db.js': knex,
      'src/settings.js': 'exports.connection = { host: process.env.HOST };',
      'src/orders.js': `const { db } = require('./db');
const { connection } = require('./settings');
const library = require('${name}');
${clients}
exports.place = async function place(order) {\nawait db('orders').insert(order);\nawait ${publish};\n};`,
    });
  const add = "one.add('placed', { id: order.id })";
  const queues = (first: string, second: string): string =>
    `const one = new library.Queue('a', { connection: ${first} });\nconst two = new library.Queue('b', { connection: ${second} });`;
  const sns = (sqs: string): string =>
    `one.publish({ TopicArn: 'arn', MessageStructure: 'json', Message: JSON.stringify({ default: ${sqs} }) })`;

  test.each([
    ['two databases', 'bullmq', queues('connection', '{ ...connection, db: 2 }'), add, 'own connection'],
    ['one address', 'bullmq', queues('connection', '{ host: process.env.HOST, db: 0, keepAlive: 1 }'), add, ''],
    [
      'a factory',
      'bull',
      "const open = (name, url) => new library(name, url);\nconst one = open('a', process.env.A);\nconst two = open('b', process.env.B);",
      add,
      'own connection',
    ],
    [
      'two clusters',
      'kafkajs',
      "const one = new library.Kafka({ brokers: ['a'] }).producer();\nconst two = new library.Kafka({ brokers: ['b'] });",
      "one.send({ topic: 'orders', messages: [{ value: JSON.stringify(order) }] })",
      'own connection',
    ],
    [
      'two virtual hosts',
      'amqplib',
      "let one;\nexports.start = async () => {\none = await (await library.connect('amqp://a/1')).createChannel();\nawait library.connect('amqp://a/2');\n};",
      "one.sendToQueue('orders', Buffer.from(JSON.stringify(order)))",
      'own connection',
    ],
    [
      'a text for each protocol',
      '@aws-sdk/client-sns',
      'const one = new library.SNS({});',
      sns('order.text'),
      'sns-structure?',
    ],
    [
      'JSON for each protocol',
      '@aws-sdk/client-sns',
      'const one = new library.SNS({});',
      sns('JSON.stringify(order)'),
      '',
    ],
  ])('%s of %s', async (_, name, clients, publish, verdict) => {
    const { cwd, run } = await service(name, clients, publish);
    const { stdout } = await outboxify(['explain', 'place'], { cwd });
    const [{ rewrite }] = (await run('scan')).findings;
    expect(/^\s*\+.*\bconnection: '/m.test(stdout) ? 'own connection' : verdictOf(rewrite)).toBe(verdict);
  });

  test.each([
    ['^6.7.0', true],
    ['^5.13.0', false],
  ])('the relay of BullMQ %s needs ioredis: %s', async (range, isNeeded) => {
    const manifest = JSON.stringify({ name: 'orders', dependencies: { knex: '3', pg: '8', bullmq: range } });
    const { cwd, run } = await project([], { 'package.json': manifest, 'src/db.js': knex });
    await run('migration', 'outbox', '--write');
    const { stderr } = await outboxify(['relay', '--transport', 'bullmq', '--force', 'test'], { cwd });
    expect(stderr).toContain('REDIS_URL');
    expect(stderr.includes('dependencies: ioredis')).toBe(isNeeded);
  });
});
