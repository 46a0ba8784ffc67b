// `check` fails if nothing creates a table that the generated code uses.
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { outboxify } from '../../cli/in-process.js';
import { preparedProject } from '../../cli/prepared.js';
import { unusedTarball } from '../../cli/tarball.js';

const manifest = (...names: string[]): string =>
  JSON.stringify({ name: 'app', dependencies: Object.fromEntries(names.map((name) => [name, '*'])) });

function setUp(role: string, files: Record<string, string>): Promise<string> {
  return preparedProject({ ...unusedTarball, ...files }, [
    ['init', '--runtime', 'package'],
    ['migration', role, '--write'],
  ]);
}

async function listErrors(cwd: string): Promise<string[]> {
  const { stdout } = await outboxify(['check', '--format', 'json'], { cwd });
  const { problems } = JSON.parse(stdout) as { problems: { rule: string; severity: string }[] };
  return problems.filter(({ severity }) => severity === 'error').map(({ rule }) => rule);
}

function findFile(cwd: string, name: RegExp): string {
  return path.join(cwd, readdirSync(cwd, { recursive: true, encoding: 'utf8' }).find((file) => name.test(file)) ?? '');
}

it.each([
  ['outbox', '--', { 'package.json': manifest('pg'), 'migrations/001_items.sql': 'CREATE TABLE items (id int);' }],
  ['inbox', '//', { 'package.json': manifest('knex', 'pg') }],
  ['inbox', '//', { 'package.json': manifest('mongodb') }],
])('fails without the migration of the %s, unless the baseline accepts that: %#', async (role, comment, files) => {
  const cwd = await setUp(role, files);
  const file = findFile(cwd, /create.(?:out|in)box/);
  expect(await listErrors(cwd)).toEqual([]);
  writeFileSync(file, readFileSync(file, 'utf8').replace(/^/gm, `${comment} `));
  expect(await listErrors(cwd)).toEqual(['table-missing']);
  rmSync(file);
  expect(await listErrors(cwd)).toEqual(['table-missing']);
  await outboxify(['check', '--update-baseline'], { cwd });
  expect(await listErrors(cwd)).toEqual([]);
});

it('takes a model for the table only in a project without migrations', async () => {
  const cwd = await setUp('outbox', {
    'package.json': manifest('@prisma/client', 'prisma'),
    'prisma/schema.prisma': 'datasource db {\n  provider = "postgresql"\n}\n\nmodel Item {\n  id Int @id\n}\n',
    'prisma/migrations/20240101000000_items/migration.sql': 'CREATE TABLE "Item" (id int);',
  });
  rmSync(findFile(cwd, /create_outbox$/), { recursive: true });
  expect(await listErrors(cwd)).toEqual(['table-missing']);
  rmSync(path.join(cwd, 'prisma/migrations'), { recursive: true });
  expect(await listErrors(cwd)).toEqual([]);
});
