// What the explicit form needs of the code around a handler: its database, its wrappers and its tests.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { openPlanner, queue, setUp } from './kit.js';

const send = "await queue.add('lent', { id });";
const explicit = { form: 'explicit' };
const FITS = /^[\w-]+ all-writes$/;
const timing = `function time(target, names) {
  for (const name of names) {
    const plain = target[name].bind(target);
    target[name] = (input) => plain(input);
  }
}`;

function toHandler(name: string, head: string, body: string): [string, string] {
  const imports = `${head}\nconst { queue } = require('./queue');`;
  return [`src/${name}.js`, `${imports}\nexports.${name} = async function ${name}(id, flag) {\n${body}\n};\n`];
}

describe('a new transaction', () => {
  const [AGAIN, ONCE, UNFIT] = ['runs again', 'runs once', 'query-unsupported'];
  const sequelize = (options: string) => `const { Sequelize } = require('sequelize');
const db = new Sequelize({ ${options} });
exports.Loan = db.define('Loan', {});`;
  const typeorm = (options: string) => `const { DataSource } = require('typeorm');
exports.Loan = class Loan {};
exports.db = new DataSource({ type: 'postgres', ${options} });`;
  const mikroOrm = `const { MikroORM } = require('@mikro-orm/postgresql');
exports.Loan = class Loan {};
exports.orm = MikroORM.initSync({});`;
  const objection = (members: string) => `const { Model } = require('objection');
const knex = require('knex')({ client: 'pg' });
Model.knex(knex);
class Loan extends Model {\n${members}\n}
module.exports = { knex, Loan };`;
  const services = [
    {
      title: 'Knex on MySQL',
      packages: ['knex', 'mysql2'],
      database: "exports.db = require('knex')({ client: 'mysql2' });",
      head: "const { db } = require('./db');\nlet count = 0;\nconst next = () => (count += 1);\nconst rows = { add: (id) => ({ id }) };",
      writes: {
        inserts: [AGAIN, "await db('loans').insert({ id });"],
        builds: [AGAIN, "await db('loans').insert(rows.add(id));"],
        takesFromList: ['reassigned-variable', "await db('loans').insert({ id: flag.pop() });"],
        makesTwo: [UNFIT, "await db.raw('INSERT INTO loans VALUES (1); INSERT INTO notes VALUES (1)');"],
        counts: ['reassigned-variable', "await db('loans').insert({ id: next() });"],
      },
    },
    {
      title: 'Knex on PostgreSQL',
      packages: ['knex', 'pg'],
      database: "exports.db = require('knex')({ client: 'pg' });",
      head: "const { db } = require('./db');",
      writes: {
        takesFromList: [ONCE, "await db('loans').insert({ id: flag.pop() });"],
        modifies: [UNFIT, "await db('loans').modify((query) => flag && query.transacting(flag)).insert({ id });"],
        hasUserParams: [UNFIT, "await db.withUserParams({ flag }).table('loans').insert({ id });"],
      },
    },
    {
      title: "TypeORM with a data source's isolation level",
      packages: ['typeorm', 'pg'],
      database: typeorm("isolationLevel: 'REPEATABLE READ'"),
      head: "const { db, Loan } = require('./db');",
      writes: {
        updates: [ONCE, 'await db.getRepository(Loan).update(id, { flag });'],
        saves: [UNFIT, 'await db.getRepository(Loan).save({ id });'],
      },
    },
    {
      title: 'TypeORM with a subscriber of transactions',
      packages: ['typeorm', 'pg'],
      database: typeorm('subscribers: [class {\nafterTransactionStart() {}\n}]'),
      head: "const { db, Loan } = require('./db');",
      writes: {
        updates: [UNFIT, 'await db.getRepository(Loan).update(id, { flag });'],
        saves: [ONCE, 'await db.getRepository(Loan).save({ id });'],
        savesChunks: [UNFIT, 'await db.getRepository(Loan).save(flag, { chunk: 2, transaction: false });'],
      },
    },
    {
      title: 'TypeORM on MariaDB',
      packages: ['typeorm', 'mysql2'],
      database: `const { DataSource } = require('typeorm');
exports.Loan = class Loan {};
exports.db = new DataSource({ type: 'mariadb' });`,
      head: "const { db, Loan } = require('./db');",
      writes: {
        updates: [AGAIN, 'await db.getRepository(Loan).update(id, { flag });'],
        builds: [AGAIN, 'await db.manager.createQueryBuilder().update(Loan).set({ flag }).execute();'],
        saves: [UNFIT, 'await db.getRepository(Loan).save({ id });'],
      },
    },
    {
      title: 'TypeORM with a repository that overrides a write',
      packages: ['typeorm', 'pg'],
      database: `const { DataSource, Repository } = require('typeorm');
exports.Loan = class Loan {};
exports.db = new DataSource({ type: 'postgres' });
exports.Archive = class Archive extends Repository {
  delete(id) {
    return this.update(id, { isDeleted: true });
  }
};`,
      head: "const { db, Loan } = require('./db');\nconst loans = db.getRepository(Loan);",
      writes: {
        deletes: ['receiver-unknown', 'await loans.delete(id);'],
        inserts: [ONCE, 'await loans.insert({ id });'],
      },
    },
    {
      title: 'Drizzle on MySQL',
      packages: ['drizzle-orm', 'mysql2'],
      database: "exports.db = require('drizzle-orm/mysql2').drizzle('mysql://localhost/library');",
      flags: ['--tool', 'sql'],
      head: "const { db } = require('./db');\nconst { loans } = require('./schema');",
      writes: { updates: [AGAIN, 'await db.update(loans).set({ flag }).where(id);'] },
    },
    {
      title: 'Sequelize on MySQL',
      packages: ['sequelize', 'mysql2'],
      database: sequelize("dialect: 'mysql'"),
      head: "const { Loan } = require('./db');",
      writes: {
        creates: [AGAIN, 'await Loan.create({ id });'],
        updatesRow: [UNFIT, 'const loan = await Loan.findByPk(id);\nawait loan.update({ flag });'],
        loadsRows: [UNFIT, 'await Loan.destroy({ where: { id }, individualHooks: true });'],
        retries: [UNFIT, 'await Loan.create({ id }, { retry: flag });'],
      },
    },
    {
      title: "Sequelize's retry on PostgreSQL",
      packages: ['sequelize', 'pg'],
      database: sequelize("dialect: 'postgres', retry: { max: 3 }"),
      head: "const { Loan } = require('./db');",
      writes: { creates: [UNFIT, 'await Loan.create({ id });'] },
    },
    {
      title: 'a model whose methods are wrapped',
      packages: ['sequelize', 'pg'],
      database: sequelize("dialect: 'postgres'"),
      files: { 'src/main.js': `const { Loan } = require('./db');\n${timing}\ntime(Loan, process.argv);` },
      head: "const { Loan } = require('./db');",
      writes: { creates: ['helper-not-plain', 'await Loan.create({ id });'] },
    },
    {
      title: 'Prisma on MySQL',
      packages: ['@prisma/client'],
      database: "const { PrismaClient } = require('@prisma/client');\nexports.db = new PrismaClient();",
      files: { 'prisma/schema.prisma': 'datasource db {\n  provider = "mysql"\n}\nmodel Loan {\n  id Int @id\n}\n' },
      head: "const { db } = require('./db');",
      writes: {
        upserts: [AGAIN, 'await db.loan.upsert({ where: { id }, create: { id }, update: { flag } });'],
        nests: [UNFIT, 'await db.loan.create({ data: { id, fees: { create: [{ id }] } } });'],
      },
    },
    {
      title: 'Objection with a hook for reads',
      packages: ['objection', 'knex', 'pg'],
      database: objection('async $afterFind() {\nthis.fees = await Loan.query().resultSize();\n}'),
      head: "const { Loan } = require('./db');",
      writes: {
        inserts: [ONCE, 'await Loan.query().insert({ id });'],
        fetches: [UNFIT, 'await Loan.query().insertAndFetch({ id });'],
        catches: [UNFIT, 'await Loan.query().insert({ id }).onError(() => null);'],
      },
    },
    {
      title: "Objection with a builder that runs the project's code",
      packages: ['objection', 'knex', 'pg'],
      database: objection(`static QueryBuilder = class extends Model.QueryBuilder {
insert(row) {\nreturn super.insert(row).runAfter((loan) => loan);\n}\n};`),
      head: "const { Loan } = require('./db');",
      writes: { inserts: [UNFIT, 'await Loan.query().insert({ id });'] },
    },
    {
      title: "pg with a wrapper of the pool's queries",
      packages: ['pg'],
      flags: ['--tool', 'sql'],
      database: `const { Pool } = require('pg');
const pool = new Pool();
const query = pool.query.bind(pool);
pool.query = async (text, values) => ({ ...(await query(text, values)), text });
exports.pool = pool;`,
      head: "const { pool } = require('./db');",
      writes: { inserts: [UNFIT, "await pool.query('INSERT INTO loans VALUES ($1)', [id]);"] },
    },
    {
      title: 'Prisma with a deferred constraint',
      packages: ['@prisma/client'],
      database: "const { PrismaClient } = require('@prisma/client');\nexports.db = new PrismaClient();",
      files: {
        'prisma/schema.prisma': 'datasource db {\n  provider = "postgresql"\n}\nmodel Loan {\n  id Int @id\n}\n',
        'prisma/migrations/1_keys/migration.sql': 'ALTER TABLE "Loan" ADD UNIQUE (id) DEFERRABLE INITIALLY DEFERRED;',
      },
      head: "const { db } = require('./db');",
      writes: { creates: [UNFIT, 'await db.loan.create({ data: { id } });'] },
    },
    {
      title: "Mongoose with a schema's write concern",
      packages: ['mongoose'],
      database: `const mongoose = require('mongoose');
mongoose.connect(process.env.DATABASE_URL);
exports.Loan = mongoose.model('Loan', new mongoose.Schema({}, { writeConcern: { w: 'majority' } }));`,
      head: "const { Loan } = require('./db');",
      writes: { creates: [UNFIT, 'await Loan.create({ id });'] },
    },
    {
      title: 'MikroORM',
      packages: ['@mikro-orm/core', '@mikro-orm/postgresql'],
      database: mikroOrm,
      version: '^6.6.0',
      head: "const { orm, Loan } = require('./db');",
      writes: {
        inserts: [AGAIN, 'await orm.em.insert(Loan, { id });'],
        insertsEntity: [UNFIT, 'await orm.em.insert(Loan, flag);'],
        upserts: [UNFIT, 'await orm.em.upsert(Loan, { id });'],
        flushes: [UNFIT, 'orm.em.create(Loan, { id });\nawait orm.em.flush();'],
      },
    },
  ];

  const newest = {
    ...services.at(-1),
    title: 'MikroORM 7, which cannot be joined',
    database: mikroOrm.replace('MikroORM.initSync', 'new MikroORM'),
    version: '^7.0.0',
    hasScope: false,
  };

  it.each([...services, newest])(
    'with $title',
    async ({ packages, database, head, writes, files, version = '*', flags = [], hasScope = true }) => {
      const handlers = Object.entries(writes).map(([name, [, write]]) => toHandler(name, head, `${write}\n${send}`));
      const sources = { ...Object.fromEntries(handlers), 'src/db.js': database, 'src/queue.js': queue, ...files };
      const dependencies = { bullmq: '*', ...Object.fromEntries(packages.map((name) => [name, version])) };
      const manifest = JSON.stringify({ name: 'library', dependencies });
      const planner = openPlanner(await setUp({ ...sources, 'package.json': manifest }, [], ...flags));
      for (const [name, [expected]] of Object.entries(writes)) {
        const outcome = planner.outcome(name, explicit);
        if (!hasScope && !FITS.test(outcome)) {
          expect([name, outcome, planner.outcome(name)]).toEqual([name, expected, expected]);
          expect(planner.outcome(name, { form: 'captured' })).toMatch(FITS);
          continue;
        }
        const { changes, reasons } = await planner.verify(name);
        const runs = changes.some(({ after }) => after?.includes('{ singleStatement: true }')) ? AGAIN : ONCE;
        expect([name, FITS.test(outcome) ? runs : outcome, reasons]).toEqual([name, expected, []]);
        expect(planner.outcome(name)).toMatch(FITS);
      }
    },
  );
});

it.each([
  ['^3.4.0', 'fetch_types: false', /query-unsupported/],
  ['^3.4.0', 'max_pipeline: 0', /query-unsupported/],
  ['^3.4.0', 'prepare: false', FITS],
  ['^4.0.0', 'fetch_types: false', FITS],
])('judges Postgres.js %s with %s', async (postgres, option, expected) => {
  const database = `const { drizzle } = require('drizzle-orm/postgres-js');
const postgres = require('postgres');
exports.db = drizzle(postgres(process.env.DATABASE_URL, { ${option} }));`;
  const [file, text] = toHandler(
    'lend',
    "const { db } = require('./db');",
    `await db.insert(flag).values({ id });\n${send}`,
  );
  const manifest = JSON.stringify({ name: 'library', dependencies: { bullmq: '*', 'drizzle-orm': '*', postgres } });
  const cwd = await setUp(
    { [file]: text, 'src/db.js': database, 'src/queue.js': queue, 'package.json': manifest },
    [],
    '--tool',
    'sql',
  );

  expect(openPlanner(cwd).outcome('lend')).toMatch(expected);
});

it("refuses an outbox that Sequelize's search path could hide", async () => {
  const database = (options) => `const { Sequelize } = require('sequelize');
exports.Loan = new Sequelize({ dialect: 'postgres', ${options} }).define('Loan', {});`;
  const searchPath = "searchPath: 'library', dialectOptions: { prependSearchPath: true }";
  const [file, text] = toHandler('lend', "const { Loan } = require('./db');", `await Loan.create({ id });\n${send}`);
  const open = (options) =>
    setUp({ [file]: text, 'src/db.js': database(options), 'src/queue.js': queue }, ['sequelize', 'pg']);
  expect(openPlanner(await open(searchPath)).outcome('lend')).toMatch(FITS);

  const cwd = await open('logging: false');
  writeFileSync(`${cwd}/src/db.js`, readFileSync(`${cwd}/src/db.js`, 'utf8').replace('logging: false', searchPath));

  expect(openPlanner(cwd).outcome('lend')).toBe('no-outbox');
});

const knex = { 'src/db.js': "exports.db = require('knex')({ client: 'pg' });\n", 'src/queue.js': queue };
const inTransaction = (rest = '') =>
  `await db.transaction(async (trx) => {\nawait trx('loans').insert({ id });\n${rest}\n});`;
const shelf = `const { db } = require('./db');
class Shelf {
  async put(id) {
    await db('loans').insert({ id });
  }
  async swap(id) {
    ${inTransaction()}
  }
}
module.exports = { Shelf, shelf: new Shelf() };
`;
const head = "const { db } = require('./db');\nconst { shelf } = require('./shelf');";
const loop = (body: string) => `for (const each of ids) ${body}`;
const sendEach = "await queue.add('lent', { each });";
const ids = 'const ids = new Set([id, flag]);';

it.each([
  ['the pool', 'src/db.js', "client: 'pg'", "client: 'pg', connection: { query_timeout: 500 }"],
  ['the statement', 'src/lend.js', '.insert({ id })', '.insert({ id }).timeout(500)'],
])('a time limit of %s rules a new transaction out, also after the rewrite', async (_, file, plain, limited) => {
  const handler = toHandler('lend', head, `await db('loans').insert({ id });\n${send}`);
  const open = () => setUp({ ...knex, 'src/shelf.js': shelf, ...Object.fromEntries([handler]) }, ['knex', 'pg']);
  const addLimit = (cwd: string) =>
    writeFileSync(path.join(cwd, file), readFileSync(path.join(cwd, file), 'utf8').replace(plain, limited));
  const [legacy, rewritten] = [await open(), await open()];
  await outboxify(['rewrite', 'lend', '--to', 'dual-publish', '--write'], { cwd: rewritten });
  [legacy, rewritten].forEach(addLimit);

  expect(openPlanner(legacy).outcome('lend', explicit)).toBe('query-unsupported');
  const { stdout } = await outboxify(['check', '--format', 'json'], { cwd: rewritten });
  expect(JSON.parse(stdout).problems).toMatchObject([
    { severity: 'error', message: expect.stringContaining('may time') },
  ]);
});

it("a scope states that a serializable data source may commit TypeORM's save early", async () => {
  const database = `const { DataSource } = require('typeorm');
exports.Loan = class Loan {};
exports.db = new DataSource({ type: 'postgres', isolationLevel: 'SERIALIZABLE' });`;
  const save = `await db.getRepository(Loan).save({ id });\n${send}`;
  const handler = toHandler('lend', "const { db, Loan } = require('./db');", save);
  const files = { 'src/db.js': database, 'src/queue.js': queue, ...Object.fromEntries([handler]) };
  expect(openPlanner(await setUp(files, ['typeorm', 'pg'])).outcome('lend')).toMatch(/ conditional$/);
});

describe('in a transaction that the code opens', () => {
  const handlers = {
    loops: [FITS, `${ids}\n${inTransaction()}\n${loop(sendEach)}`],
    filters: [FITS, `${ids}\n${inTransaction()}\n${loop(`{\nif (each) ${sendEach}\n}`)}`],
    sendsTwice: [/publish-in-loop/, `${ids}\n${inTransaction()}\n${loop(`{\n${sendEach}\n${send}\n}`)}`],
    nestsLoops: [/publish-in-loop/, `${ids}\n${inTransaction()}\n${loop(`for (const other of ids) ${sendEach}`)}`],
    loopsInside: [/publish-in-loop/, `${ids}\n${inTransaction(loop(sendEach))}`],
    owns: [FITS, `await shelf.swap(id);\n${send}`],
    ownsAndBuilds: [FITS, `await shelf.swap(id);\nconst job = { id };\nawait queue.add('lent', job);`],
    ownsAndSendsTwice: [/helper-own-transaction/, `await shelf.swap(id);\n${send}\nawait queue.add('due', { id });`],
  } as const;
  const files = Object.fromEntries(Object.entries(handlers).map(([name, [, body]]) => toHandler(name, head, body)));
  const open = () => setUp({ ...knex, ...files, 'src/shelf.js': shelf }, ['knex', 'pg']);

  it.each(Object.entries(handlers))('%s', async (name, [outcome]) => {
    const planner = openPlanner(await open());
    expect(planner.outcome(name, explicit)).toMatch(outcome);
    expect(planner.outcome(name)).toMatch(FITS);
  });

  it.each([
    ['loops', /Promise\.all\(/],
    ['filters', /Promise\.all\(/],
    ['owns', /\.send\(\(\) =>/],
    ['ownsAndBuilds', /\.send\(\(\) =>/],
  ])('scan, check, the last stage and undo read the patch of %s', async (name, shape) => {
    const cwd = await open();
    const run = async (line: string) => {
      const { code, stdout } = await outboxify([...line.split(' '), '--format', 'json'], { cwd });
      return { code, ...JSON.parse(stdout) };
    };
    const read = () => readFileSync(path.join(cwd, `src/${name}.js`), 'utf8');
    const scan = async () => (await run('scan')).findings.filter(({ handler }) => handler.name === name);
    expect(await run(`rewrite ${name} --to dual-publish --write`)).toMatchObject({ code: 0 });
    expect(read()).toMatch(shape);
    expect(await scan()).toMatchObject([{ stage: 'dual-publish', rewrite: { protection: 'all-writes' } }]);
    const { problems } = await run('check');
    expect(problems.filter(({ file }) => file === `src/${name}.js`)).toEqual([]);
    expect(await run(`rewrite ${name} --to outbox-only --force test --write`)).toMatchObject({ code: 0 });
    expect(await scan()).toEqual([]);
    await run(`rewrite ${name} --undo --write`);
    await run(`rewrite ${name} --undo --write`);
    expect(read()).toBe(files[`src/${name}.js`]);
  });
});

describe('beside other code', () => {
  const files = Object.fromEntries([
    toHandler('passes', head, `await shelf.put(id);\n${send}`),
    toHandler('owns', head, `await shelf.swap(id);\n${send}`),
    toHandler('opens', head, `${inTransaction()}\n${send}`),
  ]);
  async function listUnfit(others: Readonly<Record<string, string>>): Promise<string> {
    const cwd = await setUp({ ...knex, ...files, 'src/shelf.js': shelf }, ['knex', 'pg']);
    for (const folder of ['test', 'src/tools']) mkdirSync(path.join(cwd, folder));
    for (const [file, text] of Object.entries(others)) writeFileSync(path.join(cwd, file), text);
    const { outcome } = openPlanner(cwd);
    return ['passes', 'owns', 'opens'].filter((name) => !FITS.test(outcome(name, explicit))).join(' ');
  }

  it.each([
    ['passes owns', `${timing}\ntime(shelf, ['put', 'swap']);`],
    ['passes owns', `${timing}\nfor (const each of Object.values(require('./shelf'))) time(each, []);`],
    ['passes owns', "require('shimmer').massWrap([Shelf.prototype], names, wrapper);"],
    ['passes owns', "const tracer = new (require('apm').Tracer)();\ntracer.start({ targets: [shelf] });"],
    ['passes owns', "require('./tools/trace').trace(shelf);"],
    ['passes owns', 'exports.traced = new Proxy(shelf, handler);'],
    ['passes owns', 'Object.assign(Shelf.prototype, mixin);'],
    ['passes', 'const { put } = Shelf.prototype;\nShelf.prototype.put = function (id) { return put.call(this, id); };'],
    ['owns', "Object.defineProperty(shelf, 'swap', { value: (id) => id });"],
    ['', `${timing}\ntime(console, ['log']);\ntime({ put() {} }, ['put']);`],
    [
      '',
      'exports.put = (id) => shelf.put(id);\nclass Desk { constructor(given) { this.put = given; } }\nnew Desk(shelf);',
    ],
    ['', 'exports.trim = (row) => { for (const key in row) row[key] = String(row[key]); };'],
    ['', 'exports.sum = (all, key) => { all[key] = { total: [...all[key].get()].reduce((a, b) => a + b) }; };'],
    ['', 'for (const name of names) shelf[name] = shelf[name].bind(shelf);'],
    ['', "require('awilix').asClass(Shelf);"],
  ])('no handle or callback goes through a wrapper: [%s] for %s', async (unfit, code) => {
    expect(
      await listUnfit({
        'src/tools/trace.js': "exports.trace = (target) => require('apm').wrap(target);",
        'src/main.js': `const { Shelf, shelf } = require('./shelf');\n${code}\n`,
      }),
    ).toBe(unfit);
  });

  const loadAll = "require('../src/app');";
  it.each([
    ['owns opens', `jest.mock('../src/db');\n${loadAll}`],
    ['owns opens', `${loadAll}\nsinon.stub(db, 'transaction').resolves();`],
    ['owns opens', `${loadAll}\nconst db = { transaction: vi.fn() };`],
    ['owns opens', `${loadAll}\nconst db = { async transaction() {} };`],
    ['owns', `${loadAll}\nshelf.swap.mockResolvedValue();`],
    ['owns', `jest.mock('../src/shelf');\n${loadAll}`],
    ['opens', "require('../src/opens');\njest.spyOn(db, 'transaction');"],
    ['', `jest.mock('../src/queue');\n${loadAll}\nawait db.transaction(seed);`],
  ])('no store stands in a callback that a test mocks: [%s] for %s', async (unfit, test) => {
    const app = "require('./passes');\nrequire('./owns');\nrequire('./opens');\n";
    expect(await listUnfit({ 'src/app.js': app, 'test/app.test.js': test })).toBe(unfit);
  });
});
