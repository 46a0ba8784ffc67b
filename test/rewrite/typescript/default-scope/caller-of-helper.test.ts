import path from 'node:path';
import { expect, it } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { temporaryProject } from '../../../project.js';
import { readTree, root } from '../../../codemods/harness.js';

it('rewrites the caller of a helper that has its scope already', async () => {
  const cwd = temporaryProject(Object.fromEntries(readTree(path.join(root, 'fixtures/scan/pg/write-before-helper'))));
  await outboxify(['migration', 'outbox', '--form', 'captured', '--tool', 'sql', '--write'], { cwd });

  const rewrite = async (handler) =>
    (await outboxify(['rewrite', handler, '--to', 'dual-publish', '--write', '--format', 'json'], { cwd })).stdout;
  expect(await rewrite('sendOnErrand')).not.toContain('protects nothing more');
  const table = (await outboxify(['rewrite', '--all'], { cwd })).stdout;
  expect(table).toMatch(/orderSuit +ready +protects nothing more/);
  expect(table).not.toContain('last-write');
  expect(await rewrite('orderSuit')).toContain('this scope protects nothing more');

  const { stdout } = await outboxify(['scan', '--format', 'json'], { cwd });
  expect(JSON.parse(stdout)).toMatchObject({ findings: [{ stage: 'dual-publish' }, { stage: 'dual-publish' }] });
});
