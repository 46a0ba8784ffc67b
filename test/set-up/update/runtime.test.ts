import { execFileSync } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import path from 'node:path';
import { format } from 'prettier';
import { describe, expect, it } from 'vitest';
import inboxEventPattern from '../../../codemods/inbox-event-pattern/index.js';
import { checksumOf } from '../../../src/workspace/checksum.js';
import { orderProject, subscriberSource } from '../../cli/project.js';
import { readTree } from '../../codemods/harness.js';
import { kafka, project, script } from '../../rewrite/typescript/publish-kit.js';
import { temporaryProject } from '../../project.js';
import { run, runOk, upgradeFor } from '../../command-line.js';
import { copyProject, secondRelease as release } from '../../release/fixture.js';
import { editFile, readText } from '../../files.js';
import { compile, linkPackages } from '../../compile.js';
import { inRelease } from '../../release/archives.js';

const handlers = { lend: "await tell('loan.made', { id });", renew: "await tell('loan.renewed', { id });" };
const loans = (files = {}) => project({ ...script(kafka, handlers), ...files }, ['kafkajs']);
const git = (cwd, ...args) =>
  String(execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.com', ...args], { cwd, stdio: 'pipe' }));
const [scope, record] = ['src/outbox/runtime/scope.js', 'src/outbox/.generated.json'];

describe('the runtime', () => {
  it('is marked as generated, and has nothing that the project does not use', async () => {
    const { cwd, read, rewrite } = await loans({ '.gitignore': 'runtime/\n' });
    await rewrite('lend');
    git(cwd, 'init');
    expect(git(cwd, 'add', '--verbose', '.')).toContain(scope);
    const marks = git(
      cwd,
      'check-attr',
      'linguist-generated',
      scope,
      'src/outbox/runtime/README.md',
      'src/outbox/index.js',
    );
    expect(marks.match(/\w+$/gm)).toEqual(['set', 'unset', 'unspecified']);
    expect(
      [...readTree(cwd).keys()].filter((file) => /\/(?:store|inbox|enlist|delivery-column)\.js$/.test(file)),
    ).toEqual([]);
    expect(read('src/loans.js').match(/\.\/outbox[^']*/g)).toEqual(['./outbox']);
    // The record has a checksum for each file, and no copy.
    const files = [...readTree(cwd).keys()].filter((file) => file.startsWith('src/outbox/'));
    expect(read(record).length / files.length).toBeLessThan(100);
  });

  it('is replaced whole, though a formatter has been over it, and stops the update if it was edited', async () => {
    const { cwd, run, read, write } = await loans();
    const current = readTree(cwd);
    const older = `// An older one.\n${read(scope)}`;
    write(record, read(record).replace(checksumOf(read(scope)), checksumOf(older)));
    write(
      scope,
      await format(older, { filepath: scope, useTabs: true, semi: false, arrowParens: 'avoid', endOfLine: 'crlf' }),
    );
    rmSync(path.join(cwd, 'src/outbox/runtime/store/shared/database-errors.js'));
    editFile(cwd, 'src/outbox/runtime/capture.js', (text) => `${text}console.log('ours');\n`);
    const edited = readTree(cwd);
    const message = expect.stringContaining('runtime/capture.js');
    expect(await run('update', '--write')).toMatchObject({
      outcome: 'refused',
      reasons: [{ code: 'runtime-edited', message }],
    });
    expect(readTree(cwd)).toEqual(edited);
    expect(await run('update', '--overwrite', '--write')).toMatchObject({
      reasons: [{ code: 'runtime-overwritten', message }],
    });
    write(scope, read(scope).replaceAll('\r\n', '\n'));
    expect(readTree(cwd)).toEqual(current);
  });

  it('gets the function that a codemod needs under jscodeshift', async () => {
    const cwd = temporaryProject({ ...orderProject, 'src/mail.ts': subscriberSource });
    await runOk(cwd, ['migration', 'inbox', '--write']);
    const file = { path: path.join(cwd, 'src/mail.ts'), source: subscriberSource };
    const before = readTree(cwd);
    const text = await inboxEventPattern(file, { report: expect.fail }, { dry: true });
    expect(readTree(cwd)).toEqual(before);
    expect(await inboxEventPattern(file, { report: expect.fail }, {})).toBe(text);
    editFile(cwd, 'src/mail.ts', () => text);
    expect(JSON.parse((await run(cwd, ['scan'])).stdout).subscribers).toMatchObject([{ inbox: true }]);
  });
});

describe('the module that handlers import', () => {
  it('takes the routes of two branches without a conflict, and gives them back on undo in either order', async () => {
    const { cwd, run, read, write, rewrite } = await loans();
    const before = readTree(cwd);
    const sides = { base: read('src/outbox/index.js') };
    for (const name of ['lend', 'renew']) {
      await rewrite(name);
      sides[name] = read('src/outbox/index.js');
      await run('rewrite', name, '--undo', '--write');
    }
    for (const name of ['renew', 'lend']) await rewrite(name);
    const both = read('src/outbox/index.js');
    await run('rewrite', 'renew', '--undo', '--write');
    expect(read('src/outbox/index.js')).toBe(sides.lend);
    await run('rewrite', 'lend', '--undo', '--write');
    expect(readTree(cwd)).toEqual(before);
    for (const [name, text] of Object.entries(sides)) write(name, text);
    expect(git(cwd, 'merge-file', '-p', 'lend', 'base', 'renew')).toBe(both);
  });

  it('is imported over several lines once there are many names, and undone as before', async () => {
    const many = Object.fromEntries(
      ['first', 'second', 'third'].map((name) => [
        name,
        `await tell('overdue.loan.reminded.for.the.${name}.time', { id });`,
      ]),
    );
    const { read, run, rewrite, stages } = await project(script(kafka, many), ['kafkajs']);
    const before = read('src/loans.js');
    for (const name of Object.keys(many)) await rewrite(name);
    expect(await stages()).toEqual(Object.keys(many).map((name) => `${name} dual-publish`));
    expect(read('src/loans.js')).not.toMatch(/.{121}/);
    for (const name of Object.keys(many)) await run('rewrite', name, '--undo', '--write');
    expect(read('src/loans.js')).toBe(before);
  });

  it.each([
    ['src/outbox/index.js', './outbox/outboxify'],
    ['src/outbox.js', './outbox/index'],
  ])("leaves the project's own %s alone", async (file, specifier) => {
    const own = "exports.store = require('./store').store;\n";
    const { read, rewrite, stages } = await loans({ [file]: own });
    await rewrite('lend');
    expect([read(file), read('src/loans.js').match(/\.\/outbox[^']*/g)]).toEqual([own, [specifier]]);
    expect(await stages()).toContain('lend dual-publish');
  });
});

describe('a project of an earlier release', () => {
  it('is offered the move, keeps an edit until it is told not to, and can still undo afterwards', async () => {
    const cwd = copyProject({ release });
    expect((await run(cwd, ['update'])).stderr).toContain('update --move-runtime');
    const before = readTree(cwd);
    expect(await run(cwd, ['update', '--move-runtime', '--write'])).toMatchObject({ exitCode: 1 });
    expect(readTree(cwd)).toEqual(before);
    await runOk(cwd, ['rewrite', 'ReturnsService.accept', '--to', 'outbox-only', '--force', 'test', '--write']);
    await runOk(cwd, ['update', '--move-runtime', '--overwrite', '--write']);
    expect(existsSync(path.join(cwd, 'src/outbox/buses'))).toBe(false);
    expect(await runOk(cwd, ['update', '--move-runtime', '--write'])).toMatchObject({ outcome: 'nothing-to-do' });
    for (let step = 0; step < 2; step += 1) await runOk(cwd, ['rewrite', 'ReturnsService.accept', '--undo', '--write']);
    const file = 'src/returns/returns.service.ts';
    expect(readText(cwd, file)).toBe(readText(inRelease('0.2.0', 'originals'), file));
  });

  it.each([[[]], [['--join']]])('can still undo every rewrite after update %j', async (flags) => {
    const cwd = copyProject({ release });
    await runOk(cwd, ['update', '--write', ...flags]);
    await runOk(cwd, ['inbox', 'LabelsController.onParcelPacked', '--undo', '--write']);
    for (const name of ['ReturnsService.accept', 'ParcelsService.pack'])
      await runOk(cwd, ['rewrite', name, '--undo', '--write']);
    for (const [file, text] of readTree(inRelease('0.2.0', 'originals'))) expect(readText(cwd, file)).toBe(text);
  });

  it('compiles after the move from the first release too, and takes a further rewrite', async () => {
    const cwd = copyProject();
    await runOk(cwd, ['update', '--move-runtime', '--overwrite', '--write']);
    const rewrite = ['rewrite', 'ParcelsService.ship', '--to', 'dual-publish'];
    const upgrade = 'migration outbox --upgrade --service parcels --write';
    const nextCommands = async () => (await runOk(cwd, ['status'])).next.flatMap(({ commands }) => commands).join('\n');
    expect(await nextCommands()).toContain(upgrade);
    expect(await upgradeFor(cwd, rewrite)).toEqual([upgrade]);
    expect(await nextCommands()).not.toContain(upgrade);
    await runOk(cwd, [...rewrite, '--write']);
    await runOk(cwd, ['relay', '--write']);
    linkPackages(cwd);
    expect(compile(cwd)).toEqual([]);
    expect(await runOk(cwd, ['update'])).toMatchObject({ outcome: 'nothing-to-do' });
  });

  it.each([
    ['project', 'src/outbox', 'scope.ts'],
    ['symfony/project', 'src/Outbox', 'Outbox.php'],
  ])('gets the files that it imports if its code is generated anew: %s', async (name, folder, file) => {
    const files = [...readTree(inRelease('0.2.0', name))].filter(
      ([each]) => !each.startsWith(folder) && !each.endsWith('outbox.yaml'),
    );
    const cwd = temporaryProject(Object.fromEntries(files));
    await runOk(cwd, ['migration', 'outbox', '--write']);
    expect(existsSync(path.join(cwd, folder, file))).toBe(true);
  });

  it('is told of an import that the move leaves without its export', async () => {
    const cwd = copyProject({ release });
    editFile(cwd, 'src/main.ts', (text) => `import type { Route } from './outbox/routes';\n${text}`);
    const { exitCode, stdout } = await run(cwd, ['update', '--move-runtime', '--overwrite']);
    expect([exitCode, stdout]).toEqual([
      1,
      expect.stringContaining("Import it from 'src/outbox/runtime/route-types.ts'"),
    ]);
  });
});
