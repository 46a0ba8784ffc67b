import { expect, it } from 'vitest';
import { createRepository } from '../../cli/repository.js';
import { outboxify } from '../../cli/in-process.js';
import { readTree } from '../../codemods/harness.js';
import { temporaryProject } from '../../project.js';
import { runOk } from '../../command-line.js';
import { copyProject, eighthSymfonyRelease, symfonyRelease as release } from '../../release/fixture.js';
import { editFile, readText } from '../../files.js';

const STAMP = 'src/Outbox/EventIdStamp.php';
const warning = /A\s+worker\s+that\s+cannot\s+load\s+that\s+class\s+rejects\s+the\s+message/;

it('update says to deploy the stamp first when it adds EventIdSubscriber, and not again', async () => {
  const cwd = copyProject({ release });
  expect(await runOk(cwd, ['update'])).toMatchObject({
    reasons: [
      { code: 'deploy-stamp-first', message: expect.stringMatching(warning) },
      { code: 'confirms-on' },
      { code: 'delete-cache' },
    ],
  });

  const { env, git } = createRepository(cwd);
  expect(await outboxify(['update', '--commit'], { cwd, env })).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(warning),
  });
  expect(git('log', '-1', '--format=%b')).toMatch(warning);

  expect(await runOk(cwd, ['update', '--write'])).toMatchObject({ outcome: 'nothing-to-do', reasons: [] });
});

it('a new set-up has no class to deploy first, and says which files need no review', async () => {
  const cwd = temporaryProject(Object.fromEntries(readTree('fixtures/apps/hotel')));
  const { env, git } = createRepository(cwd);
  await outboxify(['migration', 'outbox', '--commit'], { cwd, env });
  expect(readText(cwd, STAMP)).toContain('implements NonSendableStampInterface');
  expect(git('log', '-1', '--format=%b')).not.toContain('EventIdStamp');
  expect(git('log', '-1', '--format=%b')).toContain('outboxify-bundle/');
});

it.each([
  ['flat', release, ['update', 'update --move-runtime', 'update --bundle']],
  ['split', eighthSymfonyRelease, ['update', 'update --bundle', 'update']],
])('the stamp of a %s copy stays sendable in each update', async (_, earlier, commands) => {
  const cwd = copyProject({ release: earlier });

  for (const command of commands) {
    await runOk(cwd, [...command.split(' '), '--write']);
    expect(readText(cwd, STAMP), command).toContain('implements StampInterface');
  }
});

it('a sendable stamp stays so when the inbox is added, which says to deploy it first', async () => {
  const cwd = temporaryProject(Object.fromEntries(readTree('fixtures/apps/hotel')));
  await outboxify(['migration', 'outbox', '--write'], { cwd });
  editFile(cwd, STAMP, (text) => text.replaceAll('NonSendableStampInterface', 'StampInterface'));

  expect((await outboxify(['migration', 'inbox', '--write'], { cwd })).stderr).toMatch(warning);
  await runOk(cwd, ['update', '--write']);

  expect(readText(cwd, STAMP)).toContain('implements StampInterface');
});
