import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { outboxify } from '../cli/in-process.js';
import { temporaryProject } from '../project.js';

test('docs/reference.md is current (node scripts/reference.mjs)', () => {
  const current = execFileSync(process.execPath, ['scripts/reference.mjs', '--print'], { encoding: 'utf8' });
  expect(readFileSync('docs/reference.md', 'utf8').split(/\r?\n/)).toEqual(current.split(/\r?\n/));
});

test.each([
  ['cache-table', /is a cache[^]*disabledHeuristics/],
  ['lock-in-span', /pg_advisory_unlock/],
  ['external', /is not offered/],
  ['no-write', /safe publish[^]*refusal of a rewrite/],
])('explain %s has the details, and every meaning of the id', async (id, text) => {
  expect((await outboxify(['explain', id], { cwd: temporaryProject({}) })).stdout).toMatch(text);
});

test('--help puts the shape of a table under Advanced', async () => {
  const [usual, advanced] = (await outboxify(['migration', '--help'])).stdout.split('\nAdvanced\n');
  expect(usual).toMatch(/^ +--write/m);
  expect(usual).not.toContain('--partitions');
  expect(advanced).toContain('--partitions');
});
