import { execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { installRuntime } from '../../../scripts/installed-runtime.mjs';
import { outboxify } from '../../cli/in-process.js';
import { repository } from '../../drivers/runtime.js';
import { createDatabase } from '../../drivers/server.js';
import { temporaryProject } from '../../project.js';
import { service } from '../service.js';

// Most handlers publish inside a transaction of their own. Calls commit, leave before the publish, or fail after it.

const [postgres, mongodb, redis] = await Promise.all([service('postgres'), service('mongodb'), service('redis')]);

const head = `const { Queue } = require('bullmq');
const queue = new Queue(process.env.QUEUE, { connection: { url: process.env.REDIS_URL } });
const tell = (id) => queue.add('added', { id });
function check(id) {
  if (id.endsWith('fails')) throw new Error('late');
}
`;

const main = `const { open, rows, close, queue, ...handlers } = require('./src/handlers');
(async () => {
  await open();
  const calls = Object.entries(handlers).flatMap(([name, handler]) => ['a', 'b', 'leaves', 'fails'].map((end) => handler(name + ' ' + end)));
  const results = await Promise.all(calls.map((call) => call.catch(({ message }) => message)));
  const ids = (list) => list.map((each) => (typeof each === 'string' ? JSON.parse(each) : each).id).filter((id) => id !== 'seed').sort();
  const sent = ids((await queue.getJobs()).map(({ data }) => data));
  const stored = ids((await rows('outbox')).map(({ payload }) => payload));
  console.log(JSON.stringify({ results, sent, stored, items: ids(await rows('items')) }));
  await queue.obliterate();
  await Promise.all([queue.close(), close()]);
})();
`;

const work = (write: string) => `${write};
    if (id.endsWith('leaves')) return 'left';
    await tell(id);
    check(id);
    return 'done';`;

const onMongodb = (setUp: string, write: string) => `${setUp}
const rows = (name) => database().collection(name).find().toArray();
const open = () => connect().then(() => Promise.all(['items', 'outbox'].map((name) => database().createCollection(name))));
const close = () => database().dropDatabase().then(() => client.close());
async function inTransaction(run) {
  const session = await client.startSession();
  try {
    return await session.withTransaction(() => run(session));
  } finally {
    await session.endSession();
  }
}

async function callback(id) {
  const session = await client.startSession();
  const result = await session.withTransaction(async () => {
    ${work(write)}
  });
  await session.endSession();
  return result;
}
async function wrapped(id) {
  return inTransaction(async (session) => {
    ${work(write)}
  });
}
async function started(id) {
  const session = await client.startSession();
  session.startTransaction();
  try {
    ${write};
    if (id.endsWith('leaves')) {
      await session.abortTransaction();
      return;
    }
    await tell(id);
    check(id);
    await session.commitTransaction();
  } catch (error) {
    await session.abortTransaction();
    throw error;
  } finally {
    await session.endSession();
  }
}
`;

const driver = `const { MongoClient } = require('mongodb');
const client = new MongoClient(process.env.DATABASE_URL);
const connect = () => client.connect();
const database = () => client.db();`;

const mongoose = `const mongoose = require('mongoose');
const client = mongoose.connection;
const Item = mongoose.model('Item', new mongoose.Schema({ id: String }));
async function connect() {
  await mongoose.connect(process.env.DATABASE_URL);
}
const database = () => client.db;`;

const throughDriver = `async function direct(id) {
  await Item.collection.insertOne({ id });
  await tell(id);
}
const link = {};
function requireLink() {
  if (!link.channel) throw new Error('Not connected.');
}
async function lenient(id) {
  link.channel = id;
  requireLink();
  await Item.create({ id });
  link.channel = null;
  await Item.findOne({ id }).catch(console.error);
  try {
    await Item.findById(id.endsWith('fails') ? 'no id' : new mongoose.Types.ObjectId());
    await tell(id);
  } catch (error) {
    console.error(error);
  }
}
`;

const create = 'await Item.create({ id }, { transaction })';
const onSequelize = `const { Sequelize, DataTypes } = require('sequelize');
const db = new Sequelize(process.env.DATABASE_URL, { logging: false, pool: { max: 6 } });
const Item = db.define('Item', { id: { type: DataTypes.TEXT, primaryKey: true } }, { tableName: 'items', timestamps: false });
const Visit = db.define('Visit', {});
const rows = (name) => db.query('SELECT * FROM ' + name, { type: 'SELECT' });
const open = () => Visit.sync().then(() => Item.truncate());
const close = () => db.close();

async function isolated(id) {
  return db.transaction({ isolationLevel: 'REPEATABLE READ' }, async (transaction) => {
    ${work(create)}
  });
}
async function caught(id) {
  const transaction = await db.transaction();
  try {
    ${create};
    if (id.endsWith('leaves')) {
      await transaction.rollback();
      return 'left';
    }
    await tell(id);
    check(id);
    await transaction.commit();
    return 'done';
  } catch {
    await transaction.rollback();
    return 'caught';
  }
}
async function branched(id) {
  const transaction = await db.transaction();
  try {
    ${create};
    if (!id.endsWith('leaves')) {
      await tell(id);
      check(id);
      await transaction.commit();
      return 'done';
    }
    await transaction.rollback();
    return 'left';
  } catch {
    await transaction.rollback();
    return 'caught';
  }
}
async function bypassed(id) {
  return db.transaction(async (transaction) => {
    ${work(`${create};\n    await Visit.create({})`)}
  });
}
`;

// A handler with questions is rewritten with the answer `close`, and the others by default.
const unasked = { callback: [], wrapped: [], started: [] };
const projects = [
  {
    orm: 'mongodb',
    source: onMongodb(driver, "await database().collection('items').insertOne({ id }, { session })"),
    questions: unasked,
  },
  {
    orm: 'mongoose',
    source: onMongodb(mongoose, 'await Item.create([{ id }], { session })') + throughDriver,
    questions: { ...unasked, direct: [], lenient: ['failure'] },
  },
  {
    orm: 'sequelize',
    source: onSequelize,
    questions: { isolated: [], caught: [], branched: ['send', 'commit'], bypassed: ['throw'] },
  },
];

async function databaseUrl(isSql: boolean, name: string): Promise<string> {
  if (!isSql) return Object.assign(new URL(mongodb.url), { pathname: `/${name}` }).href;
  const database = await createDatabase('postgresql', postgres.url);
  onTestFinished(() => database.drop());
  await database.reset();
  return database.url;
}

test.skipIf(!postgres.available || !mongodb.available || !redis.available).each(projects)(
  "on $orm, an event commits with the handler's own transaction, and a rollback drops it",
  async ({ orm, source, questions }) => {
    const isSql = orm === 'sequelize';
    const dependencies = { [orm]: '*', bullmq: '5', ...(isSql && { pg: '8' }) };
    const cwd = temporaryProject({
      'package.json': JSON.stringify({ name: 'items', dependencies }),
      'src/handlers.js': `${head}${source}module.exports = { open, rows, close, queue, ${Object.keys(questions).join(', ')} };\n`,
    });
    mkdirSync(path.join(cwd, 'node_modules'));
    installRuntime(cwd);
    for (const name of Object.keys(dependencies))
      symlinkSync(
        path.join(repository, 'node_modules', name === 'mongodb' ? 'mongodb-6/node_modules/mongodb' : name),
        path.join(cwd, 'node_modules', name),
      );
    const run = async (...args) => JSON.parse((await outboxify([...args, '--format', 'json'], { cwd })).stdout);
    const queue = path.basename(cwd);
    const env = {
      DATABASE_URL: await databaseUrl(isSql, queue),
      REDIS_URL: redis.url,
      QUEUE: queue,
      OUTBOX_CLEAR_SENT: 'off',
    };
    const outcome = () =>
      JSON.parse(String(execFileSync(process.execPath, ['-e', main], { cwd, env, stdio: 'pipe', timeout: 60_000 })));
    const before = outcome();
    const committed = before.sent.filter((id) => before.items.includes(id));
    expect(committed).not.toEqual(before.sent);

    await run('migration', 'outbox', '--form', 'captured', '--write', ...(isSql ? ['--tool', 'sql'] : []));
    for (const [name, kinds] of Object.entries(questions)) {
      const close = kinds.length === 0 ? [] : ['--answer', `gap:src/handlers.js:${name}=close`];
      const rewrite = (...more) => run('rewrite', name, '--to', 'dual-publish', '--write', ...close, ...more);
      const first = await rewrite();
      const asked = first.questions ?? [];
      expect
        .soft(
          asked.map(({ id }) => id.split(':')[0]),
          name,
        )
        .toEqual(kinds);
      const answers = asked.flatMap(({ id, choices }) => ['--answer', `${id}=${choices[0].value}`]);
      expect.soft((asked.length === 0 ? first : await rewrite(...answers)).reasons, name).toEqual([]);
    }
    expect(outcome()).toEqual({ ...before, sent: committed, stored: committed });
  },
);
