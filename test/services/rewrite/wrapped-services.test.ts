// Services whose database or publisher is behind a wrapper, rewritten by the tool and run until a kill.
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Queue } from 'bullmq';
import { describe, expect, it, type TestContext } from 'vitest';
import { installRuntime } from '../../../scripts/installed-runtime.mjs';
import { outboxify } from '../../cli/in-process.js';
import { generateClient } from '../../drivers/prisma-client.js';
import { repository } from '../../drivers/runtime.js';
import { createDatabase } from '../../drivers/server.js';
import { temporaryProject } from '../../project.js';
import { service } from '../service.js';

const servers = {
  postgresql: await service('postgres'),
  mongodb: await service('mongodb'),
  redis: await service('redis'),
  prisma: await service('prisma'),
};

interface Shape {
  /** `src/db.js`, which may export `start`. */
  readonly db: string;
  /** The body of the handler `fire(id)`, and what precedes it. */
  readonly body: string;
  readonly head?: string;
  /** The package `@kiln/store`. */
  readonly store?: string;
  readonly library?: 'pg' | 'mongodb' | '@prisma/client';
  readonly flags?: readonly string[];
  /** The kinds of the questions that are asked. */
  readonly asks?: readonly string[];
  readonly form: 'outboxEvent' | 'dualPublish';
  readonly jobs?: readonly string[];
}

const insert = "'INSERT INTO items (id) VALUES ($1)', [id]";
const send = "await queue.add('fired', { id });";
const ownPool =
  "const { Pool } = require('pg');\nexports.db = new Pool({ connectionString: process.env.DATABASE_URL });";
const opened = "const { open } = require('@kiln/store');\nconst db = open();\nexports.db = db;";
/** Its pool exists only once it has been started. */
const lateStore = `const { Pool } = require('pg');
exports.open = () => {
  let pool;
  const getPool = () => { if (!pool) throw new Error('not started'); return pool; };
  const start = () => new Promise((done) => setTimeout(() => done(pool = new Pool({ connectionString: process.env.DATABASE_URL })), 20));
  return { start, getPool, query: async (text, values) => (await getPool().query(text, values)).rows };
};`;
const started = 'exports.start = () => db.start().then(() => new Promise((done) => setTimeout(done, 300)));';
const atomically = `exports.atomically = async (work) => {
  const client = await db.getPool().connect();
  try {
    await client.query('BEGIN');
    const result = await work(client);
    await client.query('COMMIT');
    return result;
  } catch (error) {
    await client.query('ROLLBACK');
    throw translate(error);
  } finally {
    client.release();
  }
};
const BAD_TEXT = '22P02';
function translate(error) {
  if (error && error.code === BAD_TEXT) return new RangeError('bad id');
  return error;
}`;
const emitter = "const events = new (require('events'))();\nevents.on('fired', () => console.log('other listener'));";
const emit = `await database.db.query(${insert});\n  events.emit('fired', { id });`;
const readItem = "const { rows: [saved] } = await database.db.query('SELECT id FROM items WHERE id = $1', [item.id]);";
const mongoStart = (connect: string): string =>
  `const { MongoClient } = require('mongodb');\nexports.db = false;\nexports.start = ${connect};`;

const shapes: Record<string, Shape> = {
  "a transaction on a package's pool": {
    store: lateStore,
    db: `${opened}\n${started}\n${atomically}`,
    body: `await database.atomically((client) => client.query(${insert}));\n  ${send}`,
    form: 'outboxEvent',
  },
  'a read after that transaction': {
    store: lateStore,
    db: `${opened}\n${started}\n${atomically}`,
    body: `await database.atomically((client) => client.query(${insert}));
  const [item] = await database.db.query('SELECT id FROM items WHERE id = $1', [id]);
  await queue.add('fired', item);`,
    form: 'dualPublish',
  },
  "a package's query function, with the pool that the owner names": {
    store: lateStore,
    db: `${opened}\n${started}`,
    flags: ['--pool', 'src/db.js#db.getPool()'],
    body: `await database.db.query(${insert});\n  ${send}`,
    form: 'dualPublish',
  },
  "a package's Prisma client": {
    library: '@prisma/client',
    store: `const { PrismaClient } = require(process.env.CLIENT);
const { PrismaPg } = require(process.env.ADAPTER);
exports.open = () => new PrismaClient({ adapter: new PrismaPg({ connectionString: process.env.DATABASE_URL }) });`,
    db: opened,
    body: `await database.db.item.create({ data: { id } });\n  ${send}`,
    form: 'outboxEvent',
  },
  'a MongoDB database that is set at start-up, and a queue that is made at first use': {
    library: 'mongodb',
    store: "exports.open = async () => (await require('mongodb').MongoClient.connect(process.env.DATABASE_URL)).db();",
    db: mongoStart("async () => {\n  const opened = await require('./open')();\n  exports.db = opened || false;\n}"),
    head: `let lazy;
async function publish(data) {
  if (!lazy) lazy = new (require('bullmq').Queue)(process.env.QUEUE, { connection: { url: process.env.REDIS_URL } });
  data = Object.assign({}, data);
  data.id = String(data.id);
  await lazy.add('fired', data);
}
exports.warmUp = () => publish({ id: 'warm' });`,
    body: `let result;
  try {
    result = await database.db.collection('items').insertOne({ _id: id });
  } catch (error) {
    return 'refused';
  }
  const saved = result.insertedId;
  await publish({ id: saved });
  return saved;`,
    form: 'outboxEvent',
  },
  'a listener that forwards in the next turn': {
    db: ownPool,
    head: `${emitter}\nevents.on('fired', (item) => {\n  setImmediate(() => queue.add('fired', item));\n});`,
    body: emit,
    form: 'dualPublish',
  },
  'two listeners that read first': {
    db: ownPool,
    head: ['fired', 'cooled']
      .map((name) => `events.on('${name}', async (item) => {\n  ${readItem}\n  await queue.add('${name}', saved);\n});`)
      .reduce((text, listener) => `${text}\n${listener}`, emitter),
    body: `${emit}\n  events.emit('cooled', { id });`,
    form: 'dualPublish',
    jobs: ['cooled', 'fired'],
  },
  'a listener that calls out first': {
    db: ownPool,
    head: `${emitter}
events.on('fired', async ({ id }) => {
  await fetch('data:,1200');
  ${send}
});`,
    body: emit,
    asks: ['entry'],
    form: 'dualPublish',
  },
};

async function setUp(shape: Shape, { onTestFinished }: TestContext) {
  const { library = 'pg', store = '', head = '', flags = [] } = shape;
  const cwd = temporaryProject({
    'package.json': JSON.stringify({ name: 'kiln', dependencies: { [library]: '*', bullmq: '*', '@kiln/store': '*' } }),
    'src/db.js': shape.db,
    'src/open.js': "module.exports = () => require('@kiln/store').open();",
    'src/fire.js': `const { Queue } = require('bullmq');
const database = require('./db');

const queue = new Queue(process.env.QUEUE, { connection: { url: process.env.REDIS_URL } });
${head}

exports.fire = async function fire(id) {
  ${shape.body}
};
`,
    ...(library === '@prisma/client' && {
      'prisma/schema.prisma': 'datasource db {\n  provider = "postgresql"\n}\n\nmodel Item {\n  id String @id\n}\n',
    }),
  });
  const tool = async (...args: string[]) =>
    JSON.parse((await outboxify([...args, '--format', 'json'], { cwd })).stdout);
  await tool('init');
  const migrationTool = library === 'pg' ? ['--tool', 'sql'] : [];
  expect(await tool('migration', 'outbox', '--write', ...migrationTool, ...flags)).toMatchObject({
    outcome: 'written',
  });
  const command = ['rewrite', 'fire', '--to', 'dual-publish', '--write'];
  const first = await tool(...command);
  const { questions = [] } = first;
  const answers = questions.flatMap(({ id, choices }) => ['--answer', `${id}=${choices[0].value}`]);
  const rewritten = answers.length === 0 ? first : await tool(...command, ...answers);
  const checked = await tool('check');
  mkdirSync(path.join(cwd, 'node_modules/@kiln/store'), { recursive: true });
  writeFileSync(path.join(cwd, 'node_modules/@kiln/store/index.js'), store);
  installRuntime(cwd);
  for (const [name, folder = name] of [['pg'], ['bullmq'], ['mongodb', 'mongodb-6/node_modules/mongodb']])
    symlinkSync(path.join(repository, 'node_modules', folder), path.join(cwd, 'node_modules', name));
  const engine = library === 'mongodb' ? 'mongodb' : 'postgresql';
  const database = await createDatabase(engine, servers[engine].url);
  const queue = new Queue(path.basename(cwd), { connection: { url: servers.redis.url } });
  onTestFinished(() => Promise.all([database.drop(), queue.close()]).then(() => undefined));
  const env = {
    DATABASE_URL: database.url,
    REDIS_URL: servers.redis.url,
    QUEUE: queue.name,
    OUTBOX_RECOVERY_GRACE_MS: '500',
    ...(library === '@prisma/client' && {
      CLIENT: generateClient(servers.prisma.url, engine),
      ADAPTER: path.join(servers.prisma.url, 'node_modules/@prisma/adapter-pg'),
    }),
  };
  /** Resolves to the signal that has ended the script, or to its output. */
  const run = (script: string, more = {}): Promise<string> =>
    new Promise((resolve) => {
      const start = "const { fire, warmUp } = require('./src/fire'); await require('./src/db').start?.()";
      const main = `(async () => { ${start}; ${script}; process.exit(); })()`;
      execFile(
        process.execPath,
        ['-e', main],
        { cwd, env: { ...env, ...more }, timeout: 60_000 },
        (error, stdout, stderr) => resolve(error?.signal ?? stdout + (error === null ? '' : stderr)),
      );
    });
  return { cwd, questions, rewritten, checked, database, queue, run };
}

const waitForJobs = (count: number): string => `
  const queue = new (require('bullmq').Queue)(process.env.QUEUE, { connection: { url: process.env.REDIS_URL } });
  while ((await queue.getJobs()).filter(({ data }) => data.id !== 'warm').length < ${count}) {
    await require('./src/outbox').recoverOnce();
    await new Promise((done) => setTimeout(done, 50));
  }`;

describe.skipIf(Object.values(servers).some(({ available }) => !available))('a service with', () => {
  it.for(Object.entries(shapes))('%s recovers its event after a kill', async ([, shape], context) => {
    const { asks = [], form, jobs = ['fired'] } = shape;
    const { cwd, questions, rewritten, checked, database, queue, run } = await setUp(shape, context);
    expect(questions.map(({ id }) => id.split(':')[0])).toEqual(asks);
    expect(JSON.stringify(rewritten)).toContain('Protection: all-writes');
    expect(readFileSync(path.join(cwd, 'src/fire.js'), 'utf8')).toContain(`${form}(`);
    expect(checked.problems.filter(({ severity }) => severity === 'error')).toEqual([]);

    const kill = "require('bullmq').Queue.prototype.add = () => process.kill(process.pid, 'SIGKILL')";
    expect(await run(`${kill}; await fire('vase'); await new Promise(() => setInterval(() => {}, 1000))`)).toBe(
      'SIGKILL',
    );
    expect(await database.rows('items')).toHaveLength(1);
    expect(await database.rows('outbox')).toMatchObject(jobs.map(() => ({ status: 'pending' })));
    expect(await queue.count()).toBe(0);

    // The script would end before a poll in the background has marked what it has sent.
    const withoutPolls = { OUTBOX_RECOVERY: 'off' };
    // Recovery repeats no other listener.
    expect(await run(`await warmUp?.(); ${waitForJobs(jobs.length)}`, withoutPolls)).not.toMatch(
      /other listener|SIG|Error/,
    );
    await run(
      `await warmUp?.(); await fire('vase').catch(() => {}); await fire('jug'); ${waitForJobs(2 * jobs.length)}`,
    );
    const sent = (await queue.getJobs()).map(({ name, data }) => `${data.id} ${name}`);
    expect(sent.filter((each) => !each.startsWith('warm')).sort()).toEqual(
      ['jug', 'vase'].flatMap((id) => jobs.map((name) => `${id} ${name}`)),
    );
  });

  it.for(['a transaction on', 'a read after'])('no loaded registration says so once: %s', async (name, context) => {
    const [, shape] = Object.entries(shapes).find(([each]) => each.startsWith(name))!;
    const { cwd, queue, run } = await setUp(shape, context);
    const file = path.join(cwd, 'src/db.js');
    writeFileSync(file, readFileSync(file, 'utf8').replace(/^registerDatabase\(.*/m, ''));

    const output = await run("console.warn = console.error = console.log; await fire('vase'); await fire('jug')");

    expect(output.split("no database was passed to 'registerDatabase'")).toHaveLength(2);
    expect(await queue.count()).toBe(2);
  });
});
