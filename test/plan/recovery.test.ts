import { describe, expect, test } from 'vitest';
import { relayGate } from '../../src/cli/relay/gate.js';
import { handlerSections } from '../../src/cli/rewrite/sections.js';
import { statusText } from '../../src/cli/status/text.js';
import type { Subscriber } from '../../src/core/finding.js';
import { recordMessage, recordOutboxOnly } from '../../src/core/rewrite-record.js';
import type { ProjectFacts } from '../../src/plan/facts.js';
import { gateFor } from '../../src/plan/gates.js';
import { nextSteps } from '../../src/plan/next.js';
import { isProtected } from '../../src/plan/recovery.js';
import { facts, finding, migrated, progressOf, service, subscriber } from './handlers.js';

const placed = finding({ name: 'Orders.place', stage: 'dual-publish' });

function project({
  options = "relay: 'none'" as string | null,
  isRecovered = true,
  destination = 'order.placed',
  subscribers = [] as Subscriber[],
  figures = undefined,
} = {}): ProjectFacts {
  const route = `export const placed = { type: 'order.placed', transport: 'nest', destinations: ['${destination}'] };\n`;
  return facts({
    figures,
    service: { ...service, runtime: 'src/outbox/runtime' },
    files: {
      ...migrated,
      'src/outbox/routes/order-placed.ts': `${route}${isRecovered ? 'recoverRoute(placed, {});\n' : ''}`,
      ...(options === null
        ? {}
        : {
            'src/outbox/index.ts':
              "export { withOutbox } from './runtime/scope';\nexport { recoverOnce } from './recovery';\n",
            'src/outbox/recovery.ts': `export const recoverOnce = startRecovery({ ${options} });\n`,
          }),
    },
    result: {
      findings: [placed],
      subscribers,
      stored: [{ type: 'order.placed', file: 'src/orders.ts', line: 1, callers: [placed.handler.span] }],
    },
  });
}

const unmet = (all: ProjectFacts): string[] =>
  all.handlers.flatMap((handler) => gateFor('outbox-only', handler, all).map(({ code }) => code));
const steps = (all: ProjectFacts): string[] =>
  nextSteps({ ...progressOf({}), facts: all }).map(({ id, targets }) => `${id}${targets[0].isOptional ? '?' : ''}`);

describe('a handler at dual-publish', () => {
  test.each([
    ['with recovery from the start', {}, true, ['no-relay'], ['relay?']],
    [
      'with recovery added later',
      { options: "relay: 'none', needsCutOver: true" },
      true,
      ['no-cut-over', 'no-relay'],
      ['cut-over?'],
    ],
    ['whose route is not recovered', { isRecovered: false }, false, ['no-cut-over', 'no-relay'], ['cut-over']],
    ['without recovery', { options: null }, false, ['no-cut-over', 'no-relay'], ['cut-over']],
    ['with a new relay inside', { options: "relay: 'inside', repeat: []" }, true, [], ['outbox-only']],
    ['with the relay inside', { options: "relay: 'inside'" }, true, ['no-figures'], ['relay-stable']],
    [
      'whose route the relay inside cannot send',
      { options: "relay: 'inside'", isRecovered: false },
      false,
      ['no-figures', 'missing-route'],
      ['relay-stable'],
    ],
  ])('%s', (_, given, isSafe, reasons, next) => {
    const all = project(given);
    expect(all.handlers.map((handler) => isProtected(handler, all))).toEqual([isSafe]);
    expect(unmet(all)).toEqual(reasons);
    expect(steps(all)).toEqual(next);
  });
});

test.each([
  [5, undefined],
  [3_600, 'recovery has not sent'],
  [null, 'recovery protects nothing'],
])('status doubts recovery if the oldest missed row waits %s seconds, or there is no table', (seconds, warning) => {
  const [none, one] = [0, 1].map((count) => ({ count, isCapped: false }));
  const counts = { pending: one, missed: one, sent: none, failed: none, cutOver: none, recovered: none };
  const outbox = seconds === null ? null : { ...counts, oldestPendingSeconds: seconds, lastSentAt: null, types: [] };
  const all = project({ figures: new Map([[service.name, { outbox, inbox: null }]]) });
  const text = statusText({ ...progressOf({}), facts: all }, { bold: String, dim: String });
  expect(/recovery (?:has not sent|protects nothing)/.exec(text)?.[0]).toBe(warning);
  expect(/protected by recovery|need nothing more/.test(text)).toBe(warning === undefined);
});

test('status and relay agree on a subscriber that only a wide route reaches', () => {
  const all = project({
    options: "relay: 'inside'",
    destination: '*',
    subscribers: [subscriber('Mails.onPaid', 'order.paid')],
  });
  expect(relayGate(all.services[0]!.routes, all.subscribers)).toMatchObject([{ code: 'subscriber-without-inbox' }]);
  expect(unmet(all)).toContain('subscriber-without-inbox');
  expect(steps(all)).toEqual(['inbox-table', 'relay-stable']);
});

test('a forced outbox-only names the subscribers that would process a duplicate', () => {
  const sections = handlerSections(
    {
      ...{ name: 'Orders.place', findings: [placed], to: 'outbox-only', service: 'orders', table: undefined },
      ...{ subscribers: [subscriber('Mails.onPlaced', 'order.placed')], force: 'urgent', hasRelay: true },
    },
    { followUps: [], record: recordOutboxOnly([placed], true) },
    (text) => text,
  );
  expect(sections.at(-1)?.lines[0]).toMatch(/Without an inbox, these process both: Mails\.onPlaced\.$/);
});

const message = (protection, sender, more = {}) => ({ ...recordMessage(placed, protection, sender), ...more });

test.each([
  [[], [message('all-writes', 'recovery')], /Recovery sends stored events that stay unsent\./],
  [['sendFirst'], [message('gap', 'recovery')], /can still lose[^]*begins a send before its row is stored/],
  [['withdraw'], [message('all-writes', 'recovery')], /that a crash leaves unsent[^]*deletes the row of a failed send/],
  [[], [message('all-writes', 'relay')], /^(?![^]*Recovery)[^]*Only a relay sends/],
  [
    [],
    [message('all-writes', 'recovery'), message('gap', 'none', { name: 'early' })],
    /Does not store the event early/,
  ],
  [
    [],
    [message('last-write', 'recovery', { line: 1 }), message('gap', 'relay', { line: 2 })],
    /line 1 in one transaction.*\n.*line 2 apart from the write.*\nRecovery .* except .* line 2/,
  ],
])('a pull request says what its record does (%#)', (options, messages, expected) => {
  const sections = handlerSections(
    { name: 'Orders.place', findings: [placed], to: 'dual-publish', service: 'orders', subscribers: [] },
    { followUps: [], record: { form: 'quiet', options, messages, sharedEdits: [] } },
    (text) => text,
  );
  expect(sections.flatMap(({ lines }) => lines).join('\n')).toMatch(expected);
});
