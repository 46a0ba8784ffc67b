import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { orderProject } from '../cli/project.js';
import { tarball, unusedTarball } from '../cli/tarball.js';
import { commitAll, git } from '../pack/install.js';
import { temporaryProject } from '../project.js';
import { runOk } from '../command-line.js';

const init = ['init', '--runtime', 'package'];
const manifest = (name: string, dependencies: object): string =>
  JSON.stringify({ name, dependencies: { pg: '^8.0.0', amqplib: '^0.10.0', ...dependencies } });

function example(name: string): string {
  const root = temporaryProject({});
  cpSync(`fixtures/apps/${name}`, root, { recursive: true });
  writeFileSync(path.join(root, tarball), unusedTarball[tarball] ?? '');
  git(root, 'init', '--quiet');
  commitAll(root);
  return root;
}

it('sets up in under 200 lines, and rewrites and undoes before the package is installed', async () => {
  const root = example('library');
  await runOk(root, init);
  for (const table of ['outbox', 'inbox']) await runOk(root, ['migration', table, '--write']);
  commitAll(root);
  expect(Number(/(\d+) insertions/.exec(git(root, 'diff', '--shortstat', 'HEAD~'))?.[1])).toBeLessThan(200);

  await runOk(root, ['rewrite', 'lendBook', '--to', 'dual-publish', '--write']);
  expect(await runOk(root, ['update'])).toMatchObject({ outcome: 'nothing-to-do' });
  await runOk(root, ['check']);
  await runOk(root, ['rewrite', 'lendBook', '--undo', '--write']);
  expect(git(root, 'diff', 'src/loans.js', 'src/events.js')).toBe('');
  expect(['node_modules', 'src/outbox/runtime'].filter((each) => existsSync(path.join(root, each)))).toEqual([]);
});

it('writes a relay that runs on the driver for a Prisma service', async () => {
  const root = example('tickets');
  await runOk(root, init);
  await runOk(root, ['migration', 'outbox', '--write']);
  await runOk(root, ['relay', '--transport', 'bullmq', '--write']);
  expect(existsSync(path.join(root, 'src/outbox/routes.ts'))).toBe(true);
  expect(await runOk(root, ['update'])).toMatchObject({ outcome: 'nothing-to-do' });
});

it('leaves routes.ts out, which only a relay process needs', async () => {
  const root = temporaryProject({
    ...orderProject,
    ...unusedTarball,
    'src/db.ts': "import { DataSource } from 'typeorm';\nexport const db = new DataSource({ type: 'postgres' });\n",
    'src/main.ts': "import './db';\n",
  });
  const routes = path.join(root, 'src/outbox/routes.ts');
  await runOk(root, init);
  await runOk(root, ['migration', 'outbox', '--write']);
  expect(await runOk(root, ['migration', 'outbox'])).toMatchObject({ outcome: 'nothing-to-do' });
  await runOk(root, ['rewrite', 'OrderService.place', '--to', 'dual-publish', '--form', 'explicit', '--write']);
  expect(existsSync(routes)).toBe(false);
  await runOk(root, ['check', '--update-baseline']);
  await runOk(root, ['check']);
  await runOk(root, ['rewrite', 'OrderService.place', '--undo', '--write']);
  expect(await runOk(root, ['update'])).toMatchObject({ outcome: 'nothing-to-do' });
});

it('keeps the source that a service has for the package, and gives another service a package of its own', async () => {
  const own = manifest('a', { '@outboxify/runtime': 'file:../vendor/runtime.tgz' });
  const root = temporaryProject({
    'package.json': '{ "workspaces": ["a", "apps/*"] }',
    'a/package.json': own,
    'a/main.js': '',
    'apps/b/package.json': manifest('b', {}),
    'apps/b/main.js': '',
  });
  await runOk(root, init);
  for (const name of ['a', 'b'])
    await runOk(root, ['migration', 'outbox', '--service', name, '--tool', 'sql', '--write']);
  expect(readFileSync(path.join(root, 'a/package.json'), 'utf8')).toBe(own);
  expect(readFileSync(path.join(root, 'apps/b/package.json'), 'utf8')).toContain('"@outboxify/runtime-b": "file:');
});
