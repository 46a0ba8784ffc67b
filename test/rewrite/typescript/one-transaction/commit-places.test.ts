import { expect, test } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { temporaryProject } from '../../../project.js';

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
  for (const role of ['outbox', 'inbox']) await run('migration', role, '--form', 'captured', '--write');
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
    'outboxify.json': JSON.stringify({
      schemaVersion: 1,
      services: [{ name: 'orders', root: '.', orm: 'mikro-orm', database: 'postgresql', form: 'captured' }],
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
