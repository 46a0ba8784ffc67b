import path from 'node:path';
import { expect, it } from 'vitest';
import { completeConfig, readConfig } from '../../../src/workspace/config.js';
import { openWorkspace } from '../../../src/workspace/disk.js';
import { readGenerated, writeGenerated } from '../../../src/workspace/generated.js';
import { diskSink } from '../../../src/workspace/sink.js';
import { runOk } from '../../command-line.js';
import { copyProject, fifthRelease, fifthSymfonyRelease } from '../../release/fixture.js';
import { editFile, readText } from '../../files.js';

it.each([
  ['src/outbox/routes.ts', fifthRelease, 'satisfies', 'as', "'parcel.shipped': {"],
  ['src/outbox/recovery.ts', fifthRelease, 'startRecovery(', 'beginRecovery(', "relay: 'process'"],
  ['src/Outbox/RecoverySettings.php', fifthSymfonyRelease, 'public const MODE', 'const MODE', "= 'relay';"],
])('%s keeps what a command wrote into a line that the template has changed', async (file, release, now, old, own) => {
  const project = copyProject({ release, isRewritten: true });
  const workspace = openWorkspace(project, { exclude: [] });
  const [service] = completeConfig(readConfig(project), workspace).services;
  const record = readGenerated(workspace, service) ?? expect.unreachable();
  const name = path.posix.relative(service.outbox, file);
  const files = new Map(record.files).set(name, record.files.get(name)?.replace(now, old) ?? '');
  diskSink(project).apply([writeGenerated(workspace, service, { ...record, files })]);
  editFile(project, file, (text) =>
    `\uFEFF${text.replace(now, old)}// ours\n`.replaceAll('\n', '\r\n').slice(file.endsWith('.php') ? 1 : 0),
  );

  await runOk(project, ['update', '--write']);
  const updated = readText(project, file);
  for (const part of [now, own, '// ours\r\n']) expect(updated).toContain(part);
});
