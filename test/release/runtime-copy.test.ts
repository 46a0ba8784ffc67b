import { rmSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { runOk } from '../command-line.js';
import { copyProject, sharedRelease, thirdRelease, thirdSymfonyRelease } from './fixture.js';
import { editFile } from '../files.js';
import { compile } from '../compile.js';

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

test('a table joins the runtime of 0.3.0 before its update, and check holds the settings to its name', async () => {
  const project = copyProject({ release: thirdRelease });
  rmSync(path.join(project, 'src/migrations/1798431925043-create-inbox.ts'));
  editFile(project, 'src/outbox/inbox-message.entity.ts', (text) => text.replaceAll(/(?<=['_])inbox(?=['_])/g, 'seen'));
  await runOk(project, ['migration', 'inbox', '--table', 'seen', '--tool', 'sql', '--write']);
  symlinkSync(path.resolve('node_modules'), path.join(project, 'node_modules'), 'junction');
  expect(compile(project)).toEqual([]);
  await runOk(project, ['update', '--write']);

  const file = 'src/outbox/runtime-settings.ts';
  editFile(project, file, (text) => text.replace("'seen'", "'other'"));
  rmSync(path.join(project, 'src/outbox/runtime/common/random-uuid.ts'));
  const { problems } = await runOk(project, ['check']);
  expect(problems).toContainEqual(expect.objectContaining({ rule: 'runtime-edited', file }));
  expect(problems).toContainEqual(expect.objectContaining({ message: expect.stringContaining('random-uuid.ts') }));
});
