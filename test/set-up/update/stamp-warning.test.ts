import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { createRepository } from '../../cli/repository.js';
import { outboxify } from '../../cli/in-process.js';
import { readTree } from '../../codemods/harness.js';
import { temporaryProject } from '../../project.js';
import { runOk } from '../../command-line.js';
import { editFile, readText } from '../../files.js';
import { copyReleased } from '../released.js';

const STAMP = 'src/Outbox/EventIdStamp.php';
const warning = /A\s+worker\s+that\s+cannot\s+load\s+that\s+class\s+rejects\s+the\s+message/;

it('a new set-up has no class to deploy first, and says which files need no review', async () => {
  const cwd = temporaryProject(Object.fromEntries(readTree('fixtures/apps/hotel')));
  const { env, git } = createRepository(cwd);
  await outboxify(['migration', 'outbox', '--commit'], { cwd, env });
  expect(readText(cwd, STAMP)).toContain('implements NonSendableStampInterface');
  expect(git('log', '-1', '--format=%b')).not.toContain('EventIdStamp');
  expect(git('log', '-1', '--format=%b')).toContain('outboxify-bundle/');
});

it.each(['0.8.0', '0.12.0'])('the stamp of %s stays sendable in each update', async (version) => {
  const cwd = copyReleased(version, 'hotel');

  for (const outcome of ['written', 'nothing-to-do']) {
    expect(await runOk(cwd, ['update', '--write'])).toMatchObject({ outcome });
    expect(readText(cwd, STAMP)).toContain('implements StampInterface');
  }
});

it('the commit of a move to the bundle says what to do before a deployment', async () => {
  const cwd = copyReleased('0.8.0', 'hotel');
  const packages = [{ name: 'symfony/framework-bundle', version: 'v8.1.0' }];
  writeFileSync(path.join(cwd, 'composer.lock'), JSON.stringify({ packages }));
  const { env, git } = createRepository(cwd);
  expect(await outboxify(['update', '--commit'], { cwd, env })).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('delete-cache'),
  });
  expect(git('log', '-1', '--format=%b')).toMatch(/Before you deploy[^]*var\/cache\/prod/);
});

it('a sendable stamp stays so when the inbox is added, which says to deploy it first', async () => {
  const cwd = temporaryProject(Object.fromEntries(readTree('fixtures/apps/hotel')));
  await outboxify(['migration', 'outbox', '--write'], { cwd });
  editFile(cwd, STAMP, (text) => text.replaceAll('NonSendableStampInterface', 'StampInterface'));

  expect((await outboxify(['migration', 'inbox', '--write'], { cwd })).stderr).toMatch(warning);
  await runOk(cwd, ['update', '--write']);

  expect(readText(cwd, STAMP)).toContain('implements StampInterface');
});
