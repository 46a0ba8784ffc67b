import { describe, expect, it } from 'vitest';
import { spellOut } from '../rewrite/typescript/released-spelling.js';
import { service } from '../services/service.js';
import { programsFrom, ruleOf, runBatch, subscribersFrom } from './campaign.js';
import { defaultShapes, withDefaults } from './defaults.js';
import type { Program } from './grammar.js';
import { withShapes } from './shapes.js';
import { withSurroundings } from './surroundings.js';

const postgres = await service('postgres');
const batch = { engine: 'postgresql', serverUrl: postgres.url, by: 'tool', orm: 'pg', isJoined: true } as const;

const closing = (program: Program): Program => ({ ...program, closesGaps: true });
const write = { kind: 'write', id: 's1', path: 'direct' } as const;
const publish = { kind: 'publish', id: 's2', path: 'direct', isAwaited: true, isMutated: false } as const;
const programOf = (...body: Program['body']): Program => ({ seed: 1, bus: 'kafka', isMethod: false, body });

describe.skipIf(!postgres.available)('the oracle of default scopes', () => {
  it('finds no difference, whatever stands around and between the write and the publish', async () => {
    const programs = [
      ...programsFrom(0, defaultShapes.length).map(withDefaults),
      ...programsFrom(20, 11).map(withShapes),
      ...programsFrom(40, 8).map(withSurroundings),
    ];
    const { failures, covered } = await runBatch({ ...batch, programs });
    expect(failures).toEqual([]);
    expect(covered).toEqual(
      expect.arrayContaining([...defaultShapes, 'guard', 'callee', 'all-writes', 'last-write', 'gap']),
    );
  });

  const second = { ...publish, id: 's3' };
  const undone = {
    kind: 'try',
    ending: 'rethrow',
    body: [write, publish],
    response: [{ ...write, id: 's3' }],
  } as const;

  it.each([
    [
      'calls outside with a write open, if no output is held',
      [write, { kind: 'if', isTaken: true, body: [{ kind: 'payment', id: 's3' }] }, publish],
      'quiet: true',
      'quiet: true, idleMs: 5000',
      'other-visible-rows',
    ],
    ['stores two messages apart', [write, publish, second], 'defer: true', 'defer: []', 'protection-broken'],
    ['throws and keeps the row', [write, publish], 'recover: true', 'recover: false', 'error-and-event'],
    ['announces work that a catch undoes', [undone], 'withdraw: true', 'withdraw: false', 'announces-undone-work'],
  ] as const)('fails for code that %s', async (_, body, guard, replacement, rule) => {
    const sabotage = (text: string): string =>
      text.includes('function place1')
        ? spellOut(text)
            .replace(guard, replacement)
            .replace('await commitSoFar();', rule === 'other-visible-rows' ? '' : '$&')
        : text.replace(/\w+\.output\.holds\.add\(this\);/, rule === 'other-visible-rows' ? '' : '$&');
    const { failures } = await runBatch({ ...batch, programs: [programOf(...body)], sabotage });
    expect(failures.map(ruleOf)).toEqual([rule]);
  });
});

describe.skipIf(!postgres.available)('the oracle of one transaction, with every shape and choice', () => {
  it.each([
    ['handlers', programsFrom(1, 13).map(closing)],
    ['subscribers', subscribersFrom(1, 13)],
  ])('finds no difference in %s', async (_, programs) => {
    const { failures, covered } = await runBatch({ ...batch, isJavaScript: true, programs: programs.map(withShapes) });
    expect(failures).toEqual([]);
    expect(covered).toEqual(expect.arrayContaining(['response', 'keep', 'external=commit-before']));
  });

  const defaults = programsFrom(0, 2 * defaultShapes.length)
    .map(withDefaults)
    .map(closing);

  it('finds no difference in the calls that it moves, or where an answer overrides a default', async () => {
    const { failures, covered } = await runBatch({ ...batch, programs: defaults.slice(defaultShapes.length) });
    expect(failures).toEqual([]);
    expect(covered).toEqual(expect.arrayContaining(['external=after', 'external=inside', 'throw=roll-back']));
  });

  it('fails for a notice or the clearing of a cache that does not wait for the commit', async () => {
    const programs = (['notice', 'guarded-clear'] as const).map((shape) => ({
      ...defaults[defaultShapes.indexOf(shape)],
      answerSeed: undefined,
    }));
    const sabotage = (text: string): string => text.replace('await afterCommit(', 'await ((call) => call())(');
    const { failures } = await runBatch({ ...batch, programs, sabotage });
    expect(failures.map(ruleOf)).toEqual(['call-before-commit', 'stale-cache']);
  });

  it("repeats the call of a wrapper that is captured at its entry, and fails if the relay's client sends nothing", async () => {
    const programs = [programOf(write, { ...publish, shape: 'buffering' })];
    const sabotage = (text: string): string =>
      text.replace(/^ {2}findClient: /m, '  findClient: () => ({ buffering() {} }), unused: ');
    expect(await runBatch({ ...batch, programs })).toMatchObject({ failures: [], refusals: [] });
    expect((await runBatch({ ...batch, programs, sabotage })).failures.map(ruleOf)).toEqual([
      'row-differs-from-message',
    ]);
  });

  const job: Program = {
    seed: 1,
    bus: 'amqp',
    isMethod: false,
    body: [{ kind: 'try', ending: 'rethrow', body: [write], response: [{ ...write, id: 's2' }] }],
    subscription: { source: 'bullmq', isInline: true, acksEarly: false, nacks: false },
  };

  it.each([
    ['rolls back the record of a failure', ', keep: true', '', 'work-not-kept'],
    ['records a delivery whose work was only kept', /await \(0, \w+\.forgetDelivery\)\(/, 'void (', 'other-rows'],
  ])('fails for code that %s', async (_, guard, replacement, rule) => {
    const sabotage = (text: string): string => text.replace(guard, replacement);
    expect((await runBatch({ ...batch, programs: [job], sabotage })).failures.map(ruleOf)).toEqual([rule]);
  });
});
