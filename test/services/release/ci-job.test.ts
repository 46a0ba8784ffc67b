// The CI jobs that earlier releases wrote may name Node 20, which the tool's dependencies no longer promise to run on.
import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { installedBin } from '../../pack/installed.js';
import { project, script } from '../../rewrite/typescript/publish-kit.js';
import { service } from '../service.js';

const node = await service('node-20');

it.skipIf(!node.available)('check gives the same result on Node 20', async () => {
  const head = "const { Queue } = require('bullmq');\nconst queue = new Queue('loans');";
  const publish = "await queue.add('changed', { id });";
  const { cwd, rewrite, write } = await project(script(head, { lend: publish }), ['bullmq']);
  await rewrite('lend');
  write('src/renewals.js', script(head, { renew: publish })['src/loans.js']);
  const check = (program) => {
    const args = [installedBin(), 'check', '--format', 'sarif', '--no-cache'];
    const { status, stdout, stderr } = spawnSync(program, args, { cwd, encoding: 'utf8' });
    return { status, stdout, stderr };
  };

  const result = check(node.url);

  expect(result).toMatchObject({ status: 1, stdout: expect.stringContaining('src/renewals.js') });
  expect(result).toEqual(check(process.execPath));
});
