import { execFile } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it, vi } from 'vitest';
import { installRuntime } from '../../../scripts/installed-runtime.mjs';
import { runMigration } from '../../../src/cli/migration/index.js';
import { temporaryProject } from '../../project.js';
import { compile } from '../../outbox-code/problems.js';
import { isMysql } from '../../../src/sql/tables.js';
import { repetitions, withoutRerun } from '../../repetitions.js';
import { isHere, keepsApart, target, type Dialect, type Target } from '../target.js';

const run = promisify(execFile);
vi.spyOn(process.stdout, 'write').mockReturnValue(true);

interface Variant {
  readonly typeorm: 'typeorm-0.2' | 'typeorm' | 'typeorm-1';
  readonly dialect: Dialect;
  readonly language: 'TypeScript' | 'ES modules' | 'CommonJS';
}

/** Versions 0.3 and 1 on PostgreSQL are in tables.test.ts, with the code that stores events. */
const variants: readonly Variant[] = [
  ...withoutRerun<Variant>(
    { typeorm: 'typeorm-0.2', dialect: 'sqlite', language: 'CommonJS' },
    { typeorm: 'typeorm-1', dialect: 'mariadb', language: 'ES modules' },
  ),
  ...repetitions<Variant>(
    { typeorm: 'typeorm', dialect: 'mysql', language: 'TypeScript' },
    { typeorm: 'typeorm-0.2', dialect: 'mariadb', language: 'TypeScript' },
    { typeorm: 'typeorm-0.2', dialect: 'postgresql', language: 'TypeScript' },
    { typeorm: 'typeorm', dialect: 'sqlite', language: 'CommonJS' },
    { typeorm: 'typeorm', dialect: 'mariadb', language: 'TypeScript' },
    { typeorm: 'typeorm', dialect: 'postgresql', language: 'ES modules' },
    { typeorm: 'typeorm-1', dialect: 'sqlite', language: 'TypeScript' },
  ),
];

describe.each(variants)('migrations of $typeorm on $dialect, in $language', (variant) => {
  it.skipIf(!isHere[variant.dialect])(
    'go up, down and up again; TypeORM then finds nothing to do, and notices what is changed',
    async () => {
      const at = await target(variant.dialect);
      const root = temporaryProject(projectFiles(variant));
      linkDependencies(root, variant);
      for (const table of ['outbox', 'inbox'] as const) {
        expect(
          await runMigration(
            { cwd: root, table, write: true, quiet: true, format: 'json', database: variant.dialect },
            () => 1_750_000_000_000,
          ),
        ).toBe(0);
      }
      if (variant.language === 'TypeScript') compile(root);
      const there = ['outbox', 'inbox'];
      expect(await driveTypeorm(root, at, ['up', 'tables', 'down', 'down', 'tables', 'up', 'tables', 'diff'])).toEqual([
        there,
        [],
        there,
        [],
      ]);
      expect(await at.problems()).toEqual([]);
      await keepsApart(at);
      if (variant.typeorm !== 'typeorm-0.2')
        expect(await generate(root, at)).toContain('No changes in database schema were found');
      await at.run('DROP INDEX idx_outbox_status_time' + (isMysql(variant.dialect) ? ' ON outbox' : ''));
      expect(await driveTypeorm(root, at, ['diff'])).toEqual([[expect.stringContaining('idx_outbox_status_time')]]);
    },
  );
});

function projectFiles({ typeorm, dialect, language }: Variant): Record<string, string> {
  const version = { 'typeorm-0.2': '^0.2.45', typeorm: '^0.3.0', 'typeorm-1': '^1.0.0' }[typeorm];
  const isEsm = language === 'ES modules';
  const folder = language === 'TypeScript' ? 'dist' : 'src';
  const options = [
    `  type: '${{ postgresql: 'postgres', mysql: 'mysql', mariadb: 'mariadb', sqlite: 'better-sqlite3' }[dialect]}',`,
    // libsql has the interface of better-sqlite3, and needs no compiler. Version 0.2 calls it without 'new'.
    ...(dialect === 'sqlite'
      ? [
          '  database: process.env.DATABASE_URL,',
          "  driver: function (file, options) { return new (require('libsql'))(file, options); },",
        ]
      : ['  url: process.env.DATABASE_URL,']),
    `  entities: ['${folder}/**/*.entity.js'],`,
    `  migrations: ['${folder}/migrations/*.js'],`,
  ];
  const dataSource = isEsm
    ? ["import { DataSource } from 'typeorm';", '', 'export default new DataSource({', ...options, '});', '']
    : ["const { DataSource } = require('typeorm');", '', 'module.exports = new DataSource({', ...options, '});', ''];
  return {
    'package.json': JSON.stringify({
      name: 'orders',
      type: isEsm ? 'module' : 'commonjs',
      dependencies: { typeorm: version },
    }),
    ...(typeorm === 'typeorm-0.2'
      ? { 'ormconfig.js': ['module.exports = {', ...options, '};', ''].join('\n') }
      : { 'data-source.js': dataSource.join('\n') }),
    ...(language === 'TypeScript'
      ? {
          'src/main.ts': 'export {};\n',
          'tsconfig.json': JSON.stringify({
            compilerOptions: {
              target: 'ES2022',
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
        }
      : { 'src/main.js': '' }),
    // What the command line of TypeORM does, in one process.
    'drive.cjs': [
      "const typeorm = require('typeorm');",
      '(async () => {',
      "  const source = typeorm.DataSource && !require('fs').existsSync('ormconfig.js') ? await import('./data-source.js').then((module) => module.default.initialize()) : await typeorm.createConnection();",
      '  const found = [];',
      '  for (const step of process.argv.slice(2)) {',
      "    if (step === 'up') await source.runMigrations();",
      "    else if (step === 'down') await source.undoLastMigration();",
      "    else if (step === 'diff') found.push((await source.driver.createSchemaBuilder().log()).upQueries.map(({ query }) => query));",
      '    else {',
      '      const names = [];',
      "      for (const name of ['outbox', 'inbox']) if (await source.createQueryRunner().hasTable(name)) names.push(name);",
      '      found.push(names);',
      '    }',
      '  }',
      '  await (source.destroy ?? source.close).call(source);',
      '  console.log(JSON.stringify(found));',
      '})().catch((error) => { console.error(error); process.exit(1); });',
    ].join('\n'),
  };
}

function linkDependencies(root: string, { typeorm }: Variant): void {
  installRuntime(root);
  for (const [name, installed] of [
    ['typeorm', typeorm],
    ...['pg', 'mysql2', 'libsql', '@types', 'reflect-metadata'].map((each) => [each, each]),
  ] as const) {
    symlinkSync(path.resolve('node_modules', installed ?? ''), path.join(root, 'node_modules', name ?? ''));
  }
}

async function driveTypeorm(
  root: string,
  { url }: Target,
  steps: readonly string[],
): Promise<readonly (readonly string[])[]> {
  const { stdout } = await run(process.execPath, ['drive.cjs', ...steps], {
    cwd: root,
    env: { ...process.env, DATABASE_URL: url, APP_ROOT_PATH: root },
  });
  return JSON.parse(stdout.trim().split('\n').at(-1) ?? '') as readonly (readonly string[])[];
}

/** The command that projects run after every change of an entity: it ends with 1 and prints the statements when there is something to do. */
async function generate(root: string, { url }: Target): Promise<string> {
  const { stdout } = await run(
    process.execPath,
    ['node_modules/typeorm/cli.js', 'migration:generate', '--check', 'src/migrations/anything', '-d', 'data-source.js'],
    { cwd: root, env: { ...process.env, DATABASE_URL: url } },
  );
  return stdout;
}
