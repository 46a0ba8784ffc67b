// A workspace gets one set-up for each database.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { globSync } from 'tinyglobby';
import { describe, expect, test } from 'vitest';
import { outboxify } from '../cli/in-process.js';
import { temporaryProject } from '../project.js';
import { application, library, nxWorkspace, umzugList } from './nx-workspace.js';

function open(files: Readonly<Record<string, string>>) {
  const cwd = temporaryProject(files);
  const run = async (...args: string[]) => JSON.parse((await outboxify([...args, '--format', 'json'], { cwd })).stdout);
  const read = (file: string): string => readFileSync(path.join(cwd, file), 'utf8');
  return {
    cwd,
    run,
    read,
    listServices: async (): Promise<string[]> => (await run('init')).config.services.map(({ root }) => root),
    /** Sets a service up, and returns the text of its new migration. */
    async migrate(service: string) {
      const outcome = await run('migration', 'outbox', '--service', service, '--write');
      const file = outcome.files.find((each) => /create-outbox/.test(each.path))?.path;
      return { ...outcome, file, text: file === undefined ? null : read(file) };
    },
  };
}

describe('services', () => {
  test('are neither projects of tests nor libraries', async () => {
    const { listServices } = open({
      ...nxWorkspace,
      'apps/loans-e2e/tsconfig.json': '{}',
      'apps/loans-e2e/src/wait-for-port.ts': '',
      'apps/acceptance/tsconfig.json': '{}',
      'apps/acceptance/jest.config.ts': '',
      'apps/acceptance/src/support/global-setup.ts': '',
      'apps/acceptance/src/loans.spec.ts': '',
      'apps/ab-test/tsconfig.json': '{}',
      'apps/ab-test/src/main.ts': '',
      'apps/ab-test/src/main.spec.ts': '',
      ...library('packages/dates', { 'src/index.ts': '' }),
    });
    expect(await listServices()).toEqual(['apps/ab-test', 'apps/fines', 'apps/loans']);
  });

  test('have the database that their library names', async () => {
    const { config, guesses } = await open(nxWorkspace).run('init');
    expect(config.services).toMatchObject([{ database: 'mariadb' }, { database: 'mariadb' }]);
    expect(guesses).toEqual([]);
  });
});

describe('the migration', () => {
  const folder = 'libs/records/src/migrations';
  const ownDatabase = {
    'apps/fines/src/db.ts':
      "import { Sequelize } from 'sequelize';\nexport const own = new Sequelize(process.env.FINES_URL, { dialect: 'mariadb' });\n",
  };

  test('of two applications is one, in the list of the library that connects them', async () => {
    const { cwd, run, read, migrate } = open(nxWorkspace);
    await run('init');
    const [first, second] = [await migrate('loans'), await migrate('fines')];
    const name = path.basename(first.file, '.ts');
    expect(first.text).toContain(
      `export const createOutbox: RunnableMigration<QueryInterface> = {\n  name: '${name}',\n\n  async up({ context: queryInterface }) {`,
    );
    expect(read(`${folder}/index.ts`)).toContain(`import { createOutbox } from './${name}';`);
    expect(read(`${folder}/index.ts`)).toContain('[addShelf, createOutbox]');
    expect(second).toMatchObject({ outcome: 'written', text: null });
    expect(readdirSync(path.join(cwd, folder))).toHaveLength(3);
    expect(JSON.stringify([first.reasons, second.reasons])).not.toMatch(/not-listed|not-compared|guess/);
    await run('check', '--update-baseline');
    expect((await run('check')).problems).toEqual([]);
  });

  test('has the shape of its neighbour in a folder that the configuration names', async () => {
    const { cwd, migrate } = open({ ...nxWorkspace, ...umzugList('database/steps') });
    const services = [
      { name: 'loans', root: 'apps/loans', migrations: { tool: 'sequelize', directory: 'database/steps' } },
    ];
    writeFileSync(path.join(cwd, 'outboxify.json'), JSON.stringify({ services }));
    expect((await migrate('loans')).text).toContain('RunnableMigration<QueryInterface> = {');
  });

  test('is called a guess in the empty folder that an earlier release has configured', async () => {
    const migrations = { tool: 'sequelize', directory: 'apps/loans/migrations' };
    const services = [{ name: 'loans', root: 'apps/loans', migrations }];
    const { migrate } = open({ ...nxWorkspace, 'outboxify.json': JSON.stringify({ services }) });
    expect(JSON.stringify((await migrate('loans')).reasons)).toContain(`the other migrations are in '${folder}'`);
  });

  const withoutMigrations = Object.fromEntries(
    Object.entries(nxWorkspace).filter(([file]) => !file.startsWith(folder)),
  );

  test.each([
    [
      'a default export whose context is the connection',
      "import { Sequelize } from 'sequelize';\nexport default {\n  name: '001-shelf',\n  up: ({ context }: { context: Sequelize }) => context.getQueryInterface().dropTable('a'),\n};\n",
      "import shelf from './001-shelf';\nexport const migrations = [shelf];\n",
      /export default \{\n {2}name: '002-create-outbox',\n\n {2}async up\(\{ context: sequelize \}: \{ context: Sequelize \}\) \{[^]*await sequelize\.query/,
      "import createOutbox from './002-create-outbox';\nexport const migrations = [shelf, createOutbox];",
    ],
    [
      'functions that the list names',
      "export const up = async ({ context: queryInterface }) => queryInterface.dropTable('a');\n",
      "import * as shelf from './001-shelf';\nexport const migrations = [{ name: '001-shelf', up: shelf.up, down: shelf.down }];\n",
      /export const up = async \(\{ context: queryInterface \}/,
      "import * as createOutbox from './002-create-outbox';\nexport const migrations = [{ name: '001-shelf', up: shelf.up, down: shelf.down }, { name: '002-create-outbox', up: createOutbox.up, down: createOutbox.down }];",
    ],
  ])('follows %s', async (_, neighbour, list, migration, extended) => {
    const { read, migrate } = open({
      ...withoutMigrations,
      [`${folder}/001-shelf.ts`]: neighbour,
      [`${folder}/index.ts`]: list,
    });
    expect((await migrate('loans')).text).toMatch(migration);
    expect(read(`${folder}/index.ts`)).toContain(extended);
  });

  test('is a to-do for a list that cannot be extended', async () => {
    const { migrate } = open({
      ...withoutMigrations,
      [`${folder}/001-shelf.ts`]:
        "export const up = async ({ context: queryInterface }) => queryInterface.dropTable('a');\n",
      'libs/records/src/steps.ts':
        "import { up as shelf } from './migrations/001-shelf';\nexport const migrations = [{ name: 'shelf', up: shelf }];\n",
    });
    expect((await migrate('loans')).reasons).toContainEqual({
      code: 'migration-not-listed',
      message: "'libs/records/src/steps.ts' lists the migrations. Add '002-create-outbox.ts' there.",
    });
  });

  test.each([
    ['an application', application('migrator', '')],
    ['a library', library('libs/schema', { 'src/run.ts': "import '@town/records';\n" })],
  ])('goes to %s that migrates the same connection', async (_, files) => {
    const root = Object.keys(files)[0]?.split('/').slice(0, 2).join('/');
    const { migrate } = open({ ...withoutMigrations, ...files, ...umzugList(`${root}/src/migrations`) });
    expect((await migrate('loans')).file).toContain(`${root}/src/migrations/`);
  });

  test.each([
    ['its migrations', umzugList('db/migrations'), 'db/migrations/'],
    ['its settings', { '.sequelizerc': "module.exports = { 'migrations-path': 'db/steps' };" }, 'db/steps/'],
    ["another application's migrations", { ...ownDatabase, ...umzugList('apps/fines/migrations') }, 'apps/loans/'],
  ])("looks at the workspace's root: %s", async (_, files, expected) => {
    expect((await open({ ...withoutMigrations, ...files }).migrate('loans')).file).toContain(expected);
  });

  test('stays with an application that has a connection of its own, and is called a guess', async () => {
    const { run, migrate } = open({ ...nxWorkspace, ...ownDatabase });
    expect((await run('init')).guesses).toMatchObject([{ service: 'fines', field: 'migrations' }]);
    const { file, reasons } = await migrate('fines');
    expect(file).toContain('apps/fines/migrations/');
    expect(reasons).toContainEqual({ code: 'register-migration', message: expect.stringContaining('a guess') });
  });
});

test('a library borrows the runtime from the service, and does not import the package', async () => {
  const { cwd, run, read, migrate } = open({
    ...nxWorkspace,
    ...library('libs/post', {
      'src/index.ts': `import { Queue } from 'bullmq';

const queue = new Queue('letters');

export async function post(title: string) {
  await queue.add('letter', { title });
}
`,
    }),
    ...application(
      'loans',
      `import { post } from '../../../libs/post/src';

export async function lend(title: string) {
  await Book.create({ title });
  await post(title);
}
`,
    ),
  });
  await run('init');
  await migrate('loans');
  expect(await run('rewrite', 'lend', '--to', 'dual-publish', '--write')).toMatchObject({ outcome: 'written' });
  const generated = globSync('libs/post/src/outbox/**/*.ts', { cwd });
  expect(generated.map(read).join('')).not.toContain('@outboxify/');
  expect(read('libs/post/src/outbox/buses/bullmq.ts')).toContain("lendBus('bullmqBus')");
  expect(await run('update')).toMatchObject({ outcome: 'nothing-to-do' });
  expect(await run('rewrite', 'lend', '--undo', '--write')).toMatchObject({ outcome: 'written' });
  expect(read('libs/post/src/index.ts')).not.toContain('outbox');
});

describe('applications that share a package.json', () => {
  const nestApplication = (name: string, variable: string): Record<string, string> => ({
    [`backend/apps/${name}/src/main.ts`]: "import './app.module';\n",
    [`backend/apps/${name}/src/app.module.ts`]: `import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';

@Module({ imports: [TypeOrmModule.forRoot({ type: 'postgres', url: process.env.${variable} })] })
export class AppModule {}
`,
  });
  const spec = (imports: string): string => `import { Test } from '@nestjs/testing';
import { TypeOrmModule } from '@nestjs/typeorm';
${imports}
Test.createTestingModule({ imports: [TypeOrmModule.forRoot({ type: 'postgres' })] });
`;
  const ferries = (variable: string): Record<string, string> => ({
    'backend/package.json': JSON.stringify({
      name: 'ferries',
      dependencies: { '@nestjs/common': '^10', '@nestjs/typeorm': '^10', typeorm: '^0.3.20', pg: '^8', bullmq: '^5' },
    }),
    'backend/tsconfig.json': '{ "compilerOptions": { "experimentalDecorators": true, "target": "ES2021" } }',
    ...nestApplication('tickets', 'TICKETS_DATABASE_URL'),
    ...nestApplication('charts', variable),
    'backend/apps/tickets/src/sales.ts': `import { Queue } from 'bullmq';
import { DataSource } from 'typeorm';

const queue = new Queue('tickets');

export async function sell(source: DataSource, id: string) {
  await source.query('INSERT INTO ticket VALUES ($1)', [id]);
  await queue.add('sold', { id });
}
`,
    'backend/apps/tickets/test/sales.spec.ts': spec("import { sell } from '../src/sales';"),
    'backend/apps/tickets/test/prices.spec.ts': spec(''),
    'backend/apps/charts/test/tiles.spec.ts': spec(''),
  });
  const listEdited = ({ files }): string[] =>
    files.filter(({ change }) => change === 'modified').map((each) => each.path.replace('backend/apps/', ''));

  test('are set up apart if their databases differ, with the tests that load a handler', async () => {
    const { run, listServices } = open(ferries('CHARTS_DATABASE_URL'));
    expect(listEdited(await run('migration', 'outbox', '--write')).sort()).toEqual([
      'backend/package.json',
      'tickets/src/app.module.ts',
      'tickets/test/sales.spec.ts',
    ]);
    expect(await run('migration', 'outbox', '--with', 'monitoring')).toMatchObject({ outcome: 'dry-run' });
    expect(await listServices()).toEqual(['backend/apps/charts', 'backend/apps/tickets']);
  });

  test('each get the package under a name of their own if they import each other', async () => {
    const { run, read } = open({
      ...ferries('CHARTS_DATABASE_URL'),
      'backend/apps/charts/src/main.ts': "import '../../tickets/src/sales';\n",
      'backend/apps/tickets/src/main.ts': "import '../../charts/src/main';\n",
    });
    await run('init');
    for (const name of ['charts', 'tickets']) await run('migration', 'outbox', '--service', name, '--write');
    const names = Object.keys(JSON.parse(read('backend/package.json')).dependencies);
    expect(names.filter((name) => name.startsWith('@outboxify/'))).toEqual([
      expect.stringMatching(/charts$/),
      expect.stringMatching(/tickets$/),
    ]);
  });

  test('are one service on one database', async () => {
    expect(await open(ferries('TICKETS_DATABASE_URL')).listServices()).toEqual(['backend']);
  });

  test('stay one service once that is set up', async () => {
    const { cwd, run } = open({
      ...ferries('CHARTS_DATABASE_URL'),
      'backend/nest-cli.json': '{ "sourceRoot": "apps/tickets/src" }',
    });
    const services = [{ name: 'ferries', root: 'backend', outbox: 'backend/apps/tickets/src/outbox' }];
    writeFileSync(path.join(cwd, 'outboxify.json'), JSON.stringify({ services }));
    await run('migration', 'outbox', '--write');
    expect((await run('init', '--force')).config.services).toMatchObject(services);
  });
});
