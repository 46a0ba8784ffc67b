import { expect, it } from 'vitest';
import { readTree } from '../../codemods/harness.js';
import { plannedProject } from './publish-kit.js';

const source = `const knex = require('knex');
const { Queue } = require('bullmq');

const db = knex({ client: 'pg' });
const queue = new Queue('loans');

async function announce(id) {
  await queue.add('changed', { id });
}

exports.watch = function watch(scanner) {
  scanner.on('out', async (id) => {
    await db('loans').insert({ id });
    await announce(id);
  });
  scanner.on('in', async (id) => {
    await db('loans').where({ id }).delete();
    await announce(id);
  });
};
`;

it.each([
  ['scopes', undefined],
  ['the explicit form', null],
])('rewrites and undoes callbacks that share a name one by one, with %s', async (_, form) => {
  const { cwd, run, read, rewrite } = await plannedProject({ 'src/loans.js': source }, ['bullmq'], form);
  const sources = () => [...readTree(cwd)].filter(([file]) => file.startsWith('src/'));
  const scan = async () => (await run('scan')).findings.toSorted((a, b) => a.handler.line - b.handler.line);
  const stages = async () => (await scan()).map(({ stage }) => stage);
  const original = sources();
  const [first, second] = await scan();
  expect(first.handler.name).toBe(second.handler.name);

  expect((await rewrite(first.id)).reasons).toEqual([]);
  expect(await stages()).toEqual(['dual-publish', 'legacy']);
  expect((await rewrite(second.id)).reasons).toEqual([]);
  expect(await stages()).toEqual(['dual-publish', 'dual-publish']);

  expect((await run('rewrite', first.id, '--undo', '--write')).reasons).toEqual([]);
  expect(await stages()).toEqual(['legacy', 'dual-publish']);
  expect(read('src/loans.js')).toContain('recoverWith(');
  expect((await run('rewrite', second.id, '--undo', '--write')).reasons).toEqual([]);
  expect(sources()).toEqual(original);
});
