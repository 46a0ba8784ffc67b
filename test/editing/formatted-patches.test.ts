import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { ESLint } from 'eslint';
import { check, format, type Options } from 'prettier';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { outboxify } from '../cli/in-process.js';
import { outboxify as installed } from '../cli/run.js';
import { parcelsService, runAll } from './project.js';

const rewrite = 'rewrite pack --to dual-publish --write';
const undo = 'rewrite pack --undo --write';

function open(...args: Parameters<typeof parcelsService>) {
  const cwd = parcelsService(...args);
  return {
    cwd,
    read: (file = 'app/index.js') => readFileSync(path.join(cwd, file), 'utf8'),
    write: (text: string, file = 'app/index.js') => writeFileSync(path.join(cwd, file), text),
    list: (folder: string) => readdirSync(path.join(cwd, folder)).map((name) => `${folder}/${name}`),
  };
}

it("the installed tool applies ESLint's fixes", async () => {
  const rules = { 'space-before-function-paren': [2, 'never'] };
  const { cwd, read } = open({ 'eslint.config.js': `module.exports = ${JSON.stringify([{ rules }])};` }, ['eslint']);
  for (const command of ['migration outbox --write', rewrite])
    expect(await installed(command.split(' '), { cwd })).toMatchObject({ code: 0 });
  expect(read()).toContain('async(tx) =>');
  const problems = (await new ESLint({ cwd }).lintFiles('app')).flatMap(({ messages, source }) =>
    messages.map(({ line }) => source?.split('\n')[line - 1]),
  );
  expect(problems).toEqual([]);
});

it('a failure of ESLint or Prettier is a warning with its cause', async () => {
  const broken = { 'eslint.config.js': "throw new Error('no preset');", '.prettierrc': '{ "tabWidth": "wide" }' };
  const { cwd } = open(broken, ['eslint', 'prettier']);
  for (const command of ['migration outbox --write', rewrite]) {
    const { stdout } = await outboxify([...command.split(' '), '--format', 'json'], { cwd });
    const { outcome, notes } = JSON.parse(stdout);
    expect(outcome).toBe('written');
    expect(notes.filter((text: string) => text.includes('was not applied'))).toEqual([
      expect.stringMatching(/^Warning: Prettier .*tabWidth.*Run 'prettier --write'/),
      expect.stringMatching(/^Warning: ESLint .*no preset\. Run 'eslint --fix'/),
    ]);
  }
});

describe('an undo record', () => {
  const { cwd, read, write, list } = open({ '.prettierrc': '{ "tabWidth": 4 }' }, ['prettier']);
  const others = Array.from({ length: 40 }, (_, at) => `\nfunction weigh${at}(parcel) {\n  return parcel.grams;\n}\n`);
  let original: string;
  let rewritten: Map<string, string>;
  let record: string;

  beforeAll(async () => {
    write(read() + others.join(''));
    await runAll(cwd, 'migration outbox --write');
    original = read();
    const { stdout } = await outboxify([...rewrite.split(' '), '--format', 'json'], { cwd });
    rewritten = new Map(JSON.parse(stdout).files.map((file: { path: string }) => [file.path, read(file.path)]));
    [record] = list('.outboxify/undo');
  });

  beforeEach(() => {
    for (const [file, text] of rewritten) {
      mkdirSync(path.dirname(path.join(cwd, file)), { recursive: true });
      write(text, file);
    }
  });

  async function reformat(options: Options): Promise<void> {
    for (const [filepath, text] of rewritten)
      if (/\.js(?:on)?$/.test(filepath)) write(await format(text, { ...options, filepath }), filepath);
  }

  it('leaves out unrelated code, passes Prettier, and restores every byte', async () => {
    expect(read(record)).not.toContain('grams');
    expect(await check(read(record), { parser: 'json', tabWidth: 4 })).toBe(true);
    await runAll(cwd, undo);
    expect(read()).toBe(original);
  });

  it.each<Options>([
    { printWidth: 40, useTabs: true, endOfLine: 'crlf' },
    { printWidth: 200, semi: false, arrowParens: 'avoid', trailingComma: 'none' },
  ])('survives Prettier with %j, and an edit elsewhere', async (options) => {
    await reformat(options);
    write(read().replace('grams', 'ounces'));
    await runAll(cwd, undo);
    const plain = (text: string) => format(text, { parser: 'babel', objectWrap: 'collapse' });
    expect(await plain(read())).toBe(await plain(original.replace('grams', 'ounces')));
    expect(new Set(read().match(/\r?\n/g)).size).toBe(1);
    expect(read('app/outbox/index.js')).not.toContain('routes/');
  });

  it('refuses an edit of the reformatted lines', async () => {
    await reformat({ printWidth: 40 });
    const edited = read().replace('"parcels"', '"parcels "');
    write(edited);
    expect((await outboxify(undo.split(' '), { cwd })).stderr).toContain('have been edited');
    expect([read(), list('.outboxify/undo')]).toEqual([edited, [record]]);
  });
});
