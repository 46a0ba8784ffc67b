import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { withLintHeader } from '../../src/editing/lint-header.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';
import { outboxify } from '../cli/in-process.js';
import { unusedTarball } from '../cli/tarball.js';
import { temporaryProject } from '../project.js';

const withBull = {
  'package.json': JSON.stringify({ name: 'orders', dependencies: { knex: '3', pg: '8', bull: '4' } }),
  'src/orders.ts': `import Queue from 'bull';
import knex from 'knex';
const db = knex({ client: 'pg' });
const queue = new Queue('mail');
export async function place(order: object) {
  await db('orders').insert(order);
  await queue.add('placed', order);
}`,
};

test("'scan' and 'init' call Bull by its name, and the next step commits if 'init' did", async () => {
  const cwd = temporaryProject(withBull);
  const git = (...args) => execFileSync('git', args, { cwd });
  git('init', '-q');
  git('config', 'user.name', 'owner');
  git('config', 'user.email', 'owner@example.com');
  git('add', '.');
  git('commit', '-qm', 'start');
  expect.soft((await outboxify(['scan'], { cwd })).stdout).toContain(' · bull · ');
  const { stdout } = await outboxify(['init', '--commit'], { cwd });
  expect.soft(stdout).toMatch(/bus +bull\n/);
  expect.soft(stdout).toContain("Run 'outboxify migration outbox --commit'");
  expect(JSON.parse(readFileSync(path.join(cwd, 'outboxify.json'), 'utf8')).services[0].buses).toEqual(['bullmq']);
});

test("set-up warns if the project's compiler rejects the generated code", async () => {
  // With these typings, the settings of the outbox do not fit.
  const cwd = temporaryProject({
    ...withBull,
    'tsconfig.json': JSON.stringify({
      compilerOptions: { target: 'es2022', lib: ['es2022'], module: 'commonjs', types: ['node', 'odd'] },
    }),
    'node_modules/@outboxify/runtime/package.json': '{}',
    'node_modules/@types/odd/index.d.ts':
      "declare module '@outboxify/runtime' { export function configure(): void }\ndeclare module '@outboxify/runtime/*';\n",
  });
  for (const name of ['typescript', 'knex', 'pg', '@types/node']) {
    mkdirSync(path.dirname(path.join(cwd, 'node_modules', name)), { recursive: true });
    symlinkSync(path.resolve('node_modules', name), path.join(cwd, 'node_modules', name));
  }
  const { stdout } = await outboxify(['migration', 'outbox', '--write', '--format', 'json'], { cwd });
  expect(JSON.parse(stdout).reasons).toContainEqual({
    code: 'type-errors',
    message: expect.stringMatching(/rejects the generated code: src\/outbox\/\S+\.ts:\d+ /),
  });
});

test('set-up says that it has not checked types before the runtime is installed', async () => {
  const cwd = temporaryProject({ ...withBull, 'tsconfig.json': '{}' });
  const { stderr } = await outboxify(['migration', 'outbox'], { cwd });
  expect(stderr).toContain('types-unchecked  The types of the generated code were not checked.');
});

test("a library's generated files are exempt from Oxlint", () => {
  const lint = (devDependencies: object): string => {
    const workspace = memoryWorkspace({ 'package.json': JSON.stringify({ devDependencies }) });
    return withLintHeader(workspace, 'libs/post/src/outbox/scope.js', '');
  };
  expect([lint({ oxlint: '1' }), lint({})]).toEqual([expect.stringMatching(/^\/\* eslint-disable/), '']);
});

test('set-up leaves the install of a project with Bun to Bun', async () => {
  const cwd = temporaryProject({ ...withBull, ...unusedTarball, 'bun.lock': '{}' });
  await outboxify(['init'], { cwd });
  const { stdout, stderr } = await outboxify(['migration', 'outbox', '--write'], { cwd });
  expect(stdout + stderr).toContain("Run 'bun install'");
});
