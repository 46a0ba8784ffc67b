import { execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { installRuntime } from '../../../scripts/installed-runtime.mjs';
import { outboxify } from '../../cli/in-process.js';
import { closeGaps } from '../../rewrite/typescript/publish-kit.js';
import { repository } from '../../drivers/runtime.js';
import { createDatabase } from '../../drivers/server.js';
import { temporaryProject } from '../../project.js';
import { repetitions, withoutRerun } from '../../repetitions.js';
import { service } from '../service.js';

// Each handler runs twelve times at once on a pool of three: as it was, rewritten, and rewritten with an outbox that rejects its row.

const [postgres, redis] = await Promise.all([service('postgres'), service('redis')]);

const jobsModule = `const { Queue } = require('bullmq');
const queue = new Queue(process.env.QUEUE, { connection: { url: process.env.REDIS_URL } });
const addJob = queue.add.bind(queue);
module.exports = { queue, addJob };
`;

const head = `const { queue, addJob } = require('./jobs');
const tell = (id) => queue.add('added', { id });
`;

const main = `const { close, queue, ...handlers } = require('./src/handlers');
// A message that gets no connection in time is sent without a row, and a busy machine must not cause that.
if (require('node:fs').existsSync('src/outbox')) require('./node_modules/@outboxify/runtime/dist/pool/pool').limits.patienceMs = 20000;
const call = (handler, id) => (handler.length > 1 ? require('node:util').promisify(handler) : handler)(id);
(async () => {
  const calls = Object.entries(handlers).flatMap(([name, handler]) => Array.from({ length: 12 }, (_, n) => call(handler, name + n)));
  const failed = (await Promise.allSettled(calls)).filter(({ status }) => status === 'rejected').length;
  while ((await queue.count()) < Number(process.env.JOBS)) await new Promise((resolve) => setTimeout(resolve, 10));
  console.log(JSON.stringify({ failed, sent: (await queue.getJobs()).map(({ data }) => data.id).sort() }));
  await queue.obliterate();
  await Promise.all([queue.close(), close()]);
})();
`;

const onKnex = `const knex = require('knex');
// Knex warns on stdout if it is closed while the note of a send waits for a connection.
const db = knex({ client: 'pg', connection: process.env.DATABASE_URL, pool: { min: 0, max: 3 }, log: { warn: console.error } });
const add = async (id) => void (await db('items').insert({ id }));
const inTransaction = (outer, work) => (outer ? work(outer) : db.transaction(work));
const find = async (narrow) => await narrow(db('items')).first();
const running = [];
const leave = (...promises) => void Promise.allSettled(promises);
const listeners = [];
const listen = (listener) => listeners.push(listener);
function start() {
  listen((id) => {
    running.push(add(id + '-heard'));
  });
}
start();
async function* pages(id) {
  yield await db('items').where({ id });
}
async function addSlowly(id) {
  await db.raw('SELECT pg_sleep(0.002)');
  await add(id);
}
async function audit(id) {
  const done = new Promise((resolve) => setTimeout(resolve, 1)).then(() => add(id + '-audited'));
  running.push(done);
  await done;
}

async function wrapped(id) {
  await inTransaction(null, async (trx) => {
    await inTransaction(trx, (inner) => inner('items').insert({ id }));
  });
  await tell(id);
}
async function built(id) {
  await add(id);
  const item = await find((query) => query.where({ id }));
  await tell(item.id);
}
async function paged(id) {
  await add(id);
  for await (const [item] of pages(id)) await tell(item.id);
}
async function listed(id) {
  const writes = [];
  writes.push(add(id));
  await tell(id);
  if (writes.length > 0) await Promise.all(writes);
}
async function named(id) {
  await Promise.all([id, id + '-copy'].map(add));
  await tell(id);
}
async function loose(id) {
  await add(id);
  const copies = [id + '-copy'].map(async (copy) => addSlowly(copy));
  await tell(id);
  leave(...copies);
}
async function kept(id) {
  await add(id);
  const copy = addSlowly(id + '-copy');
  await tell(id);
  if (id.length > 5) await copy;
  else leave(copy);
}
async function background(id) {
  await add(id);
  audit(id).catch(console.error);
  await tell(id);
}
async function heard(id) {
  await add(id);
  for (const listener of listeners) listener(id);
  await tell(id);
}
const chained = (id) => add(id).then(() => tell(id)).then(() => id);
const to = (promise) => promise.then((value) => [null, value], (error) => [error]);
async function caught(id) {
  await add(id);
  await to(db('items').insert({ id: 'seed' }));
  await tell(id);
}
async function close() {
  await Promise.allSettled(running);
  const { pool } = db.client;
  while (pool.numUsed() + pool.numPendingAcquires() > 0) await new Promise((resolve) => setTimeout(resolve, 10));
  await db.destroy();
}
`;

const onPg = `const { Pool } = require('pg');
const pool = new Pool({ connectionString: process.env.DATABASE_URL, max: 3 });
const add = (id) =>
  new Promise((resolve, reject) => {
    pool.query('INSERT INTO items (id) VALUES ($1)', [id], (error, result) => {
      if (error) return reject(error);
      resolve(result);
    });
  });

async function promised(id) {
  await add(id);
  await tell(id);
}
function calledBack(id, callback) {
  pool.query('INSERT INTO items (id) VALUES ($1)', [id], (error) => {
    if (error) return callback(error);
    tell(id);
    callback(null, id);
  });
}
function thenCalledBack(id, callback) {
  pool.query('INSERT INTO items (id) VALUES ($1)', [id], (error) => {
    if (error) return callback(error);
    tell(id).then(() => callback(null, id)).catch(callback);
  });
}
async function locked(id) {
  const client = await pool.connect();
  try {
    await client.query('BEGIN');
    await client.query('LOCK TABLE items IN EXCLUSIVE MODE');
    await client.query('INSERT INTO items (id) VALUES ($1)', [id]);
    await client.query('COMMIT');
  } finally {
    client.release();
  }
  await tell(id);
}
const close = () => pool.end();
`;

const onSequelize = `const { Sequelize, DataTypes } = require('sequelize');
const db = new Sequelize(process.env.DATABASE_URL, { logging: false, pool: { max: 3 } });
const Item = db.define('Item', { id: { type: DataTypes.TEXT, primaryKey: true } }, { tableName: 'items', timestamps: false });
Item.addHook('afterCreate', async (item) => {
  await queue.add('hooked', { id: item.id + '-hooked' });
});

async function create(id) {
  await Item.create({ id });
  await tell(id);
}
const close = () => db.close();
`;

const withLists = `const EventEmitter = require('node:events');
const knex = require('knex');
const db = knex({ client: 'pg', connection: process.env.DATABASE_URL, pool: { min: 0, max: 3 }, log: { warn: console.error } });
const add = async (id) => void (await db('items').insert({ id }));
const bus = new EventEmitter();
bus.on('saved', async (id) => {
  const item = await db('items').where({ id }).first();
  await tell(item.id);
});
class UnitOfWork {
  async begin() {
    if (this.transaction) throw new Error('It has begun.');
    this.transaction = await db.transaction();
  }
  async commit() {
    await this.transaction.commit();
    this.transaction = null;
  }
}
const trail = [];
const known = {};
async function languages() {
  known.languages ??= db('pg_language').select().then((rows) => rows);
  return known.languages;
}
async function count() {
  await db('pg_am').count();
}

async function rounds(id) {
  await add(id + '-job');
  for (const row of [id + 'a', id + 'b']) {
    await add(row);
    await tell(row);
  }
}
async function bound(id) {
  await add(id);
  await addJob('added', { id });
}
async function bridged(id) {
  await add(id);
  bus.emit('saved', id);
}
async function bridgedAgain(id) {
  await add(id);
  bus.emit('saved', id);
}
async function unit(id) {
  if (trail.length > 99) throw new Error('Too deep.');
  const work = new UnitOfWork();
  await work.begin();
  trail.push(id);
  await work.transaction('items').insert({ id });
  trail.pop();
  await work.commit();
  await tell(id);
}
async function gathered(id) {
  const writes = [];
  [id, id + '-copy'].forEach((each) => {
    writes.push(db('items').insert({ id: each }));
  });
  await Promise.all(writes);
  await tell(id);
}
async function tasks(id) {
  await add(id);
  const due = [];
  due.push(() => add(id + '-copy'));
  for (const task of due) await task();
  await tell(id);
}
async function aside(id) {
  await add(id);
  await languages();
  count().catch(console.error);
  await tell(id);
}
const close = () => db.destroy();
`;

// `questions` are those after the answer `close`, and `quietQuestions` those of the default rewrite.
const projects = [
  {
    orm: 'knex',
    source: withLists,
    jobs: 9,
    quietQuestions: { bound: ['package'] },
    questions: {
      rounds: [],
      bound: ['package'],
      bridged: ['unawaited'],
      bridgedAgain: [],
      unit: [],
      gathered: [],
      tasks: [],
      aside: [],
    },
  },
  {
    orm: 'knex',
    source: onKnex,
    jobs: 11,
    quietQuestions: { caught: ['gap'], loose: ['gap'], kept: ['gap'] },
    questions: {
      wrapped: [],
      built: [],
      paged: [],
      listed: [],
      named: [],
      chained: [],
      caught: [],
      loose: ['unawaited'],
      kept: ['unawaited'],
      background: [],
      heard: [],
    },
  },
  {
    orm: 'pg',
    source: onPg,
    jobs: 4,
    questions: { promised: [], calledBack: [], thenCalledBack: [], locked: ['table-lock'] },
  },
  { orm: 'sequelize', quietQuestions: { create: ['gap'] }, source: onSequelize, jobs: 2, questions: { create: [] } },
];

const cases = [...withoutRerun('a default scope'), ...repetitions('one transaction')].flatMap((scope) =>
  projects.map((each) => ({ ...each, scope })),
);

test.skipIf(!postgres.available || !redis.available).each(cases)(
  'on $orm, in $scope, work that is passed on or not awaited is done, and its event is stored',
  async ({ orm, source, jobs, questions, quietQuestions = {}, scope }) => {
    const isQuiet = scope === 'a default scope';
    const names = Object.keys(questions);
    const dependencies = { [orm]: '*', pg: '8', bullmq: '5' };
    const cwd = temporaryProject({
      'package.json': JSON.stringify({ name: 'items', dependencies }),
      'src/jobs.js': jobsModule,
      'src/handlers.js': `${head}${source}module.exports = { close, queue, ${names.join(', ')} };\n`,
    });
    mkdirSync(path.join(cwd, 'node_modules'));
    installRuntime(cwd);
    for (const name of Object.keys(dependencies))
      symlinkSync(path.join(repository, 'node_modules', name), path.join(cwd, 'node_modules', name));
    const run = async (...args) => JSON.parse((await outboxify([...args, '--format', 'json'], { cwd })).stdout);
    const database = await createDatabase('postgresql', postgres.url);
    const outcome = async (expectedJobs) => {
      const env = {
        DATABASE_URL: database.url,
        REDIS_URL: redis.url,
        QUEUE: path.basename(cwd),
        JOBS: expectedJobs,
        OUTBOX_CLEAR_SENT: 'off',
      };
      const printed = execFileSync(process.execPath, ['-e', main], { cwd, env, stdio: 'pipe', timeout: 60_000 });
      const items = (await database.rows('items')).map(({ id }) => id).sort();
      const stored = (await database.rows('outbox')).map(({ payload }) => payload.id).sort();
      await database.reset();
      return { ...JSON.parse(String(printed)), items, stored };
    };
    try {
      await database.reset();
      const before = await outcome(jobs * 12);
      expect(before.failed).toBe(0);
      await run('init');
      await run('migration', 'outbox', '--form', 'captured', '--tool', 'sql', '--write');
      if (!isQuiet) closeGaps(cwd);
      for (const name of names) {
        const rewrite = (...more) => run('rewrite', name, '--to', 'dual-publish', '--write', ...more);
        const first = await rewrite();
        const asked = first.questions ?? [];
        expect
          .soft(
            asked.map(({ id }) => id.split(':')[0]),
            name,
          )
          .toEqual(isQuiet ? (quietQuestions[name] ?? []) : questions[name]);
        const answers = asked.flatMap(({ id, choices }) => ['--answer', `${id}=${choices[0].value}`]);
        expect.soft((asked.length === 0 ? first : await rewrite(...answers)).reasons, name).toEqual([]);
      }
      expect(await outcome(jobs * 12)).toEqual({
        ...before,
        stored: before.sent.filter((id) => !id.includes('-') || (isQuiet && id.endsWith('-hooked'))),
      });
      const kept = before.items.filter((id) => id === 'seed' || id.endsWith('-job'));
      expect(await database.withoutOutbox(() => outcome(isQuiet ? jobs * 12 : 0))).toEqual(
        isQuiet ? before : { failed: names.length * 12, sent: [], items: kept, stored: [] },
      );
    } finally {
      await database.drop();
    }
  },
);
