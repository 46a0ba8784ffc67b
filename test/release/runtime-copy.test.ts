import { expect, test } from 'vitest';
import { runOk } from './command-line.js';
import { copyProject, editFile, sharedRelease, thirdRelease, thirdSymfonyRelease } from './fixture.js';

test.each([
  ['src/outbox/runtime/scope.ts', thirdRelease, 1],
  ['packages/common/src/outbox-runtime/scope.js', sharedRelease, 2],
  ['src/Outbox/Runtime/Outbox.php', thirdSymfonyRelease, 1],
])('check warns while %s is outdated or edited', async (file, release, services) => {
  const project = copyProject({ release });
  const outdated = { rule: 'runtime-outdated', fix: expect.stringContaining('update --write') };
  expect(await runOk(project, ['check'])).toMatchObject({ problems: Array(services).fill(outdated) });
  await runOk(project, ['update', '--write']);
  editFile(project, file, (text) => text.replaceAll('\n', '\r\n'));
  expect(await runOk(project, ['check'])).toMatchObject({ problems: [] });
  editFile(project, file, (text) => `${text}// ours\n`);
  expect(await runOk(project, ['check'])).toMatchObject({
    problems: [{ rule: 'runtime-edited', file, fix: expect.stringContaining('--overwrite') }],
  });
});
