import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { analyse } from '../../src/analysis/analyse.js';
import { findUnsupported, planJoin } from '../../src/set-up/join/plan-join.js';
import { removeEnlist } from '../../src/set-up/join/remove-enlist.js';
import { defaultConfig } from '../../src/workspace/config.js';
import { resolveServices } from '../../src/workspace/services.js';
import { findTenantSwitches } from '../../src/workspace/tenants.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';
import { temporaryProject } from '../project.js';
import { outboxify } from './in-process.js';
import { databaseModule, orderProject } from './project.js';

// test/services/cli/demo.test.ts and ../services/release/node.test.ts run what set-up and update write.

function listFiles(packages, files) {
  const dependencies = Object.fromEntries(
    [...packages, 'kafkajs'].map((name) => name.split(/(?<=.)@/)).map(([name, version = '*']) => [name, version]),
  );
  const main = Object.keys(files)
    .map((file) => `import './${path.basename(file, '.ts')}';\n`)
    .join('');
  return {
    'package.json': JSON.stringify({ name: 'orders', dependencies }),
    'tsconfig.json': '{ "compilerOptions": { "target": "ES2022" } }',
    'src/main.ts': main,
    ...files,
  };
}

/** The project in memory, for a test of one rule. */
function readProject(packages, files) {
  const workspace = memoryWorkspace(listFiles(packages, files));
  const [service] = resolveServices(workspace, defaultConfig);
  return { input: { workspace, config: defaultConfig, analysis: analyse(workspace, defaultConfig) }, service };
}

/** Returns the text of a file with the join, or why there is none. */
function join(packages, source) {
  const { input, service } = readProject(packages, { 'src/db.ts': source });
  const plan = planJoin(input, service);
  return typeof plan === 'string'
    ? { obstacle: plan }
    : { text: plan.changes.find(({ file }) => file === 'src/db.ts')?.after };
}

function project(packages, files) {
  const cwd = temporaryProject(listFiles(packages, files));
  const run = async (...args) => JSON.parse((await outboxify([...args, '--format', 'json'], { cwd })).stdout);
  const tool =
    packages.includes('mongoose') || packages.includes('mongodb')
      ? []
      : ['--tool', 'sql', '--database', packages.includes('mysql2') ? 'mysql' : 'postgresql'];
  return {
    cwd,
    run,
    setUp: (...more) => run('migration', 'outbox', '--form', 'captured', ...tool, '--write', ...more),
    read: (file) => readFileSync(path.join(cwd, file), 'utf8'),
    edit: (file, from, to) =>
      writeFileSync(path.join(cwd, file), readFileSync(path.join(cwd, file), 'utf8').replace(from, to)),
  };
}

const pool = "import { Pool } from 'pg';\nexport const pool = new Pool();\n";
const handler = `import { Kafka } from 'kafkajs';
import { pool } from './db';
const producer = new Kafka({ brokers: [] }).producer();
export async function place(id: string) {
  await pool.query('INSERT INTO orders VALUES ($1)', [id]);
  await producer.send({ topic: 'orders', messages: [{ value: JSON.stringify({ id }) }] });
}
`;
const nest = (name, from, rest = '') =>
  `import { Module } from '@nestjs/common';\nimport { ${name} } from '${from}';\n@Module({\n  imports: [${name}.forRoot({})],\n${rest}})\nexport class AppModule {}\n`;

describe('the first set-up', () => {
  it.each([
    [
      ['kysely', 'pg'],
      "import * as pg from 'pg';\nimport { Kysely, PostgresDialect } from 'kysely';\nexport const db = new Kysely({ dialect: new PostgresDialect({ pool: new pg.Pool({}) }) });",
      'pool: joinPool(new pg.Pool({}))',
    ],
    [
      ['drizzle-orm', 'pg'],
      "import { drizzle } from 'drizzle-orm/node-postgres';\nexport const db = drizzle(process.env.URL);",
      'joinPool(drizzle(process.env.URL));',
    ],
    [
      ['mysql2'],
      "import mysql from 'mysql2/promise';\nexport const db = mysql.createPool({});",
      'joinPool(mysql.createPool({}));',
    ],
    [
      ['mongodb'],
      "import { MongoClient } from 'mongodb';\nexport const db = (await MongoClient.connect('x')).db();",
      "(joinPool(await MongoClient.connect('x'))).db()",
    ],
    [
      ['mongodb'],
      "import { MongoClient } from 'mongodb';\nexport const client = await new MongoClient('x').connect();",
      "await joinPool(new MongoClient('x')).connect()",
    ],
    [
      ['mongoose'],
      "import mongoose from 'mongoose';\nawait mongoose.connect('x');",
      "await joinPool(mongoose).connect('x')",
    ],
    [
      ['@mikro-orm/core@^6.4.0', '@mikro-orm/postgresql'],
      "import { MikroORM } from '@mikro-orm/postgresql';\nexport const orm = await MikroORM.init({});",
      'joinPool(await MikroORM.init({}));',
    ],
    [
      ['sequelize', 'pg'],
      "import { Sequelize } from 'sequelize';\nexport let db;\nif (process.env.URL) db = new Sequelize(process.env.URL);\nelse db = new Sequelize({});",
      'joinPool(new Sequelize(process.env.URL));\nelse db = joinPool(new Sequelize({}));',
    ],
    [
      ['@prisma/client', 'pg'],
      "import { PrismaClient } from '@prisma/client';\n@Injectable()\nexport class Db extends PrismaClient {}",
      '  constructor() {\n    super();\n    joinPool(this);\n  }\n}',
    ],
    [
      ['@prisma/client', 'pg'],
      "import { PrismaClient } from '@prisma/client';\nexport class Db extends PrismaClient {\n  constructor() {\n    super({ log: [] });\n  }\n}",
      'super({ log: [] });\n    joinPool(this);',
    ],
    [
      ['typeorm', '@nestjs/typeorm', 'pg'],
      nest('TypeOrmModule', '@nestjs/typeorm', '  providers: [Orders],\n'),
      "    { provide: 'OUTBOX_POOL', inject: [getDataSourceToken()], useFactory: joinPool },\n  ],",
    ],
    [
      ['mongoose', '@nestjs/mongoose'],
      nest('MongooseModule', '@nestjs/mongoose'),
      "\n  // OUTBOX_POOL lets queries join the outbox's transaction.\n  providers: [{ provide: 'OUTBOX_POOL', inject: [getConnectionToken()], useFactory: joinPool }],\n})",
    ],
    [
      ['typeorm', '@nestjs/typeorm', 'pg'],
      `const MAIN = 'default';\n${nest('TypeOrmModule', '@nestjs/typeorm').replace('({})', '({ name: MAIN })')}`,
      'inject: [getDataSourceToken()]',
    ],
    [
      ['drizzle-orm', '@knaadh/nestjs-drizzle-pg', 'pg'],
      nest('DrizzlePGModule', '@knaadh/nestjs-drizzle-pg').replace(
        'forRoot({})',
        "register({ tag: 'replica' }), DrizzlePGModule.registerAsync({ tag: STORE })",
      ),
      'inject: [STORE]',
    ],
  ])('joins the pool of %j: %#', (packages, source, joined) => {
    const { text } = join(packages, `${source}\n`);
    expect(text).toContain(joined);
    expect(text).toContain("import { joinPool } from './outbox';");
  });

  it.each([
    ['mongoose', 'MongooseModule', '@nestjs/mongoose', "forRoot('x', { connectionName: 'default' })"],
    ['drizzle-orm', 'DrizzlePGModule', '@knaadh/nestjs-drizzle-pg', "register({ pg: { connection: 'client' } })"],
    ['drizzle-orm', 'DrizzlePGModule', '@knaadh/nestjs-drizzle-pg', 'register({ ...options })'],
  ])('leaves a module of %s alone whose token or pool is not the usual one: %#', (orm, name, from, call) => {
    expect(join([orm, from], nest(name, from).replace('forRoot({})', call))).toHaveProperty('obstacle');
  });

  const typeorm = ['typeorm', '@nestjs/typeorm', 'pg', 'mysql2'];
  const app = (name, options, { imports = [], rest = '' } = {}) =>
    imports.map((each) => `import { ${each} } from './${each}';\n`).join('') +
    nest('TypeOrmModule', '@nestjs/typeorm', rest)
      .replace('forRoot({})', () =>
        [`forRoot(${options})`, ...imports.map((each) => `forwardRef(() => ${each})`)].join(', '),
      )
      .replace('AppModule', name);

  it('joins each Nest application once, and none on another kind of database', async () => {
    const [own, other] = ["{ type: 'mysql' }", "{ type: 'postgres', entities: ['dist/**/*.entity.js'] }"];
    const files = {
      'src/Api.ts': app('Api', own, { imports: ['Sales'] }),
      'src/Sales.ts': app('Sales', own, { imports: ['Stock'] }),
      'src/Stock.ts': app('Stock', own, { imports: ['Sales'] }),
      'src/Cron.ts': app('Cron', own),
      'src/reports.module.ts': app('Reports', other),
    };
    const { run, read } = project(typeorm, files);
    const written = await run('migration', 'outbox', '--form', 'captured', '--database', 'mysql', '--write');
    expect(Object.keys(files).filter((file) => read(file).includes('joinPool'))).toEqual([
      'src/Stock.ts',
      'src/Cron.ts',
    ]);
    // PostgreSQL would load it, and reject its types.
    expect(written.files.filter((file) => file.path.includes('.entity.'))).toEqual([]);
  });

  it('does not take a default connection for the joined one if it can be of another kind', async () => {
    const { setUp, run } = project(typeorm, {
      'src/Api.ts': app('Api', "{ type: 'mysql' }"),
      'src/Reports.ts': app('Reports', "{ type: 'postgres' }"),
      ...Object.fromEntries(Object.entries(orderProject).filter(([file]) => file.startsWith('src/order'))),
    });
    await setUp();
    const { outcome, questions } = await run('rewrite', 'OrderService.place', '--to', 'dual-publish');
    expect([outcome, questions[0].id]).toEqual(['refused', expect.stringMatching(/^database:/)]);
  });

  it('refuses an outbox for another kind of database than that of the pool', async () => {
    const { setUp } = project(['pg', 'mysql2'], { 'src/db.ts': pool, 'src/orders.ts': handler });
    expect((await setUp()).reasons).toMatchObject([{ message: expect.stringContaining("'--database postgresql'") }]);
  });

  it('breaks a list of providers that would be too wide, and puts the comment at the provider', async () => {
    const source = app('Api', '{}', { rest: '  providers: [Orders, Invoices, Shipments, Payments, Refunds],\n' });
    const { setUp, read } = project(typeorm, { 'src/db.ts': source, '.prettierrc': '{ "printWidth": 100 }' });
    await setUp();
    expect(read('src/db.ts')).toMatch(/\n {4}Refunds,\n {4}\/\/ OUTBOX_POOL .*\n {4}\{ provide: .*\n {2}\],/);
  });

  it('joins a test module with a connection of its own, unless that is to a stand-in', async () => {
    const module = nest('SequelizeModule', '@nestjs/sequelize');
    const inMemory = module.replace('({})', "({ dialect: 'sqlite' })");
    const named = module.replace('({})', "({ name: 'reports' })");
    const { cwd, read } = project(['sequelize', '@nestjs/sequelize', 'pg'], {
      'src/db.ts': module,
      'tests/testing.module.ts': module,
      'tests/memory.module.ts': inMemory,
      'tests/named.module.ts': named,
    });
    const { stdout } = await outboxify(
      ['migration', 'outbox', '--form', 'captured', '--tool', 'sql', '--database', 'postgresql', '--write'],
      { cwd },
    );
    expect(read('tests/testing.module.ts')).toContain('inject: [getConnectionToken()], useFactory: joinPool');
    expect(read('tests/testing.module.ts')).toContain("import { joinPool } from '../src/outbox';");
    expect([read('tests/memory.module.ts'), read('tests/named.module.ts')]).toEqual([inMemory, named]);
    expect(stdout).toContain("Tests make their own connection in 'tests/testing.module.ts'.");
  });

  it('does not count the pools of tests, whatever their files are called', async () => {
    const other = "import { Pool } from 'pg';\nconst pool = new Pool({ database: 'other' });\n";
    const names = ['int-spec', 'integration-test', 'spec.unit', 'ispec', 'e2e'];
    const { setUp, read } = project(['pg'], {
      'src/db.ts': pool,
      'src/orders.check.ts': `${other}describe('orders', () => {});\n`,
      ...Object.fromEntries(names.map((name) => [`src/orders.${name}.ts`, other])),
    });
    await setUp();
    expect(read('src/db.ts')).toContain('joinPool(');
  });

  it('leaves two pools alone, and says so', async () => {
    const source = `${pool}export const db = new Pool({ database: 'other' });\n`;
    const { setUp, read } = project(['pg'], { 'src/db.ts': source });
    const { outcome, reasons } = await setUp();
    expect(reasons).toContainEqual({
      code: 'pool-not-joined',
      message: expect.stringContaining('it makes several pools'),
    });
    expect([outcome, read('src/db.ts')]).toEqual(['written', source]);
  });

  it.each([
    [
      'a factory that runs twice',
      "import { Pool } from 'pg';\nconst open = (database) => new Pool({ database });\nexport const pool = open('a'), db = open('b');\n",
      'it makes several pools',
    ],
    [
      'a pool from elsewhere',
      "import type { Pool } from 'pg';\nexport const pool: Pool = globalThis.pool;\n",
      'was not found',
    ],
  ])('leaves %s alone', (_, source, why) => {
    expect(join(['pg'], source).obstacle).toContain(why);
  });

  it('leaves JavaScript that the compiler does not see alone', async () => {
    const files = {
      'db.js': "const { Pool } = require('pg');\nexports.pool = new Pool();\n",
      'src/orders.ts': "import '../db';\n",
    };
    const { setUp, read } = project(['pg'], files);
    expect((await setUp()).reasons).toContainEqual({
      code: 'pool-not-joined',
      message: expect.stringContaining('cannot import TypeScript'),
    });
    expect(read('db.js')).toBe(files['db.js']);
  });

  it('keeps a chosen form in the configuration, and does not join for the explicit one', async () => {
    const [captured, explicit] = [1, 2].map(() => project(['pg'], { 'src/db.ts': pool, 'src/orders.ts': handler }));
    await captured.run('init');
    await Promise.all([captured.setUp(), explicit.setUp('--form', 'explicit')]);
    expect([captured, explicit].map(({ read }) => JSON.parse(read('outboxify.json')).services[0].form)).toEqual([
      'captured',
      'explicit',
    ]);
    expect(captured.read('src/db.ts')).toContain('export const pool = joinPool(new Pool());');
    expect(explicit.read('src/db.ts')).toContain('export const pool = registerDatabase(new Pool());');
    for (const { run } of [captured, explicit]) await run('rewrite', 'place', '--to', 'dual-publish', '--write');
    expect([captured, explicit].map(({ read }) => /dualPublish|outboxEvent/.exec(read('src/orders.ts'))?.[0])).toEqual([
      'dualPublish',
      'outboxEvent',
    ]);
  });
});

describe('an inbox with a joined pool', () => {
  const subscriber = (isolation) => `import { Controller } from '@nestjs/common';
import { EventPattern, Payload } from '@nestjs/microservices';
import { DataSource, Entity, PrimaryColumn } from 'typeorm';
@Entity()
export class Parcel {
  @PrimaryColumn() id: string;
}
@Controller()
export class Parcels {
  constructor(private readonly dataSource: DataSource) {}

  @EventPattern('order.paid')
  async onPaid(@Payload() event: { id: string }): Promise<void> {
    await this.dataSource.transaction(${isolation}async (manager) => {
      await manager.insert(Parcel, { id: event.id });
    });
  }
}
`;
  async function inbox(isolation) {
    const { run } = project(['typeorm', '@nestjs/typeorm', '@nestjs/microservices', 'pg'], {
      'src/app.module.ts': nest('TypeOrmModule', '@nestjs/typeorm'),
      'src/parcels.ts': subscriber(isolation),
    });
    await run('migration', 'inbox', '--tool', 'sql', '--database', 'postgresql', '--write', '--form', 'captured');
    return run('inbox', 'Parcels.onPaid', '--transaction');
  }

  it('is a scope', async () => {
    expect((await inbox('')).patch).toContain('await withInbox(');
  });

  it('is refused around a transaction with its own isolation', async () => {
    expect(await inbox("'SERIALIZABLE', ")).toMatchObject({ outcome: 'refused' });
  });
});

describe('a service whose pool is not joined', () => {
  const rulesOf = async ({ run }) => (await run('check')).problems.map(({ rule }) => rule);

  it('is named by check and by update, until update --join has taken the calls of enlist out', async () => {
    const service = project(['pg'], {
      'src/db.ts': `${pool}export const db = new Pool({ database: 'other' });\nexport const current = process.env.OTHER ? db : pool;\n`,
      'src/orders.ts': handler.replace('{ pool }', '{ current as pool }'),
    });
    await service.setUp();
    await service.run('rewrite', 'place', '--to', 'dual-publish', '--answer', 'database:orders:pool=yes', '--write');
    expect(await rulesOf(service)).toEqual(['pool-not-joined']);
    expect((await service.run('update')).reasons).toMatchObject([{ code: 'pool-not-joined' }]);

    expect((await service.run('update', '--join', '--write')).reasons).toMatchObject([{ code: 'pool-not-joined' }]);
    expect(service.read('src/orders.ts')).toContain('enlist(pool)');
    service.edit(
      'src/db.ts',
      'export const pool = new Pool()',
      "import { joinPool } from './outbox';\nexport const pool = joinPool(new Pool())",
    );
    expect((await service.run('update', '--join', '--write')).reasons).toMatchObject([{ code: 'pool-joined' }]);
    expect(service.read('src/orders.ts')).not.toContain('enlist');
    expect(await rulesOf(service)).toEqual([]);
    expect(await service.run('update', '--join', '--write')).toMatchObject({ outcome: 'nothing-to-do', reasons: [] });
  });

  it('gets recovery from the next migration once its pool is registered by hand', async () => {
    const service = project(['pg'], {
      'src/db.ts': `${pool}export const db = new Pool({ database: 'other' });\nexport const current = process.env.OTHER ? db : pool;\n`,
      'src/orders.ts': handler.replace('{ pool }', '{ current as pool }'),
    });
    const setUp = () => service.run('migration', 'outbox', '--tool', 'sql', '--database', 'postgresql', '--write');
    expect((await setUp()).reasons).toContainEqual(expect.objectContaining({ code: 'pool-not-joined' }));
    expect(service.read('src/outbox/index.ts')).not.toContain('startRecovery');
    service.edit(
      'src/db.ts',
      'export const pool = new Pool()',
      "import { registerDatabase } from './outbox';\nexport const pool = registerDatabase(new Pool())",
    );
    expect((await setUp()).reasons).toContainEqual(expect.objectContaining({ code: 'recovery' }));
    expect(service.read('src/outbox/index.ts')).toContain('recoverOnce = startRecovery(');
    expect(await setUp()).toMatchObject({ outcome: 'nothing-to-do' });
  });

  it('has legacy handlers again once the call is taken out', async () => {
    const service = project(['pg'], { 'src/db.ts': pool, 'src/orders.ts': handler });
    await service.setUp();
    await service.run('rewrite', 'place', '--to', 'dual-publish', '--write');
    await service.run('check', '--update-baseline');
    service.edit('src/db.ts', 'joinPool(new Pool());', 'new Pool(); // joinPool(pool)');
    expect((await rulesOf(service)).sort()).toEqual(['pool-not-joined', 'stage-regression']);
  });
});

it.each([
  [
    "import { enlist } from './outbox/enlist';\r\nawait enlist(this.orders).save(await enlist(a ?? b).find());\r\n",
    'await this.orders.save(await (a ?? b).find());\r\n',
  ],
  [
    "const { enlist } = require('./outbox/enlist');\nenlist(db)('orders'); enlist(new Item).save(); team.enlist(1);\n",
    "db('orders'); (new Item).save(); team.enlist(1);\n",
  ],
  ["import './outbox/enlist'; // Lets scopes see the queries of libraries.\nrun();\n", 'run();\n'],
  ["import './outbox/enlist';\nimport './outbox/capture';\n", "import './outbox/capture';\n"],
  [
    "import { enlist } from './outbox/enlist';\nenlist(a?.b).c(); all.map(enlist);\n",
    "import { enlist } from './outbox/enlist';\n(a?.b).c(); all.map(enlist);\n",
  ],
  ["import { enlist } from './army';\nenlist(recruit);\n", "import { enlist } from './army';\nenlist(recruit);\n"],
])('takes enlist out of %j', (before, after) => {
  expect(removeEnlist('src/orders.ts', before)).toBe(after);
});

describe('a service with tenants or replicas', () => {
  const rewrite = ['rewrite', 'place', '--to', 'dual-publish', '--write'];
  const switching = (call) => `${pool}export const enter = (client, tenant) => client.${call};\n`;
  const codesOf = ({ reasons }) => reasons.map(({ code }) => code);

  it.each([
    ['query(`SET search_path TO "${tenant}"`)', true],
    ["query('SET search_path = ' + tenant)", true],
    [`query("SELECT set_config('search_path', $1, false)", [tenant])`, true],
    ['open({ url: process.env.URL, options: `-c search_path=${tenant}` })', true],
    ["query('SET search_path TO shop, public')", false],
    ['query(`SET search_path TO ${process.env.SCHEMA}`)', false],
  ])("takes %s for a switch to a tenant's schema: %s", (call, isSwitch) => {
    const { input, service } = readProject(['pg'], { 'src/db.ts': switching(call) });
    expect(findTenantSwitches(input.workspace, service).map(({ kind }) => kind)).toEqual(isSwitch ? ['schema'] : []);
  });

  it('names the schema of the tables after such a switch', async () => {
    const source = switching("query('SET search_path = ' + tenant)");
    const { run, setUp, read } = project(['pg'], { 'src/db.ts': source, 'src/place.ts': handler });
    await run('init');
    expect(codesOf(await setUp())).toContain('tenants');
    expect(JSON.parse(read('outboxify.json')).tables.schema).toBe('public');
    expect((await run(...rewrite)).outcome).toBe('written');
  });

  it('offers no rewrite while the set-up needs the name of a schema', async () => {
    const source = `import { createPool } from 'mysql2/promise';
export const pool = createPool('');
export const enter = (client, tenant) => client.query('USE ' + tenant);`;
    const { run, setUp } = project(['mysql2'], { 'src/db.ts': source, 'src/place.ts': handler });
    const [{ rewrite: offer }] = (await run('scan')).findings;
    expect(offer).toMatchObject({ possible: false, reasons: [{ code: 'schema-needed' }] });
    expect(codesOf(await setUp())).toContain('schema-needed');
  });

  it('stops check and rewrite until tables that are set up already have their schema', async () => {
    const { run, setUp, edit } = project(['pg'], { 'src/db.ts': switching('query()'), 'src/place.ts': handler });
    await run('init');
    await setUp();
    edit('src/db.ts', 'query()', 'query(`SET search_path TO ${tenant}`)');
    expect((await run('check')).problems).toContainEqual(
      expect.objectContaining({ rule: 'schema-not-named', severity: 'error' }),
    );
    expect(codesOf(await run(...rewrite))).toEqual(['no-outbox']);
    edit('outboxify.json', /^[^]*$/, (text) => JSON.stringify({ ...JSON.parse(text), tables: { schema: 'public' } }));
    await run('update', '--write');
    expect((await run(...rewrite)).outcome).toBe('written');
    expect((await run('check')).problems).toEqual([]);
  });

  const withPools = (options, key) => ({
    'src/db.ts': `import { Pool } from 'pg';
const pools = new Map<string, Pool>();
export function pool(tenant: string): Pool {
  if (!pools.has(tenant)) pools.set(tenant, new Pool({ ${options} }));
  return pools.get(tenant)!;
}
`,
    'src/place.ts': handler.replace('pool.query', `pool(${key}).query`),
  });

  it.each([
    ['database: tenant', 'id', 'refused'],
    ['options: `-c search_path=${tenant}`', 'id', 'written'],
  ])('with a pool of { %s } for each %s, the set-up is %s', async (options, key, outcome) => {
    const { setUp, run } = project(['pg'], withPools(options, key));
    expect((await setUp()).outcome).toBe(outcome);
    expect((await setUp('--manual')).outcome).toBe('written');
    expect((await run(...rewrite)).outcome).toBe(outcome);
  });

  it('supports a pool for each database if only one is asked for', () => {
    const { input, service } = readProject(['pg'], withPools('database: tenant', "'main'"));
    expect(findUnsupported(input, service)).toBeNull();
  });

  it('refuses a memoized pool for each database', async () => {
    const { setUp } = project(['pg'], {
      'src/db.ts':
        "import { memoize } from 'lodash';\nimport { Pool } from 'pg';\nexport const pool = memoize((database) => new Pool({ database }));\n",
    });
    expect(codesOf(await setUp())).toEqual(['several-data-sources']);
  });

  it.each(["SELECT set_config('app.tenant', $1, false)", 'SET ROLE tenant'])(
    'rewrites through a helper that runs %s',
    async (sql) => {
      const { setUp, run } = project(['pg'], {
        'src/db.ts': `${pool}export async function withTenant(id, work) {
  const client = await pool.connect();
  try {
    await client.query("${sql}", [id]);
    return await work(client);
  } finally {
    await client.query('RESET ALL');
    client.release();
  }
}
`,
        'src/place.ts': handler
          .replace('{ pool }', '{ withTenant }')
          .replace(/pool(.query.*);/, 'withTenant(id, (client) => client$1);'),
      });
      await setUp();
      expect(await run(...rewrite)).toMatchObject({ outcome: 'written' });
    },
  );

  it("joins Drizzle's router of replicas, and notices when that is missing", async () => {
    const { setUp, read, edit, run } = project(['drizzle-orm', 'pg'], {
      'src/db.ts': `import { drizzle } from 'drizzle-orm/node-postgres';
import { withReplicas } from 'drizzle-orm/pg-core';
const east = drizzle(process.env.EAST);
const west = drizzle(process.env.WEST);
export const db = withReplicas(east, [west]);
`,
    });
    await setUp();
    expect(read('src/db.ts').match(/\w+(?= = joinPool)/g)).toEqual(['east', 'db']);
    expect((await run('check')).problems).toEqual([]);
    edit('src/db.ts', 'joinPool(withReplicas', '(withReplicas');
    expect((await run('check')).problems).toMatchObject([{ rule: 'pool-not-joined' }]);
  });
});

describe('a data source that a package makes', () => {
  const toClass = (name, parameter, root) => `import { Injectable } from '@nestjs/common';
import { Kafka } from 'kafkajs';
import { DataSource, Repository } from 'typeorm';

const producer = new Kafka({ brokers: [] }).producer();

@Injectable()
export class ${name} {
  constructor(private readonly db: ${parameter}) {}

  async place(id: string) {
    await this.db${root}.insert({ id });
    await producer.send({ topic: 'orders', messages: [{ value: id }] });
  }
}
`;
  const packages = ['@nestjs/common', 'typeorm', 'pg'];
  const orders = { 'src/orders.ts': toClass('Orders', 'DataSource', ".getRepository('order')") };

  it('is registered by the classes that it is injected into, once', async () => {
    const { run, read } = project(packages, orders);
    await run('migration', 'outbox', '--tool', 'sql', '--database', 'postgresql', '--write');
    await run('update', '--join', '--write');
    expect(read('src/orders.ts').match(/ (?:registerDatabase|joinPool)\(db\);/g)).toHaveLength(1);
    const rewritten = await run('rewrite', 'Orders.place', '--to', 'dual-publish', '--form', 'explicit', '--write');
    expect(rewritten).toMatchObject({ outcome: 'written' });
    expect((await run('check')).problems).toEqual([]);
  });

  it('is not registered if a handler could run without such a class', () => {
    const { input, service } = readProject(packages, {
      ...orders,
      'src/bills.ts': toClass('Bills', 'Repository<object>', ''),
    });
    expect(planJoin(input, service)).toContain('was not found');
  });
});

it('gives a service that has only registered its database an inbox that reads headers', async () => {
  const cwd = temporaryProject({
    ...orderProject,
    ...databaseModule,
    'src/copies.controller.ts': `import { Controller } from '@nestjs/common';
import { EventPattern, Payload } from '@nestjs/microservices';
import { Repository } from 'typeorm';
import { Order } from './order';

@Controller()
export class Copies {
  constructor(private readonly orders: Repository<Order>) {}

  @EventPattern('order.placed')
  async keep(@Payload() order: Order): Promise<void> {
    await this.orders.save(order);
  }
}
`,
  });
  for (const table of ['outbox', 'inbox']) await outboxify(['migration', table, '--write'], { cwd });
  await outboxify(['rewrite', 'OrderService.place', '--to', 'dual-publish', '--write'], { cwd });
  const inbox = ['inbox', 'Copies.keep', '--transaction', '--answer', 'early-ack=accept-loss', '--write'];
  expect(await outboxify(inbox, { cwd })).toMatchObject({ code: 0 });
  const { stdout } = await outboxify(['relay', '--repeat', '--format', 'json'], { cwd });
  expect(JSON.parse(stdout).reasons.map(({ code }) => code)).not.toContain('message-without-id');
});
