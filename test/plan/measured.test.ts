import { describe, expect, it } from 'vitest';
import { toCommitFigures } from '../../src/ops/commit-notes.js';
import { describeMeasured, lowerToMeasured, measureProtection } from '../../src/plan/measured.js';

const handlers = [
  ['Orders.place', 'shop/src/orders/index.ts', 10],
  ['POST /cancel', 'shop/src/orders/index.ts', 40],
  ['Users.place', 'shop/src/users/index.ts', 10],
].map(([name, file, line]) => ({ name, file, line, service: 'shop', stage: 'dual-publish', storedTypes: ['jobs'] }));

function measure(...notes) {
  const groups = notes.map(({ count = 1, ...note }) => ({ type: 'jobs', count, note: JSON.stringify(note) }));
  return measureProtection({
    handlers,
    evidence: [],
    figures: new Map([['shop', { outbox: toCommitFigures(groups) }]]),
  });
}

describe('measured protection', () => {
  it.each([
    ['src/orders/index.ts:12', '', 'Orders.place'],
    ['/app/shop/src/orders/index.ts:44:3', '', 'POST /cancel'],
    ['dist/orders/index.js:90', 'Orders.place', 'Orders.place'],
    ['dist\\users\\index.js:90', '', 'Users.place'],
    ['dist/orders/index.js:44', '', undefined],
    ['dist/main.js:1', 'e', undefined],
  ])('assigns the scope at %s (%s) to %s', (scope, caller, name) => {
    const { byHandler, unassigned } = measure({ scope, caller });
    expect([[...byHandler.keys()][0]?.name, unassigned[0]?.scope]).toEqual([name, name ? undefined : scope]);
  });

  it.each([
    ['all-writes', [null, 'no-write'], 'all-writes'],
    ['last-write', [null, 'output'], 'conditional'],
    ['conditional', ['output'], 'gap'],
    ['all-writes', ['no-write'], 'gap'],
    ['gap', [null], 'gap'],
  ])('takes %s with the rows %j for %s', (stated, reasons, expected) => {
    const { byHandler } = measure(...reasons.map((reason) => ({ scope: 'src/users/index.ts:12', caller: '', reason })));
    expect(lowerToMeasured(stated, [...byHandler.values()][0])).toBe(expected);
  });

  it('names the line that most often ends a hold, never rounds up, and skips a damaged note', () => {
    const own = { scope: 'src/users/index.ts:12', caller: '' };
    const { byHandler } = measure(
      { ...own, count: 996 },
      { ...own, reason: 'idle', at: 'a.ts:1' },
      { ...own, reason: 'output', at: 'b.ts:2', count: 2 },
      { ...own, reason: 'no-write' },
      { scope: 7 },
    );
    expect([...byHandler.values()].map(describeMeasured)).toEqual([
      '996 of 1000 events (99%) committed with a write; 3 after an early commit, most often at b.ts:2 (output); for 1 the scope saw no write that succeeded',
    ]);
  });
});
