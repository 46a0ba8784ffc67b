import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import js from '@eslint/js';
import { ESLint } from 'eslint';
import { format } from 'prettier';
import tseslint from 'typescript-eslint';
import { beforeAll, describe, expect, it } from 'vitest';
import { installKept } from '../../scripts/services/npm-packages.mjs';
import { outboxify } from '../cli/in-process.js';
import { orderProject } from '../cli/project.js';
import { parcelsService, runAll, toRelay } from './project.js';

const prettierConfig = "module.exports = { singleQuote: true, arrowParens: 'avoid' };\n";

function unformatted(cwd: string): string {
  const args = ['node_modules/prettier/bin/prettier.cjs', '--list-different', '.'];
  const { stdout, stderr } = spawnSync(process.execPath, args, { cwd, encoding: 'utf8' });
  return stdout + stderr;
}

describe('a service with Prettier and ESLint, after every command up to the relay', () => {
  const cwd = parcelsService({ '.prettierrc.js': prettierConfig, 'eslint.config.js': 'module.exports = [];\n' }, [
    'prettier',
  ]);
  const read = (file: string): string => readFileSync(path.join(cwd, file), 'utf8');
  beforeAll(() => runAll(cwd, ...toRelay), 240_000);

  it('passes its format check, which leaves out only the records', () => {
    expect(unformatted(cwd)).toBe('');
    expect(read('.prettierignore')).toBe(
      '.outboxify\nOUTBOX-MIGRATION.md\noutboxify.json\napp/outbox/.generated.json\n',
    );
  });

  it('passes rules that the runtime breaks, without a directive', async () => {
    const rules = { 'no-console': 2, 'no-await-in-loop': 2, 'no-restricted-syntax': [2, 'ForOfStatement'] };
    const eslint = new ESLint({ cwd, overrideConfigFile: true, overrideConfig: [{ rules }] as never });
    const results = await eslint.lintFiles('.');
    expect(results.flatMap(({ messages }) => messages)).toEqual([]);
    expect(results.flatMap(({ suppressedMessages }) => suppressedMessages)).toEqual([]);
  });

  it("has a relay below its source folder that reads the service's variable", () => {
    const entry = /^ExecStart=.* (\S+)$/m.exec(read('deploy/outbox-relay.service'))?.[1] ?? '';
    expect([entry, existsSync(path.join(cwd, entry))]).toEqual(['app/outbox/relay/main.js', true]);
    expect(read('app/outbox/relay/publishers.js')).toMatch(/setting\(\s*'MQ_ADDRESS'/);
  });

  it('is up to date, also when the service renames that variable', async () => {
    writeFileSync(path.join(cwd, 'app/index.js'), read('app/index.js').replace('MQ_ADDRESS', 'RABBITMQ_URL'));
    expect(await runAll(cwd, 'update')).toContain('up to date');
  });
});

describe('with the usual presets', () => {
  const styled = {
    '.prettierrc': '{ "singleQuote": true }\n',
    'eslint.config.js': 'module.exports = [{}];\n',
  };

  async function problemsIn(cwd: string, presets: readonly unknown[]): Promise<readonly string[]> {
    const names = [...Object.getOwnPropertyNames(globalThis), 'require', 'module', 'exports'];
    const globals = Object.fromEntries(names.map((name) => [name, false]));
    const overrideConfig = [js.configs.recommended, ...presets, { languageOptions: { globals } }] as never;
    const results = await new ESLint({ cwd, overrideConfig }).lintFiles('.');
    return results.flatMap(({ filePath, messages }) =>
      messages.map(({ line, message }) => `${path.relative(cwd, filePath)}:${line} ${message}`),
    );
  }

  it('a JavaScript service passes ESLint and Prettier, and is led from step to step', async () => {
    const cwd = parcelsService(styled, ['prettier']);
    const file = path.join(cwd, 'app/index.js');
    const code = readFileSync(file, 'utf8');
    writeFileSync(
      file,
      code.replace(/^async function pack(.*)\n([^]*)\n\}$/m, "async function pack$1\n$2\n  console.log('packed');\n}"),
    );
    /** Runs the last command that a `Next:` line names. */
    const follow = async (printed: string): Promise<string> =>
      runAll(cwd, /^Next: .*outboxify ([^'\n]*)/m.exec(printed)?.[1] ?? 'nothing');
    const scan = await outboxify(['scan'], { cwd });
    const setUp = await follow(await follow(scan.stdout));
    expect(setUp).toMatch(/^This edits your code: 'app\/index\.js' .*registerDatabase.*\n.*starts recovery/);
    expect(setUp).toContain('gets the runtime as a package');
    expect(await follow(setUp)).toContain('pack');
    await runAll(cwd, 'migration inbox --write', 'rewrite pack --to dual-publish --write');
    expect([await problemsIn(cwd, []), unformatted(cwd)]).toEqual([[], '']);
    await runAll(cwd, 'rewrite pack --undo --write', 'rewrite pack --to dual-publish --form captured --write');
    await runAll(cwd, 'relay --write');
    expect([await problemsIn(cwd, []), unformatted(cwd)]).toEqual([[], '']);
  });

  it('so does a Nest service', async () => {
    const appModule = `import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';

@Module({ imports: [TypeOrmModule.forRoot({ type: 'postgres', url: process.env.DATABASE_URL })] })
export class AppModule {}
`;
    const formatted = await Promise.all(
      Object.entries({ ...orderProject, 'src/app.module.ts': appModule }).map(async ([filepath, text]) => [
        filepath,
        await format(text, { filepath, singleQuote: true }),
      ]),
    );
    const cwd = parcelsService({ ...Object.fromEntries(formatted), ...styled, 'app/index.js': '' }, ['prettier']);
    const before = await problemsIn(cwd, tseslint.configs.recommended);
    await runAll(
      cwd,
      'migration outbox --write',
      'rewrite OrderService.place --to dual-publish --write',
      'relay --write',
    );
    expect(await problemsIn(cwd, tseslint.configs.recommended)).toEqual(before);
    expect(unformatted(cwd)).toBe('');
  });
});

describe('a rewrite', () => {
  it('extends a require that is there, and exports the bus that it needs', async () => {
    const cwd = parcelsService({});
    const file = path.join(cwd, 'app/index.js');
    await runAll(cwd, 'migration outbox --write');
    writeFileSync(file, readFileSync(file, 'utf8').replace('{ registerDatabase }', '{ registerDatabase, setLogger }'));
    await runAll(cwd, 'rewrite pack --to dual-publish --write');
    expect(readFileSync(file, 'utf8').match(/\{[^{}]*\} = require\('.\/outbox.*/g)).toEqual([
      expect.stringMatching(/^(?=[^]*setLogger)[^]*outboxEvent/),
    ]);
    expect(readFileSync(path.join(cwd, 'app/outbox/index.js'), 'utf8')).toContain('/buses/amqplib');
  });
});

describe("the project's ESLint and knip", () => {
  const rules = `{ 'object-curly-spacing': [2, 'never'], 'prefer-const': 2, 'sort-keys': 0 }`;
  const configs = {
    'eslint.config.js': `module.exports = [{ rules: ${rules} }];\n`,
    '.eslintrc.js': `module.exports = { root: true, parserOptions: { ecmaVersion: 2022 }, rules: ${rules} };\n`,
  };

  it.each(Object.entries(configs))('%s fixes only the new lines, and undo takes them back', async (name, config) => {
    const isFlat = name === 'eslint.config.js';
    const cwd = parcelsService({ [name]: config }, isFlat ? ['eslint'] : []);
    // ESLint 9 is the last that reads the other format.
    if (!isFlat)
      symlinkSync(
        path.join(await installKept(['eslint@9.39.5']), 'node_modules'),
        path.join(cwd, 'node_modules'),
        'junction',
      );
    const file = path.join(cwd, 'app/index.js');
    const Linter = await createRequire(file)('eslint').loadESLint({ useFlatConfig: isFlat });
    const problems = async (): Promise<readonly string[]> =>
      (await new Linter({ cwd }).lintFiles('app')).flatMap(({ messages, source }) =>
        messages.map(({ line }) => source?.split('\n')[line - 1]?.trim() ?? ''),
      );
    const own = await problems();
    await runAll(cwd, 'migration outbox --write');
    const before = readFileSync(file, 'utf8');
    await runAll(cwd, 'rewrite pack --to dual-publish --write');
    expect((await problems()).filter((line) => !own.includes(line))).toEqual([]);
    expect(readFileSync(file, 'utf8')).toContain('module.exports = { pack };');
    await runAll(cwd, 'rewrite pack --undo --to dual-publish --write');
    expect(readFileSync(file, 'utf8')).toBe(before);
  });

  it('a broken ESLint stops nothing, and knip finds nothing in the outbox', async () => {
    const knip = "export default {\n  project: ['app/**/*.js'],\n  include: ['files', 'exports'],\n};\n";
    const cwd = parcelsService(
      { 'eslint.config.js': 'throw new Error();\n', 'knip.ts': knip.replace('{', '{ eslint: false, knex: false,') },
      ['eslint'],
    );
    await runAll(cwd, 'migration outbox --write');
    const program = fileURLToPath(new URL('../../node_modules/knip/bin/knip.js', import.meta.url));
    const { status, stdout } = spawnSync(process.execPath, [program], { cwd, encoding: 'utf8' });
    expect({ status, stdout }).toMatchObject({ status: 0, stdout: '' });
  });

  it('a new folder of migrations that typed linting cannot parse is exempt', async () => {
    const config = `const ts = require('typescript-eslint');
module.exports = [{ files: ['**/*.{js,ts}'], languageOptions: { parser: ts.parser, parserOptions: { project: true } } }];
`;
    const tsconfig = JSON.stringify({ include: ['app'], compilerOptions: { allowJs: true } });
    const cwd = parcelsService({ 'eslint.config.js': config, 'tsconfig.json': tsconfig }, ['typescript-eslint']);
    await runAll(cwd, 'migration outbox --write');
    const migration = readdirSync(path.join(cwd, 'migrations')).map((name) => `migrations/${name}`);
    const linter = new ESLint({ cwd, warnIgnored: false });
    expect((await linter.lintFiles(migration)).flatMap(({ messages }) => messages)).toEqual([]);
    expect([migration.length, await linter.isPathIgnored('app/outbox/index.js')]).toEqual([1, false]);
  });

  it('a package that only the lock file has is declared', async () => {
    const cwd = parcelsService({
      'package.json': JSON.stringify({ name: 'parcels', dependencies: { '@nestjs/typeorm': '^10.0.0', pg: '^8.0.0' } }),
      'package-lock.json': JSON.stringify({ packages: { 'node_modules/typeorm': { version: '0.3.20' } } }),
      'app/index.js': "const { DataSource } = require('typeorm');\nnew DataSource({ type: 'postgres' });\n",
    });
    await runAll(cwd, 'migration outbox --write');
    expect(JSON.parse(readFileSync(path.join(cwd, 'package.json'), 'utf8')).dependencies.typeorm).toBe('^0.3.20');
  });
});

describe('a service whose Prettier configuration would have to be run', () => {
  it('gets its generated files ignored, and the configuration is not run', async () => {
    const config = "require('fs').writeFileSync('ran', '');\nmodule.exports = { singleQuote: true };\n";
    const cwd = parcelsService({ '.prettierrc.js': config, '.prettierignore': 'coverage' }, ['prettier']);
    await runAll(cwd, 'migration outbox --write');
    expect(existsSync(path.join(cwd, 'ran'))).toBe(false);
    expect(unformatted(cwd)).toBe('');
    expect(readFileSync(path.join(cwd, '.prettierignore'), 'utf8')).toMatch(/^coverage\n/);
  });
});

it('a service whose Prettier has a plugin passes its format check after a rewrite', async () => {
  const plugin = `const { babel } = require('prettier/plugins/babel').parsers;
exports.parsers = { babel: { ...babel, preprocess: (text) => text.replace(/(?<=\\{\\s+)registerDatabase,(?=\\s+\\w)/, '$& /* seen */') } };`;
  const cwd = parcelsService(
    {
      '.prettierrc': '{ "singleQuote": true, "plugins": ["prettier-plugin-mark"] }\n',
      'node_modules/prettier-plugin-mark/index.js': plugin,
    },
    ['prettier'],
  );
  await runAll(cwd, ...toRelay.slice(0, toRelay.findIndex((command) => command.startsWith('rewrite')) + 1));
  expect(readFileSync(path.join(cwd, 'app/index.js'), 'utf8')).toContain('/* seen */');
  expect(unformatted(cwd)).toBe('');
});

describe('the hints of scan and plan', () => {
  it('name a migration command that works in a project without a migration tool', async () => {
    const cwd = parcelsService({
      'package.json': JSON.stringify({ name: 'parcels', dependencies: { amqplib: '^0.10.0', pg: '^8.0.0' } }),
    });
    const file = path.join(cwd, 'app/index.js');
    const code = readFileSync(file, 'utf8')
      .replace(/const knex.*/, "const { Pool } = require('pg');\nconst pool = new Pool();")
      .replace(/knex\(.*/, "pool.query('INSERT INTO parcels VALUES ($1)', [id]);");
    writeFileSync(file, code);
    const command = 'migration outbox --service parcels --tool sql --write';
    expect((await outboxify(['scan', '--format', 'json'], { cwd })).stdout).toContain(command);
    expect(await runAll(cwd, 'plan --dry-run')).toContain(command.replace('--write', '--commit'));
    await runAll(cwd, command);
  });
});

describe('migration in TypeScript', () => {
  const project = (compilerOptions: object): string =>
    parcelsService({
      'package.json': JSON.stringify({ dependencies: { typeorm: '^0.3.20', pg: '^8.0.0', amqplib: '^0.10.0' } }),
      'tsconfig.json': JSON.stringify({ compilerOptions }),
      'src/main.ts': 'export {};\n',
    });

  it("imports TypeORM's types with `type` where imports are kept", async () => {
    const patch = await runAll(project({ target: 'es2022', allowImportingTsExtensions: true }), 'migration outbox');
    expect(patch).toContain('import type { MigrationInterface, QueryRunner }');
  });
});
