import { describe, expect, test } from 'vitest';
import type { ServiceConfig } from '../../src/core/config.js';
import { openWorkspace } from '../../src/workspace/disk.js';
import { detectServices, serviceOf } from '../../src/workspace/services.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';
import { temporaryProject } from '../project.js';

const json = JSON.stringify;
const typeorm = json({
  name: '@shop/orders',
  dependencies: { '@nestjs/typeorm': '11', '@nestjs/microservices': '11', pg: '8' },
});

interface Case {
  readonly name: string;
  readonly files: Readonly<Record<string, string>>;
  readonly services: readonly Partial<ServiceConfig>[];
}

const cases: readonly Case[] = [
  {
    name: 'of several ORMs, the one that the sources import, before its driver',
    files: {
      'package.json': json({ dependencies: { typeorm: '0.3', 'drizzle-orm': '0.44', pg: '8' } }),
      'src/schema.ts': "import { pgTable } from 'drizzle-orm/pg-core';",
      'src/pool.ts': "import { Pool } from 'pg';\n// import { DataSource } from 'typeorm';",
      'src/health.ts': "import { Pool } from 'pg';",
      'test/old.spec.ts': "import { DataSource } from 'typeorm';",
    },
    services: [{ orm: 'drizzle', database: 'postgresql', migrations: null }],
  },
  {
    name: 'of two drivers, the one that more files import',
    files: {
      'package.json': json({ dependencies: { mongodb: '6', pg: '8' } }),
      'src/pool.js': "const pg = require('pg');",
      'src/users.js': "const mongodb = require('mongodb');",
      'src/todos.js': "const mongodb = require('mongodb');",
    },
    services: [{ orm: 'mongodb', database: 'mongodb' }],
  },
  {
    name: 'of several ORMs, the one that the outbox was generated for',
    files: {
      'package.json': json({ dependencies: { typeorm: '0.3', mongoose: '8', pg: '8' } }),
      'src/log.ts': "import { model } from 'mongoose';",
      'src/outbox/.generated.json': json({ orm: 'typeorm' }),
    },
    services: [{ orm: 'typeorm' }],
  },
  {
    name: "the database of a Prisma schema at the monorepo's root, unless the service has its own",
    files: {
      'package.json': json({ dependencies: { '@prisma/client': '6', bull: '4' } }),
      'prisma/schema.prisma': 'datasource db {\n  provider = "postgresql"\n}',
      'apps/api/tsconfig.json': '{}',
      'apps/shop/tsconfig.json': '{}',
      'apps/shop/prisma/schema.prisma': 'datasource db {\n  provider = "sqlite"\n}',
    },
    services: [
      { root: 'apps/api', database: 'postgresql' },
      { root: 'apps/shop', database: 'sqlite' },
    ],
  },
  {
    name: 'one service',
    files: { 'package.json': typeorm, 'src/main.ts': '' },
    services: [
      {
        name: 'orders',
        root: '.',
        orm: 'typeorm',
        buses: ['nest-microservices'],
        database: 'postgresql',
        migrations: { tool: 'typeorm', directory: 'src/migrations' },
        outbox: 'src/outbox',
        databaseUrlEnv: 'DATABASE_URL',
      },
    ],
  },
  {
    name: 'one whose sources are in server, beside those of its pages',
    files: { 'package.json': typeorm, 'server/main.ts': '', 'app/page.tsx': '' },
    services: [{ root: '.', outbox: 'server/outbox' }],
  },
  {
    name: 'every package with an ORM or a bus, of its own or through a shared package',
    files: {
      'package.json': json({ name: 'shop', workspaces: ['services/*'] }),
      'services/orders/package.json': typeorm,
      'services/orders/src/main.ts': '',
      'services/mail/package.json': json({ dependencies: { amqplib: '1' } }),
      'services/mail/index.js': '',
      'packages/bus/package.json': json({ name: '@shop/bus', dependencies: { amqplib: '1' } }),
      'services/mail/node.txt': '',
      'services/web/package.json': json({ dependencies: { '@shop/bus': '*' } }),
      'packages/ui/package.json': json({ dependencies: { react: '19' } }),
    },
    services: [
      {
        name: 'mail',
        root: 'services/mail',
        orm: null,
        buses: ['amqplib'],
        database: null,
        migrations: null,
        outbox: 'services/mail/outbox',
      },
      { name: 'orders', root: 'services/orders', outbox: 'services/orders/src/outbox' },
      { name: 'web', root: 'services/web', orm: null, buses: ['amqplib'] },
    ],
  },
  {
    name: 'TypeORM on MongoDB, beside a type that lists other databases',
    files: {
      'package.json': json({ dependencies: { typeorm: '0.3', mongodb: '6', amqplib: '1' } }),
      'src/db.ts': "export const source = new DataSource({ type: 'mongodb' });",
      'src/outbox/runtime/pool.ts': "export interface Pool { dialect: 'postgresql' | 'mysql' | 'mongodb' }",
    },
    services: [{ orm: 'typeorm', database: 'mongodb' }],
  },
  {
    name: 'one on MongoDB, through Mongoose or its driver',
    files: {
      'apps/a/package.json': json({ dependencies: { '@nestjs/mongoose': '11', mongoose: '8', amqplib: '1' } }),
      'apps/b/package.json': json({ dependencies: { mongodb: '7', amqplib: '1' } }),
    },
    services: [
      { root: 'apps/a', orm: 'mongoose', database: 'mongodb', migrations: null },
      { root: 'apps/b', orm: 'mongodb', database: 'mongodb' },
    ],
  },
  {
    name: 'applications of nest-cli.json, without its libraries and those that are gone',
    files: {
      'package.json': typeorm,
      'nest-cli.json': `{ // comment\n "monorepo": true, "projects": ${json({
        orders: { type: 'application', root: 'apps/orders', sourceRoot: 'apps/orders/source' },
        shop: { type: 'application', root: 'apps/shop', sourceRoot: 'apps/shop/src' },
        common: { type: 'library', root: 'libs/common', sourceRoot: 'libs/common/src' },
      })},}`,
      'apps/orders/source/main.ts': '',
      'libs/common/src/index.ts': '',
    },
    services: [{ name: 'orders', root: 'apps/orders', outbox: 'apps/orders/source/outbox' }],
  },
  {
    name: 'folders with a tsconfig under one manifest',
    files: {
      'package.json': typeorm,
      'apps/orders/tsconfig.app.json': '{}',
      'apps/orders/src/a.ts': '',
      'services/mail/tsconfig.json': '{}',
      'services/mail/src/a.ts': '',
    },
    services: [
      { name: 'orders', root: 'apps/orders' },
      { name: 'mail', root: 'services/mail', outbox: 'services/mail/src/outbox' },
    ],
  },
  {
    name: 'two packages of one name',
    files: { 'a/package.json': typeorm, 'b/package.json': typeorm },
    services: [
      { name: 'a', root: 'a' },
      { name: 'b', root: 'b' },
    ],
  },
  {
    name: 'a package that depends on itself',
    files: {
      'a/package.json': json({ name: 'orders', dependencies: { typeorm: '0.3', orders: 'file:' } }),
      'a/src/a.ts': '',
    },
    services: [{ name: 'orders', root: 'a' }],
  },
  {
    name: 'nothing known: the root itself',
    files: { 'index.ts': '' },
    services: [{ name: 'app', root: '.', orm: null, buses: [], database: null, migrations: null, outbox: 'outbox' }],
  },
  {
    name: 'an unreadable manifest',
    files: { 'package.json': '{', 'src/a.ts': '' },
    services: [{ name: 'app', root: '.', orm: null }],
  },
  {
    name: 'the source folder of the tsconfig',
    files: {
      'package.json': typeorm,
      'tsconfig.json': '{ "compilerOptions": { "rootDir": "./server", /* no */ }, }',
      'server/a.ts': '',
      'src/web.ts': '',
    },
    services: [{ outbox: 'server/outbox' }],
  },
  {
    name: 'migrations that are there',
    files: { 'package.json': typeorm, 'src/db/migrations/1700000000000-Init.ts': '', 'src/a.ts': '' },
    services: [{ migrations: { tool: 'typeorm', directory: 'src/db/migrations' } }],
  },
  {
    name: 'migrations beside the data source',
    files: {
      'package.json': typeorm,
      'src/db/data-source.ts': "new DataSource({ type: 'mariadb', migrations: [__dirname + '/versions/*{.ts,.js}'] })",
    },
    services: [{ database: 'mariadb', migrations: { tool: 'typeorm', directory: 'src/db/versions' } }],
  },
  {
    name: "migrations in one driver's options",
    files: {
      'package.json': typeorm,
      'src/db/config.ts': "const o: PostgresConnectionOptions = { type: 'postgres', migrations: ['src/steps/*.ts'] }",
    },
    services: [{ migrations: { tool: 'typeorm', directory: 'src/steps' } }],
  },
  {
    name: 'migrations in a template literal, and from the root',
    files: {
      'package.json': typeorm,
      'src/app.module.ts': "TypeOrmModule.forRoot({ type: 'mysql', migrations: [`${__dirname}/changes/**/*.ts`] })",
    },
    services: [{ database: 'mysql', migrations: { tool: 'typeorm', directory: 'src/changes' } }],
  },
  {
    name: 'migrations of the compiled code',
    files: {
      'package.json': typeorm,
      'ormconfig.ts': "export default new DataSource({ type: 'postgres', migrations: ['dist/db/steps/*.js'] })",
      'src/a.ts': '',
    },
    services: [{ database: 'postgresql', migrations: { tool: 'typeorm', directory: 'src/db/steps' } }],
  },
  {
    name: 'Symfony, with a package.json for its front end',
    files: {
      'package.json': json({ devDependencies: { '@symfony/webpack-encore': '4' } }),
      'composer.json': json({ name: 'acme/shop', require: { 'doctrine/orm': '3' } }),
      '.env':
        '# DATABASE_URL=postgresql://localhost/app\nDATABASE_URL="mysql://app@localhost/app?serverVersion=10.11.2-MariaDB"\n',
      'src/Kernel.php': '',
    },
    services: [{ name: 'shop', root: '.', orm: 'doctrine', database: 'mariadb' }],
  },
  {
    name: 'Symfony beside Node',
    files: {
      'package.json': json({ workspaces: ['orders'] }),
      'orders/package.json': typeorm,
      'orders/src/a.ts': '',
      'api/composer.json': json({ require: { 'symfony/orm-pack': '*' } }),
      'api/config/packages/doctrine.yaml': "doctrine:\n    dbal:\n        driver: 'pdo_pgsql'\n",
    },
    services: [
      { name: 'api', root: 'api', orm: 'doctrine', database: 'postgresql' },
      { name: 'orders', orm: 'typeorm' },
    ],
  },
  {
    name: "the database of Prisma's schema, whatever driver is there for the tests",
    files: {
      'package.json': json({ dependencies: { '@prisma/client': '6' }, devDependencies: { 'better-sqlite3': '12' } }),
      'src/a.ts': '',
      'prisma/schema.prisma':
        'generator client {\n  provider = "prisma-client-js"\n}\n\ndatasource db {\n  // provider = "sqlite"\n  provider = "mysql"\n  url = env("DATABASE_URL")\n}\n',
    },
    services: [{ orm: 'prisma', database: 'mysql' }],
  },
  {
    name: 'a type that is no database',
    files: {
      'package.json': json({ dependencies: { typeorm: '1', mysql2: '3' } }),
      'src/app.module.ts': "TypeOrmModule.forRoot({ type: config.type, x: { type: 'string' } })",
    },
    services: [{ database: 'mysql' }],
  },
];

test.each(cases)('$name', ({ files, services }) => {
  const found = detectServices(memoryWorkspace(files));
  expect(found).toHaveLength(services.length);
  for (const [index, service] of services.entries()) expect(found[index]).toMatchObject(service);
});

describe('the service of a file', () => {
  const services = detectServices(
    memoryWorkspace({
      'package.json': typeorm,
      'src/a.ts': '',
      'src/orders/package.json': typeorm,
      'src/orders-old/x.ts': '',
    }),
  );

  test.each([
    ['src/orders/a.ts', 'src/orders'],
    ['src/orders-old/x.ts', '.'],
    ['src/a.ts', '.'],
  ])('%s is %s', (file, root) => {
    expect(serviceOf(services, file)?.root).toBe(root);
  });

  test('is none outside all', () => {
    expect(
      serviceOf(
        services.filter(({ root }) => root !== '.'),
        'src/a.ts',
      ),
    ).toBeNull();
  });
});

test.each([
  [
    'the url of a data source',
    "new DataSource({ type: 'postgres', url: process.env.MAIL_DB, entities: [Letter] })",
    'MAIL_DB',
  ],
  [
    'options by themselves, whose type comes last',
    "export const options = { url: process.env['MAIL_DB'] ?? 'postgres://localhost/mail', extra: { max: 5 }, type: 'postgres' };",
    'MAIL_DB',
  ],
  ['a pool', 'const pool = new pg.Pool({ ssl: {}, connectionString: process.env.MAIL_DB });', 'MAIL_DB'],
  ['the first argument of a client', 'const sql = postgres(process.env.MAIL_DB!);', 'MAIL_DB'],
  [
    'a broker beside a database that is put together',
    "@Module({ imports: [TypeOrmModule.forRoot({ type: 'postgres', host: 'x' }), ClientsModule.register([{ options: { url: process.env.REDIS_URL } }])] })",
    'DATABASE_URL',
  ],
  [
    'a broker',
    'amqp.connect(process.env.AMQP_URL); BullModule.forRoot({ url: process.env.REDIS_URL })',
    'DATABASE_URL',
  ],
  [
    'a database of tests',
    'new Pool({ connectionString: process.env.MAIL_TEST_DB }); new Pool({ connectionString: process.env.MAIL_DB });',
    'MAIL_DB',
  ],
  [
    'a variable that is compared',
    "new Sequelize(process.env.NODE_ENV === 'production' ? live : local)",
    'DATABASE_URL',
  ],
  [
    'two databases',
    'new Pool({ connectionString: process.env.MAIL_DB }); new Pool({ connectionString: process.env.OLD_DB });',
    'DATABASE_URL',
  ],
])('the variable with the address of the database: %s', (_, code, databaseUrlEnv) => {
  const [root, mail] = detectServices(
    memoryWorkspace({
      'package.json': typeorm,
      'src/main.ts': '',
      'mail/package.json': typeorm,
      'mail/src/db.ts': code,
    }),
  );
  expect([root?.databaseUrlEnv, mail?.databaseUrlEnv]).toEqual(['DATABASE_URL', databaseUrlEnv]);
});

test("the migration tool's copy of a named data source is not taken for the default one", () => {
  const [service] = detectServices(
    memoryWorkspace({
      'package.json': JSON.stringify({ dependencies: { typeorm: '*', pg: '*', mysql2: '*', bull: '*' } }),
      'src/charts/charts.module.ts': "TypeOrmModule.forRoot({ name: 'charts', type: 'postgres' });",
      'src/charts/typeorm.config.ts': "new DataSource({ type: 'postgres', migrations: ['src/charts/steps/*.ts'] });",
      'src/datasource.ts': "new DataSource({ type: 'mysql', migrations: ['src/steps/*.ts'] });",
    }),
  );
  expect(service).toMatchObject({ database: 'mysql', migrations: { directory: 'src/steps' } });
});

test('the variable that a schema of Prisma names', () => {
  const files = {
    'package.json': json({ dependencies: { '@prisma/client': '6' } }),
    'prisma/schema.prisma':
      'datasource db {\n  provider = "postgresql"\n  url = env("MAIL_DB")\n  directUrl = env("DIRECT")\n}\n',
  };
  expect(detectServices(memoryWorkspace(files))).toMatchObject([{ databaseUrlEnv: 'MAIL_DB' }]);
});

test.each([
  ['core/outbox', { 'build/Dockerfile': 'COPY common /app/common\nCOPY core /app/core' }],
  ['core/outbox', { Dockerfile: 'COPY . .', 'Dockerfile.prod': 'COPY core core' }],
  ['outbox', { 'docker/Dockerfile': 'COPY . .' }],
  ['outbox', { 'web/package.json': '{}', 'web/Dockerfile': 'COPY core core' }],
])('the outbox is in %s, which each image copies, beside %j', (outbox, images) => {
  const dockerfiles = Object.entries(images).map(([file, text]) => [file, text.replace(/^COPY/, 'FROM node\nCOPY')]);
  const sources = { 'common/db.js': "require('pg');", 'core/main.js': '', 'core/orders.js': '' };
  const files = { 'package.json': json({ dependencies: { pg: '8', bull: '4' } }), ...sources };
  const cwd = temporaryProject({ ...files, ...Object.fromEntries(dockerfiles) });
  expect(detectServices(openWorkspace(cwd, { exclude: [] }))).toMatchObject([{ outbox }]);
});
