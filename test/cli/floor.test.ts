import { execFileSync } from 'node:child_process';
import { readFileSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, test } from 'vitest';
import { formatVersion, parseRange } from '../../src/core/version-range.js';
import { admitTarball } from '../../src/set-up/package/tarball.js';
import { findNodeVersions } from '../../src/workspace/node-version.js';
import { detectServices } from '../../src/workspace/services.js';
import { findVersion } from '../../src/workspace/versions.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';
import { temporaryProject } from '../project.js';
import { outboxify } from './in-process.js';

type Files = Readonly<Record<string, string | object>>;

const texts = (files: Files): Record<string, string> =>
  Object.fromEntries(
    Object.entries(files).map(([file, text]) => [file, typeof text === 'string' ? text : JSON.stringify(text)]),
  );

test.each([
  ['5.7.10', '5.7.10', '5.7.10'],
  ['^5.7.10', '5.7.10', '5'],
  ['^0.2.24', '0.2.24', '0.2'],
  ['~5.9', '5.9.0', '5.9'],
  ['v12.x', '12.0.0', '12'],
  ['>= 8 <13', '8.0.0', '12'],
  ['^10.13 || >=12', '10.13.0', ''],
  ['8 - 10.2', '8.0.0', '10.2'],
  ['npm:knex@0.20.1', '0.20.1', '0.20.1'],
  ['4.0.0-beta.1', '4.0.0', '4.0.0'],
  ['latest', undefined, undefined],
  ['github:knex/knex#1.2', undefined, undefined],
])('the range %s', (text, lowest, highest) => {
  const range = parseRange(text);
  expect([range?.lowest, range?.highest].map((each) => each && formatVersion(each))).toEqual([lowest, highest]);
});

describe('the version of a package', () => {
  const entry = { version: '5.11.15' };
  const berry =
    '"mongoose@npm:^4.0.0":\n  version: 4.1.0\n\n"mongoose@npm:^5.1.0, mongoose@npm:^5.7.10":\n  version: 5.11.15\n';
  const importer = (name: string, version: string): string =>
    `  ${name}:\n    dependencies:\n      mongoose:\n        specifier: ^5.7.10\n        version: ${version}(aws4@1.0.0)\n\n`;

  test.each<[string, Files, string]>([
    [
      'an install',
      { 'node_modules/mongoose/package.json': entry, 'yarn.lock': berry.replace('11.15', '8.0') },
      '5.11.15',
    ],
    ['npm 6', { 'app/package-lock.json': { dependencies: { mongoose: entry } } }, '5.11.15'],
    ['a workspace of npm', { 'package-lock.json': { packages: { 'app/node_modules/mongoose': entry } } }, '5.11.15'],
    ['Yarn 1 with CRLF', { 'yarn.lock': 'mongoose@^5.7.10:\r\n  version "5.11.15"\r\n' }, '5.11.15'],
    ['a later Yarn', { 'yarn.lock': berry }, '5.11.15'],
    ['pnpm', { 'pnpm-lock.yaml': `importers:\n\n${importer('app', '5.11.15')}${importer('web', '5.8.0')}` }, '5.11.15'],
    [
      'an old pnpm',
      {
        'app/pnpm-lock.yaml':
          'specifiers:\n  mongoose: ^5.7.10\n\ndependencies:\n  mongoose: 5.11.15\n\npackages:\n  /a/1.0.0:\n    dependencies:\n      mongoose: 4.1.0\n',
      },
      '5.11.15',
    ],
    [
      'a lock file that is out of date',
      { 'package-lock.json': { dependencies: { mongoose: { version: '4.1.0' } } } },
      '5',
    ],
    ['a lock file in conflict', { 'package-lock.json': '<<<<<<< HEAD\n{' }, '5'],
  ])('by %s', (_, files, highest) => {
    const workspace = memoryWorkspace(
      texts({ 'app/package.json': { dependencies: { mongoose: '^5.7.10' } }, ...files }),
    );
    expect(formatVersion(findVersion(workspace, 'app', 'mongoose')?.highest ?? [0, 0])).toBe(highest);
  });
});

test.each<[Files, string[]]>([
  [{ '.nvmrc': '\uFEFFlts/Erbium\r\n', 'package.json': { engines: { node: '10.x' } } }, ['12', '10']],
  [{ Dockerfile: 'ARG V=12.16\nFROM node:8 AS web\nFROM node:${V}-alpine\nFROM nginx:1' }, ['12.16']],
  [{ Dockerfile: 'from mhart/alpine-node:14', '.node-version': 'v14.1.0' }, ['14', '14.1.0']],
  [{ Dockerfile: 'FROM acme/node:3.0.8-node24.15.0' }, ['24.15.0']],
  [{ Dockerfile: 'FROM node:lts-alpine', '.nvmrc': 'lts/*' }, []],
])("Node's version in %j", (files, expected) => {
  const found = findNodeVersions(memoryWorkspace(texts(files)), '.');
  expect(found.map(({ highest }) => formatVersion(highest))).toEqual(expected);
});

const handler = `import Queue from 'bull';
import { Pool } from 'pg';

const pool = new Pool();
const reminders = new Queue('reminders');

export async function lend(title) {
  await pool.query('INSERT INTO loans VALUES ($1)', [title]);
  await reminders.add({ title });
}
`;
const migrate = 'migration outbox --tool sql';

function open(dependencies: object, files: Files = {}, extension = 'js') {
  const manifest = { name: 'loans', dependencies: { pg: '^8.0.0', bull: '^3.0.0', ...dependencies } };
  const cwd = temporaryProject(texts({ 'package.json': manifest, [`src/lend.${extension}`]: handler, ...files }));
  const run = async (line: string) =>
    JSON.parse((await outboxify([...line.split(' '), '--format', 'json'], { cwd })).stdout);
  return { cwd, run };
}

const messages = ({ reasons }: { reasons: { message: string }[] }): string =>
  reasons.map(({ message }) => message).join('\n');

describe('below the floor', () => {
  const locked = { dependencies: { bluebird: { version: '3.5.5' } }, padding: ' '.repeat(3_000_000) };

  test.each<[string, object, Files, string?]>([
    ["Node 12.17 or later, and 'Dockerfile' has 10", {}, { Dockerfile: 'FROM node:10-slim\nCOPY . .\n' }],
    ["pg 7.0 or later, and 'package.json' has 6", { pg: '^6.1.0' }, {}],
    [
      "bluebird 3.7 or later, and 'package-lock.json' has 3.5.5",
      { bluebird: '^3.5.0', bookshelf: '^1.1.0' },
      { 'package-lock.json': locked },
    ],
    ["typescript 3.8 or later, and 'package.json' has 3.7", { typescript: '~3.7.2' }, { 'tsconfig.json': {} }, 'ts'],
  ])('scan and set-up both ask for %s', async (upgrade, dependencies, files, extension) => {
    const { run } = open(dependencies, files, extension);
    const { rewrite } = (await run('scan')).findings[0];
    const setUp = await run(`${migrate} --write`);
    expect([rewrite.possible, setUp.outcome, setUp.reasons.length]).toEqual([false, 'refused', 1]);
    expect(messages(setUp)).toContain(upgrade);
    expect(rewrite.reasons).toEqual(setUp.reasons);
  });

  test('scan names only the upgrades, and no edit of the handler', async () => {
    const files = { 'src/lend.js': `${handler}\nconst dualPublish = 1, withOutbox = 2, outboxEvent = 3;\n` };
    const reasonsOn = async (image: string) =>
      (await open({}, { ...files, Dockerfile: `FROM ${image}\nCOPY . .\n` }).run('scan')).findings[0].rewrite.reasons;
    expect(await reasonsOn('node:20')).toMatchObject([{ code: 'name-taken' }]);
    expect(await reasonsOn('node:10')).toMatchObject([{ message: expect.stringContaining('Node 12.17') }]);
  });

  test('an old Bluebird that no ORM runs on is no obstacle', async () => {
    expect((await open({ bluebird: '3.5.3' }, {}).run(migrate)).outcome).toBe('dry-run');
  });

  test('a range of Node that only begins there gets a warning', async () => {
    const manifest = { engines: { node: '>=8' }, dependencies: { pg: '*', bull: '*' } };
    const setUp = await open({}, { 'package.json': manifest }).run(migrate);
    expect([setUp.outcome, messages(setUp)]).toEqual(['dry-run', expect.stringContaining('allows Node 8')]);
  });
});

describe('the package', () => {
  const tsconfig = (target: string): Files => ({ 'tsconfig.json': { compilerOptions: { target } } });

  test.each<[object, Files]>([
    [{ typescript: '^3.9.0' }, tsconfig('es2017')],
    [{ '@types/node': '^12.0.0' }, tsconfig('es2017')],
    [{}, { ...tsconfig('esnext'), '.nvmrc': '14' }],
    [{ typescript: '^4.0.0' }, { ...tsconfig('es2020'), '.nvmrc': '14' }],
  ])('is taken for %j and %j', async (dependencies, files) => {
    const setUp = await open(dependencies, files, 'ts').run(migrate);
    expect([setUp.outcome, messages(setUp)]).toEqual(['dry-run', expect.stringContaining('as a package')]);
  });

  test('is started by code that passes isolatedDeclarations', async () => {
    const { cwd, run } = open(
      {},
      {
        'tsconfig.json': {
          compilerOptions: {
            target: 'es2019',
            noUnusedLocals: true,
            skipLibCheck: true,
            isolatedDeclarations: true,
            declaration: true,
            moduleResolution: 'node',
          },
        },
      },
      'ts',
    );
    symlinkSync(path.resolve('node_modules'), path.join(cwd, 'node_modules'), 'junction');
    const setUp = await run(migrate);
    expect([setUp.outcome, messages(setUp)]).toEqual(['dry-run', expect.not.stringContaining('rejects')]);
  });

  test('is packed and committed for the target ES5, which stays', async () => {
    const { cwd, run } = open({}, { ...tsconfig('es5'), '.gitignore': '*.tgz\n' }, 'ts');
    const git = (...args: string[]): string => execFileSync('git', args, { cwd, encoding: 'utf8' });
    git('init', '--quiet');
    git('config', 'user.name', 'Tester');
    git('config', 'user.email', 'tester@example.test');
    git('add', '.');
    git('commit', '--quiet', '--message=Start');
    await run(`${migrate} --commit`);
    const { dependencies } = JSON.parse(readFileSync(path.join(cwd, 'package.json'), 'utf8'));
    const committed = git('show', '--name-only', '--format=').split('\n');
    expect(committed).toContain(dependencies['@outboxify/runtime'].slice('file:'.length));
    expect(committed).not.toContain('tsconfig.json');
    expect(git('status', '--short')).toBe('');
    expect((await run('rewrite lend --to dual-publish')).outcome).toBe('dry-run');
  });

  test('goes under a name of its own to a service that other code imports', async () => {
    const cwd = temporaryProject(
      texts({
        'package.json': { workspaces: ['*'] },
        ...tsconfig('es5'),
        'desk/package.json': { name: 'desk', dependencies: { loans: '*' } },
        'desk/index.ts': "import 'loans';",
        'loans/package.json': {
          name: 'loans',
          private: true,
          dependencies: { pg: '*', bull: '*' },
          scripts: { start: 'node lend' },
        },
        'loans/src/lend.ts': handler,
      }),
    );
    const { stdout } = await outboxify([...migrate.split(' '), '--service', 'loans'], { cwd });
    expect(stdout).toContain('"@outboxify/runtime-loans": "file:');
  });
});

test("scan follows imports from the root of Babel's module-resolver", async () => {
  const { run } = open(
    {},
    {
      '.babelrc.js':
        "module.exports = { plugins: [['module-resolver', { root: [path.resolve(__dirname, './src')] }]] };",
      'src/store/index.js': "import { Pool } from 'pg';\nexport const pool = new Pool();\n",
      'src/lend.js': handler
        .replace("{ Pool } from 'pg'", "{ pool } from 'store'")
        .replace('const pool = new Pool();', ''),
    },
  );
  expect((await run('scan')).findings).toMatchObject([{ writes: [{ orm: 'pg' }] }]);
});

test('set-up takes no compiled file beside its source for a second pool', async () => {
  const { run } = open(
    {},
    { 'tsconfig.json': { compilerOptions: { target: 'es2019' } }, 'src/lend.js': handler },
    'ts',
  );
  const { files } = await run(migrate);
  expect(files.filter(({ change }) => change === 'modified')).toMatchObject([
    { path: 'src/lend.ts' },
    { path: 'package.json' },
  ]);
});

test("set-up says where the outbox is if a variable names MongoDB's database", async () => {
  const files = {
    'package.json': { dependencies: { mongodb: '^3.6.0', bull: '*' } },
    'src/lend.js': "exports.loans = new (require('mongodb').MongoClient)(process.env.URL).db(process.env.DB);\n",
  };
  expect(messages(await open({}, files).run('migration outbox'))).toContain("name another as 'database'");
});

describe('an image', () => {
  test.each([
    ['COPY package*.json ./\nRUN npm ci\nCOPY . .', ['COPY r.tgz ./']],
    [
      'COPY --chown=node ["package.json", "/app/package.json"]\r\nRUN cd /app && \\\r\n  yarn',
      ['COPY --chown=node r.tgz /app/'],
    ],
    [
      'ADD package.json yarn.lock /b/\nRUN yarn\nFROM node\nCOPY --from=0 /b/package.json .\nRUN npm install',
      ['COPY r.tgz /b/', 'COPY --from=0 /b/r.tgz ./'],
    ],
    ['COPY web/package.json web/\nCOPY . .\nRUN npm ci', []],
    ['COPY package.json .\nCMD npm start', []],
  ])('gets the tarball before it installs: %j', (lines, added) => {
    const [change] = admitTarball(memoryWorkspace({ Dockerfile: `FROM node\n${lines}\n` }), 'r.tgz');
    expect(change?.after?.split(/\r?\n/).filter((line) => line.includes('r.tgz')) ?? []).toEqual(added);
  });

  test.each([
    ['COPY index.js config /opt/\nCOPY ./app /opt/app', 'app/outbox'],
    ['COPY . /opt', 'outbox'],
    ['COPY config /opt/config\nCOPY dist /opt', 'outbox'],
  ])('has the outbox in what it copies: %j', (lines, outbox) => {
    const files = {
      'package.json': { main: 'index.js', dependencies: { pg: '*', bull: '*' } },
      Dockerfile: `FROM node\n${lines}\n`,
      'index.js': "require('./app/lend');",
      'config/default.js': '',
      'app/lend.js': handler,
    };
    expect(detectServices(memoryWorkspace(texts(files)))[0]?.outbox).toBe(outbox);
  });
});

test.each([
  ['in the package of its source folder', 'server/', { pg: '*' }],
  ['that only its handlers show', '', {}],
])('init finds an ORM %s', async (_, folder, dependencies) => {
  const cwd = temporaryProject(
    texts({ [`${folder}package.json`]: { dependencies }, [`${folder}src/lend.js`]: handler }),
  );
  const { stdout } = await outboxify(['init', '--database', 'postgresql', '--format', 'json'], { cwd });
  expect(JSON.parse(stdout).config.services).toMatchObject([{ root: folder.slice(0, -1) || '.', orm: 'pg' }]);
});
