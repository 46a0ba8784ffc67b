import { describe, expect, it } from 'vitest';
import { analyse } from '../../src/analysis/analyse.js';
import { createPreview } from '../../src/cli/explain/preview.js';
import { planJoin } from '../../src/set-up/join/plan-join.js';
import { withHandlerPackages } from '../../src/rewrite/engine/handler-packages.js';
import { composesReplicaSet } from '../../src/workspace/compose.js';
import { defaultConfig as config } from '../../src/workspace/config.js';
import { openWorkspace } from '../../src/workspace/disk.js';
import { detectServices } from '../../src/workspace/services.js';
import { temporaryProject } from '../project.js';
import { outboxify } from './in-process.js';

const manifest = (name: string, ...packages: string[]): string =>
  JSON.stringify({ name, main: 'src/index.ts', dependencies: Object.fromEntries(packages.map((each) => [each, '*'])) });

function open(files: Record<string, string>) {
  const cwd = temporaryProject(files);
  const workspace = openWorkspace(cwd, config);
  const analysis = analyse(workspace, config);
  const services = withHandlerPackages(workspace, detectServices(workspace), analysis);
  return {
    workspace,
    services,
    run: async (...args: string[]) => JSON.parse((await outboxify([...args, '--format', 'json'], { cwd })).stdout),
    /** The lines that get `joinPool`, or the obstacle. */
    joins(at = 0) {
      const plan = planJoin({ workspace, config, analysis }, services[at]);
      return typeof plan === 'string'
        ? plan
        : plan.changes.flatMap(({ after }) => after.match(/^(?!import).*joinPool.*/gm));
    },
    async questions() {
      const preview = await createPreview(analysis, { workspace, config });
      const { possible, questions = [] } = preview(analysis.result.findings[0]);
      return possible ? null : questions.map(({ id }) => id.split(':')[0]);
    },
  };
}

const handler = (
  head: string,
  more = '',
  name = 'place',
  parameters = 'id: string',
) => `import { Kafka } from 'kafkajs';
${head}
const producer = new Kafka({ brokers: [] }).producer();
export async function ${name}(${parameters}) {
  await east.query('INSERT INTO orders VALUES ($1)', [id]);${more}
  await producer.send({ topic: '${name}', messages: [{ value: JSON.stringify({ id }) }] });
}
`;
const east = 'export const east = new Pool();';
const west = "export const west = new Pool({ database: 'west' });";
const withPools = (source: string, orders = handler("import { east } from './db';")) =>
  open({
    'package.json': manifest('orders', 'pg', 'kafkajs'),
    'src/db.ts': `import { Pool } from 'pg';\n${source}\n`,
    'src/orders.ts': orders,
  });

describe('of several pools', () => {
  it('those of the two branches of a condition are one, whichever is looked at first', async () => {
    const source =
      "export const east = process.env.URL ? new Pool({ connectionString: 'a' }) : new Pool({ host: 'b' });";
    const { questions } = withPools(source);
    expect(await questions()).toBeNull();
  });

  it.each([
    ['another database', `${west}\n${east}`],
    [
      "a customer's database",
      `${east}\nexport async function probe(host) { const pool = new Pool({ host }); await pool.end(); }`,
    ],
    [
      'a second call of its factory',
      "const make = (host) => new Pool({ host });\nexport const east = make('a');\nexport const replica = make('b');",
    ],
  ])('the written one is joined, without a question about %s', async (_, source) => {
    const { joins, questions } = withPools(source);
    expect(joins()).toEqual([expect.stringContaining('east = joinPool(')]);
    expect(await questions()).toBeNull();
  });

  it('a read on another one leaves a stated gap, and is a question for one transaction', async () => {
    const orders = handler("import { east, west } from './db';", "\n  await west.query('SELECT 1');");
    const { run } = withPools(`${east}\n${west}`, orders);
    await run('migration', 'outbox', '--form', 'captured', '--tool', 'sql', '--write');
    const rewrite = (answer) => run('rewrite', 'place', '--to', 'dual-publish', '--answer', `gap=${answer}`);
    expect((await rewrite('as-is')).patch).toContain("protection: 'gap'");
    expect((await rewrite('close')).questions.map(({ id }) => id.split(':')[0])).toContain('database');
  });

  it('one that only its name speaks for is joined, and holds up no handler', async () => {
    const orders = handler("import type { Pool } from 'pg';", '', 'place', 'id: string, east: Pool');
    const { joins, questions, run } = withPools(`export const db = new Pool();\n${west}`, orders);
    expect(joins()).toEqual([expect.stringContaining('db = joinPool(')]);
    expect(await questions()).toBeNull();
    await run('init');
    await run('migration', 'outbox', '--form', 'captured', '--tool', 'sql', '--write');
    expect(JSON.stringify(await run('rewrite', 'place', '--to', 'dual-publish'))).toContain(
      'use the pool that is passed',
    );
  });

  it('a query is a question if the owner has joined another one', async () => {
    expect(await withPools(`${east}\n${west}\n[west].forEach((pool) => joinPool(pool));`).questions()).toEqual([
      'database',
    ]);
  });

  it('those of shards are left alone', () => {
    expect(withPools('export const all = hosts.map((host) => new Pool({ host }));').joins()).toContain('several pools');
  });
});

it.each([
  ['nestjs-prisma', 'PrismaModule', '@Module({ imports: [PrismaModule] }) class App {}', 'inject: [PrismaService]'],
  [
    'nest-knexjs',
    'KnexModule',
    '@Module({ imports: [KnexModule.forRoot({})] }) class App {}',
    'inject: [getConnectionToken()]',
  ],
  [
    '@nestjs/typeorm',
    'TypeOrmModule',
    'const db = TypeOrmModule.forRoot();',
    '{ ...TypeOrmModule.forRoot(), providers: [{',
  ],
  ['typeorm', 'createConnection', 'createConnection().then(listen);', 'createConnection().then(joinPool).then(listen)'],
  ['mongoose', 'connect', 'await connect(url);', 'joinPool(await connect(url))'],
])('joins the pool of %s', (from, name, source, joined) => {
  const { joins } = open({
    'package.json': manifest('orders', from),
    'src/main.ts': `import { ${name} } from '${from}';\n${source}\n`,
  });
  expect(joins()).toEqual([expect.stringContaining(joined)]);
});

describe('in a monorepo', () => {
  const root = { 'package.json': '{ "workspaces": ["*/*"] }' };

  it('an application gets the ORM of its library, where only the root names the broker', async () => {
    const { services, run } = open({
      'package.json': '{ "workspaces": ["*/*"], "dependencies": { "kafkajs": "*" } }',
      'apps/api/package.json': manifest('api', 'dal'),
      'apps/api/tsconfig.json': '{}',
      'apps/api/src/index.ts': "import 'dal';\n",
      'libs/dal/package.json': manifest('dal', 'mongoose'),
      'libs/dal/src/index.ts': "import mongoose from 'mongoose';\nawait mongoose.connect(url);\n",
    });
    expect(services).toMatchObject([{ orm: 'mongoose', database: 'mongodb' }]);
    const { patch } = await run('migration', 'outbox');
    expect(patch).toContain('+await registerDatabase(mongoose).connect(url)');
    expect(patch).toMatch(/^\+.*"mongoose": ?"\*"/m);
  });

  it('the database is that of the schema which generates the client', () => {
    const schema = (provider: string) => `datasource db {\n  provider = "${provider}"\n}\n`;
    const { services } = open({
      ...root,
      'apps/api/package.json': manifest('api', '@prisma/client', 'kafkajs'),
      'apps/api/src/samples/blog.prisma': schema('mysql'),
      'libs/db/schema.prisma': `${schema('postgresql')}generator client {\n  output = "../../apps/api/client"\n}\n`,
    });
    expect(services).toMatchObject([{ database: 'postgresql' }]);
  });

  const application = (name: string) => ({
    [`apps/${name}/package.json`]: manifest(name, 'stock'),
    [`apps/${name}/src/index.ts`]: handler(
      `import { Pool } from 'pg';\nimport { reserve } from 'stock';\n${east}`,
      '\n  await reserve(id, east);',
      name,
    ),
  });
  const handedIn = {
    ...root,
    ...application('shop'),
    'libs/stock/package.json': manifest('stock', 'pg', 'kafkajs'),
    'libs/stock/src/index.ts': handler("import type { Pool } from 'pg';", '', 'reserve', 'id: string, east: Pool'),
  };
  const shopGap = 'gap:apps/shop/src/index.ts:shop';
  const rewrite = async ({ run }, service: string, name: string, ...flags: string[]) => {
    await run('migration', 'outbox', '--form', 'captured', '--service', service, '--tool', 'sql', '--write');
    return run('rewrite', name, '--to', 'dual-publish', '--write', ...flags);
  };

  it('a library with a handler shares the pool of the one application that runs it', async () => {
    const project = open(handedIn);
    expect((await project.run('init')).config.services).toMatchObject([{ name: 'shop' }, { name: 'stock' }]);
    expect(await rewrite(project, 'stock', 'reserve')).toMatchObject({
      reasons: [],
      patch: expect.stringContaining('/join-shared'),
    });
    // The library's own send stands between its write and the application's publish.
    expect(await rewrite(project, 'shop', 'shop')).toMatchObject({ questions: [{ id: shopGap }] });
    expect(await rewrite(project, 'shop', 'shop', '--answer', 'gap=close')).toMatchObject({
      reasons: [],
      outcome: 'written',
    });
  });

  it('the one application needs no --service beside its library', async () => {
    const { run } = open(handedIn);
    await run('init');
    expect((await run('migration', 'outbox', '--form', 'captured', '--tool', 'sql')).patch).toContain(
      'apps/shop/src/outbox/',
    );
  });

  it('a scope is refused around one that shares no pool with it', async () => {
    const project = open({ ...handedIn, ...application('admin') });
    expect(project.joins(2)).toContain('each make a pool of their own');
    const id = 'database:stock:applications';
    expect(await rewrite(project, 'stock', 'reserve')).toMatchObject({ questions: [{ id }] });
    await project.run('rewrite', 'reserve', '--to', 'dual-publish', '--answer', `${id}=yes`, '--write');
    expect((await rewrite(project, 'shop', 'shop', '--answer', 'gap=close')).reasons).toContainEqual(
      expect.objectContaining({ code: 'shared-library' }),
    );
    expect(await rewrite(project, 'shop', 'shop')).toMatchObject({ questions: [{ id: shopGap }] });
    // A default scope begins after the library's.
    expect((await rewrite(project, 'shop', 'shop', '--answer', 'gap=as-is')).patch).toMatch(
      /^ +await reserve\(id, east\);\n-.*\n\+ +await dualPublish/m,
    );
  });
});

it.each([
  ['    command: --replSet rs0\n  ui:\n    image: mongo-express\n', true],
  ['    command: --replSet rs0\n  test:\n    image: mongo\n', false],
  ['    # command: --replSet rs0\n', false],
])('reads a replica set from Compose: %j', (rest, expected) => {
  const { workspace } = open({ 'compose.yml': `services:\n  db:\n    image: mongo:7\n${rest}` });
  expect(composesReplicaSet(workspace)).toBe(expected);
});

it('takes the driver for the ORM of a service in which Knex only migrates', () => {
  const { services } = open({
    'package.json': manifest('orders', 'knex', 'pg'),
    'migrations/1_orders.ts': "import type { Knex } from 'knex';\n",
    'src/db.ts': `import { Pool } from 'pg';\n${east}\n`,
  });
  expect(services).toMatchObject([{ orm: 'pg' }]);
});

it('sets TypeORM 0.2 up in its own words', async () => {
  const { run } = open({
    'package.json': JSON.stringify({ dependencies: { typeorm: '^0.2.41', pg: '*' } }),
    'tsconfig.json': '{}',
    'src/main.ts':
      "import { TypeOrmModule } from '@nestjs/typeorm';\n@Module({ imports: [TypeOrmModule.forRoot()] }) class App {}\n",
  });
  const { patch } = await run('migration', 'outbox');
  expect(patch).toContain('inject: [getConnectionToken()]');
  expect(patch).not.toMatch(/import .*\bDataSource\b/);
});

it.each([
  ['MANAGER', "useExisting: getEntityManagerToken('geo')", ['several-data-sources']],
  ['MANAGER', "useFactory: (db) => db.manager, inject: [getDataSourceToken('geo')]", ['several-data-sources']],
  ["getEntityManagerToken('geo')", 'useValue: null', ['several-data-sources']],
  ['MANAGER', 'useExisting: getEntityManagerToken()', []],
])('a write through @Inject(%s), with { %s }, has the refusals %j', async (token, provider, refusals) => {
  const { run } = open({
    'package.json': manifest('orders', '@nestjs/common', '@nestjs/core', '@nestjs/typeorm', 'typeorm', 'pg', 'kafkajs'),
    'src/app.module.ts': `import { Module } from '@nestjs/common';
import { getDataSourceToken, getEntityManagerToken, TypeOrmModule } from '@nestjs/typeorm';
import { MANAGER, Orders } from './orders';
const geo = { type: 'postgres', name: 'geo' };
@Module({
  imports: [TypeOrmModule.forRoot({ type: 'postgres' }), TypeOrmModule.forRoot({ ...geo })],
  providers: [Orders, { provide: MANAGER, ${provider} }],
})
export class AppModule {}
`,
    'src/orders.ts': `import { Inject, Injectable } from '@nestjs/common';
import { getEntityManagerToken } from '@nestjs/typeorm';
import { Kafka } from 'kafkajs';
import { EntityManager } from 'typeorm';
export const MANAGER = Symbol();
const producer = new Kafka({ brokers: [] }).producer();
@Injectable()
export class Orders {
  constructor(@Inject(${token}) private readonly manager: EntityManager) {}
  async place(id: string) {
    const orders = this.manager.getRepository('Order');
    await orders.query('INSERT INTO orders VALUES ($1)', [id]);
    await producer.send({ topic: 'placed', messages: [{ value: JSON.stringify({ id }) }] });
  }
}
`,
  });
  await run('migration', 'outbox', '--form', 'captured', '--tool', 'sql', '--write');
  const { outcome, reasons = [] } = await run('rewrite', 'place', '--to', 'dual-publish', '--write');
  expect(reasons.map(({ code }: { code: string }) => code)).toEqual(refusals);
  expect(outcome).toBe(refusals.length === 0 ? 'written' : 'refused');
});
