import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

it("has a current table of stacks; 'node scripts/stacks-table.mjs' writes it", () => {
  const current = execFileSync(process.execPath, ['scripts/stacks-table.mjs', '--print'], { encoding: 'utf8' });
  expect(readFileSync('docs/stacks.md', 'utf8').split(/\r?\n/)).toEqual(current.split(/\r?\n/));
});
