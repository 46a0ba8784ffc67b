import path from 'node:path';
import { expect, it } from 'vitest';
import { openWorkspace } from '../../../src/workspace/disk.js';
import { readGenerated, writeGenerated } from '../../../src/workspace/generated.js';
import { diskSink } from '../../../src/workspace/sink.js';
import { runOk } from '../../command-line.js';
import { editFile, readText } from '../../files.js';
import { copyReleased } from '../released.js';

const service = { root: '.', outbox: 'src/outbox' };
const route = "{ 'parcel.shipped': { transport: 'nest', client: 'EVENTS', pattern: 'parcel.shipped' } }";

it.each([
  ['src/outbox/routes.ts', ' satisfies ', ' as ', '{}', route],
  ['src/outbox/runtime-settings.ts', 'messageType: ', 'type: ', "'aggregate_id'", "'parcel_id'"],
])('%s keeps its own value where the template has changed around it', async (file, now, old, usual, own) => {
  const project = copyReleased('0.12.0', 'parcels');
  await runOk(project, ['update', '--write']);
  const workspace = openWorkspace(project, { exclude: [] });
  const record = readGenerated(workspace, service) ?? expect.unreachable();
  const name = path.posix.relative(service.outbox, file);
  const files = new Map(record.files).set(name, record.files.get(name)?.replace(now, old) ?? '');
  diskSink(project).apply([writeGenerated(workspace, service, { ...record, files })]);
  editFile(project, file, (text) =>
    `\uFEFF${text.replace(now, old).replace(usual, own)}// ours\n`.replaceAll('\n', '\r\n'),
  );

  await runOk(project, ['update', '--write']);
  const updated = readText(project, file);
  for (const part of [now, own, '// ours\r\n']) expect(updated).toContain(part);
});

it("keeps the team's own file that starts recovery", async () => {
  const project = copyReleased('0.12.0', 'parcels');
  await runOk(project, ['update', '--write']);
  expect(readText(project, 'src/outbox/recovery.ts')).toContain(
    "startRecovery({ relay: 'process', inboxDays: 30, repeat: [] })",
  );
});
