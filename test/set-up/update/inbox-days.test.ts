import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { project, script } from '../../rewrite/typescript/publish-kit.js';
import { editFile } from '../../files.js';

it('lets recovery purge a new inbox, and never one that exists', async () => {
  const head = "const Queue = require('bull');\nconst queue = new Queue('chores');";
  const { cwd, run } = await project(script(head, { settle: "await queue.add('feed', { id });" }), ['bull']);
  const file = 'src/outbox/index.js';
  const purgesAfter = async (...command: string[]) => {
    await run(...command, '--write');
    return readFileSync(path.join(cwd, file), 'utf8').includes('inboxDays: 30');
  };
  expect([await purgesAfter('migration', 'inbox'), await purgesAfter('update')]).toEqual([true, true]);
  editFile(cwd, file, (text) => text.replace(', inboxDays: 30', ''));
  expect([await purgesAfter('migration', 'inbox'), await purgesAfter('update')]).toEqual([false, false]);
});
