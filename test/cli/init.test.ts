import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, test } from 'vitest';
import { temporaryProject } from '../project.js';
import { outboxify } from './in-process.js';

const manifest = (name: string, ...packages: string[]): string =>
  JSON.stringify({ name, dependencies: Object.fromEntries(packages.map((dependency) => [dependency, '*'])) });
const migration = 'export class First1700000000000 { async up(queryRunner) {} }\n';

async function init(files: Record<string, string>) {
  const cwd = temporaryProject(files);
  const { config, guesses } = JSON.parse((await outboxify(['init', '--format', 'json'], { cwd })).stdout);
  const services = config.services.map(({ database, migrations, databaseUrlEnv }) =>
    [database, migrations?.directory, databaseUrlEnv].join(' '),
  );
  return { cwd, services, guessed: guesses?.map(({ field }) => field) };
}

test.each([
  ["configService.getOrThrow<string>('STORE_URI')", 'STORE_URI'],
  ["configService.get('store.uri')", 'DATABASE_URL'],
  ["configService.get('STAGE') === 'dev' ? local : remote", 'DATABASE_URL'],
])('the address %s is read from %s', async (value, variable) => {
  const { services } = await init({
    'package.json': manifest('desk', 'mongoose', 'bullmq'),
    'src/store.ts': `MongooseModule.forRootAsync({ useFactory: (configService) => ({ uri: ${value} }) });`,
  });
  expect(services).toEqual([`mongodb  ${variable}`]);
});

describe('a service with two data sources', () => {
  const project = {
    'package.json': manifest('kiln', 'typeorm', 'pg', 'mysql2', 'amqplib'),
    'src/archive/data-source.ts': `export const archive = new DataSource({ type: 'postgres', url: process.env.ARCHIVE_URL, migrations: [__dirname + '/migrations/*.ts'] });`,
    'src/archive/migrations/1700000000000-First.ts': migration,
    'src/store/data-source.ts': `export const store = new DataSource({ type: 'mariadb', url: process.env.STORE_URL, migrations: [join(__dirname, '..', '..', 'db', 'changes', '*.ts')] });`,
    'db/changes/1700000000000-First.ts': migration,
  };
  const use = (written: string, read: string): string =>
    `const pots = ${written}.getRepository(Pot);\nexport async function fire(pot) { await ${read}.manager.find(Pot); await pots.save(pot); }\n`;

  test.each([
    ['store', 'archive', 'mariadb db/changes STORE_URL'],
    ['archive', 'store', 'postgresql src/archive/migrations ARCHIVE_URL'],
  ])('gets database, folder and address of the one that it writes to: %s', async (written, read, expected) => {
    expect(await init({ ...project, 'src/fire.ts': use(written, read) })).toMatchObject({
      services: [expected],
      guessed: [],
    });
  });

  test('gets those of one and the same, and is told of the guess, if it writes to both', async () => {
    const both = { ...project, 'src/fire.ts': use('store', 'archive'), 'src/glaze.ts': use('archive', 'store') };
    const { services, guessed, cwd } = await init(both);
    expect(services).toEqual(['postgresql src/archive/migrations ARCHIVE_URL']);
    expect(guessed).toEqual(['database', 'migrations']);
    expect((await outboxify(['init', '--force'], { cwd })).stdout).toMatch(
      /database +postgresql +\(guessed: .*src\/store\/data-source\.ts/,
    );
  });

  test('tells two of the same name apart by the import', async () => {
    const { services } = await init({
      ...project,
      'src/store/data-source.ts': '',
      'src/store/store-db.ts': project['src/store/data-source.ts'].replace('const store', 'const archive'),
      'src/fire.ts': "import { archive } from './store/store-db';\nawait archive.getRepository('Pot').save({});",
    });
    expect(services).toEqual(['mariadb db/changes STORE_URL']);
  });

  test('is followed through the named connections of Nest', async () => {
    const { services, guessed } = await init({
      'package.json': project['package.json'],
      'src/app.module.ts': `imports = [
        TypeOrmModule.forRoot({ type: 'postgres', migrations: ['dist/reports/migrations/*.js'] }),
        TypeOrmModule.forRoot({ name: 'pots', type: 'mariadb', extra: { charset: 'utf8mb4' }, migrations: ['dist/pots/migrations/*.js'] }),
      ];`,
      'src/reports/migrations/1700000000000-First.ts': migration,
      'src/pots/pots.service.ts': `class Pots {
        constructor(@InjectRepository(Report) private reports: Repository<Report>, @InjectRepository(Pot, 'pots') private readonly pots: Repository<Pot>) {}
        async fire(pot) { await this.reports.find(); await this.pots.save(pot); }
      }`,
    });
    expect({ services, guessed }).toEqual({ services: ['mariadb src/pots/migrations DATABASE_URL'], guessed: [] });
  });
});

describe('services that share a data source', () => {
  const shared = (folder: string) => ({
    [`${folder}/data-source.ts`]: `export default new DataSource({ type: 'postgres', url: process.env.KILN_URL, migrations: [join(__dirname, 'migrations', '*{.ts,.js}')] });`,
    [`${folder}/migrations/1700000000000-First.ts`]: migration,
  });
  const applications = {
    'apps/glaze/src/main.ts': 'TypeOrmModule.forRoot(dataSource.options);',
    'apps/kiln/src/main.ts': 'export {};',
  };

  const layouts = {
    'a library of a Nest monorepo': {
      'package.json': manifest('works', 'typeorm', 'pg', 'amqplib'),
      'nest-cli.json': JSON.stringify({
        projects: Object.fromEntries(
          ['glaze', 'kiln'].map((name) => [name, { type: 'application', root: `apps/${name}` }]),
        ),
      }),
    },
    'a workspace package': {
      'package.json': JSON.stringify({ workspaces: ['apps/*', 'libs/*'] }),
      'apps/glaze/package.json': manifest('glaze', '@works/db'),
      'apps/kiln/package.json': manifest('kiln', '@works/db'),
      'libs/db/package.json': manifest('@works/db', 'typeorm', 'pg'),
    },
  };

  test.each(Object.entries(layouts))('in %s get its folder, and one migration', async (_, layout) => {
    const { cwd, services, guessed } = await init({ ...layout, ...applications, ...shared('libs/db/src') });
    expect(services).toEqual(Array(2).fill('postgresql libs/db/src/migrations KILN_URL'));
    expect(guessed).toEqual([]);
    for (const service of ['glaze', 'kiln']) {
      expect(await outboxify(['migration', 'outbox', '--service', service, '--write'], { cwd })).toMatchObject({
        code: 0,
      });
      expect(readFileSync(path.join(cwd, `apps/${service}/src/outbox/index.ts`), 'utf8')).toContain('outboxEvent');
    }
    expect(readdirSync(path.join(cwd, 'libs/db/src/migrations'))).toHaveLength(2);
  });

  test('that each get a migration are told to run only one on a shared database', async () => {
    const [layout] = Object.values(layouts);
    const { cwd } = await init({ ...layout, ...applications, ...shared('apps/glaze/src'), ...shared('apps/kiln/src') });
    const told = [];
    for (const service of ['glaze', 'kiln']) {
      const { stdout, stderr } = await outboxify(['migration', 'outbox', '--service', service, '--write'], { cwd });
      told.push(/shares its database with '(\w+)'/.exec(stdout + stderr)?.[1]);
    }
    expect(told).toEqual([undefined, 'glaze']);
  });

  test.each(Object.entries(layouts))('in %s do not get the folder of another application', async (_, layout) => {
    const { services, guessed } = await init({ ...layout, ...applications, ...shared('apps/glaze/src') });
    expect(services).toEqual([
      'postgresql apps/glaze/src/migrations KILN_URL',
      'postgresql apps/kiln/src/migrations DATABASE_URL',
    ]);
    expect(guessed).toEqual(['migrations']);
  });
});

describe('the database', () => {
  const knex = { 'package.json': manifest('kiln', 'knex', 'pg', 'mysql2', 'amqplib'), 'src/main.js': '' };
  const mysql = {
    ...knex,
    'knexfile.js': "module.exports = { test: { client: 'sqlite3' }, production: { client: 'mysql2' } };",
  };

  test.each([
    ['two drivers and nothing else', knex, 'postgresql', ['database']],
    [
      'a driver of MikroORM',
      { ...knex, 'package.json': manifest('kiln', '@mikro-orm/core', '@mikro-orm/mariadb', 'pg') },
      'mariadb',
      ['database'],
    ],
    ['a MySQL client and nothing else', mysql, 'mysql', ['database']],
    ['a MySQL client and an image of MySQL', { ...mysql, 'compose.yaml': 'image: mysql:8.4' }, 'mysql', []],
    [
      'a MySQL client and an image of MariaDB',
      { ...mysql, 'compose.yaml': "# image: mysql\nimage: 'bitnami/mariadb:11'" },
      'mariadb',
      [],
    ],
  ])('is told from %s', async (_, files, database, fields) => {
    const { services, guessed } = await init(files);
    expect(services[0].split(' ')[0]).toBe(database);
    expect(guessed.filter((field) => field === 'database')).toEqual(fields);
  });
});

test('the outbox stays in its service, although the tsconfig includes a folder above that', async () => {
  const { cwd } = await init({
    'package.json': JSON.stringify({ name: 'pottery', workspaces: ['apps/*'] }),
    'apps/kiln/package.json': manifest('kiln', 'knex', 'pg', 'amqplib'),
    'apps/kiln/tsconfig.json': JSON.stringify({ include: ['.', '../../test'] }),
    'apps/kiln/src/main.ts': 'export {};\n',
  });
  const { services } = JSON.parse(readFileSync(path.join(cwd, 'outboxify.json'), 'utf8'));
  expect(services.map(({ outbox }) => outbox)).toEqual(['apps/kiln/src/outbox']);
});
