import { afterAll, expect, it, vi } from 'vitest';
import { analyse } from '../../src/analysis/analyse.js';
import type * as namedCalls from '../../src/analysis/interpreter/named-calls.js';
import type * as unitOfWork from '../../src/analysis/models/orm/unit-of-work.js';
import type { ScanResult } from '../../src/core/report.js';
import { notReadProblems } from '../../src/plan/not-read.js';
import { defaultConfig } from '../../src/workspace/config.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';

// The interpreter throws at every call of `explode()`.
vi.mock('../../src/analysis/interpreter/named-calls.js', async (importOriginal) => {
  const original = await importOriginal<typeof namedCalls>();
  const expandComputedCall: typeof original.expandComputedCall = (machine, frame, fact) => {
    if (fact.callee.kind === 'name' && fact.callee.name === 'explode') throw new TypeError('injected fault');
    return original.expandComputedCall(machine, frame, fact);
  };
  return { ...original, expandComputedCall };
});

// The walk throws for every entry that itself writes to the table `mines`.
vi.mock('../../src/analysis/models/orm/unit-of-work.js', async (importOriginal) => {
  const original = await importOriginal<typeof unitOfWork>();
  const withPossibleFlush: typeof original.withPossibleFlush = (machine, nodes) => {
    if (nodes.some((node) => node.kind === 'write' && node.target === 'mines')) throw new TypeError('injected fault');
    return original.withPossibleFlush(machine, nodes);
  };
  return { ...original, withPossibleFlush };
});

// A mock would outlive this file in the shared worker.
afterAll(() => {
  vi.doUnmock('../../src/analysis/interpreter/named-calls.js');
  vi.doUnmock('../../src/analysis/models/orm/unit-of-work.js');
});

function scan(...lines: readonly string[]): ScanResult {
  const source = [
    "import { Queue } from 'bullmq';",
    "import { Pool } from 'pg';",
    "const pool = new Pool(), queue = new Queue('quarry');",
    "export async function dig() { await pool.query('DELETE FROM rocks'); await queue.add('dug', {}); }",
    "export async function rest() { await queue.add('rested', {}); }",
    ...lines,
  ];
  return analyse(memoryWorkspace({ 'src/quarry.ts': source.join('\n') }), defaultConfig).result;
}

const lines = (places: readonly { readonly line?: number }[]): unknown[] => places.map(({ line }) => line);

it('reports the function that fails, scans the rest, and fails the check', () => {
  const result = scan('export function blast() { explode(); }');
  expect(result.skipped).toMatchObject([{ file: 'src/quarry.ts', line: 6, reason: 'internal-error' }]);
  expect(result.skipped[0]?.message).toMatch(/'blast'.*injected fault.*please report it/);
  expect(result.findings.map(({ handler }) => handler.name)).toEqual(['dig']);
  expect(lines(result.safe)).toEqual([5]);
  expect(notReadProblems(result)).toMatchObject([{ rule: 'file-not-read', severity: 'error', line: 6 }]);
});

it('does not call a publish safe in a caller or a callee of that function', () => {
  const result = scan(
    'async function blast() { explode(); await warn(); }',
    "async function warn() { await queue.add('warned', {}); }",
    "export async function clear() { await blast(); await queue.add('cleared', {}); }",
  );
  expect(lines(result.skipped)).toEqual([6]);
  expect(lines(result.safe)).toEqual([5]);
  expect(result.unresolved.map(({ hint }) => hint)).toEqual([
    expect.stringMatching(/^The publish in line 8 .*'blast'/),
    expect.stringMatching(/^'warn' may have a caller that writes.*'blast'/),
  ]);
});

it('survives an error at the top of a module', () => {
  const result = scan('explode();');
  expect(result.skipped).toMatchObject([{ reason: 'internal-error', line: 1 }]);
  expect(result.findings).toHaveLength(1);
});

it('survives an error while the paths of an entry are followed', () => {
  const result = scan("export async function mine() { await pool.query('DELETE FROM mines'); await rest(); }");
  expect(result.skipped).toMatchObject([{ reason: 'internal-error', line: 6 }]);
  expect(result.findings).toHaveLength(1);
  expect(result.safe).toEqual([]);
  expect(lines(result.unresolved)).toEqual([5]);
});
