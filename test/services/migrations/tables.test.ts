import { execFile } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { promisify } from 'node:util';
import type { DataSource } from 'typeorm';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { runMigration } from '../../../src/cli/migration/index.js';
import type { TableDesign } from '../../../src/core/config.js';
import { checkUrl } from '../../../src/check/schema/check.js';
import { withConnection } from '../../../src/check/schema/connection.js';
import { createStatements, newTable } from '../../../src/sql/create.js';
import { defaultTables } from '../../../src/sql/tables.js';
import { temporaryProject } from '../../project.js';
import { compile } from '../../outbox-code/problems.js';
import { repetitions, withoutRerun } from '../../repetitions.js';
import { freshDatabase } from '../service.js';
import { installRuntime } from '../../../scripts/installed-runtime.mjs';

const run = promisify(execFile);
const database = await freshDatabase();
const clock = (): number => 1_750_000_000_000;

const made: string[] = [];
afterAll(async () => {
  for (const name of made)
    await withConnection(database.url, (connection) => connection.execute(`DROP DATABASE ${name}`));
});
// The commands print what they did.
vi.spyOn(process.stdout, 'write').mockReturnValue(true);

interface Variant {
  readonly name: string;
  readonly schema: string | null;
  readonly outbox: string;
  readonly inbox: string;
  readonly twoColumns: boolean;
  readonly design?: TableDesign;
  /** Only the data source names the schema. */
  readonly isSchemaOfOrm?: boolean;
  /** Package of TypeORM: the current 0.3, or 1. */
  readonly typeorm: 'typeorm' | 'typeorm-1';
}

const variants: readonly Variant[] = [
  ...repetitions<Variant>({
    name: 'usual names',
    schema: null,
    outbox: 'outbox',
    inbox: 'inbox',
    twoColumns: false,
    typeorm: 'typeorm',
  }),
  ...repetitions<Variant>({
    name: 'two columns',
    schema: null,
    outbox: 'outbox',
    inbox: 'inbox',
    twoColumns: true,
    typeorm: 'typeorm',
  }),
  ...repetitions<Variant>({
    name: 'a schema and other names',
    schema: 'messaging',
    outbox: 'order_outbox',
    inbox: 'order_inbox',
    twoColumns: false,
    typeorm: 'typeorm',
  }),
  ...withoutRerun<Variant>(
    {
      name: 'a schema, two columns, and other names of tables, columns, keys and index',
      schema: 'messaging',
      outbox: 'order_outbox',
      inbox: 'order_inbox',
      twoColumns: true,
      typeorm: 'typeorm',
      design: {
        columns: 'debezium',
        partialIndex: true,
        outboxKey: 'outbox_id',
        outboxIndex: 'outbox_waiting',
        inboxKey: 'inbox_seen',
      },
    },
    {
      name: 'schema of the ORM',
      schema: 'apiary',
      isSchemaOfOrm: true,
      outbox: 'outbox',
      inbox: 'inbox',
      twoColumns: false,
      typeorm: 'typeorm',
    },
  ),
  ...repetitions<Variant>({
    name: 'TypeORM 1',
    schema: null,
    outbox: 'outbox',
    inbox: 'inbox',
    twoColumns: false,
    typeorm: 'typeorm-1',
  }),
];

describe.skipIf(!database.available).each(variants)('generated migrations, with the real TypeORM: $name', (variant) => {
  it('go up, down and up again; TypeORM then finds nothing to do, and the check is clean', async () => {
    const url = await databaseOf(variant);
    const root = temporaryProject(projectFiles(variant));
    linkDependencies(root, variant);
    for (const table of ['outbox', 'inbox'] as const) {
      expect(
        await runMigration(
          { cwd: root, table, write: true, quiet: true, format: 'json', twoColumns: variant.twoColumns },
          clock,
        ),
      ).toBe(0);
    }
    compile(root);
    const typeorm = (...args: string[]): Promise<string> => runTypeorm(root, url, args);

    await typeorm('migration:run');
    const tables = { outbox: variant.outbox, inbox: variant.inbox, schema: variant.schema };
    expect((await checkUrl(url, tables)).problems).toEqual([]);
    const dataSource = await openDataSource(root, url);
    await dataSource.undoLastMigration();
    await dataSource.undoLastMigration();
    expect((await checkUrl(url, tables)).problems.map(({ rule }) => rule)).toEqual(['table-missing', 'table-missing']);
    await dataSource.runMigrations();
    expect((await checkUrl(url, tables)).problems).toEqual([]);

    // The command that projects run after every change of an entity: it ends with 1 and prints the statements when there is something to do.
    expect(await typeorm('migration:generate', '--check', 'src/migrations/anything')).toContain(
      'No changes in database schema were found',
    );
    // What `synchronize` would run, both ways.
    const log = () => dataSource.driver.createSchemaBuilder().log();
    expect(await log()).toMatchObject({ upQueries: [], downQueries: [] });

    // That command prints these statements, and they do show a difference.
    await withConnection(url, (connection) =>
      connection.execute(`CREATE INDEX by_hand ON ${variant.schema ?? 'public'}.${variant.outbox} (status)`),
    );
    expect((await log()).upQueries.map(({ query }) => query).join()).toContain('by_hand');
  });
});

describe.skipIf(!database.available).each([...withoutRerun('typeorm'), ...repetitions('typeorm-1')] as const)(
  'the index of a table that is in use, with %s',
  (typeorm) => {
    it('is made without a transaction, and taken back', async () => {
      const variant: Variant = {
        name: `in use ${typeorm}`,
        schema: null,
        outbox: 'outbox',
        inbox: 'inbox',
        twoColumns: false,
        typeorm,
      };
      const url = await databaseOf(variant);
      const rules = async (): Promise<readonly string[]> =>
        (await checkUrl(url, defaultTables, ['outbox'])).problems.map(({ rule }) => rule);
      await withConnection(url, (connection) =>
        connection.execute(
          createStatements(newTable(defaultTables, 'outbox', 'postgresql').spec, { schema: null, name: 'outbox' })[0] ??
            '',
        ),
      );
      const root = temporaryProject(projectFiles(variant));
      linkDependencies(root, variant);
      expect(
        await runMigration(
          {
            cwd: root,
            table: 'outbox',
            tableName: 'outbox',
            write: true,
            quiet: true,
            format: 'json',
            db: url,
            concurrently: true,
          },
          clock,
        ),
      ).toBe(0);
      compile(root);
      await runTypeorm(root, url, ['migration:run', '--transaction', 'each']);
      expect(await rules()).toEqual([]);
      await runTypeorm(root, url, ['migration:revert', '--transaction', 'none']);
      expect(await rules()).toEqual(['outbox-index']);
    });
  },
);

/** A database per variant: TypeORM keeps its own table of migrations in it. */
async function databaseOf({ name, schema }: Variant): Promise<string> {
  const own = `${database.name}_${name.replace(/\W/g, '').toLowerCase()}`;
  await withConnection(database.url, (connection) => connection.execute(`CREATE DATABASE ${own}`));
  made.push(own);
  const url = new URL(database.url);
  url.pathname = `/${own}`;
  if (schema !== null) await withConnection(url.href, (connection) => connection.execute(`CREATE SCHEMA ${schema}`));
  return url.href;
}

function projectFiles({ schema, outbox, inbox, design, isSchemaOfOrm = false }: Variant): Record<string, string> {
  return {
    'package.json': JSON.stringify({
      name: 'orders',
      dependencies: { typeorm: '^0.3.0', pg: '^8.0.0', '@nestjs/microservices': '^11.0.0' },
    }),
    'outboxify.json': JSON.stringify({
      schemaVersion: 1,
      tables: { outbox, inbox, ...(isSchemaOfOrm ? {} : { schema }), ...design },
    }),
    'tsconfig.json': JSON.stringify({
      compilerOptions: {
        target: 'ES2022',
        lib: ['ES2022'],
        module: 'CommonJS',
        moduleResolution: 'Node',
        ignoreDeprecations: '6.0',
        outDir: 'dist',
        rootDir: 'src',
        strict: true,
        experimentalDecorators: true,
        emitDecoratorMetadata: true,
        esModuleInterop: true,
        skipLibCheck: true,
        types: ['node'],
      },
      include: ['src'],
    }),
    'src/data-source.ts': [
      "import { DataSource } from 'typeorm';",
      '',
      'export default new DataSource({',
      "  type: 'postgres',",
      '  url: process.env.DATABASE_URL,',
      ...(isSchemaOfOrm ? [`  schema: '${schema}',`] : []),
      "  entities: [__dirname + '/**/*.entity.{ts,js}'],",
      "  migrations: [__dirname + '/migrations/*.{ts,js}'],",
      '});',
      '',
    ].join('\n'),
  };
}

/** The project's own dependencies, with the TypeORM that it names. */
function linkDependencies(root: string, { typeorm }: Variant): void {
  mkdirSync(path.join(root, 'node_modules'));
  for (const [name, target] of [
    ['typeorm', typeorm],
    ['pg', 'pg'],
    ['@types', '@types'],
    ['reflect-metadata', 'reflect-metadata'],
  ] as const) {
    symlinkSync(path.resolve('node_modules', target), path.join(root, 'node_modules', name));
  }
  installRuntime(root);
}

async function runTypeorm(root: string, url: string, args: readonly string[]): Promise<string> {
  const { stdout } = await run(
    process.execPath,
    [path.join(root, 'node_modules/typeorm/cli.js'), ...args, '-d', 'dist/data-source.js'],
    {
      cwd: root,
      env: { ...process.env, DATABASE_URL: url },
    },
  );
  return stdout;
}

/** The project's compiled data source in this process, which saves a start of TypeORM's command line for each step. */
async function openDataSource(root: string, url: string): Promise<DataSource> {
  const load = createRequire(path.join(root, 'package.json'));
  const dataSource = (load('./dist/data-source.js') as { default: DataSource }).default;
  await dataSource.setOptions({ url }).initialize();
  onTestFinished(() => dataSource.destroy());
  return dataSource;
}
