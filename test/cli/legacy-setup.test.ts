import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, test } from 'vitest';
import { openContext } from '../../src/cli/context.js';
import { withDatabases } from '../../src/cli/init/database.js';
import { checkTypes } from '../../src/editing/types-check.js';
import { detectServices } from '../../src/workspace/services.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';
import { temporaryProject } from '../project.js';
import { outboxify } from './in-process.js';

type Files = Readonly<Record<string, string | object>>;

const texts = (files: Files): Record<string, string> =>
  Object.fromEntries(
    Object.entries(files).map(([file, text]) => [
      file,
      typeof text === 'string' ? text : JSON.stringify(text, null, 2),
    ]),
  );
const manifest = (name: string, packages: string, more: object = {}): object => ({
  name,
  dependencies: Object.fromEntries(packages.split(' ').map((each) => [each, '*'])),
  ...more,
});

function open(files: Files) {
  const cwd = temporaryProject(texts(files));
  return {
    cwd,
    run: async (line: string) =>
      JSON.parse((await outboxify([...line.split(' '), '--format', 'json'], { cwd })).stdout),
    read: (file: string): string => readFileSync(path.join(cwd, file), 'utf8'),
  };
}

const codes = ({ reasons }: { reasons: { code: string }[] }): string[] => reasons.map(({ code }) => code);
const handler = (setup: string, write: string): string => `import { Kafka } from 'kafkajs';
${setup}
const producer = new Kafka({ brokers: ['kafka:9092'] }).producer();

export async function lend(title: string) {
  await ${write};
  await producer.send({ topic: 'lent', messages: [{ value: JSON.stringify({ title }) }] });
}
`;
const migrate = 'migration outbox --tool sql --write';

describe('an old Mongoose', () => {
  const project = (mongoose: string): Files => ({
    'package.json': { dependencies: { mongoose, kafkajs: '*' } },
    'tsconfig.json': { compilerOptions: { target: 'es2019' } },
    'src/lend.ts': handler(
      "import mongoose from 'mongoose';\nconst Loan = mongoose.model('Loan', new mongoose.Schema({}));",
      'Loan.create({ title })',
    ),
  });

  test('is refused by scan and migration alike before version 5.10', async () => {
    const { run } = open(project('~5.9.0'));
    expect(codes((await run('scan')).findings[0].rewrite)).toEqual(['database-unsupported']);
    expect(codes(await run('migration outbox --write'))).toEqual(['database-unsupported']);
  });

  test.each([
    ['global.Promise', false],
    ["require('bluebird')", false],
    ["require('q').Promise", true],
  ])('in version 5 with %s is refused: %s', async (library, isRefused) => {
    const setUp = `import mongoose from 'mongoose';\nmongoose.Promise = ${library};\n`;
    const { run } = open({ ...project('^5.13.0'), 'src/promises.ts': setUp });
    expect(codes((await run('scan')).findings[0].rewrite).includes('database-unsupported')).toBe(isRefused);
  });
});

describe('the type check', () => {
  const typings = 'export {};\n';

  test.each<[string, Files, boolean]>([
    ['runs after an install', { 'desk/node_modules/koa/index.d.ts': typings }, true],
    ["is skipped with only the project's own typings", { 'desk/typings/koa/index.d.ts': typings }, false],
    ["is skipped with only the root's packages", { 'node_modules/dotenv/index.d.ts': typings }, false],
    [
      'is skipped after a production install',
      {
        'desk/package.json': manifest('desk', 'koa', { devDependencies: { '@types/node': '*' } }),
        'desk/node_modules/koa/index.d.ts': typings,
      },
      false,
    ],
  ])('%s', async (_, files, isChecked) => {
    const { cwd } = open({
      'package.json': manifest('all', 'dotenv'),
      'desk/package.json': manifest('desk', 'koa'),
      'desk/tsconfig.json': { compilerOptions: { lib: ['es5'], typeRoots: ['./typings'] } },
      ...files,
    });
    const { workspace } = await openContext({ cwd, quiet: true });
    expect(checkTypes(workspace, [{ file: 'desk/a.ts', before: null, after: typings }], 'desk') !== null).toBe(
      isChecked,
    );
  });
});

describe('a package that another one imports', () => {
  test.each([
    ['node index.js', 'new Pool()', ['desk', 'loans']],
    ['tsc --watch', 'new Pool()', ['desk']],
    ['node index.js', 'null', ['desk']],
  ])("is a service if it starts with '%s' and has the pool '%s': %j", (start, pool, names) => {
    const files = {
      'package.json': { workspaces: ['*'] },
      'desk/package.json': manifest('desk', 'loans'),
      'loans/package.json': manifest('loans', 'pg kafkajs', { scripts: { start } }),
      'loans/index.js': `exports.pool = ${pool};`,
    };
    expect(detectServices(memoryWorkspace(texts(files))).map(({ name }) => name)).toEqual(names);
  });
});

describe('the database of a service', () => {
  const schema = (provider: string): string => `datasource db {\n  provider = "${provider}"\n}\n`;
  const databaseOf = (files: Files) => detectServices(memoryWorkspace(texts(files)))[0]?.database;
  const unknown = { 'package.json': manifest('loans', 'knex kafkajs'), 'index.js': 'exports.name = 1;' };

  test('is PostgreSQL behind Postgres.js', () => {
    expect(databaseOf({ 'package.json': manifest('loans', 'drizzle-orm postgres kafkajs') })).toBe('postgresql');
  });

  test("behind Postgres.js needs 'pg' for the relay of Kysely, which says so", async () => {
    const { cwd, run } = open({
      'package.json': manifest('loans', 'kysely postgres kafkajs'),
      'src/index.ts': 'export {};',
    });
    await run(migrate);
    const { stdout, stderr } = await outboxify(['relay', '--transport', 'kafkajs', '--write'], { cwd });
    expect(stdout + stderr).toContain('to the dependencies: pg');
  });

  test('is that of the Prisma schema in the package that it depends on, which gets the migration', async () => {
    const { run } = open({
      'package.json': { workspaces: ['apps/*', 'packages/*'] },
      'apps/loans/package.json': manifest('loans', 'store kafkajs'),
      'apps/loans/src/index.ts': 'export {};',
      'packages/archive/package.json': manifest('archive', '@prisma/client'),
      'packages/archive/prisma/schema.prisma': schema('mysql'),
      'packages/store/package.json': manifest('store', '@prisma/client'),
      'packages/store/prisma/schema.prisma': schema('postgresql'),
    });
    expect((await run('init')).config.services).toMatchObject([{ database: 'postgresql' }]);
    const { files } = await run('migration outbox');
    expect(files.map((file: { path: string }) => file.path)).toContain('packages/store/prisma/schema.prisma');
  });

  test("is guessed from the project's only Prisma schema", async () => {
    const { run } = open({
      'package.json': manifest('all', '@prisma/client kafkajs'),
      'apps/loans/tsconfig.json': {},
      'apps/loans/main.ts': 'export {};',
      'libs/store/schema.prisma': schema('postgresql'),
    });
    expect(await run('init')).toMatchObject({
      config: { services: [{ database: 'postgresql' }] },
      guesses: [{ field: 'database' }],
    });
  });

  test('is named once with --database', async () => {
    const { cwd, run } = open(unknown);
    expect((await outboxify(['init'], { cwd })).stderr).toContain('init --force --database');
    await run('init --force --database mariadb');
    expect((await run('init --force')).config.services[0].database).toBe('mariadb');
  });

  test.each<[Files, string | null]>([
    [unknown, 'mysql'],
    [{ 'package.json': manifest('loans', 'knex pg kafkajs') }, 'postgresql'],
    [
      { 'package.json': manifest('loans', 'typeorm kafkajs'), 'src/db.ts': "new DataSource({ type: 'mongodb' })" },
      null,
    ],
  ])('is asked for only where an answer helps: %#', async (files, expected) => {
    const workspace = memoryWorkspace(texts(files));
    const asker = { choose: () => Promise.resolve('mysql'), secret: () => Promise.resolve('') };
    const services = await withDatabases(workspace, detectServices(workspace), {
      given: undefined,
      earlier: [],
      asker,
    });
    expect(services[0]?.database).toBe(expected);
  });
});
