import { describe, expect, test } from 'vitest';
import { OUTBOX } from '../../src/core/finding.js';
import type { Problem } from '../../src/core/problem.js';
import { compareWithBaseline, newFaults, toAccepted, toBaseline, withoutFaults } from '../../src/plan/ratchet.js';
import { parseAcceptedFaults, parseBaseline, writeBaseline } from '../../src/workspace/baseline.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';
import { facts, finding, type FindingSketch } from './handlers.js';

const handlers = (...sketches: readonly FindingSketch[]) =>
  facts({ result: { findings: sketches.map(finding) } }).handlers;
const rules = (now: readonly FindingSketch[], before: readonly FindingSketch[] | null): readonly string[] =>
  compareWithBaseline(handlers(...now), before === null ? null : toBaseline(handlers(...before))).map(
    ({ rule, severity }) => `${severity} ${rule}`,
  );

const place: FindingSketch = { name: 'Orders.place' };
const cancel: FindingSketch = { name: 'Orders.cancel', event: 'order.cancelled' };

describe('the ratchet', () => {
  test.each<{
    name: string;
    now: readonly FindingSketch[];
    before: readonly FindingSketch[] | null;
    expected: readonly string[];
  }>([
    {
      name: 'no baseline: every dual write is a problem',
      now: [place, cancel],
      before: null,
      expected: ['error new-dual-write', 'error new-dual-write'],
    },
    { name: 'no baseline and nothing found', now: [], before: null, expected: [] },
    { name: 'accepted ones', now: [place, cancel], before: [cancel, place], expected: [] },
    { name: 'a new one', now: [place, cancel], before: [place], expected: ['error new-dual-write'] },
    {
      name: 'a second publish in an accepted handler',
      now: [place, { ...place, event: 'order.counted' }],
      before: [place],
      expected: ['error new-dual-write'],
    },
    { name: 'one that is gone', now: [place], before: [place, cancel], expected: ['warning stale-baseline'] },
    {
      name: 'one that stores its event now',
      now: [{ ...place, stage: 'dual-publish' }],
      before: [place],
      expected: ['warning stale-baseline'],
    },
    { name: 'a handler written at dual-publish', now: [{ ...place, stage: 'dual-publish' }], before: [], expected: [] },
    {
      name: 'a step back',
      now: [place],
      before: [{ ...place, stage: 'dual-publish' }],
      expected: ['error stage-regression'],
    },
    {
      name: 'one whose file was renamed',
      now: [{ ...place, file: 'src/renamed.ts' }],
      before: [place],
      expected: ['warning stale-baseline'],
    },
    {
      name: 'one that was copied to another file',
      now: [place, { ...place, file: 'src/copy.ts' }],
      before: [place],
      expected: ['error new-dual-write'],
    },
    {
      name: 'one that was moved and copied',
      now: [
        { ...place, file: 'src/renamed.ts' },
        { ...place, file: 'src/copy.ts' },
      ],
      before: [place],
      expected: ['error new-dual-write', 'warning stale-baseline'],
    },
    {
      name: 'a moved one that is legacy again',
      now: [{ ...place, file: 'src/renamed.ts' }],
      before: [{ ...place, stage: 'dual-publish' }],
      expected: ['error new-dual-write'],
    },
    {
      name: 'a handler at dual-publish that is gone',
      now: [],
      before: [{ ...place, stage: 'dual-publish' }],
      expected: [],
    },
  ])('$name', ({ now, before, expected }) => {
    expect(rules(now, before)).toEqual(expected);
  });

  test('offers the rewrite where there is one for the libraries, and else what tells how to do it by hand', () => {
    const sketched = finding(place);
    const fixes = (orm: string) =>
      compareWithBaseline(
        facts({ result: { findings: [{ ...sketched, writes: sketched.writes.map((write) => ({ ...write, orm })) }] } })
          .handlers,
        [],
      ).map(({ fix }) => fix);
    expect([fixes('typeorm'), fixes('knex'), fixes('firestore')]).toEqual([
      ['npx --no-install outboxify rewrite Orders.place --to dual-publish --write'],
      ['npx --no-install outboxify rewrite Orders.place --to dual-publish --write'],
      [`npx --no-install outboxify explain ${sketched.id}`],
    ]);
  });

  test('an event that is stored outside of the transaction is one problem, told by the rule of outboxes', () => {
    const sketched = finding(place);
    const stored = { ...sketched, publish: { ...sketched.publish, bus: OUTBOX } };
    const { handlers: found } = facts({ result: { findings: [stored, finding(cancel)] } });
    const fault: Problem = {
      rule: 'outbox-store-apart',
      severity: 'error',
      subject: 'outbox',
      object: stored.publish.file,
      file: stored.publish.file,
      line: stored.publish.line,
      message: 'Stored apart.',
      fix: 'Open one transaction.',
    };
    const named = (faults: readonly Problem[]) =>
      compareWithBaseline(withoutFaults(found, faults), null)
        .map(({ handler }) => handler)
        .sort();
    expect(named([fault])).toEqual(['Orders.cancel']);
    expect(named([{ ...fault, line: fault.line + 1 }])).toEqual(['Orders.cancel', 'Orders.place']);
  });

  test('a step back from outbox-only, where the finding has no id in the baseline', () => {
    const { handler } = finding(place);
    const safe = [
      {
        file: handler.file,
        line: 3,
        bus: 'outbox',
        reason: 'outbox-store' as const,
        destination: 'order.placed',
        handler,
        span: { file: handler.file, start: 1, end: 2 },
      },
    ];
    const baseline = toBaseline(facts({ result: { safe } }).handlers);
    expect(baseline).toEqual([
      { id: null, stage: 'outbox-only', file: handler.file, handler: 'Orders.place', event: 'order.placed' },
    ]);
    expect(compareWithBaseline(handlers(place), baseline)).toMatchObject([
      { rule: 'stage-regression', object: handler.file },
    ]);
  });

  test('a baseline is read as it was written, in one order, and says what is wrong with it', () => {
    const entries = toBaseline(handlers(place, cancel));
    const { after } = writeBaseline(memoryWorkspace({}), entries);
    expect(writeBaseline(memoryWorkspace({}), [...entries].reverse()).after).toBe(after);
    expect(parseBaseline(after)).toHaveLength(2);
    expect(compareWithBaseline(handlers(place, cancel), parseBaseline(after))).toEqual([]);
    expect(parseBaseline(writeBaseline(memoryWorkspace({}), []).after)).toEqual([]);
    for (const text of ['{', '[]', '{"schemaVersion":2,"handlers":[]}', '{"schemaVersion":1,"handlers":[{}]}'])
      expect(() => parseBaseline(text)).toThrow(expect.objectContaining({ code: 'bad-baseline' }));
  });

  test('keeps the faults of hand-made outboxes by rule and file: they may move, but there must not be more', () => {
    const fault = (line: number, rule = 'outbox-poll-order'): Problem => ({
      rule,
      severity: 'warning',
      subject: 'outbox',
      object: 'a.ts',
      file: 'a.ts',
      line,
      message: '',
      fix: '',
    });
    const accepted = parseAcceptedFaults(
      writeBaseline(memoryWorkspace({}), [], toAccepted([fault(3), fault(9)])).after,
    );
    expect(newFaults([fault(5), fault(12)], accepted)).toEqual([]);
    expect(newFaults([fault(5), fault(12), fault(20)], accepted)).toHaveLength(3);
    expect(newFaults([fault(5), fault(5, 'outbox-poll-claim')], accepted)).toEqual([fault(5, 'outbox-poll-claim')]);
    expect(parseAcceptedFaults(writeBaseline(memoryWorkspace({}), []).after)).toEqual([]);
    expect(() => parseAcceptedFaults('{"schemaVersion":1,"handlers":[],"outboxes":[{}]}')).toThrow(
      expect.objectContaining({ code: 'bad-baseline' }),
    );
  });
});

test('an older baseline still knows an event whose name the code does not tell', () => {
  const now = handlers({ ...place, event: '' });
  const [entry] = toBaseline(now);
  expect(entry.event).toMatch(/^a message through \w/);
  const before = { ...entry, id: null, stage: 'outbox-only', event: 'an event without a name' } as const;
  expect(compareWithBaseline(now, [before])).toMatchObject([{ rule: 'stage-regression' }]);
});
