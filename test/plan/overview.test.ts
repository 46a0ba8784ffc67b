import { expect, test } from 'vitest';
import type { ScanResult } from '../../src/core/report.js';
import { overviewBlock, planMapSize } from '../../src/plan/overview-block.js';
import { overviewOf } from '../../src/plan/overview.js';
import { hostileTexts } from '../report/sample.js';
import { finding, progressOf, subscriber } from './handlers.js';

const overview = (result: Partial<ScanResult>) => overviewOf(progressOf(result), planMapSize);
const linesOf = (result: Partial<ScanResult>): string[] => overviewBlock(overview(result), null).lines.map(String);

test('counts risks and stages, and follows the outbox table with the rewrite that it allows', () => {
  const { risks, services, next } = overview({
    findings: [
      finding({ name: 'Orders.place' }),
      finding({ name: 'Orders.place', event: 'stock.held', kind: 'phantom-event' }),
      finding({ name: 'Orders.pay', event: 'order.paid', stage: 'dual-publish' }),
    ],
    subscribers: [subscriber('Mail.send', 'order.placed'), subscriber('Books.add', 'order.paid', true)],
  });
  expect(risks).toEqual([
    expect.stringMatching(/^1 handler can lose/),
    expect.stringMatching(/^1 handler can announce/),
    expect.stringMatching(/^1 subscriber would/),
  ]);
  expect(services).toEqual([
    { name: 'orders', stages: { legacy: 1, 'dual-publish': 1, 'outbox-only': 0 }, subscribers: 2, ready: 1 },
  ]);
  expect(next.map(({ command }) => command.replace('npx --no-install outboxify ', ''))).toEqual([
    'migration outbox --service orders --commit',
    'rewrite Orders.place --to dual-publish --commit',
    'migration inbox --service orders --commit',
  ]);
});

test.each([
  ['gap', /^1 rewritten handler can still lose an event in a gap/],
  ['conditional', /^1 rewritten handler can still lose an event in the runs/],
  ['last-write', /^Every handler stores/],
  ['all-writes', /^Every handler stores/],
] as const)('says whether a handler with the protection %s can lose an event', (protection, risk) => {
  const findings = [{ ...finding({ name: 'Orders.place', stage: 'dual-publish' }), protection }];
  expect(overview({ findings }).risks).toEqual([expect.stringMatching(risk)]);
});

test('stays short with hundreds of handlers and subscribers, and says what it leaves out', () => {
  const many = Array.from({ length: 400 }, (_, index) => index);
  const lines = linesOf({
    findings: many.map((index) => finding({ name: `H.run${index}`, event: `e${index % 50}`, file: `src/${index}.ts` })),
    subscribers: many.map((index) => subscriber(`S.on${index}`, index % 4 === 0 ? null : `e${index % 50}`)),
  });
  expect(lines.length).toBeLessThan(70);
  expect(lines.at(-1)).toMatch(/5 of 400 handlers and [1-5] of 50 events/);
  expect(lines.join('\n')).toMatch(/\d+ more possible subscribers/);
});

test.each(
  [...hostileTexts, '"] --> x["', '%%{init: {}}%%', '$$x$$', 'direction TB', '`**a**`'].map((name) => ({ name })),
)('$name stays inside its label in the map', ({ name }) => {
  const lines = linesOf({ findings: [finding({ name, event: name })], subscribers: [subscriber(name, name)] });
  const labels = lines.filter((line) => /^ {2}[pes]\d+[[(]/.test(line));
  expect(labels).toHaveLength(3);
  for (const label of labels)
    expect(label).toMatch(/^ {2}\w+\(?\["(?:[\p{L}\p{N} ./,…-]|#\d+;)+(?:<br>[a-z -]+)?"\](?:\)|:::\w+)$/u);
});

test('a project without handlers gets neither a table nor a map', () => {
  expect(linesOf({}).join('\n')).toMatch(/^## Overview\n\n- The scan found no handler to migrate\.\n[^|`]*$/);
});
