import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import type { Command } from 'commander';
import { globSync } from 'tinyglobby';
import { describe, expect, test } from 'vitest';
import { createProgram } from '../../src/cli/program.js';
import { questionKinds } from '../../src/rewrite/engine/questions/kinds.js';

const read = (file: string): string => readFileSync(file, 'utf8').replaceAll('\r\n', '\n');
const matches = (text: string, pattern: RegExp): string[] => [...text.matchAll(pattern)].map(([, match = '']) => match);

const FENCE = /^```\w*\n([^]*?)^```/gm;
const manual = readdirSync('docs', { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.md'))
  .map((file) => `docs/${file.replaceAll(path.sep, '/')}`);
const declared = createProgram(() => undefined).commands.filter((command) => command.name() !== 'help');
const listFlags = (command: Command, isHidden: boolean): string[] =>
  command.options.filter(({ hidden }) => hidden === isHidden).flatMap(({ long }) => long ?? []);
const commands = new Map(declared.map((command) => [command.name(), listFlags(command, false)]));
/** These only say that they have no effect, so only the changelog may name them. */
const retiredFlags = declared.flatMap((command) => listFlags(command, true));

const proseOf = (file: string): string => read(file).replace(FENCE, '');
const spansOf = (file: string): string[] => matches(proseOf(file), /`([^`]+)`/g);
const flagsOf = (text: string): string[] =>
  matches(text, /(?<![\w-])(--[a-z][a-z-]*)/g).filter((flag) => !['--help', '--version'].includes(flag));

/** Returns a page's inline code and the lines of its code blocks, without shell comments. */
function codeOf(file: string): string[] {
  const lines = matches(read(file), FENCE).flatMap((block) => block.split('\n'));
  return [...spansOf(file), ...lines.map((line) => line.replace(/(?:^|\s)#.*/, ''))];
}

const linksOf = (file) => matches(proseOf(file), /\]\(([^)]+)\)/g);

/** Counts what has a letter or a digit between two spaces, outside comments. */
const countWords = (text: string): number =>
  text
    .replace(/<!--.*?-->/g, '')
    .split(/\s+/)
    .filter((word) => /[\p{L}\p{N}]/u.test(word)).length;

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

  test('has at most 900 words of prose', () => {
    expect(countWords(proseOf('README.md'))).toBeLessThanOrEqual(900);
  });

  test("shows the tutorial's crash, which a long test runs", () => {
    expect(read('docs/tutorial.md')).toContain(/^lost .*\n.*\n.*$/m.exec(read('README.md'))[0]);
  });

  test('links to at most eight places', () => {
    expect(new Set(linksOf('README.md')).size).toBeLessThanOrEqual(8);
  });
});

describe('the manual', () => {
  test.each([
    ['README.md', '## Documentation'],
    ['docs/guide.md', '## The steps'],
    ['docs/tutorial.md', '## 7.'],
    ['docs/tutorial-symfony.md', '## 7.'],
  ])('uses no later term in %s before "%s"', (file, heading) => {
    const glossary = read('docs/concepts.md').split('## Glossary')[1];
    const linked = matches(glossary, /\[([a-z -]+)\]/g).flatMap((terms) => terms.split(' and '));
    const terms = [...linked, 'relay', 'inbox', 'stage', 'gate', 'quiet', 'dual write', 'direct publish'];
    const prose = proseOf(file)
      .split(heading)[0]
      .replace(/`[^`]*`|\]\([^)]*\)|at risk/g, '');
    expect(terms.filter((term) => new RegExp(`\\b${term}`, 'i').test(prose))).toEqual([]);
  });

  test('lists every page in its contents', () => {
    const listed = ['README.md', ...linksOf('docs/README.md')];
    expect(manual.filter((file) => !listed.includes(path.basename(file)))).toEqual([]);
  });

  test('has commands for the checks below to find', () => {
    expect(codeOf('docs/guide.md').filter((code) => code.startsWith('outboxify ')).length).toBeGreaterThan(8);
  });

  test('has every command on the commands page', () => {
    expect([...commands.keys()].filter((name) => !spansOf('docs/commands.md').includes(name))).toEqual([]);
  });

  test('names every kind of question', () => {
    const section = /^## Questions$[^]*?^## /m.exec(read('docs/reference.md'))[0];
    expect([...questionKinds.keys()].filter((kind) => !section.includes(`\`${kind}\``))).toEqual([]);
  });

  test('names every variable that generated code reads, and no other of its own', () => {
    const code = globSync(['packages/*/src/**/*.{ts,php}', 'templates/**/*.{ts,php,yaml}']).map(read).join('\n');
    const used = [
      ...matches(code, /'((?:OUT|IN)BOX_[A-Z_]+)'/g),
      ...matches(code, /(?:env\[|[sS]etting\(|getenv\()'([A-Z_]+)'/g),
    ];
    const named = matches(manual.flatMap(codeOf).join('\n'), /\b([A-Z]+_[A-Z_]*[A-Z])\b/g);
    expect(used).toContain('OUTBOX_RELAY');
    expect([...new Set(used)].filter((name) => !named.includes(name))).toEqual([]);
    expect(named.filter((name) => name.startsWith('OUTBOX_') && !code.includes(name))).toEqual([]);
  });

  test('has every page that the source names', () => {
    const code = globSync(['{src,bench,scripts,schemas,templates}/**/*.{ts,mjs,json,md}'], {
      ignore: '**/node_modules',
    });
    const pages = code.flatMap((file) => matches(read(file), /(?<![\w/])(docs\/[\w-]+\.md)/g));
    expect(pages.filter((page) => !manual.includes(page))).toEqual([]);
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
      // What follows `--` is the user's own command.
      return known === undefined || flagsOf(call.replace(/ -- .*/, '')).some((flag) => !known.includes(flag));
    });
    expect(wrong).toEqual([]);
  });

  test('names only flags that some command has', () => {
    // `--no-install` is a flag of npx.
    const known = [...commands.values(), '--no-install', file === 'CHANGELOG.md' ? retiredFlags : []].flat();
    const flags = spansOf(file)
      .filter((span) => span.startsWith('--'))
      .flatMap(flagsOf);
    expect(flags.filter((flag) => !known.includes(flag))).toEqual([]);
  });

  test('names npm scripts that exist', () => {
    const { scripts } = JSON.parse(read('package.json')) as { readonly scripts: Readonly<Record<string, string>> };
    const named = codeOf(file).flatMap((code) => matches(code, /\bnpm (?:run |(?=test\b))([a-z][\w:-]*)/g));
    expect(named.filter((name) => scripts[name] === undefined)).toEqual([]);
  });
});

const besideCode = globSync(['{codemods,packages,src}/**/README.md', '{packages/*,test}/*.md', 'SECURITY.md'], {
  ignore: ['**/dist', '**/node_modules'],
});

test.each(['README.md', 'CHANGELOG.md', ...manual, ...besideCode])(
  '%s links to files and headings that exist',
  (file) => {
    const broken = matches(proseOf(file), /\]\((?!https?:)([^)]+)\)/g).filter((link) => {
      const [relative = '', anchor] = link.split('#');
      const target = relative === '' ? file : path.join(path.dirname(file), relative);
      return !existsSync(target) || (anchor !== undefined && !anchorsOf(target).includes(anchor));
    });
    expect(broken).toEqual([]);
  },
);
