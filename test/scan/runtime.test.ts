import { cpSync } from 'node:fs';
import { globSync } from 'tinyglobby';
import { expect, test } from 'vitest';
import { outboxify } from '../cli/in-process.js';
import { temporaryProject } from '../project.js';

test('a scan does not parse the inside of the runtime, and still sees the scope', async () => {
  const cwd = temporaryProject({});
  cpSync('fixtures/apps/tickets', cwd, { recursive: true });
  const run = async (...args) => JSON.parse((await outboxify([...args, '--format', 'json'], { cwd })).stdout);
  const before = await run('scan');
  await run('migration', 'outbox', '--write');
  await run('rewrite', before.findings[0].id, '--to', 'dual-publish', '--write');
  const { stats, findings } = await run('scan');
  expect(findings).toMatchObject([{ stage: 'dual-publish' }]);
  expect(stats.parsed - before.stats.parsed).toBeLessThan(globSync('**/runtime/**/*.ts', { cwd }).length / 3);
});
