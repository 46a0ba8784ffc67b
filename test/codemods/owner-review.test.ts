import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync } from 'node:fs';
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
    expect
      .soft(choicesOf(await run('inbox', '--transaction', name)).includes('commit-before'), name)
      .toBe(name === 'plain');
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

test.each([
  ['by baseUrl', ['src/db', 'src/queue', './sibling'], ['src/db', 'src/outbox', 'src/queue', './sibling']],
  ['relative', ['../db', '../queue', './sibling'], ['../db', '../outbox', '../queue', './sibling']],
  // An import of types is gone at run time, so it does not show that such a path resolves there.
  ['by baseUrl for types only', ['src/types', './db', './queue'], ['src/types', '../outbox', './db', './queue']],
])('a new import has the style and the place of the others: %s', async (_, before, after) => {
  const lines = {
    db: (from) => `import { db } from '${from}';`,
    queue: (from) => `import { queue } from '${from}';`,
    sibling: (from) => `import { sibling } from '${from}';`,
    types: (from) => `import { Order } from '${from}';`,
  };
  const cwd = temporaryProject({
    'package.json': JSON.stringify({ name: 'orders', dependencies: { knex: '3', pg: '8', bullmq: '5' } }),
    '.eslintrc.json': JSON.stringify({ rules: { 'import/order': ['error', { alphabetize: { order: 'asc' } }] } }),
    'tsconfig.json': JSON.stringify({ compilerOptions: { target: 'es2022', baseUrl: '.' } }),
    'src/db.ts': "import knex from 'knex';\nexport const db = knex({ client: 'pg' });\n",
    'src/queue.ts': "import { Queue } from 'bullmq';\nexport const queue = new Queue('mail');\n",
    'src/types.ts': 'export interface Order {}\n',
    'src/orders/db.ts': "export { db } from '../db';\n",
    'src/orders/queue.ts': "export { queue } from '../queue';\n",
    'src/orders/sibling.ts': 'export const sibling = 1;\n',
    'src/orders/place.ts': `${before.map((from) => lines[path.basename(from)](from)).join('\n')}
export async function place(order: Order) {
  await db('orders').insert(order);
  await queue.add('placed', order);
}`,
  });
  await outboxify(['migration', 'outbox', '--write'], { cwd });
  await outboxify(['rewrite', 'place', '--to', 'dual-publish', '--write'], { cwd });
  expect(readFileSync(path.join(cwd, 'src/orders/place.ts'), 'utf8').match(/(?<=from ').*(?=')/g)).toEqual(after);
});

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

test("set-up warns if the project's compiler rejects more of a copy", async () => {
  // With these typings, a promise is no `PromiseLike`.
  const cwd = temporaryProject({
    ...withBull,
    'tsconfig.json': JSON.stringify({
      compilerOptions: { target: 'es2022', lib: ['es2022'], module: 'commonjs', types: ['node', 'odd'] },
    }),
    'node_modules/@types/odd/index.d.ts': 'interface PromiseLike<T> { odd: true }\n',
  });
  // Before the install, so that the service has a copy and cannot take the package.
  await outboxify(['migration', 'inbox', '--write'], { cwd });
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
