import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, test } from 'vitest';
import { createProgram } from '../../src/cli/program.js';
import { outboxify } from '../cli/run.js';

const read = (file: string): string => readFileSync(file, 'utf8').replaceAll('\r\n', '\n');
const matches = (text: string, pattern: RegExp): string[] => [...text.matchAll(pattern)].map(([, match = '']) => match);

const FENCE = /^```\w*\n([^]*?)^```/gm;
const manual = readdirSync('docs', { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.md'))
  .map((file) => `docs/${file.replaceAll(path.sep, '/')}`);
const commands = new Map(
  createProgram(() => undefined)
    .commands.filter((command) => command.name() !== 'help')
    .map((command) => [command.name(), command.options.flatMap(({ long }) => long ?? [])]),
);

const proseOf = (file: string): string => read(file).replace(FENCE, '');
const spansOf = (file: string): string[] => matches(proseOf(file), /`([^`]+)`/g);
const flagsOf = (text: string): string[] =>
  matches(text, /(?<![\w-])(--[a-z][a-z-]*)/g).filter((flag) => !['--help', '--version'].includes(flag));

/** Returns a page's inline code and the lines of its code blocks, without shell comments. */
function codeOf(file: string): string[] {
  const lines = matches(read(file), FENCE).flatMap((block) => block.split('\n'));
  return [...spansOf(file), ...lines.map((line) => line.replace(/(?:^|\s)#.*/, ''))];
}

/** Returns the anchors that GitHub gives a page's headings. */
function anchorsOf(file: string): string[] {
  return matches(proseOf(file), /^#+ (.+)/gm).map((heading) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  );
}

describe('the README', () => {
  test('has at most 9,000 bytes', () => {
    expect(statSync('README.md').size).toBeLessThanOrEqual(9_000);
  });

  test('shows real output of a scan of the example shop', async () => {
    const shown = /<!-- scan of fixtures\/apps\/shop -->\n```\n([^]*?)\n```/.exec(read('README.md'))?.[1] ?? '';
    const { stdout } = await outboxify(['scan', '--cwd', 'fixtures/apps/shop']);
    const withoutTime = (text: string): string => text.replace(/\d+\.\d s\./, '… s.');
    const blocks = withoutTime(shown)
      .split('\n\n')
      .filter((block) => block !== '…');
    expect(blocks.length).toBeGreaterThan(1);
    for (const block of blocks) expect(withoutTime(stdout)).toContain(block);
  });

  test('shows the real rewrite of a handler', async () => {
    const { stdout } = await outboxify(['explain', 'TicketService.open', '--cwd', 'fixtures/apps/tickets']);
    const bare = (text) => text.replace(/^ +/gm, '');
    expect(bare(stdout)).toContain(bare(matches(read('README.md'), /^```diff\n([^]*?)^```/gm)[0]));
  });

  test('links to every page of the manual', () => {
    expect(manual.filter((file) => !read('README.md').includes(`](${file})`))).toEqual([]);
  });

  test('has commands for the checks below to find', () => {
    expect(codeOf('README.md').filter((code) => code.startsWith('outboxify ')).length).toBeGreaterThan(8);
  });
});

describe('the manual', () => {
  test('has every command on the commands page', () => {
    const anchors = anchorsOf('docs/commands.md');
    expect([...commands.keys()].filter((name) => !anchors.includes(name))).toEqual([]);
  });

  test('names every flag', () => {
    const named = manual.flatMap(codeOf).flatMap(flagsOf);
    expect([...commands.values()].flat().filter((flag) => !named.includes(flag))).toEqual([]);
  });
});

describe.each(['README.md', 'CHANGELOG.md', ...manual])('%s', (file) => {
  test('names commands and flags that exist', () => {
    const calls = codeOf(file).flatMap((code) => matches(code, /(?<![\w/.-])outboxify ([a-z][^|&;]*)/g));
    // Inline code may leave out the program's name: `check --db`.
    const short = spansOf(file).filter((span) => commands.has(span.split(/\s/)[0] ?? ''));
    const wrong = [...calls, ...short].filter((call) => {
      const known = commands.get(call.split(/\s/)[0] ?? '');
      return known === undefined || flagsOf(call).some((flag) => !known.includes(flag));
    });
    expect(wrong).toEqual([]);
  });

  test('names only flags that some command has', () => {
    // `--no-install` is a flag of npx.
    const known = [...commands.values(), '--no-install'].flat();
    const flags = spansOf(file)
      .filter((span) => span.startsWith('--'))
      .flatMap(flagsOf);
    expect(flags.filter((flag) => !known.includes(flag))).toEqual([]);
  });

  test('links to files and headings that exist', () => {
    const broken = matches(proseOf(file), /\]\((?!https?:)([^)]+)\)/g).filter((link) => {
      const [relative = '', anchor] = link.split('#');
      const target = relative === '' ? file : path.join(path.dirname(file), relative);
      return !existsSync(target) || (anchor !== undefined && !anchorsOf(target).includes(anchor));
    });
    expect(broken).toEqual([]);
  });

  test('names npm scripts that exist', () => {
    const { scripts } = JSON.parse(read('package.json')) as { readonly scripts: Readonly<Record<string, string>> };
    const named = codeOf(file).flatMap((code) => matches(code, /\bnpm (?:run |(?=test\b))([a-z][\w:-]*)/g));
    expect(named.filter((name) => scripts[name] === undefined)).toEqual([]);
  });
});
