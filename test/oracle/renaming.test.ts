import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import { isLong } from '../repetitions.js';
import { programsFrom } from './campaign.js';
import { orms } from './orms.js';
import { generate as generatePhp } from './php/grammar.js';
import { withHazards } from './php/hazards.js';
import { baseFiles, byTool } from './project.js';
import { compareRenamed, toRefused } from './renaming/judge.js';
import { harvest } from './renaming/names.js';
import { checkRenaming } from './renaming/node.js';
import { checkPhpRenaming } from './renaming/php.js';
import { renameProject } from './renaming/typescript.js';
import { withShapes } from './shapes.js';

const count = isLong() ? 40 : 8;

describe('with everything renamed, the same protection is stated', () => {
  it('on Node', () => {
    const setting = { syntax: orms.typeorm, engine: 'postgresql', isJavaScript: false, isJoined: true } as const;
    const programs = programsFrom(1, count).map(withShapes);
    const rewriteOf = byTool(setting, baseFiles(setting), programs);
    expect(checkRenaming(setting, programs, rewriteOf)).toEqual([]);
    expect(programs.filter((each) => 'stated' in rewriteOf(each)).length).toBeGreaterThan(count / 2);
  });

  it('in PHP', async () => {
    const results = await checkPhpRenaming(Array.from({ length: count }, (_, at) => withHazards(generatePhp(1 + at))));
    expect(results.filter(({ difference }) => difference !== null)).toEqual([]);
    expect(results.filter(({ isRewritten }) => isRewritten).length).toBeGreaterThan(count / 2);
  });
});

it('harvests the words of patterns and lists', () => {
  const source = String.raw`use(/\b(?:log(?:ger)?|[mM]etrics?)\w*$/i, ['lock', 'not a name'], 'get set'.split(' '));`;
  expect(harvest(source)).toEqual([['logger', 'log', 'metrics', 'metric'], ['lock'], ['get', 'set']]);
});

it('renames all that the code declares, and keeps what it does', () => {
  const text = `class Basket { fruits = new Set(); add(fruit) { this.fruits.add({ fruit }); return [...this.fruits]; } }
function fill({ kind }) { const basket = new Basket(); return basket.add(kind); }
fill({ kind: 'pear' });`;
  const [renamed] = Object.values(renameProject({ 'src/case-1/orders.js': text }, 1, () => false));
  expect(renamed).not.toMatch(/basket|fruits|\bfill\(| add\(|\(fruit\)/i);
  expect(runInNewContext(renamed)).toEqual([{ fruit: 'pear' }]);
});

it('excuses a higher protection only by a printed guess without which it is gone', () => {
  const stating = (handler, ...guesses) => ({ protections: { handler }, guesses, reasons: [] });
  const gap = stating('gap');
  const differs = (withGuesses, without) =>
    compareRenamed(
      () => gap,
      (mayGuess) => (mayGuess ? withGuesses : without),
    ) !== null;
  expect(differs(stating('all-writes', 'logger-call'), gap)).toBe(false);
  expect(differs(stating('all-writes'), gap)).toBe(true);
  expect(differs(stating('all-writes', 'logger-call'), stating('all-writes'))).toBe(true);
  expect(differs(toRefused('not-async'), gap)).toBe(true);
});
