import path from 'node:path';
import { expect, it } from 'vitest';
import { analyse } from '../../src/analysis/analyse.js';
import { defaultConfig } from '../../src/workspace/config.js';
import { openWorkspace } from '../../src/workspace/disk.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';
import { isLong, repetitions } from '../repetitions.js';

const fixtures = path.resolve(import.meta.dirname, '../../fixtures/scan');
const workspace = openWorkspace(fixtures, defaultConfig);
/** Tests are not read, nor what stands in for the real thing in them. */
const files = workspace
  .files()
  .filter(
    (file) =>
      /\.[jt]s$/.test(file) && !/\/test\/(?:fixtures|setup)\/|skip-suite-among-the-sources\/src\/checks/.test(file),
  )
  // The long tests mutate every file.
  .filter((_, at) => isLong() || at % 2 === 0);

/** Numbers in [0, 1) that are the same in every run (mulberry32). */
function numbers(seed: number): () => number {
  let state = seed;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 4_294_967_296;
  };
}

/** A text with a piece of it deleted, doubled or moved. */
function mutated(text: string, random: () => number): string {
  const at = Math.floor(random() * text.length);
  const piece = text.slice(at, at + 1 + Math.floor(random() * 40));
  const without = text.slice(0, at) + text.slice(at + piece.length);
  const to = Math.floor(random() * without.length);
  return [without, text.slice(0, at) + piece + text.slice(at), without.slice(0, to) + piece + without.slice(to)][
    Math.floor(random() * 3)
  ] as string;
}

it.each([1, ...repetitions(2, 3, 4)])(
  'reads each file with pieces deleted, doubled or moved, or passes it over and says so (seed %i)',
  (seed) => {
    const random = numbers(seed);
    const changed = Object.fromEntries(
      files.map((file): [string, string] => {
        let text = workspace.read(file) ?? '';
        for (let times = Math.floor(random() * 4); times > 0; times -= 1) text = mutated(text, random);
        return [file, text];
      }),
    );
    const { result } = analyse(memoryWorkspace(changed), defaultConfig);
    expect(result.stats.parsed + result.skipped.length).toBe(files.length);
    expect(result.skipped.every(({ reason }) => reason === 'unparsable')).toBe(true);
    expect(result.skipped.length).toBeGreaterThan(0);
    expect(result.findings.length).toBeGreaterThan(0);
  },
);
