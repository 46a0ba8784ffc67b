import path from 'node:path';
import { expect, it } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { temporaryProject } from '../../../project.js';
import { readTree, root } from '../../../codemods/harness.js';

it('rewrites the caller of a helper that has its scope already', async () => {
  const cwd = temporaryProject(Object.fromEntries(readTree(path.join(root, 'fixtures/scan/pg/write-before-helper'))));
  await outboxify(['migration', 'outbox', '--form', 'captured', '--tool', 'sql', '--write'], { cwd });

  const rewrite = async (handler) =>
    (await outboxify(['rewrite', handler, '--to', 'dual-publish', '--write', '--format', 'json'], { cwd })).stdout;
  expect(await rewrite('sendOnErrand')).not.toContain('protects nothing more');
  const table = (await outboxify(['rewrite', '--all'], { cwd })).stdout;
  expect(table).toMatch(/orderSuit +ready +protects nothing more/);
  expect(table).not.toContain('last-write');
  expect(await rewrite('orderSuit')).toContain('this scope protects nothing more');

  const { stdout } = await outboxify(['scan', '--format', 'json'], { cwd });
  expect(JSON.parse(stdout)).toMatchObject({ findings: [{ stage: 'dual-publish' }, { stage: 'dual-publish' }] });
});

it.each([
  ['in every run', 'await commitSoFar({ ifQuiet: true });', 'gap'],
  ['in some runs', 'if (shelf) await commitSoFar({ ifQuiet: true });', 'conditional'],
  ['in no run', '', 'all-writes'],
])('counts the commit that another rewrite has left in a helper, %s', async (_, commit, protection) => {
  const source = `import { Queue } from 'bullmq';
import knex from 'knex';
import { commitSoFar } from './outbox/index.js';

const db = knex({ client: 'pg' });
const queue = new Queue('loans');

export async function findShelf(id: string) {
  const shelf = await db('shelves').where({ id }).first();
  ${commit}
  return shelf;
}

export async function lend(id: string) {
  await db('loans').insert({ id });
  const shelf = await findShelf(id);
  await queue.add('lent', { id, shelf });
}
`;
  const dependencies = { knex: '*', pg: '*', bullmq: '*' };
  const files = { 'package.json': JSON.stringify({ name: 'library', dependencies }), 'tsconfig.json': '{}' };
  const cwd = temporaryProject({ ...files, 'src/loans.ts': source });
  const run = async (...args: string[]) => JSON.parse((await outboxify([...args, '--format', 'json'], { cwd })).stdout);
  await run('migration', 'outbox', '--form', 'captured', '--write');
  await run('check', '--update-baseline');
  const { notes } = await run('rewrite', 'lend', '--to', 'dual-publish', '--answer', 'gap=as-is', '--write');
  expect(notes).toContainEqual(expect.stringContaining(`Protection: ${protection}.`));
  const { problems } = await run('check');
  expect(problems.filter(({ severity }) => severity === 'error')).toEqual([]);
});
