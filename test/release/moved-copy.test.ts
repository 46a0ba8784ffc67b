import { existsSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { globSync } from 'tinyglobby';
import { expect, test } from 'vitest';
import { openContext } from '../../src/cli/context.js';
import { applyChanges } from '../../src/cli/git/save.js';
import { renderSupportFiles } from '../../src/outbox-code/node/support-files.js';
import { resolveServices } from '../../src/workspace/services.js';
import { forgetRuntimes } from '../new-process.js';
import { repetitions } from '../repetitions.js';
import { runOk } from '../command-line.js';
import { exportedNames } from './exported-names.js';
import {
  copyProject,
  eighthRelease,
  eleventhCopyRelease,
  eleventhRelease,
  movedRelease,
  ninthRelease,
  tenthRelease,
  seventhRelease,
  sixthRelease,
} from './fixture.js';
import { editFile, readText } from '../files.js';
import { isRemoved } from './removed-exports.js';
import { compile, linkPackages } from '../compile.js';

function compileAndLoad(project) {
  symlinkSync(path.resolve('node_modules'), path.join(project, 'node_modules'), 'junction');
  expect(compile(project)).toEqual([]);
  forgetRuntimes();
  return createRequire(path.join(project, 'dist/outbox/runtime/'));
}

test('update moves a copy of 0.6.0 into folders, and its old paths keep their exports', async () => {
  const project = copyProject({ release: sixthRelease });
  const runtime = path.join(project, 'src/outbox/runtime');
  const listExports = (files) =>
    files.flatMap((file) => exportedNames(path.join(runtime, file)).map((name) => [file.slice(0, -3), name]));
  const files = globSync('**/*.ts', { cwd: runtime });
  const released = listExports(files).filter(([module, name]) => !isRemoved(module, name));
  editFile(project, 'src/outbox/relay/publishers.ts', (text) => text.replace(/^import .*/gm, '$& // ours'));

  expect(await runOk(project, ['update', '--write'])).toMatchObject({ reasons: [] });
  expect(readText(project, 'src/outbox/relay/publishers.ts')).toContain('// ours');
  const kept = new Set(listExports(files).map(String));
  expect(released.length).toBeGreaterThan(300);
  expect(released.filter((each) => !kept.has(String(each)))).toEqual([]);

  rmSync(path.join(runtime, 'pool/turns.ts'));
  expect(await runOk(project, ['update'])).toMatchObject({ outcome: 'nothing-to-do' });
  const load = compileAndLoad(project);
  expect(load('./pool/pool.js').limits).toBe(load('./core/connection/pool.js').limits);
  const { withOutbox, openFrame } = load('./scope.js');
  const options = { stage: 'outbox-only', events: [] };
  expect(await withOutbox(options, async () => openFrame().options.events)).toBe(options.events);
});

test.each([
  ...repetitions(
    ['0.7.0 wrote', seventhRelease],
    ['0.8.0 wrote', eighthRelease],
    ['0.9.0 updated', ninthRelease],
    ['0.10.0 updated', tenthRelease],
  ),
  ['0.7.0 moved, with its forwarders', movedRelease],
  ['0.11.0 updated', eleventhRelease],
])('update keeps the paths and exports of a copy that %s', async (_, release) => {
  const project = copyProject({ release });
  const runtime = path.join(project, 'src/outbox/runtime');
  // No entry point leads to the hooks of held output, and the package has never exported them.
  const files = globSync('**/*.ts', { cwd: runtime, ignore: ['output/**'] });
  const listExports = () =>
    files.flatMap((file) => exportedNames(path.join(runtime, file)).map((name) => `${file} ${name}`));
  const released = listExports();
  expect(await runOk(project, ['update', '--write'])).toMatchObject({ reasons: [] });
  const kept = new Set(listExports());
  expect(released.length).toBeGreaterThan(300);
  expect(released.filter((each) => !kept.has(each) && !isRemoved(...each.split(' ')))).toEqual([]);
  if (release === eleventhRelease) compileAndLoad(project);
});

test('a copy of 0.11.0 without scopes gets one before its update, and keeps the paths of the explicit form after it', async () => {
  const project = copyProject({ release: eleventhCopyRelease });
  const runtime = path.join(project, 'src/outbox/runtime');
  const { workspace, config } = await openContext({ cwd: project, quiet: true });
  const [service] = resolveServices(workspace, config);
  // No entry point of such a copy leads to these any more.
  const unneeded = ['**/write-check.js', '**/outer-{levels,scope}.js'];
  const before = globSync('scope/{explicit,state,capture,sends}/*.js', { cwd: runtime, ignore: unneeded });
  const added = renderSupportFiles(workspace, service, config.tables, 'scope.ts', 'join-registered.ts');
  const untouched = copyProject({ release: eleventhCopyRelease });
  for (const { file, content } of added) {
    mkdirSync(path.join(project, file, '..'), { recursive: true });
    writeFileSync(path.join(project, file), content, { flag: 'wx' });
  }
  const loadIn = (folder) => {
    forgetRuntimes();
    return createRequire(path.join(folder, 'src/outbox/runtime/'));
  };
  for (const folder of [project, untouched]) linkPackages(folder);
  const load = loadIn(project);
  const { openFrame } = load('./scope/state/frames.js');
  expect(await load('./scope.js').storeOnly([], async () => openFrame().options.stage)).toBe('outbox-only');
  expect(existsSync(path.join(runtime, 'core/state/frames.js'))).toBe(false);

  const released = before.flatMap((file) => Object.keys(load(`./${file}`)).map((name) => [file, name]));
  await runOk(untouched, ['update', '--write']);
  const loadUpdated = loadIn(untouched);
  const isLost = ([file, name]) => !isRemoved(file, name) && !(name in loadUpdated(`./${file}`));
  expect(released.length).toBeGreaterThan(80);
  expect(released.filter(isLost)).toEqual([]);
});

test("files that a rewrite adds to a copy of 0.6.0 before its update use that copy's scope", async () => {
  const project = copyProject({ release: sixthRelease });
  const names = ['enlist.ts', 'decorator.ts', 'store.ts', 'inbox.ts', 'stored-events.ts'];
  for (const name of names) rmSync(path.join(project, 'src/outbox/runtime', name), { force: true });
  const { workspace, config } = await openContext({ cwd: project, quiet: true });
  const [service] = resolveServices(workspace, config);
  for (const { file, content } of renderSupportFiles(workspace, service, config.tables, ...names)) {
    mkdirSync(path.join(project, file, '..'), { recursive: true });
    writeFileSync(path.join(project, file), content, { flag: 'wx' });
  }
  expect(existsSync(path.join(project, 'src/outbox/runtime/scope/state/frames.ts'))).toBe(false);
  const load = compileAndLoad(project);
  const { enlist } = load('./enlist.js');
  const { runtime, waitFor, openFrame } = load('./scope.js');
  expect(runtime).toMatchObject({ enlist, waitFor });
  const method = { value: async () => openFrame().options.stage };
  load('./decorator.js').WithOutbox({ stage: 'outbox-only', events: () => [] })({}, 'run', method);
  expect(await method.value()).toBe('outbox-only');
});

test('a file that needs more than an old copy has is added only after the update', async () => {
  const project = copyProject({ release: sixthRelease });
  const add = async () => {
    const { workspace, config } = await openContext({ cwd: project, quiet: true });
    const files = renderSupportFiles(
      workspace,
      resolveServices(workspace, config)[0],
      config.tables,
      'buses/kafkajs.ts',
    );
    const changes = files.map(({ file, content }) => ({ file, before: null, after: content }));
    return applyChanges(project, { write: true }, changes, {});
  };
  rmSync(path.join(project, 'src/outbox/runtime/buses/kafkajs.ts'), { force: true });
  await expect(add()).rejects.toMatchObject({ code: 'older-code', hint: expect.stringContaining('update --write') });
  expect(existsSync(path.join(project, 'src/outbox/runtime/buses/kafkajs.ts'))).toBe(false);

  await runOk(project, ['update', '--write']);
  await add();
  expect(existsSync(path.join(project, 'src/outbox/runtime/brokers/kafka/kafkajs-bus.ts'))).toBe(true);
  compileAndLoad(project);
});
