import { rmSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { readTree } from '../../codemods/harness.js';
import { run, runOk } from '../../command-line.js';
import { compile, linkPackages } from '../../compile.js';
import { editFile, readText } from '../../files.js';
import { getStored, readOriginal, storedProjects } from '../../release/fixture.js';
import { copyReleased } from '../released.js';

const isFlat = ({ version }): boolean => ['0.1.0', '0.2.0'].includes(version);

it.each(storedProjects.filter((stored) => !isFlat(stored)))(
  'updates $name of $version without a conflict, and leaves nothing of a copy',
  async ({ version, name }) => {
    const project = copyReleased(version, name);
    const { outcome, reasons } = await runOk(project, ['update', '--write']);
    expect([outcome, JSON.stringify(reasons)]).toEqual(['written', expect.not.stringContaining('/runtime/')]);
    expect(await runOk(project, ['update', '--write'])).toMatchObject({ outcome: 'nothing-to-do', reasons: [] });
    const leftOver = /^<{7} |A stand-in|['"]\.[./]*\/runtime\/|outbox-runtime\/|App\\Outbox\\(?:Runtime|\w+Interface)/m;
    const code = [...readTree(project)].filter(([file]) => /\.(?:[jt]s|php|yaml)$/.test(file));
    expect(code.filter(([, text]) => leftOver.test(text)).map(([file]) => file)).toEqual([]);
  },
);

it.each(storedProjects.filter(isFlat))('says how to generate $name of $version again', async ({ version, name }) => {
  const project = copyReleased(version, name);
  const before = readTree(project);
  const { exitCode, stdout, stderr } = await run(project, ['update', '--write']);
  expect(exitCode).toBe(2);
  expect(stdout + stderr).toMatch(/cannot be updated[^]*Delete its files[^]*migration outbox --write/);
  expect(readTree(project)).toEqual(before);
});

it.each([
  ['a copy', '0.12.0', 'parcels', 'ParcelsService.ship', 'is a copy of the runtime'],
  ['an earlier package', '0.11.0', 'orders', 'placeOrder', 'is for an earlier runtime'],
  ['an earlier bundle', '0.12.0', 'hotel', 'RoomService.close', 'is for an earlier runtime'],
])("a command that writes code asks for 'update' beside %s", async (_, version, name, handler, message) => {
  const project = copyReleased(version, name);
  const before = readTree(project);
  for (const command of [`rewrite ${handler} --to dual-publish`, `inbox ${handler}`, 'migration inbox', 'relay']) {
    const { exitCode, stdout, stderr } = await run(project, [...command.split(' '), '--write']);
    expect([command, exitCode]).toEqual([command, 2]);
    expect(stdout + stderr).toMatch(new RegExp(`${message}[^]*outboxify update --write`));
  }
  expect(readTree(project)).toEqual(before);
});

it('leaves the code of a later version alone', async () => {
  const project = copyReleased('0.11.0', 'orders');
  editFile(project, 'src/outbox/.generated.json', (text) => text.replace('{', '{ "version": "99.0.0",'));
  const { exitCode, stdout, stderr } = await run(project, ['update', '--write']);
  expect([exitCode, stdout + stderr]).toEqual([2, expect.stringContaining('Install outboxify 99.0.0')]);
});

describe('the move of a copy to the package', () => {
  const capture = 'src/outbox/runtime/capture.ts';

  it.each(['0.3.0', '0.12.0'])('lets the project of %s compile, take a further rewrite, and undo', async (version) => {
    const project = copyReleased(version, 'parcels');
    await runOk(project, ['update', '--write']);
    await runOk(project, ['rewrite', 'ParcelsService.ship', '--to', 'dual-publish', '--write']);
    await runOk(project, ['relay', '--force', 'test', '--write']);
    linkPackages(project);
    expect(compile(project)).toEqual([]);
    rmSync(path.join(project, 'node_modules'));
    expect(await runOk(project, ['update'])).toMatchObject({ outcome: 'nothing-to-do' });

    await runOk(project, ['inbox', 'LabelsController.onParcelPacked', '--undo', '--write']);
    for (const name of ['ParcelsService.ship', 'ReturnsService.accept', 'ParcelsService.pack'])
      await runOk(project, ['rewrite', name, '--undo', '--write']);
    for (const file of ['labels/labels.controller.ts', 'returns/returns.service.ts', 'parcels/parcels.service.ts'])
      expect(readText(project, `src/${file}`)).toBe(readOriginal(getStored(version, 'parcels'), `src/${file}`));
  });

  it('stops at an edit of the runtime until it may overwrite, but not at a formatted or deleted file', async () => {
    const project = copyReleased('0.12.0', 'parcels');
    editFile(project, 'src/outbox/runtime/logger.ts', (text) => `\t${text.replaceAll('\n', '\r\n')}`);
    rmSync(path.join(project, 'src/outbox/runtime/store/shared/database-errors.ts'));
    editFile(project, capture, (text) => `${text}console.log('ours');\n`);
    const edited = readTree(project);
    const message = expect.stringContaining(capture);
    const { exitCode, stdout } = await run(project, ['update', '--write']);
    expect([exitCode, JSON.parse(stdout)]).toMatchObject([
      1,
      { outcome: 'refused', reasons: [{ code: 'runtime-edited', message }] },
    ]);
    expect(readTree(project)).toEqual(edited);
    const { reasons } = await runOk(project, ['update', '--overwrite', '--write']);
    expect(reasons).toContainEqual({ code: 'runtime-overwritten', message });
    expect([...readTree(project).keys()].filter((file) => file.includes('/runtime/'))).toEqual([]);
  });

  it("points the project's imports and mocks of a public module to the package", async () => {
    const project = copyReleased('0.12.0', 'parcels');
    const uses = (folder: string): string =>
      `import { setLogger } from '${folder}/logger';\njest.mock('${folder}/with-inbox');\n`;
    editFile(project, 'src/main.ts', (text) => uses('./outbox/runtime') + text);
    await runOk(project, ['update', '--write']);
    expect(readText(project, 'src/main.ts')).toContain(
      `import './outbox/runtime-settings';\n${uses('@outboxify/runtime')}`,
    );
  });

  it('stops at an import of an internal module, also if it may overwrite', async () => {
    const project = copyReleased('0.12.0', 'parcels');
    const specifier = './outbox/runtime/core/sends/serverless';
    editFile(project, 'src/main.ts', (text) => `import { isServerless } from '${specifier}';\n${text}`);
    const before = readTree(project);
    const { exitCode, stdout } = await run(project, ['update', '--overwrite', '--write']);
    expect([exitCode, JSON.parse(stdout).reasons]).toEqual([
      1,
      [{ code: 'not-movable', message: expect.stringContaining(`'src/main.ts' imports '${specifier}'`) }],
    ]);
    expect(readTree(project)).toEqual(before);
  });

  it('takes all services that share the copy, if one is named', async () => {
    const project = copyReleased('0.3.0', 'shop');
    await runOk(project, ['update', '--service', 'bills', '--write']);
    expect(await runOk(project, ['update'])).toMatchObject({ outcome: 'nothing-to-do' });
    expect(readText(project, 'services/orders/src/outbox/runtime-settings.js')).toContain("outbox: 'outbox'");
  });
});

it('gives the table of 0.1.0 its column delivery when the code is generated again', async () => {
  const project = copyReleased('0.1.0', 'parcels');
  await runOk(project, ['rewrite', 'ParcelsService.pack', '--undo', '--write']);
  rmSync(path.join(project, 'src/outbox'), { recursive: true });
  const { files } = await runOk(project, ['migration', 'outbox', '--upgrade', '--write']);
  const migrations = files.filter((file) => file.path.startsWith('src/migrations/'));
  expect(migrations).toMatchObject([{ change: 'created' }]);
  expect(readText(project, migrations[0].path)).toMatch(/ALTER TABLE.* ADD .*delivery/);
  expect(readText(project, migrations[0].path)).not.toContain('CREATE TABLE');
  await runOk(project, ['rewrite', 'ParcelsService.pack', '--to', 'dual-publish', '--write']);
});

it('names the inbox of 0.10.0 whose messages are acknowledged on delivery', async () => {
  const project = copyReleased('0.10.0', 'parcels');
  await runOk(project, ['update', '--write']);
  const message = expect.stringMatching(/'LabelsController.onParcelPacked'.* acknowledges on delivery/);
  const { problems } = JSON.parse((await run(project, ['check'])).stdout);
  expect(problems).toContainEqual(expect.objectContaining({ rule: 'inbox-early-ack', message }));
});
