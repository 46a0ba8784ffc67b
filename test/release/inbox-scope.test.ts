import { mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { openContext } from '../../src/cli/context.js';
import { hasScope } from '../../src/outbox-code/node/delivery.js';
import { renderSupportFiles } from '../../src/outbox-code/node/support-files.js';
import { resolveServices } from '../../src/workspace/services.js';
import { runOk } from '../command-line.js';
import { copyProject } from './fixture.js';
import { editFile, readText } from '../files.js';
import { compile } from '../compile.js';

async function openService(folder: string) {
  const { workspace, config } = await openContext({ cwd: folder, quiet: true });
  return { workspace, config, service: resolveServices(workspace, config)[0] ?? expect.unreachable() };
}

async function addInboxScope(folder: string): Promise<void> {
  const { workspace, config, service } = await openService(folder);
  for (const name of ['with-inbox.ts', 'capture.ts'])
    for (const { file, content } of renderSupportFiles(workspace, service, config.tables, name)) {
      mkdirSync(path.join(folder, file, '..'), { recursive: true });
      writeFileSync(path.join(folder, file), content);
    }
}

async function canCapture(folder: string): Promise<boolean> {
  const { workspace, service } = await openService(folder);
  return hasScope(workspace, service);
}

describe('the files of withInbox', { timeout: 240_000 }, () => {
  it("compile beside the outbox of 0.1.0, which has no column 'delivery' until it is upgraded", async () => {
    const folder = copyProject();
    await addInboxScope(folder);
    await runOk(folder, ['update', '--write']);
    expect(await canCapture(folder)).toBe(false);
    const upgraded = await runOk(folder, ['migration', 'outbox', '--upgrade', '--write']);
    expect(JSON.stringify(upgraded)).toContain('add-outbox-delivery');
    expect(await canCapture(folder)).toBe(true);

    const untouched = copyProject();
    await addInboxScope(untouched);
    symlinkSync(path.resolve('node_modules'), path.join(untouched, 'node_modules'), 'junction');
    expect(compile(untouched)).toEqual([]);
  });

  it('need no outbox, and are not in the way of a later one', async () => {
    const folder = copyProject();
    const migrations = readdirSync(path.join(folder, 'src/migrations')).filter((name) => name.includes('box'));
    for (const file of ['outbox', ...migrations.map((name) => `migrations/${name}`)])
      rmSync(path.join(folder, 'src', file), { recursive: true });
    await runOk(folder, ['migration', 'inbox', '--write']);
    await addInboxScope(folder);
    expect(readdirSync(path.join(folder, 'src/outbox'))).not.toContain('store.ts');
    expect(await canCapture(folder)).toBe(false);

    editFile(folder, 'src/outbox/scope.ts', (text) => `// Ours.\n${text}`);
    await runOk(folder, ['migration', 'outbox', '--write']);
    expect(await canCapture(folder)).toBe(true);
    expect(readText(folder, 'src/outbox/scope.ts')).toContain('// Ours.');
  });
});
