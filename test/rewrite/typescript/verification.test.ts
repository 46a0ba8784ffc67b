import { expect, it } from 'vitest';
import { verifyTypescript } from '../../../src/rewrite/typescript/verify.js';
import { openProject } from '../../codemods/harness.js';
import { openPlanner, queue, setUp } from './explicit/kit.js';

const firstWrite = "await db('loans').delete();";

it('a rewrite that has dropped one of two writes is not verified', async () => {
  const files = {
    'src/db.js': "exports.db = require('knex')({ client: 'pg' });\n",
    'src/queue.js': queue,
    'src/lend.js': `const { db } = require('./db');
const { queue } = require('./queue');
exports.lend = async function lend(id) {
  ${firstWrite}
  await db('loans').insert({ id });
  await queue.add('lent', { id });
};
`,
  };
  const cwd = await setUp(files, ['knex', 'pg']);
  const input = openProject(cwd);
  const { changes } = await openPlanner(cwd).verify('lend');
  const { problems } = verifyTypescript({
    ...input,
    before: input.analysis,
    changes: changes.map((change) => ({ ...change, after: change.after.replace(firstWrite, '') })),
    serviceRoot: '.',
    promised: { kind: 'handler', findings: input.analysis.result.findings, stage: 'dual-publish' },
  });
  expect(problems).toContainEqual({ code: 'call-lost', message: expect.stringContaining("'delete'") });
});
