import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import amqp from 'amqplib';
import mongoose from 'mongoose';
import mysql from 'mysql2/promise';
import { globSync } from 'tinyglobby';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { run } from '../../pack/install.js';
import { temporaryProject } from '../../project.js';
import { runOk } from '../../command-line.js';
import { query } from '../../query.js';
import { repetitions, withoutRerun } from '../../repetitions.js';
import { compile } from '../../outbox-code/problems.js';
import { copyPackedRuntime } from './packed-runtime.js';
import { eventually } from '../relay/relay-kit.js';
import { service } from '../service.js';

interface Stack {
  readonly database: 'postgresql' | 'mysql' | 'mongodb';
  readonly type: 'module' | 'commonjs';
  readonly packages: readonly string[];
  /** Declares `db`. */
  readonly open: string;
  /** The ORM's schema, which is not on the connection's search path. */
  readonly schema?: string;
  readonly start?: string;
  /** Inserts a row with `title` into `notes`. */
  readonly insert: string;
  readonly files?: Readonly<Record<string, string>>;
}

const stacks: readonly Stack[] = [
  ...withoutRerun<Stack>({
    database: 'postgresql',
    type: 'module',
    packages: ['knex', 'pg'],
    open: "import knex from 'knex';\nconst db = knex({ client: 'pg', connection: process.env.DATABASE_URL });",
    insert: "db('notes').insert({ title })",
  }),
  ...repetitions<Stack>(
    {
      database: 'postgresql',
      type: 'commonjs',
      packages: ['typeorm', 'pg'],
      open: "import { DataSource } from 'typeorm';\nconst db = new DataSource({ type: 'postgres', url: process.env.DATABASE_URL });",
      start: 'await db.initialize();',
      insert: "db.query('INSERT INTO notes VALUES ($1)', [title])",
    },
    {
      database: 'postgresql',
      type: 'commonjs',
      packages: ['prisma', '@prisma/client', '@prisma/adapter-pg', '@prisma/client-runtime-utils', 'pg', '@types/pg'],
      open: `import { PrismaPg } from '@prisma/adapter-pg';
import { PrismaClient } from '../generated/prisma';
const adapter = new PrismaPg({ connectionString: process.env.DATABASE_URL }, { schema: 'notes$live' });
const db = new PrismaClient({ adapter });`,
      schema: 'notes$live',
      insert: 'db.notes.create({ data: { title } })',
      files: {
        'prisma/schema.prisma': `${readFileSync('fixtures/apps/tickets/prisma/schema.prisma', 'utf8')}model notes {\n  title String @id\n}\n`,
      },
    },
    {
      database: 'mysql',
      type: 'module',
      packages: ['drizzle-orm', 'mysql2'],
      open: `import { mysqlTable, text } from 'drizzle-orm/mysql-core';
import { drizzle } from 'drizzle-orm/mysql2';
import { createPool } from 'mysql2/promise';
const notes = mysqlTable('notes', { title: text('title') });
const db = drizzle(createPool(process.env.DATABASE_URL!));`,
      insert: 'db.insert(notes).values({ title })',
      files: {
        'src/explicit-form.ts': `import type { Transaction } from '@outboxify/runtime/database';
import type { MySql2Database } from 'drizzle-orm/mysql2';
export const accept = (db: MySql2Database) => db.transaction(async (tx): Promise<Transaction> => tx);`,
      },
    },
    {
      database: 'postgresql',
      type: 'module',
      packages: ['kysely', 'pg', '@types/pg', 'prom-client'],
      open: `import { Kysely, PostgresDialect } from 'kysely';
import pg from 'pg';
const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL });
const db = new Kysely<{ notes: { title: string } }>({ dialect: new PostgresDialect({ pool }) });`,
      insert: "db.insertInto('notes').values({ title }).execute()",
    },
    {
      database: 'mongodb',
      type: 'commonjs',
      packages: ['mongoose'],
      open: "import mongoose from 'mongoose';\nconst db = mongoose.model('Note', new mongoose.Schema({ title: String }));",
      start: 'await mongoose.connect(process.env.DATABASE_URL!);\n  await db.init();',
      insert: 'db.create({ title })',
    },
  ),
];

const application = ({ open, start = '', insert }: Stack, queue: string): string => `import amqp from 'amqplib';
${open}

export async function addNote(channel: amqp.Channel, title: string): Promise<void> {
  await ${insert};
  channel.sendToQueue('${queue}', Buffer.from(JSON.stringify({ title })));
}

async function main(): Promise<void> {
  ${start}
  const channel = await (await amqp.connect(process.env.AMQP_URL!)).createChannel();
  await channel.prefetch(1);
  await channel.consume('${queue}', async function copyNote(message) {
    if (message === null) return;
    const title = 'copy of ' + JSON.parse(message.content.toString()).title;
    await ${insert};
    channel.ack(message);
  });
  await addNote(channel, 'first');
}

void main();
`;

interface Database {
  execute(statements: string): Promise<unknown>;
  column(table: string, name: string): Promise<unknown[]>;
}

async function createDatabase(server: string, url: URL): Promise<Database> {
  if (url.protocol === 'mongodb:') {
    const connection = await mongoose.createConnection(url.href).asPromise();
    onTestFinished(() => connection.dropDatabase().then(() => connection.close()));
    for (const name of ['outbox', 'inbox']) await connection.createCollection(name);
    return {
      execute: () => Promise.resolve(),
      column: async (table, name) => (await connection.collection(table).find().toArray()).map((row) => row[name]),
    };
  }
  const execute = async (statements: string, uri = url.href): Promise<unknown> => {
    if (url.protocol !== 'mysql:') return query(uri, statements);
    const connection = await mysql.createConnection({ uri, multipleStatements: true });
    return (await connection.query(statements).finally(() => connection.end()))[0];
  };
  await execute(`CREATE DATABASE ${url.pathname.slice(1)}`, server);
  onTestFinished(async () => void (await execute(`DROP DATABASE ${url.pathname.slice(1)}`, server)));
  return {
    execute,
    column: async (table, name) => ((await execute(`SELECT ${name} FROM ${table}`)) as object[]).flatMap(Object.values),
  };
}

const rabbitmq = await service('rabbitmq');
const packed = temporaryProject({});
beforeAll(() => copyPackedRuntime(packed));

function unpack(root: string): string {
  const folder = path.join(root, 'node_modules/@outboxify/runtime');
  mkdirSync(folder, { recursive: true });
  execFileSync('tar', ['-xzf', ...readdirSync(packed), '--strip-components=1', '-C', folder], { cwd: packed });
  return folder;
}

for (const stack of stacks) {
  const { database: dialect, type, packages } = stack;
  const server = await service(dialect === 'postgresql' ? 'postgres' : dialect);
  const prisma = packages[0] === 'prisma' ? await service('prisma') : null;

  it.skipIf(!server.available || !rabbitmq.available || prisma?.available === false)(
    `runs a handler, an inbox and the relay from the tarball: ${packages[0]}, ${dialect}, ${type}`,
    async () => {
      const name = `package_${randomBytes(6).toString('hex')}`;
      const url = Object.assign(new URL(server.url), { pathname: `/${name}` });
      const database = await createDatabase(server.url, url);
      const connection = await amqp.connect(rabbitmq.url);
      const channel = await connection.createChannel();
      await channel.assertQueue(name);
      onTestFinished(() => channel.deleteQueue(name).then(() => connection.close()));

      const all = [...packages, 'amqplib', '@types/amqplib', '@types/node'];
      const modules =
        type === 'module'
          ? { module: 'nodenext' }
          : { module: 'commonjs', moduleResolution: 'node10', ignoreDeprecations: '6.0' };
      const options = { target: 'es2022', strict: true, esModuleInterop: true, skipLibCheck: true, outDir: 'dist' };
      const root = temporaryProject({
        'package.json': JSON.stringify({
          name: 'notes',
          type,
          dependencies: Object.fromEntries(all.map((each) => [each, '*'])),
        }),
        'tsconfig.json': JSON.stringify({ compilerOptions: { ...options, ...modules }, include: ['src'] }),
        'src/main.ts': application(stack, name),
        ...stack.files,
      });
      cpSync(packed, root, { recursive: true });
      const tool = dialect === 'mongodb' ? '' : ` --tool sql --database ${dialect}`;
      for (const command of [
        'init --runtime package',
        `migration outbox --write${tool}`,
        `migration inbox --write${tool}`,
        'rewrite addNote --to dual-publish --write',
        'inbox copyNote --write',
        dialect === 'mysql' ? 'relay --repeat --write' : 'relay --repeat --with wake-up --write',
      ])
        await runOk(root, command.split(' '));
      const prefix = stack.schema === undefined ? '' : `${stack.schema}.`;
      if (stack.schema !== undefined) await database.execute(`CREATE SCHEMA ${stack.schema}`);
      await database.execute(`CREATE TABLE ${prefix}notes (title text)`);
      for (const file of globSync('**/*.sql', { cwd: root, absolute: true }))
        await database.execute(readFileSync(file, 'utf8'));

      unpack(root);
      for (const each of all) {
        const installed = [prisma?.url ?? '.', '.']
          .map((at) => path.resolve(at, 'node_modules', each))
          .find(existsSync);
        mkdirSync(path.join(root, 'node_modules', each, '..'), { recursive: true });
        symlinkSync(installed ?? each, path.join(root, 'node_modules', each), 'junction');
      }
      const env = {
        DATABASE_URL: url.href,
        OUTBOX_TEST_DATABASE_URL: url.href,
        OUTBOX_TEST_PRISMA_CLIENT: 'generated/prisma',
        AMQP_URL: rabbitmq.url,
        OUTBOX_CUT_OVER_AT: '2020-01-01T00:00:00Z',
        OUTBOX_MONITORING_PORT: '0',
        CHECKPOINT_DISABLE: '1',
      };
      const node = async (...args: string[]): Promise<void> => {
        const { code, stdout, stderr } = await run(process.execPath, args, {
          cwd: root,
          env: { ...process.env, ...env },
        });
        expect(code, stdout + stderr).toBe(0);
      };
      if (prisma !== null) await node('node_modules/prisma/build/index.js', 'generate');
      compile(root);
      await node('--import', './dist/outbox/runtime-settings.js', 'node_modules/@outboxify/runtime/dist/check/main.js');

      let log = '';
      for (const script of ['dist/main.js', 'dist/outbox/relay/main.js']) {
        const child = spawn(process.execPath, [script], { cwd: root, env });
        for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (log += String(chunk)));
        onTestFinished(() => void child.kill('SIGKILL'));
      }
      // The handler and the relay each send the event once.
      const look = async () => ({ log, duplicates: await database.column(`${prefix}inbox`, 'duplicates') });
      await eventually(look, ({ duplicates }) => Number(duplicates) === 1, 60_000);
      expect((await database.column(`${prefix}notes`, 'title')).sort()).toEqual(['copy of first', 'first']);
    },
  );
}
