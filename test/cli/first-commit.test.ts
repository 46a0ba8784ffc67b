import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { ESLint } from 'eslint';
import { globSync } from 'tinyglobby';
import { afterEach, expect, test, vi } from 'vitest';
import { terminalAsker } from '../../dist/src/wizard/ask.js';
import { npm } from '../pack/install.js';
import { temporaryProject } from '../project.js';
import { nxWorkspace } from '../set-up/nx-workspace.js';
import { outboxify } from './in-process.js';
import { orderProject, subscriberSource } from './project.js';
import { createRepository } from './repository.js';
import { pretendSlowTerminal, restoreTerminal } from './slow-terminal.js';
import { tarball, unusedTarball } from './tarball.js';

afterEach(restoreTerminal);

type Files = Readonly<Record<string, string>>;

const dockerfile = 'FROM node:20\nCOPY package*.json ./\nRUN npm ci\nCOPY . .\n';
const service = (name: string, folder = '.', dependencies = { pg: '*', bull: '*' }): Files => ({
  [`${folder}/package.json`]: JSON.stringify({ name, version: '1.0.0', dependencies }),
  [`${folder}/src/index.js`]: "const { Pool } = require('pg');\nexports.pool = new Pool();\n",
});
const migrate = 'migration outbox --tool sql --commit';

function open(cwd: string) {
  const repository = createRepository(cwd);
  const { git, bin } = repository;
  const env = { ...repository.env, npm_config_offline: 'true', npm_config_cache: path.join(bin, 'cache') };
  return {
    cwd,
    git,
    env,
    read: (file: string) => readFileSync(path.join(cwd, file), 'utf8'),
    committed: () => git('show', '--name-only', '--no-renames', '--format=').split('\n'),
    standIn: (name: string, script: string) =>
      writeFileSync(path.join(bin, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 }),
    async run(line: string, code = 0): Promise<string> {
      const result = await outboxify(line.split(' '), { cwd, env });
      expect(result.code, result.stdout + result.stderr).toBe(code);
      return result.stdout + result.stderr;
    },
  };
}

async function setUpInWizard({ cwd, env }: ReturnType<typeof open>): Promise<string> {
  const menu = ['set-up', 'finish'];
  vi.spyOn(terminalAsker, 'choose').mockImplementation(({ message }) =>
    Promise.resolve({ 'What next?': () => menu.shift(), 'Set it up?': () => 'commit' }[message]?.() ?? 'none'),
  );
  pretendSlowTerminal();
  const result = await outboxify(['--no-color'], { cwd, env });
  expect(result).toMatchObject({ code: 0 });
  return result.stdout + result.stderr;
}

const tickets = Object.fromEntries(
  globSync('**', { cwd: 'fixtures/apps/tickets', dot: true }).map((file) => [
    file,
    readFileSync(path.join('fixtures/apps/tickets', file), 'utf8'),
  ]),
);
const nest = {
  ...orderProject,
  'src/billing.controller.ts': subscriberSource,
  'src/app.module.ts': `import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';

@Module({ imports: [TypeOrmModule.forRoot({ type: 'postgres', autoLoadEntities: true })] })
export class AppModule {}
`,
  Dockerfile: dockerfile,
  '.prettierrc': '{}',
};

const berry = '__metadata:\n  version: 8\n';

test.each([
  ['Nest and TypeORM', nest],
  ['Prisma', { ...tickets, Dockerfile: dockerfile }],
])("the wizard's set-up of %s has at most 12 files and 250 lines, and no inbox", async (_, files) => {
  const project = open(temporaryProject({ ...files, ...unusedTarball, 'yarn.lock': berry }));
  project.standIn('yarn', 'echo "# locked" >> yarn.lock');
  await setUpInWizard(project);
  const { git } = project;
  const rows = git('show', '--numstat', '--format=', 'HEAD~').split('\n');
  const own = rows.filter((row) => !row.endsWith('yarn.lock'));
  const message = git('log', '-1', '--format=%B', 'HEAD~');
  expect(message).toContain('registerDatabase');
  expect(rows.length - own.length).toBe(1);
  // The tarball was there.
  expect(own.length + 1).toBeLessThanOrEqual(12);
  expect(own.reduce((sum, row) => sum + Number.parseInt(row, 10), 0)).toBeLessThanOrEqual(250);
  expect(message.split('\n').length).toBeLessThanOrEqual(37);
  expect(git('ls-files')).not.toMatch(/inbox/i);
  expect([project.committed(), git('status', '--short')]).toEqual([['.outboxify/baseline.json'], '']);
});

test(
  'one commit has all that a fresh clone installs, and update replaces the tarball',
  { timeout: 600_000 },
  async () => {
    // npm asks the registry about a peer that has a range, and this test is offline.
    const linked = { pg: 'file:../../vendor/pg', bull: 'file:../../vendor/bull' };
    const cwd = temporaryProject({
      'package.json': JSON.stringify({ workspaces: ['apps/*', 'vendor/*'], scripts: { prepare: 'exit 1' } }),
      ...service('a', 'apps/a', linked),
      ...service('b', 'apps/b', linked),
      'vendor/pg/package.json': '{ "name": "pg", "version": "8.16.0" }',
      'vendor/bull/package.json': '{ "name": "bull", "version": "4.16.0" }',
      'apps/a/Dockerfile': 'FROM node:20\nCOPY package*.json ./\nCOPY apps/a/package.json apps/a/\nRUN npm ci\n',
      '.gitignore': 'node_modules\n*.tgz\n',
      '.dockerignore': 'outboxify*\n',
    });
    const offline = ['--offline', '--ignore-scripts', '--no-audit'];
    await npm(['install', '--package-lock-only', ...offline], cwd);
    const { git, run, read, committed } = open(cwd);
    const expectInstall = async (): Promise<void> => {
      const clone = temporaryProject({});
      git('clone', '--quiet', '.', clone);
      await npm(['ci', ...offline], clone);
      expect(existsSync(path.join(clone, 'node_modules/@outboxify/runtime-a/dist/scope.js'))).toBe(true);
      expect(git('status', '--short')).toBe('');
    };

    const [ofA, ofB] = ['a', 'b'].map((name) => `apps/${name}/${tarball.replace('runtime', `runtime-${name}`)}`);
    await run('init');
    await run(`${migrate} --service a`);
    expect(committed()).toEqual(expect.arrayContaining(['outboxify.json', ofA, '.dockerignore']));
    expect(read('apps/a/Dockerfile')).toMatch(new RegExp(`^COPY ${ofA} [^]*RUN npm ci`, 'm'));
    expect(existsSync(path.join(cwd, 'node_modules'))).toBe(false);
    await run(`${migrate} --service b`);
    expect(committed()).toEqual(expect.arrayContaining([ofB, 'package-lock.json']));

    const older = 'apps/a/outboxify-runtime-a-0.5.0.tgz';
    const [name, oldName] = [ofA, older].map((file) => path.basename(file));
    for (const file of git('grep', '-lI', name).split('\n'))
      writeFileSync(path.join(cwd, file), read(file).replaceAll(name, oldName));
    git('mv', ofA, older);
    git('commit', '--all', '--message=As an earlier release left it');
    // It is ignored now, and saves packing again.
    cpSync(path.join(cwd, older), path.join(cwd, ofA));
    await run('update --commit');
    expect(git('ls-files', '*.tgz')).toBe(`${ofA}\n${ofB}`);
    expect(read('apps/a/Dockerfile') + read('package-lock.json')).not.toContain(oldName);
    await expectInstall();
  },
);

test.each([
  ['yarn', 'yarn.lock', berry, '--mode=update-lockfile'],
  ['pnpm', 'pnpm-lock.yaml', "lockfileVersion: '9.0'\n", '--lockfile-only --ignore-scripts --no-frozen-lockfile'],
  ['npm', 'package-lock.json', '{\n  "lockfileVersion": 1\n}\n', '--lockfile-version=1'],
])('%s updates %s, given %j', async (name, file, lock, flags) => {
  const { git, run, standIn } = open(temporaryProject({ ...service('a'), ...unusedTarball, [file]: lock }));
  standIn(name, `grep -q ${tarball} package.json && echo "# $*" >> ${file}`);
  await run('init');
  await run(migrate);
  expect(git('show', `HEAD:${file}`)).toContain(flags);
});

test.each([
  ['echo half > yarn.lock; exit 3', "'yarn' failed (exit code 3)"],
  ['echo "# yarn lockfile v1" > yarn.lock', "this version of 'yarn' writes another format"],
])('after %j, the lock file is as before and the install is a to-do', async (script, cause) => {
  const { git, run, read, standIn } = open(temporaryProject({ ...service('a'), ...unusedTarball, 'yarn.lock': berry }));
  standIn('yarn', script);
  await run('init');
  const printed = await run(migrate);
  expect(printed).toContain(`Run 'yarn install', and commit 'yarn.lock'. It could not be updated, because ${cause}`);
  expect(printed).toContain('Next: install your dependencies, and then');
  expect(git('log', '-1', '--format=%b')).toMatch(/^Before you merge:\n- Run 'yarn install'/);
  expect([read('yarn.lock'), git('status', '--short')]).toEqual([berry, '']);
});

test('Yarn 1 is not run, since it would install everything', async () => {
  const { run, read, standIn } = open(temporaryProject({ ...service('a'), ...unusedTarball, 'yarn.lock': '' }));
  standIn('yarn', 'echo "# installed" >> yarn.lock');
  await run('init');
  expect(await run(migrate)).toContain("Run 'yarn install', and commit 'yarn.lock'.");
  expect(read('yarn.lock')).toBe('');
});

test('the commit takes along what init has written, and stops at any other edit', async () => {
  const files = { ...service('a'), ...unusedTarball, '.prettierrc': '{}', '.prettierignore': 'dist\n' };
  const { cwd, git, run, read, committed } = open(temporaryProject(files));
  await run('init');
  const [config, ignored] = [read('outboxify.json'), read('.prettierignore')];
  writeFileSync(path.join(cwd, '.prettierignore'), `${ignored}mine\n`);
  expect(await run(migrate, 2)).toContain("uncommitted changes: '.prettierignore'.");
  expect(read('outboxify.json')).toBe(config);
  writeFileSync(path.join(cwd, '.prettierignore'), ignored);
  await run(migrate);
  expect(committed()).toEqual(expect.arrayContaining(['outboxify.json', '.prettierignore']));
  expect(git('status', '--short')).toBe('');
});

test('the applications and libraries of a Nest monorepo in a subfolder each get a package', async () => {
  const projects = Object.fromEntries(
    ['apps/api', 'apps/jobs', 'libs/common'].map((root) => [
      path.basename(root),
      { type: root.startsWith('apps') ? 'application' : 'library', root, sourceRoot: `${root}/src` },
    ]),
  );
  const { 'package.json': manifest, ...sources } = orderProject;
  const files = {
    'package.json': '{}',
    'back/package.json': JSON.stringify({ ...JSON.parse(manifest), name: 'back' }),
    'back/apps/api/package.json': '{}',
    'back/apps/jobs/package.json': '{ "name": "jobs" }',
    'back/nest-cli.json': JSON.stringify({ sourceRoot: 'apps/api/src', projects }),
  };
  for (const { root } of Object.values(projects)) {
    files[`back/${root}/tsconfig.${root.startsWith('apps') ? 'app' : 'lib'}.json`] = '{}';
    for (const [file, text] of Object.entries(sources)) files[`back/${root}/${file}`] = text;
  }
  const { run, read } = open(temporaryProject(files));
  await run('init');
  for (const name of ['back', 'jobs', 'common']) await run(`migration outbox --tool sql --service ${name} --write`);
  const readImport = ({ root }) => /from '(.*)'/.exec(read(`back/${root}/src/outbox/runtime-settings.ts`))?.[1];
  expect(Object.values(projects).map(readImport)).toEqual([
    '@outboxify/runtime-back',
    '@outboxify/runtime-jobs',
    expect.stringMatching(/^@outboxify\/runtime-.*common$/),
  ]);
});

test('a member of a workspace has its tarball in the build context of a package around it', async () => {
  const { git, run, read } = open(
    temporaryProject({
      'package.json': JSON.stringify({ workspaces: ['back', 'back/jobs'] }),
      ...service('back', 'back'),
      ...service('jobs', 'back/jobs'),
      'back/Dockerfile': dockerfile,
    }),
  );
  await run('init');
  for (const name of ['back', 'jobs']) await run(`${migrate} --service ${name}`);
  const own = tarball.replace('runtime', 'runtime-jobs');
  expect(git('ls-files', 'back/jobs/*.tgz')).toBe(`back/jobs/${own}`);
  expect(JSON.parse(read('back/jobs/package.json')).dependencies['@outboxify/runtime-jobs']).toBe(`file:${own}`);
});

const deploy = { 'deploy.sh': 'cp -r src package.json release/\n' };
const withFields = (fields: object): Files => ({
  ...service('a'),
  './package.json': JSON.stringify({ name: 'a', dependencies: { pg: '*', bull: '*' }, ...fields }),
});

test('the wizard says which install may lack the tarball', async () => {
  const project = open(temporaryProject({ ...nest, ...deploy }));
  expect(await setUpInWizard(project)).toMatch(/Check\s+'deploy.sh'/);
  expect(project.read('package.json')).toContain(tarball);
});

test("the to-dos name what is not mended, then the install, and git keeps the tarball's bytes", async () => {
  const files = { ...withFields({}), ...deploy, ...unusedTarball };
  const { cwd, git, run, standIn } = open(
    temporaryProject({ ...files, 'yarn.lock': berry, '.gitattributes': '* text eol=lf' }),
  );
  standIn('yarn', 'echo "# locked" >> yarn.lock');
  await run('init');
  expect(await run(migrate)).toMatch(
    /needs the file .*Check 'deploy.sh'[^]*Run 'yarn install'. outboxify has only updated/,
  );
  expect(git('log', '-1', '--format=%b').replace(/\s+/g, ' ')).toMatch(
    /^Before you merge: - An install now needs .*Check 'deploy.sh'/,
  );
  writeFileSync(path.join(cwd, tarball), 'a\r\nb');
  expect(git('hash-object', tarball)).toBe(git('hash-object', '--no-filters', tarball));
});

test.each([
  [{ main: 'src/index.js' }, false],
  [{ files: ['src'], scripts: { start: 'node src' } }, false],
  [{ main: 'src/index.js', scripts: { start: 'node src' } }, true],
  [{ main: 'src/index.js', private: true }, true],
])(
  'a manifest with %j is that of an application, which need not bundle the runtime: %s',
  async (fields, isApplication) => {
    const { run, read } = open(temporaryProject(withFields(fields)));
    await run(migrate);
    const { dependencies, bundleDependencies } = JSON.parse(read('package.json'));
    const name = isApplication ? '@outboxify/runtime' : '@outboxify/runtime-a';
    expect([dependencies[name], bundleDependencies]).toEqual([
      expect.stringMatching(/^file:/),
      isApplication ? undefined : [name],
    ]);
  },
);

test('the generated code passes a hook that allows no warning of ESLint', async () => {
  const { cwd, run, committed } = open(
    temporaryProject({
      ...withFields({ 'lint-staged': { '*.js': 'eslint --max-warnings=0' } }),
      'eslint.config.js': "module.exports = [{ rules: { 'no-ternary': 'warn' } }];\n",
    }),
  );
  await run(migrate);
  const staged = committed().filter((file) => file.endsWith('.js'));
  expect(staged.join()).toContain('src/outbox/index.js');
  expect((await new ESLint({ cwd }).lintFiles(staged)).flatMap(({ messages }) => messages)).toEqual([]);
});

test('the commit of a second service on the same database claims no change of the table', async () => {
  const { run, git } = open(temporaryProject(nxWorkspace));
  await run('init --commit');
  await run('migration outbox --service loans --commit');
  expect(git('log', '-1', '--format=%s')).toBe('outbox: add the outbox table of loans');
  await run('migration outbox --service fines --commit');
  expect(git('log', '-1', '--format=%s')).toBe('outbox: set up fines for the existing outbox table');
  expect(git('log', '-1', '--format=%b')).not.toMatch(/(?:Adds|Updates) the outbox table/);
});
