import { execFileSync } from 'node:child_process';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import inboxEventPattern from '../../../codemods/inbox-event-pattern/index.js';
import { orderProject, subscriberSource } from '../../cli/project.js';
import { readTree } from '../../codemods/harness.js';
import { kafka, project, script } from '../../rewrite/typescript/publish-kit.js';
import { temporaryProject } from '../../project.js';
import { run, runOk } from '../../command-line.js';
import { editFile } from '../../files.js';

const handlers = { lend: "await tell('loan.made', { id });", renew: "await tell('loan.renewed', { id });" };
const loans = (files = {}) => project({ ...script(kafka, handlers), ...files }, ['kafkajs']);
const git = (cwd, ...args) =>
  String(execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.com', ...args], { cwd, stdio: 'pipe' }));

describe('the runtime', () => {
  it('is no part of the project, which has three files of ours and one for each route', async () => {
    const { cwd, read, rewrite } = await loans();
    await rewrite('lend');
    expect([...readTree(path.join(cwd, 'src/outbox')).keys()].sort()).toEqual([
      '.generated.json',
      'index.js',
      expect.stringMatching(/^routes\//),
      'runtime-settings.js',
    ]);
    expect(read('src/loans.js').match(/\.\/outbox[^']*/g)).toEqual(['./outbox']);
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
