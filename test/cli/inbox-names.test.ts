import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { commitAll, git } from '../pack/install.js';
import { temporaryProject } from '../project.js';
import { outboxify } from './in-process.js';

const listener = (name: string, method: string, channel: string): string => `const { createClient } = require('redis');
const db = require('knex')({ client: 'pg' });
class ${name} {
  async ${method}() {
    await createClient().subscribe(${channel}, async (message) => {
      await db('log').insert({ message });
    });
  }
}
module.exports = { ${name} };
`;

const acceptLoss = '--answer early-ack=accept-loss';

async function project(files: Record<string, string>) {
  const cwd = temporaryProject({
    'package.json': JSON.stringify({ name: 'shop', dependencies: { knex: '3', pg: '8', redis: '5' } }),
    ...files,
  });
  const run = async (line: string): Promise<{ patch: string; notes: string[]; files: { path: string }[] }> =>
    JSON.parse((await outboxify([...line.split(' '), '--format', 'json'], { cwd })).stdout);
  await run('migration inbox --write');
  return { cwd, run };
}

test('a callback is named by what it subscribes to, and not by the function that registers it', async () => {
  const { run } = await project({
    'src/a.js': listener('A', 'onModuleInit', "'placed'"),
    'src/b.js': listener('B', 'wireUp', "'paid'"),
    'src/c.js': listener('C', 'start', "'paid'"),
    'src/d.js': listener('D', 'onApplicationBootstrap', 'this.refunds'),
  });
  const consumers = [];
  for (const name of ['A.onModuleInit', 'wireUp', 'C.start', 'D.onApplicationBootstrap'])
    consumers.push(/consumer: '(.+?)'/.exec((await run(`inbox ${name} --transaction ${acceptLoss}`)).patch)?.[1]);
  expect(consumers).toEqual(['shop.placed', 'shop.b.paid', 'shop.c.paid', 'shop.d.refunds']);
});

test('undo names the consumer that the inbox had', async () => {
  const { cwd, run } = await project({ 'src/a.js': listener('A', 'onModuleInit', "'placed'") });
  git(cwd, 'init', '--quiet');
  commitAll(cwd);
  expect((await run(`inbox placed --write --answer subscriptions=yes ${acceptLoss}`)).notes.join()).not.toContain(
    'shop.A.onModuleInit',
  );
  for (const file of git(cwd, 'ls-files', '--modified', '--others', '--exclude-standard').trim().split('\n')) {
    const text = readFileSync(path.join(cwd, file), 'utf8');
    writeFileSync(path.join(cwd, file), text.replaceAll('shop.placed', 'shop.A.onModuleInit'));
  }
  commitAll(cwd);
  expect((await run('inbox A.onModuleInit --undo --write')).notes.join()).toContain("'shop.A.onModuleInit'");
});

test('status accounts for every subscriber that scan lists', async () => {
  const cwd = temporaryProject({
    'package.json': JSON.stringify({ name: 'shop', dependencies: { knex: '3', pg: '8', redis: '5' } }),
    'outboxify.json': JSON.stringify({ services: [{ name: 'shop', root: 'shop' }] }),
    'shop/a.js': listener('A', 'start', "'placed'").replace('=> {', '=> { // outboxify-idempotent: only a log'),
    'lib/b.js': listener('B', 'start', "'paid'"),
  });
  expect(JSON.parse((await outboxify(['scan', '--format', 'json'], { cwd })).stdout).subscribers).toHaveLength(2);
  expect((await outboxify(['status'], { cwd })).stdout).toContain(
    '2 subscribers: 0 with an inbox (which skips duplicates), 1 marked as idempotent, 1 with neither. 1 is outside the configured services.',
  );
});
