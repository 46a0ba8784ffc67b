// Runs the examples of docs/by-hand.md, and the snippet of a refusal.
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import { readTrace } from '../../../src/prove/read-trace.js';
import { outboxify } from '../../cli/in-process.js';
import { generateClient } from '../../drivers/prisma-client.js';
import { createDatabase, type Engine } from '../../drivers/server.js';
import { temporaryProject } from '../../project.js';
import { linkPackages } from '../example-app.js';
import { service } from '../service.js';

const [postgresql, mariadb, mongodb, redis, prisma] = await Promise.all(
  (['postgres', 'mariadb', 'mongodb', 'redis', 'prisma'] as const).map(service),
);
const servers = { postgresql, mariadb, mongodb };

const page = readFileSync('docs/by-hand.md', 'utf8');
const example = /```js\r?\n([^]*?)```/.exec(page)?.[1] ?? '';
const rows = [...page.matchAll(/^\| ([\w.]+) \| `(.+?)` \| `+ ?(.+?) ?`+ \|\r?$/gm)].map((row) => row.slice(1));

interface Library {
  readonly packages: readonly string[];
  /** Declares the names that the page uses. */
  readonly source: string;
  readonly start?: string;
  readonly engine?: Engine;
  readonly tools?: string;
}

const URL = 'process.env.DATABASE_URL';
const PG = `const { Pool } = require('pg');\nconst pool = new Pool({ connectionString: ${URL} });`;
const KNEX = `const knex = require('knex');\nconst db = knex({ client: 'pg', connection: ${URL} });`;
const libraries: Readonly<Record<string, Library>> = {
  pg: { packages: ['pg'], source: PG },
  mysql2: {
    packages: ['mysql2'],
    source: `const mysql = require('mysql2/promise');\nconst pool = mysql.createPool(${URL});`,
    engine: 'mariadb',
  },
  'Postgres.js': {
    packages: ['postgres'],
    source: `const postgres = require('postgres');\nconst sql = postgres(${URL});`,
  },
  Knex: { packages: ['knex', 'pg'], source: KNEX },
  Objection: {
    packages: ['objection', 'knex', 'pg'],
    source: `${KNEX}\nconst { Model } = require('objection');\nclass Item extends Model { static tableName = 'items'; }\nModel.knex(db);`,
  },
  Kysely: {
    packages: ['kysely', 'pg'],
    source: `${PG}\nconst { Kysely, PostgresDialect } = require('kysely');\nconst db = new Kysely({ dialect: new PostgresDialect({ pool }) });`,
  },
  Drizzle: {
    packages: ['drizzle-orm', 'pg'],
    source: `const { drizzle } = require('drizzle-orm/node-postgres');
const { pgTable, text } = require('drizzle-orm/pg-core');
const db = drizzle(${URL});
const items = pgTable('items', { id: text('id') });`,
  },
  TypeORM: {
    packages: ['typeorm', 'pg'],
    source: `const { DataSource, EntitySchema } = require('typeorm');
const Item = new EntitySchema({ name: 'items', columns: { id: { type: String, primary: true } } });
const dataSource = new DataSource({ type: 'postgres', url: ${URL}, entities: [Item] });
const items = dataSource.getRepository(Item);`,
    start: 'dataSource.initialize()',
  },
  MikroORM: {
    packages: ['@mikro-orm/core', '@mikro-orm/postgresql'],
    source: `const { EntitySchema, MikroORM } = require('@mikro-orm/postgresql');
const Item = new EntitySchema({ name: 'Item', tableName: 'items', properties: { id: { type: 'string', primary: true } } });
let em;
async function connect() {
  const orm = await MikroORM.init({ entities: [Item], clientUrl: ${URL} });
  em = orm.em.fork();
}`,
    start: 'connect()',
    tools: 'test/tools/mikro-orm-6',
  },
  Sequelize: {
    packages: ['sequelize', 'pg'],
    source: `const { DataTypes, Sequelize } = require('sequelize');
const sequelize = new Sequelize(${URL}, { logging: false });
const Item = sequelize.define('item', { id: { type: DataTypes.STRING, primaryKey: true } }, { timestamps: false });`,
  },
  Prisma: {
    packages: ['@prisma/client', '@prisma/adapter-pg'],
    source: `const { PrismaPg } = require('@prisma/adapter-pg');
const { PrismaClient } = require('@prisma/client');
const prisma = new PrismaClient({ adapter: new PrismaPg({ connectionString: ${URL} }) });`,
    tools: prisma.url,
  },
  mongodb: {
    packages: ['mongodb'],
    source: `const { MongoClient } = require('mongodb');\nconst client = new MongoClient(${URL});\nconst items = client.db().collection('items');`,
    engine: 'mongodb',
    tools: 'test/tools/mongodb-7',
  },
  Mongoose: {
    packages: ['mongoose'],
    source: `const mongoose = require('mongoose');\nconst Item = mongoose.model('Item', new mongoose.Schema({ _id: String }));`,
    start: `mongoose.connect(${URL})`,
    engine: 'mongodb',
    tools: 'test/tools/mongodb-7',
  },
};

const FILE = 'src/items.js';

/** A service with one handler, which has its outbox and no hooks. */
async function openService(
  { packages, source, start = 'null', engine = 'postgresql', tools }: Library,
  handler: string,
) {
  const cwd = temporaryProject({
    'package.json': JSON.stringify({
      name: 'shop',
      private: true,
      main: FILE,
      dependencies: Object.fromEntries([...packages, 'bullmq'].map((name) => [name, '*'])),
    }),
    [FILE]: `const { Queue } = require('bullmq');
${source}
const queue = new Queue('items', { prefix: process.env.PREFIX, connection: { url: process.env.REDIS_URL } });

${handler}
module.exports = { addItem, queue, start: async () => ${start} };
`,
  });
  linkPackages(cwd, [...(tools === undefined ? [] : [tools]), 'test/tools']);
  const database = await createDatabase(engine, servers[engine].url);
  onTestFinished(() => database.drop());
  const env = { DATABASE_URL: database.url, REDIS_URL: redis.url, PREFIX: randomUUID(), TMPDIR: temporaryProject({}) };
  const run = async (line: string, ...more: string[]) =>
    JSON.parse((await outboxify([...line.split(' '), '--format', 'json', ...more], { cwd, env })).stdout);
  const toCommand = (code: string): string[] => {
    // The generated client lies outside the package.
    const client = packages.includes('@prisma/client')
      ? `require.cache[require.resolve('@prisma/client')] = { loaded: true, exports: require(${JSON.stringify(generateClient(prisma.url, 'postgresql'))}) };`
      : '';
    const main = `const { addItem, queue, start } = require('./${FILE}');`;
    return ['-e', `${client} ${main} start().then(async () => { ${code} }).then(() => process.exit());`];
  };
  const tool = engine === 'mongodb' ? '' : ` --tool sql --database ${engine === 'mariadb' ? 'mysql' : engine}`;
  await run('init');
  const config = path.join(cwd, 'outboxify.json');
  if (packages.includes('postgres'))
    writeFileSync(config, readFileSync(config, 'utf8').replace('"orm": null', '"orm": "pg"'));
  expect(await run(`migration outbox --form explicit${tool} --write`)).toMatchObject({ outcome: 'written' });
  return {
    database,
    run,
    node: (code: string, more = {}) =>
      promisify(execFile)(process.execPath, toCommand(code), { cwd, env: { ...env, ...more } }),
    prove: async (code: string) => (await run('prove', '--', process.execPath, ...toCommand(code))).handlers[0],
    edit(from: string, to: string): () => void {
      const text = readFileSync(path.join(cwd, FILE), 'utf8');
      expect(text).toMatch(from);
      writeFileSync(
        path.join(cwd, FILE),
        text.replace(from, () => to),
      );
      return () => writeFileSync(path.join(cwd, FILE), text);
    },
  };
}

const COMPLETE = 'rewrite addItem --to dual-publish --write';
const PRINT_JOBS = 'console.log(JSON.stringify((await queue.getJobs()).map(({ data }) => data)));';

describe.skipIf([...Object.values(servers), redis, prisma].some(({ available }) => !available))(
  'a patch by hand',
  () => {
    it('has a row on the page for each library', () => {
      expect(rows.map(([name]) => name)).toEqual(Object.keys(libraries));
    });

    it.each(rows)('on %s stores its event with its write, and sends it', async (name, given, write) => {
      const handler = example.replace('(db,', `(${given},`).replace(/tx\('items'\).*;/, () => `${write};`);
      const { database, run, node } = await openService(libraries[name], handler);
      expect(await run(COMPLETE)).toMatchObject({ outcome: 'written', reasons: [] });
      expect((await run('check')).problems).toEqual([]);
      const trace = temporaryProject({});
      const { stdout } = await node(`await addItem('a'); ${PRINT_JOBS}`, { OUTBOX_TRACE: trace });
      expect(JSON.parse(stdout)).toMatchObject([{ id: 'a' }]);
      expect(await database.rows('outbox')).toHaveLength(1);
      const isKnown = libraries[name].engine === undefined || name === 'mysql2';
      expect(readTrace(trace)).toMatchObject([{ store: isKnown ? 'written' : 'unknown' }]);
    });

    it('from the snippet of a refusal, with work before its send, survives a kill, and is seen by every command', async () => {
      const work = `const [item] = await db('items').insert({ id }).returning('id');
  await require('fs/promises').writeFile(process.env.TMPDIR + '/' + id, '');
  await announce(item);`;
      const handler = `async function announce(item) {
  await queue.add('added', item);
}

async function addItem(id) {
  ${work}
}`;
      const { database, run, node, edit, prove } = await openService(libraries['Knex'], handler);
      const { outcome, snippet } = await run(`${COMPLETE} --form explicit`);
      expect(outcome).toBe('refused');
      edit(`  ${work}`, snippet.replace(/^\/\/.*\n?/gm, '').replace(/^const .* = require\(.*\n/m, ''));
      expect((await run('check')).problems.map(({ rule }) => rule)).toContain('missing-route');
      expect(await run(COMPLETE)).toMatchObject({ outcome: 'written', reasons: [] });
      expect((await run('check')).problems).toEqual([]);

      const kill = "queue.add = () => process.kill(process.pid, 'SIGKILL'); await addItem('a');";
      await expect(node(kill)).rejects.toMatchObject({ signal: 'SIGKILL' });
      await database.query(
        "UPDATE outbox SET occurred_at = now() - interval '1 hour', available_at = now() - interval '1 hour'",
      );
      const wait =
        "require('http').createServer().listen(0, '127.0.0.1'); while ((await queue.count()) === 0) await new Promise((go) => setTimeout(go, 100));";
      expect(JSON.parse((await node(wait + PRINT_JOBS)).stdout.trim().split('\n').at(-1))).toMatchObject([{ id: 'a' }]);

      expect((await run('status', '--db', database.url)).handlers).toMatchObject([
        { stage: 'dual-publish', protection: 'all-writes', measured: { rows: 1, withWrite: 1 } },
      ]);
      const request = 'await addItem(crypto.randomUUID());';
      expect(await prove(request)).toMatchObject({
        verdict: 'proved',
        summary: expect.stringContaining('had a write'),
      });

      const mistakes = [
        ["tx('items')", "db('items')", 'loses'],
        ['await capture(', 'await new Promise((go) => setTimeout(go, 20));\n  await capture(', 'loses'],
        // Knex runs no statement for an empty list.
        ['.insert({ id })', '.insert([])', 'not-proved'],
      ];
      for (const [from, to, verdict] of mistakes) {
        const undo = edit(from, to);
        expect([to, (await prove(request)).verdict]).toEqual([to, verdict]);
        undo();
      }
    }, 180_000);

    it('stores the call of a publisher that reads first, if the owner agrees', async () => {
      const publisher = `async function announce(id) {
  const [{ count }] = await db('items').count();
  await queue.add('added', { id, count });
}
`;
      const handler = publisher + example.replace("queue.add('added', { id })", 'announce(id)');
      const { run, prove } = await openService(libraries['Knex'], handler);
      const { questions } = await run(COMPLETE);
      expect(await run(`${COMPLETE} --answer ${questions[0].id}=yes`)).toMatchObject({ outcome: 'written' });
      expect((await run('check')).problems).toEqual([]);
      expect(await prove('await addItem(crypto.randomUUID());')).toMatchObject({ verdict: 'proved' });
    });
  },
);
