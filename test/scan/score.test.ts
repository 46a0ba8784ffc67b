import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parseLabels, score } from '../../bench/scan/score.mjs';

const labelsOf = (...rows: string[]) => parseLabels(['header', ...rows.map((row) => `o/r,abc,${row}`)].join('\n'));
const finding = (file: string, line: number, more = {}) => ({
  publish: { file, line, transport: 'broker', path: [], ...more },
});

test('the scorer counts a miss, a false finding, and a publish behind a wrapper', () => {
  const labels = labelsOf(
    'a.ts,10,publish,lost',
    'a.ts,20,publish,phantom',
    'a.ts,30,event,both',
    'a.ts,40,publish,negative',
    'a.ts,50,publish,ignore',
  );
  const findings = [
    finding('wrapper.ts', 3, { path: [{ file: 'a.ts', line: 9 }] }),
    finding('a.ts', 22),
    finding('a.ts', 30, { transport: 'in-process' }),
    finding('a.ts', 40),
    finding('a.ts', 50),
    finding('b.ts', 20),
  ];
  const { dualWrites, missed, falseFindings } = score(labels, { findings });
  expect(dualWrites).toHaveLength(3);
  expect(missed.map(({ line }) => line)).toEqual([20, 30]);
  expect(falseFindings).toEqual([findings[1], findings[3], findings[5]]);
});

test('the scorer reads the committed labels, and refuses an unknown one', () => {
  expect(parseLabels(readFileSync('bench/scan/labels.csv', 'utf8')).length).toBeGreaterThan(100);
  expect(() => labelsOf('a.ts,10,publish,lots')).toThrow('is not a label');
});
