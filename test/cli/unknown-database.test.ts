import { expect, it } from 'vitest';
import { temporaryProject } from '../project.js';
import { outboxify } from './in-process.js';

const project = (client: string): string =>
  temporaryProject({
    'package.json': JSON.stringify({ name: 'orders', dependencies: { knex: '^3', bullmq: '^5' } }),
    'src/orders.js': `const { knex } = require('knex');
const { Queue } = require('bullmq');

const db = knex({ client: ${client}, connection: process.env.DATABASE_URL });
const queue = new Queue('orders');

exports.place = async function place(id) {
  await db('orders').insert({ id });
  await queue.add('placed', { id });
};
`,
  });

async function verdictIn(cwd: string): Promise<unknown> {
  return JSON.parse((await outboxify(['scan', '--format', 'json'], { cwd })).stdout).findings[0].rewrite;
}

it.each(['postgresql', 'mysql'])(
  "'scan' promises a rewrite that follows once 'init' is told of %s",
  async (database) => {
    const cwd = project('process.env.CLIENT');

    expect(await verdictIn(cwd)).toMatchObject({
      possible: true,
      reasons: [{ code: 'no-outbox', message: expect.stringContaining('assumes PostgreSQL') }],
    });
    for (const line of [
      `init --database ${database}`,
      `migration outbox --database ${database} --write`,
      'rewrite place --to dual-publish',
    ])
      expect(await outboxify(line.split(' '), { cwd })).toMatchObject({ code: 0 });
  },
);

it("'scan' refuses a database that has no outbox", async () => {
  expect(await verdictIn(project("'mssql'"))).toMatchObject({ reasons: [{ code: 'database-unsupported' }] });
});
