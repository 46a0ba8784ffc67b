import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { temporaryProject } from '../../../project.js';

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
  await outboxify(['migration', 'outbox', '--form', 'captured', '--write'], { cwd });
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
  await outboxify(['migration', 'outbox', '--form', 'captured', '--write'], { cwd });
  await outboxify(['rewrite', 'place', '--to', 'dual-publish', '--write'], { cwd });
  expect(readFileSync(path.join(cwd, 'src/orders/place.ts'), 'utf8').match(/(?<=from ').*(?=')/g)).toEqual(after);
});
