import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, test } from 'vitest';
import { shellWord } from '../../src/core/invocation.js';
import { temporaryProject } from '../project.js';
import { outboxify } from './in-process.js';
import { orderProject, subscriberSource } from './project.js';

const controls = '\x1b]0;title\x07\x1b[2J\x9b\u202e';
const controlCharacter = /[\0-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e]/;
const wordsOf = (line: string): string[] =>
  execFileSync('bash', ['-c', `printf '%s\\0' ${line}`], { encoding: 'utf8', cwd: temporaryProject({}) })
    .split('\0')
    .slice(0, -1);

describe.skipIf(process.platform === 'win32')('control characters in names and code', () => {
  const { 'src/order.service.ts': service = '', ...rest } = orderProject;
  const project = {
    ...rest,
    [`src/order${controls}.service.ts`]: service
      .replace('order.placed', `order.placed${controls}`)
      .replace('async place', `// ${controls}\n  async place`),
    [`src/mail${controls}.ts`]: subscriberSource.replace('order.placed', `order.placed${controls}`),
    [`src/broken${controls}.ts`]: "import 'typeorm';\nconst = ;\n",
  };

  test.each([
    ...['pretty', 'json', 'sarif', 'markdown', 'html', 'github', 'gitlab'].map((format) => `scan --format ${format}`),
    ...['pretty', 'json', 'sarif', 'github', 'gitlab'].map((format) => `check --format ${format}`),
    'status',
    'explain OrderService.place',
    'explain MailController.onPlaced',
    'rewrite OrderService.place --to dual-publish',
    'rewrite OrderService.place --to dual-publish --event order.placed',
    'inbox MailController.onPlaced',
    'plan --dry-run',
  ])('do not reach the output of %s', async (line) => {
    const cwd = temporaryProject(project);
    for (const table of ['outbox', 'inbox']) await outboxify(['migration', table, '--write'], { cwd });
    const { stdout, stderr } = await outboxify(line.split(' '), { cwd });
    expect(stdout + stderr).toMatch(/order|mail/);
    expect(stdout + stderr).not.toMatch(controlCharacter);
  });

  test('do not reach the plan or a report file, and JSON keeps the real names', async () => {
    const cwd = temporaryProject(project);
    await outboxify(['plan'], { cwd });
    await outboxify(['scan', '--format', 'json', '--output', 'scan.json'], { cwd });
    const [plan = '', json = ''] = ['OUTBOX-MIGRATION.md', 'scan.json'].map((file) =>
      readFileSync(path.join(cwd, file), 'utf8'),
    );
    expect(plan + json).not.toMatch(controlCharacter);
    expect(JSON.parse(json).findings[0].handler.file).toBe(`src/order${controls}.service.ts`);
    expect((await outboxify(['plan'], { cwd })).stdout).toContain('is up to date');
  });
});

describe.skipIf(process.platform === 'win32')('a printed command', () => {
  test.each(['a b', "it's", '$(touch x)', '`id`', '#1', '~', '*', '', 'a\nb', `ä'\\${controls}0`])(
    'gives a shell %j as one word',
    (value) => {
      expect(wordsOf(`${shellWord(value)} end`)).toEqual([value, 'end']);
    },
  );

  test('names a subscriber, whatever its folder is called', async () => {
    const root = "mail $(touch x); it's";
    const files = { ...orderProject, 'src/mail.ts': subscriberSource, 'src/mail copy.ts': subscriberSource };
    const cwd = temporaryProject({
      ...Object.fromEntries(Object.entries(files).map(([file, text]) => [`${root}/${file}`, text])),
      'package.json': '{}',
      'outboxify.json': JSON.stringify({ schemaVersion: 1, services: [{ name: 'orders', root }] }),
    });
    await outboxify(['migration', 'inbox', '--write'], { cwd });
    const { stdout } = await outboxify(['explain', `${root}/src/mail copy.ts#MailController.onPlaced`], { cwd });
    const [, printed = ''] = /'outboxify (inbox .*) --write' gives/.exec(stdout) ?? [];
    expect(wordsOf(printed)).toEqual(['inbox', expect.stringContaining(`${root}/src/mail copy.ts`)]);
    expect((await outboxify(wordsOf(printed), { cwd })).stdout).toContain(`+++ b/${root}/src/mail copy.ts`);
  });
});
