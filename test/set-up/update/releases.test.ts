import { readdirSync, rmSync, statSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { runOk } from '../../command-line.js';
import {
  answersFolder,
  copyProject,
  releases,
  symfonyReleases,
  tenthRelease,
  userEdit,
} from '../../release/fixture.js';
import { editFile, readText } from '../../files.js';

it.each([
  ...releases.map((release) => ['Node', release.version, release] as const),
  ...symfonyReleases.map((release) => ['Symfony', release.version, release] as const),
])('updates the %s project of %s with every form of rewrite, without a conflict', async (_, __, release) => {
  const project = copyProject({ release, isRewritten: release.base === undefined });
  const listFiles = (): string[] =>
    readdirSync(project, { recursive: true, encoding: 'utf8' }).filter((file) =>
      statSync(path.join(project, file)).isFile(),
    );
  if (listFiles().includes(path.normalize(userEdit.file)))
    editFile(project, userEdit.file, (text) => text.replace(userEdit.line, ''));
  await runOk(project, ['update', '--write']);
  expect(listFiles().filter((file) => /^<{7} /m.test(readText(project, file)))).toEqual([]);
});

it('names the inbox of 0.10.0 whose messages are acknowledged on delivery, and so does check', async () => {
  const project = copyProject({ release: tenthRelease });
  rmSync(path.join(project, answersFolder), { recursive: true });
  const message = expect.stringMatching(/'LabelsController.onParcelPacked'.* acknowledges on delivery/);
  expect(await runOk(project, ['update', '--write'])).toMatchObject({
    reasons: [{ code: 'inbox-early-ack', message }],
  });
  expect(await runOk(project, ['check'])).toMatchObject({ problems: [{ rule: 'inbox-early-ack', message }] });
});
