import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, test } from 'vitest';
import { connectedProject } from '../cli/project.js';
import { temporaryProject } from '../project.js';
import { expectScanAndRewrite, npm, npx, pack } from './install.js';
import { globSync } from 'tinyglobby';

const execute = promisify(execFile);

interface Manifest {
  readonly version: string;
  readonly main: string;
  readonly types: string;
  readonly bin: Readonly<Record<string, string>>;
  readonly exports: Readonly<Record<string, string | Readonly<Record<string, string>>>>;
}

const manifest = JSON.parse(readFileSync('package.json', 'utf8')) as Manifest;

describe('the packed package', () => {
  let packed: readonly string[] = [];
  let folder = '';

  beforeAll(async () => {
    folder = temporaryProject({ 'package.json': '{"name": "somewhere-else", "private": true}\n' });
    const { tarball, files } = await pack(folder);
    packed = files;
    await npm(['install', tarball, '--prefer-offline', '--no-audit', '--no-fund'], folder);
    // It builds and installs the package, which on a busy machine takes many times as long.
  }, 1_800_000);

  const installed = (file: string): string => path.join(folder, 'node_modules/outboxify', file);

  test('has every template, schema, page of a rule and codemod with its README', () => {
    const expected = [
      ...filesBelow('packages').filter((file) => !/^packages\/runtime\/(?:dist|test)\//.test(file)),
      ...filesBelow('templates'),
      ...filesBelow('schemas'),
      ...filesBelow('docs'),
      ...['src/check/outboxes/rules', 'src/check/schema/rules'].flatMap((room) =>
        readdirSync(room)
          .filter((name) => name.endsWith('.md'))
          .map((name) => `${room}/${name}`),
      ),
      ...globSync('codemods/**/README.md'),
      ...codemods().map((id) => `dist/codemods/${id}/index.js`),
      'README.md',
      'CHANGELOG.md',
      'LICENSE',
    ];
    expect(expected.filter((file) => !packed.includes(file))).toEqual([]);
  });

  test('has what package.json points to, and nothing of the repository that a user has no use for', () => {
    const named = [
      manifest.main,
      manifest.types,
      ...Object.values(manifest.bin),
      ...Object.values(manifest.exports).flatMap((value) =>
        typeof value === 'string' ? [value] : Object.values(value),
      ),
    ];
    expect(named.filter((file) => !file.includes('*') && !existsSync(installed(file)))).toEqual([]);
    expect(packed.filter((file) => /^(test|fixtures|scripts|\.)|\.test\.|tsconfig\.build|vitest/.test(file))).toEqual(
      [],
    );
  });

  test('npx --no-install outboxify --version, in an empty folder', async () => {
    expect(await npx(['outboxify', '--version'], folder)).toMatchObject({ code: 0, stdout: `${manifest.version}\n` });
  });

  test('scans a project and rewrites a handler, without jscodeshift', async () => {
    expect(existsSync(path.join(folder, 'node_modules/jscodeshift'))).toBe(false);
    await expectScanAndRewrite(folder);
  });

  test('its interface for programs can be imported', async () => {
    const script =
      "const { analyse, openWorkspace } = await import('outboxify'); process.stdout.write(`${typeof analyse} ${typeof openWorkspace}`);";
    expect((await execute(process.execPath, ['--input-type=module', '--eval', script], { cwd: folder })).stdout).toBe(
      'function function',
    );
  });

  test('every codemod can be loaded on its own', async () => {
    const script = `for (const id of ${JSON.stringify(codemods())}) process.stdout.write(typeof (await import('./node_modules/outboxify/dist/codemods/' + id + '/index.js')).default + ' ');`;
    expect(
      (await execute(process.execPath, ['--input-type=module', '--eval', script], { cwd: folder })).stdout
        .trim()
        .split(' '),
    ).toEqual(codemods().map(() => 'function'));
  });

  test('jscodeshift runs a codemod from the package, and leaves a foreign file alone', async () => {
    const project = path.join(folder, 'by-jscodeshift');
    for (const [file, content] of Object.entries({
      ...connectedProject,
      'src/plain.ts': 'export const plain = 1;\n',
    })) {
      mkdirSync(path.dirname(path.join(project, file)), { recursive: true });
      writeFileSync(path.join(project, file), content);
    }
    await npx(['outboxify', 'migration', 'outbox', '--cwd', 'by-jscodeshift', '--write'], folder);
    const { stdout, stderr } = await execute(
      process.execPath,
      [
        path.resolve('node_modules/jscodeshift/bin/jscodeshift.js'),
        '--no-babel',
        '--run-in-band',
        '--extensions=ts',
        '-t',
        installed('dist/codemods/dual-publish-direct/index.js'),
        path.join(project, 'src'),
      ],
      { cwd: folder },
    );
    expect({ stdout, stderr }).toEqual({ stdout: expect.stringMatching(/0 errors/), stderr: '' });
    expect(readFileSync(path.join(project, 'src/order.service.ts'), 'utf8')).toContain('await orderPlacedEvent.store(');
    expect(existsSync(path.join(project, 'src/outbox/routes/order-placed.ts'))).toBe(true);
    expect(readFileSync(path.join(project, 'src/plain.ts'), 'utf8')).toBe('export const plain = 1;\n');
  });
});

test('a copy that was not built says so, and what to do', async () => {
  const copy = temporaryProject({
    'package.json': '{"type": "module"}',
    'bin/outboxify.js': readFileSync('bin/outboxify.js'),
  });
  await expect(execute(process.execPath, [path.join(copy, 'bin/outboxify.js'), 'scan'])).rejects.toMatchObject({
    code: 2,
    stdout: '',
    stderr: expect.stringMatching(/^outboxify is not built: [^\n]*dist[^\n]*'npm ci'[^\n]*\n$/),
  });
});

test('nothing that ships tells npx to download outboxify or jscodeshift by name', () => {
  const files = ['action.yml', ...['bin', 'src', 'codemods', 'packages', 'templates', 'schemas'].flatMap(filesBelow)];
  const download = /\b(?:npx|dlx|bunx)(?! --no-install)(?: -\S+)* "?(?:outboxify|jscodeshift)/;
  // The plan recognises the old spelling in order to replace it.
  expect(files.filter((file) => download.test(readFileSync(file, 'utf8')))).toEqual(['src/plan/line-identity.ts']);
});

function codemods(): readonly string[] {
  return readdirSync('codemods', { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && !entry.name.startsWith('_'))
    .map(({ name }) => name);
}

function filesBelow(directory: string): readonly string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => path.posix.join(entry.parentPath.replaceAll('\\', '/'), entry.name));
}
