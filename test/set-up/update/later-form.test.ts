import { expect, it } from 'vitest';
import { project, script } from '../../rewrite/typescript/publish-kit.js';

it('has nothing to add to a set-up for scopes that has gained the explicit form', async () => {
  const head = "const { Queue } = require('bullmq');\nconst queue = new Queue('loans');";
  const { rewrite, run } = await project(script(head, { lend: "await queue.add('lent', { id });" }), ['bullmq']);

  expect(await rewrite('lend', '--form', 'explicit')).toMatchObject({ outcome: 'written' });

  expect(await run('update')).toMatchObject({ outcome: 'nothing-to-do' });
});
