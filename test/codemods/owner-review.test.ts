import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { outboxify } from '../cli/in-process.js';
import { flatLayout, temporaryProject } from '../project.js';

// Patches that pass the verification, and that their owner would still turn down.

const claim = "const claimed = await db('orders').where(job.data).update({ state: 'due' });";
const pay = "await fetch('https://bank.example');";
const markPaid = "await db('payments').insert(job.data);";
const subscribers = {
  plain: [claim, pay, markPaid],
  leavesEarly: [claim, 'if (!claimed) return;', pay, markPaid],
  branches: [claim, `if (claimed) { ${pay} ${markPaid} }`],
  branchesLater: [claim, pay, `if (claimed) ${markPaid}`],
  swallows: [markPaid, `try { ${claim} ${pay} ${markPaid} } catch (error) { console.error(error); }`],
};

const source = `const { Queue, Worker } = require('bullmq');
const db = require('knex')({ client: 'pg' });
const queue = new Queue('mail');
${Object.entries(subscribers)
  .map(([name, lines]) => `async function ${name}(job) {\n${lines.join('\n')}\n}\nnew Worker('${name}', ${name});`)
  .join('\n')}
exports.overlaps = async function overlaps(order) {
  await db('orders').insert(order);
  const sent = queue.add('placed', order);
  ${pay}
  await sent;
};
exports.declines = async function declines(order) {
  await db('orders').insert(order);
  await queue.add('placed', order);
  try {
    ${pay}
    await db('payments').insert(order);
  } catch {
    await db('declines').insert(order);
  }
  await queue.add('billed', order);
};
`;

test('no call moves into a send, and no commit goes where a copy or a catch would misread it', async () => {
  const cwd = temporaryProject({
    'package.json': JSON.stringify({ name: 'orders', dependencies: { knex: '3', pg: '8', bullmq: '5' } }),
    'src/orders.js': source,
    'test/orders.test.js':
      "require('../src/orders');\nit('places', () => {\n  overlaps({});\n  sinon.assert.calledOnceWithExactly(add, 'placed', {});\n});\n",
  });
  const run = async (...args) => JSON.parse((await outboxify([...args, '--format', 'json'], { cwd })).stdout);
  const choicesOf = ({ questions = [] }) =>
    questions
      .filter(({ id }) => id.startsWith('external:'))
      .flatMap(({ choices }) => choices.map(({ value }) => value));
  for (const role of ['outbox', 'inbox']) await run('migration', role, '--write');
  for (const name of Object.keys(subscribers))
    expect.soft(choicesOf(await run('inbox', name)).includes('commit-before'), name).toBe(name === 'plain');
  expect
    .soft(choicesOf(await run('rewrite', 'declines', '--to', 'dual-publish', '--answer', 'gap=close')))
    .toEqual(['after', 'inside']);
  const overlaps = ['rewrite', 'overlaps', '--to', 'dual-publish', '--answer', 'gap=close'];
  expect.soft(choicesOf(await run(...overlaps))).toEqual(['after', 'inside']);
  const { stdout, stderr } = await outboxify([...overlaps, '--answer', 'external:src/orders.js:overlaps:fetch=after'], {
    cwd,
  });
  expect(stdout + stderr).toContain('test/orders.test.js:4');
});

test("the flush at the end of MikroORM's transaction counts as a write", async () => {
  const cwd = temporaryProject({
    'package.json': JSON.stringify({
      name: 'orders',
      dependencies: { '@mikro-orm/core': '7', '@mikro-orm/postgresql': '7', bullmq: '5' },
    }),
    'src/orders.ts': `import { EntityManager } from '@mikro-orm/core';
import { Queue } from 'bullmq';
const queue = new Queue('mail');
declare const em: EntityManager;
export async function place(order: object) {
  await em.transactional(async (inner) => { inner.persist(order); });
  ${pay}
  await queue.add('placed', order);
}`,
  });
  const { findings } = JSON.parse((await outboxify(['scan', '--format', 'json'], { cwd })).stdout);
  expect(findings[0].rewrite.questions).toContainEqual(
    expect.objectContaining({ id: 'external:src/orders.ts:place:fetch' }),
  );
});

test('a rewrite keeps sorted imports sorted, and tells of BullMQ Pro and of an error that is no longer replaced', async () => {
  const cwd = temporaryProject({
    'package.json': JSON.stringify({
      name: 'orders',
      dependencies: { knex: '3', pg: '8', '@taskforcesh/bullmq-pro': '7' },
    }),
    '.eslintrc.json': JSON.stringify({ rules: { 'import/order': ['error', { alphabetize: { order: 'asc' } }] } }),
    'tsconfig.json': JSON.stringify({
      compilerOptions: { target: 'es2022', baseUrl: '.', paths: { '@/*': ['src/*'] } },
    }),
    'src/db.ts': "import knex from 'knex';\nexport const db = knex({ client: 'pg' });\n",
    'src/queue.ts': "import { QueuePro } from '@taskforcesh/bullmq-pro';\nexport const queue = new QueuePro('mail');\n",
    'src/orders.ts': `import { db } from '@/db';
import { queue } from '@/queue';
export async function place(order: object) {
  await db('orders').insert(order);
  try { await queue.add('placed', order); } catch { throw new Error('final'); }
}`,
  });
  const rewrite = (...more) => outboxify(['rewrite', 'place', '--to', 'dual-publish', '--write', ...more], { cwd });
  await outboxify(['migration', 'outbox', '--write'], { cwd });
  expect
    .soft(JSON.parse((await rewrite('--format', 'json')).stdout).questions)
    .toMatchObject([{ id: 'client:orders:bullmq-pro' }]);
  const { stdout, stderr } = await rewrite('--answer', 'client:orders:bullmq-pro=by-hand', '--answer', 'gap=close');
  expect.soft(stdout + stderr).toContain("may no longer reach 'throw new Error('final');'");
  const specifiers = readFileSync(path.join(cwd, 'src/orders.ts'), 'utf8').match(/(?<=from ').*(?=')/g);
  expect(specifiers).toContain('@/outbox');
  expect(specifiers).toEqual(specifiers.toSorted());
});

test("set-up exempts its files from Oxlint, and keeps its test out of a nested package's folder", async () => {
  const cwd = temporaryProject({
    'package.json': JSON.stringify({
      name: 'orders',
      dependencies: { knex: '3', pg: '8', bullmq: '5' },
      devDependencies: { oxlint: '1', jest: '29' },
    }),
    'src/orders.js': source,
    'admin/package.json': '{ "name": "admin" }',
    'admin/menu.test.js': '',
    ...flatLayout,
  });
  const { files } = JSON.parse(
    (await outboxify(['migration', 'outbox', '--write', '--format', 'json'], { cwd })).stdout,
  );
  expect(files.map((file) => file.path)).toContain('src/outbox/store.test.js');
  expect(readFileSync(path.join(cwd, 'src/outbox/scope.js'), 'utf8')).toMatch(/^\/\* eslint-disable/);
});
