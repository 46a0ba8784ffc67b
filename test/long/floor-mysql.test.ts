import { randomBytes } from 'node:crypto';
import mysql from 'mysql2/promise';
import { describe, expect, it, onTestFinished } from 'vitest';
import { checkUrl } from '../../src/check/schema/check.js';
import {
  expectExplicitProtection,
  expectProtection,
  type OldService,
  type Surroundings,
} from '../services/outbox-code/floor-kit.js';
import { hasServers, onPostgres, withBull } from '../services/outbox-code/floor-postgres.js';
import { service } from '../services/service.js';
import { buildWithRelay, expectOwnChecks } from './floor-checks.js';

const [node, server, redis] = await Promise.all([service('node-12'), service('mysql-5.7'), service('redis')]);

async function query(uri: string, sql: string): Promise<unknown> {
  const connection = await mysql.createConnection({ uri, multipleStatements: true });
  const [rows] = await connection.query(sql).finally(() => connection.end());
  return rows;
}

async function onMysql(): Promise<Surroundings> {
  const name = `apiary_${randomBytes(5).toString('hex')}`;
  const url = new URL(`/${name}`, server.url).href;
  await query(server.url, `CREATE DATABASE ${name}`);
  onTestFinished(async () => void (await query(server.url, `DROP DATABASE ${name}`)));
  const run = async (sql: string): Promise<void> => void (await query(url, sql));
  await run('CREATE TABLE hives (id int AUTO_INCREMENT PRIMARY KEY, label text)');
  const column = async (table: string, field: string): Promise<unknown[]> =>
    ((await query(url, `SELECT ${field} FROM ${table}`)) as Record<string, unknown>[]).map((row) => row[field]);
  return { node: node.url, database: { url, run, column }, env: { REDIS_URL: redis.url } };
}

const compose = { 'docker-compose.yml': 'services:\n  db:\n    image: mysql:5.7\n' };
const setUp = (flags = ''): string[] => ['init', `migration outbox --write${flags}`, `migration inbox --write${flags}`];

const onDriver = (db: string, insert: string): OldService => ({
  dependencies: { mysql: '2.17.1', bull: '3.13.0' },
  files: { ...compose, 'src/db.js': db, 'src/hives.js': withBull('db', insert) },
  setUp: setUp(' --tool sql'),
});

const callbackPool = onDriver(
  `const mysql = require('mysql');

const pool = mysql.createPool(process.env.DATABASE_URL);

const run = (sql, values) =>
  new Promise((resolve, reject) => pool.query(sql, values, (error, rows) => (error ? reject(error) : resolve(rows))));

module.exports = { db: { run } };
`,
  "db.run('INSERT INTO hives (label) VALUES (?)', [label])",
);

const promisifiedPool = onDriver(
  `const mysql = require('mysql');
const { promisify } = require('util');

const db = mysql.createPool(process.env.DATABASE_URL);
db.query = promisify(db.query);

module.exports = { db };
`,
  "db.query('INSERT INTO hives (label) VALUES (?)', [label])",
);

const knex: OldService = {
  dependencies: { knex: '0.20.13', mysql: '2.17.1', bull: '3.13.0' },
  files: {
    ...compose,
    'knexfile.js': "module.exports = { client: 'mysql', connection: process.env.DATABASE_URL };\n",
    'src/db.js': `const Knex = require('knex');

const db = Knex({ client: 'mysql', connection: process.env.DATABASE_URL });

module.exports = { db };
`,
    'src/hives.js': withBull('db', "db('hives').insert({ label })"),
  },
  setUp: setUp(),
  migrate: ['node_modules/knex/bin/cli.js', 'migrate:latest'],
};

const typeorm = (type: 'mysql' | 'postgres'): OldService => ({
  dependencies: {
    typeorm: '0.2.25',
    ...(type === 'mysql' ? { mysql: '2.17.1' } : { pg: '7.18.2' }),
    bull: '3.13.0',
    typescript: '4.1.6',
    '@types/bull': '3.13.0',
    '@types/ioredis': '4.16.0',
    '@types/node': '14.14.22',
  },
  files: {
    ...(type === 'mysql' ? compose : {}),
    'tsconfig.json': JSON.stringify({
      compilerOptions: {
        strict: true,
        target: 'es2019',
        module: 'commonjs',
        experimentalDecorators: true,
        emitDecoratorMetadata: true,
        esModuleInterop: true,
        skipLibCheck: true,
        rootDir: 'src',
        outDir: 'dist',
      },
      include: ['src'],
    }),
    'ormconfig.js': `module.exports = {
  type: '${type}',
  url: process.env.DATABASE_URL,
  entities: ['dist/**/*.entity.js'],
  migrations: ['dist/migration/*.js'],
  cli: { migrationsDir: 'src/migration' },
};
`,
    'src/hive.entity.ts': `import { Column, Entity, PrimaryGeneratedColumn } from 'typeorm';

@Entity('hives')
export class Hive {
  @PrimaryGeneratedColumn() id!: number;
  @Column('text') label!: string;
}
`,
    'src/hives.ts': `import Queue from 'bull';
import { createConnection, getRepository } from 'typeorm';
import { Hive } from './hive.entity';

const visits = new Queue(process.env.QUEUE!, process.env.REDIS_URL!);

export async function start(): Promise<void> {
  await createConnection();
  await visits.isReady();
}

export async function addHive(label: string): Promise<void> {
  await getRepository(Hive).save({ label });
  await visits.add({ label });
}

export async function addPlain(label: string): Promise<void> {
  await getRepository(Hive).save({ label });
}

export const consume = (print: (label: string) => void) => visits.process(async (job) => print(job.data.label));
`,
  },
  setUp: setUp(),
  migrate: ['node_modules/typeorm/cli.js', 'migration:run'],
});

describe.skipIf(!node.available || !server.available || !hasServers)('on Node 12', () => {
  it.each([
    ['mysql 2 with callbacks', callbackPool],
    ['mysql 2 with a promisified pool', promisifiedPool],
    ['Knex 0.20 and mysql 2', knex],
    ['TypeORM 0.2.25 and mysql 2', typeorm('mysql')],
  ])('MySQL 5.7 protects a handler of %s', async (_, old) => {
    const surroundings = await onMysql();
    const built = await buildWithRelay(old, surroundings);
    await expectProtection(built, surroundings);
    await expectOwnChecks(built, surroundings);
    expect((await checkUrl(surroundings.database.url)).problems).toEqual([]);
    await expectExplicitProtection(old, await onMysql());
  });

  it('PostgreSQL protects a handler of TypeORM 0.2.25', async () => {
    const surroundings = await onPostgres(node.url);
    const built = await buildWithRelay(typeorm('postgres'), surroundings);
    await expectProtection(built, surroundings);
    await expectOwnChecks(built, surroundings);
  });
});
