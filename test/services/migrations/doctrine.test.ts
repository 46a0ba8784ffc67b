import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it, vi } from 'vitest';
import { runMigration } from '../../../src/cli/migration/index.js';
import { temporaryProject } from '../../project.js';
import { repetitions, withoutRerun } from '../../repetitions.js';
import { findInstalledPackages } from '../../symfony/vendor.js';
import { service } from '../service.js';
import { isHere, mariadb, postgres, target, type Target } from '../target.js';
import { outboxify } from '../../cli/in-process.js';

const databases = { postgresql: postgres.available, mysql: isHere.mysql, mariadb: mariadb.available, sqlite: true };
const php = await service('php');
vi.spyOn(process.stdout, 'write').mockReturnValue(true);
const run = promisify(execFile);
const script = path.resolve('test/services/migrations/doctrine/console.php');

type Kind = 'attribute' | 'annotation' | 'xml';

interface Project {
  readonly root: string;
  readonly at: Target;
  readonly mapping: Kind;
  /** The character set of the connection, which Doctrine also takes for that of its tables. */
  readonly charset?: string | undefined;
}

/** Doctrine's console on a project and its database; its exit code and what it prints. */
async function doctrine(
  { root, at, mapping, charset }: Project,
  ...args: readonly string[]
): Promise<{ readonly code: number; readonly output: string }> {
  const url = at.dialect === 'sqlite' ? null : new URL(at.url);
  const connection =
    url === null
      ? { driver: 'pdo_sqlite', path: at.url }
      : {
          driver: at.dialect === 'postgresql' ? 'pdo_pgsql' : 'pdo_mysql',
          host: url.hostname,
          port: Number(url.port),
          user: url.username,
          password: url.password,
          dbname: url.pathname.slice(1),
          charset,
        };
  const env = { ...process.env, OUTBOXIFY_TEST_DOCTRINE: JSON.stringify({ root, mapping, connection }) };
  const output = ({ stdout, stderr }: { readonly stdout: string; readonly stderr: string }): string =>
    `${stdout}${stderr}`.trim();
  return run(php.url, [script, ...args], { env }).then(
    (done) => ({ code: 0, output: output(done) }),
    (error: { code: number; stdout: string; stderr: string }) => ({ code: error.code, output: output(error) }),
  );
}

const installed = php.available ? findInstalledPackages(php.url) : [];
const hasAnnotations = installed.some(({ name, version }) => name === 'doctrine/orm' && version.startsWith('2.'));

function symfonyProject(mapping: Kind, uuids = 'symfony/uid'): string {
  return temporaryProject({
    'composer.json': JSON.stringify({
      name: 'acme/shop',
      require: { 'doctrine/doctrine-bundle': '*', 'doctrine/doctrine-migrations-bundle': '*', [uuids]: '*' },
      autoload: { 'psr-4': { 'App\\': 'src/' } },
    }),
    'config/bundles.php': "<?php return [FrameworkBundle::class => ['all' => true]];",
    'composer.lock': JSON.stringify({ packages: installed }),
    'config/packages/doctrine_migrations.yaml':
      "doctrine_migrations:\n    migrations_paths:\n        'DoctrineMigrations': '%kernel.project_dir%/migrations'\n",
    'config/packages/doctrine.yaml': `doctrine:
    orm:
        naming_strategy: doctrine.orm.naming_strategy.underscore_number_aware
        mappings:
            App:
                type: ${mapping}
                is_bundle: false
                dir: '%kernel.project_dir%/${mapping === 'xml' ? 'config/doctrine' : 'src/Entity'}'
                prefix: 'App\\Entity'
`,
  });
}

const clean = {
  code: 0,
  output: expect.stringContaining('[OK] The database schema is in sync with the mapping files.'),
};

describe.skipIf(!php.available)('Doctrine', () => {
  // MariaDB has the most to map: lengths, defaults and a collation.
  describe.each([
    ...withoutRerun(['postgresql', 'symfony/uid', ['attribute']]),
    ['mariadb', 'symfony/uid', [...withoutRerun('attribute', 'annotation'), ...repetitions('xml')]],
    ['mariadb', 'ramsey/uuid', [...repetitions('attribute'), ...withoutRerun('xml')]],
    ...repetitions(['mysql', 'symfony/uid', ['attribute', 'xml']]),
    ...repetitions(['sqlite', 'symfony/uid', ['attribute']]),
  ] as const)('on %s with %s', (dialect, uuids, mappings) => {
    it.skipIf(!databases[dialect]).each(mappings.filter((mapping) => mapping !== 'annotation' || hasAnnotations))(
      'by %s: up, down, up again, and nothing is left for a diff',
      async (mapping) => {
        const project = { root: symfonyProject(mapping, uuids), at: await target(dialect), mapping };
        for (const table of ['outbox', 'inbox'] as const) {
          expect(
            await runMigration(
              { cwd: project.root, table, write: true, quiet: true, format: 'json', database: dialect },
              () => 1_750_000_000_000,
            ),
          ).toBe(0);
        }
        for (const file of readdirSync(project.root, { recursive: true, encoding: 'utf8' }).filter(
          (name) => name.endsWith('.php') && !name.startsWith('outboxify-bundle'),
        ))
          await run(php.url, ['-l', path.join(project.root, file)]);
        expect(await doctrine(project, 'migrate', 'up')).toEqual({ code: 0, output: '' });
        expect(await project.at.tables()).toEqual(['inbox', 'outbox']);
        expect(await doctrine(project, 'migrate', 'down')).toEqual({ code: 0, output: '' });
        expect(await project.at.tables()).toEqual([]);
        expect(await doctrine(project, 'migrate', 'up')).toEqual({ code: 0, output: '' });
        expect(await doctrine(project, 'orm:validate-schema')).toEqual(clean);
        expect(await doctrine(project, 'orm:schema-tool:update', '--dump-sql', '--complete')).toEqual({
          code: 0,
          output: expect.stringContaining('[OK] Nothing to update'),
        });
        expect(await project.at.problems()).toEqual([]);
        expect(JSON.parse((await doctrine(project, 'round-trip')).output)).toEqual([
          true,
          true,
          'pending',
          0,
          null,
          true,
          0,
        ]);
      },
    );
  });

  it
    .skipIf(!databases.mariadb)
    .each([
      ['latin1', 'utf8mb4', 'attribute'],
      ['utf8mb4', 'utf8', 'xml'],
      ...repetitions(['latin1', undefined, 'attribute'], ['utf8mb4', 'utf8mb4', 'attribute']),
    ] as const)(
    'leaves no diff for the inbox in a %s database with a %s connection, by %s',
    async (stored, charset, mapping) => {
      const project = { root: symfonyProject(mapping), at: await target('mariadb'), mapping, charset };
      await project.at.run(`ALTER DATABASE CHARACTER SET ${stored}`);
      await outboxify(['migration', 'inbox', '--database', 'mariadb', '--write'], { cwd: project.root });
      expect(await doctrine(project, 'migrate', 'up')).toEqual({ code: 0, output: '' });
      expect(await project.at.tables()).toEqual(['inbox']);
      expect(await doctrine(project, 'orm:validate-schema')).toEqual(clean);
    },
  );

  it.skipIf(!databases.postgresql)('would say so if the entity did not have the index', async () => {
    const project = {
      root: symfonyProject('attribute'),
      at: await target('postgresql'),
      mapping: 'attribute' as const,
    };
    expect(
      await runMigration({
        cwd: project.root,
        table: 'outbox',
        write: true,
        quiet: true,
        format: 'json',
        database: 'postgresql',
      }),
    ).toBe(0);
    expect(await doctrine(project, 'migrate', 'up')).toEqual({ code: 0, output: '' });
    expect(await doctrine(project, 'orm:validate-schema')).toEqual(clean);
    const entity = path.join(project.root, 'src/Entity/OutboxMessage.php');
    writeFileSync(entity, readFileSync(entity, 'utf8').replace(/^#\[ORM\\Index.*\n/m, ''));
    expect((await doctrine(project, 'orm:validate-schema')).code).not.toBe(0);
    expect((await doctrine(project, 'orm:schema-tool:update', '--dump-sql')).output).toContain(
      'DROP INDEX idx_outbox_status_time',
    );
  });

  it('stops on another database than the one that it is written for', async () => {
    const project = { root: symfonyProject('attribute'), at: await target('sqlite'), mapping: 'attribute' as const };
    await runMigration({
      cwd: project.root,
      table: 'inbox',
      write: true,
      quiet: true,
      format: 'json',
      database: 'postgresql',
    });
    expect(await doctrine(project, 'migrate', 'up')).toEqual({
      code: 255,
      output: expect.stringContaining('This migration is written for PostgreSQL.'),
    });
    expect(await project.at.tables()).toEqual([]);
  });
});

it.skipIf(!php.available || !postgres.available)(
  'check --db asks for the inbox only once it has a migration',
  async () => {
    const project = {
      root: symfonyProject('attribute'),
      at: await target('postgresql'),
      mapping: 'attribute' as const,
    };
    const cli = (...args: string[]) => outboxify(args, { cwd: project.root });
    await cli('migration', 'outbox', '--database', 'postgresql', '--write');
    await doctrine(project, 'migrate', 'up');
    expect(await cli('check', '--db', project.at.url)).toMatchObject({ code: 0 });

    await cli('migration', 'inbox', '--write');
    expect(await cli('check', '--db', project.at.url)).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/inbox +table-missing/),
    });
  },
);
