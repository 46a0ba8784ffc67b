import { describe, expect, it } from 'vitest';
import { service } from '../services/service.js';
import { programsFrom, ruleOf, runBatch, subscribersFrom } from './campaign.js';
import { defaultShapes, withDefaults } from './defaults.js';
import type { Program } from './grammar.js';
import { withShapes } from './shapes.js';

const postgres = await service('postgres');
const batch = { engine: 'postgresql', serverUrl: postgres.url, by: 'tool', orm: 'pg', isJoined: true } as const;

describe.skipIf(!postgres.available)('the oracle with every shape and choice', () => {
  it.each([
    ['handlers', programsFrom(1, 13)],
    ['subscribers', subscribersFrom(1, 13)],
  ])('finds no difference in %s', async (_, programs) => {
    const { failures, covered } = await runBatch({ ...batch, isJavaScript: true, programs: programs.map(withShapes) });
    expect(failures).toEqual([]);
    expect(covered).toEqual(expect.arrayContaining(['response', 'keep', 'external=commit-before']));
  });

  const defaults = programsFrom(0, 2 * defaultShapes.length).map(withDefaults);

  it('finds no difference in the defaults, which need no answer', async () => {
    const { failures, covered } = await runBatch({ ...batch, programs: defaults.slice(0, defaultShapes.length) });
    expect(failures).toEqual([]);
    expect(covered.filter((each) => !['default', 'keep', 'visibility=miss'].includes(each))).toEqual(defaultShapes);
  });

  it('finds none where an answer overrides them', async () => {
    const { failures, covered } = await runBatch({ ...batch, programs: defaults.slice(defaultShapes.length) });
    expect(failures).toEqual([]);
    expect(covered).toEqual(expect.arrayContaining(['external=inside', 'throw=roll-back']));
  });

  it('fails for a notice or the clearing of a cache that does not wait for the commit', async () => {
    const programs = (['notice', 'guarded-clear'] as const).map((shape) => defaults[defaultShapes.indexOf(shape)]);
    const sabotage = (text: string): string => text.replace('await afterCommit(', 'await ((call) => call())(');
    const { failures } = await runBatch({ ...batch, programs, sabotage });
    expect(failures.map(ruleOf)).toEqual(['call-before-commit', 'stale-cache']);
  });

  it("repeats the call of a wrapper that is captured at its entry, and fails if the relay's client sends nothing", async () => {
    const publish = {
      kind: 'publish',
      id: 's2',
      path: 'direct',
      shape: 'buffering',
      isAwaited: true,
      isMutated: false,
    } as const;
    const programs: Program[] = [{ seed: 1, bus: 'kafka', isMethod: false, body: [write, publish] }];
    const sabotage = (text: string): string =>
      text.replace(/^ {2}findClient: /m, '  findClient: () => ({ buffering() {} }), unused: ');
    expect(await runBatch({ ...batch, programs })).toMatchObject({ failures: [], refusals: [] });
    expect((await runBatch({ ...batch, programs, sabotage })).failures.map(ruleOf)).toEqual([
      'row-differs-from-message',
    ]);
  });

  const write = { kind: 'write', id: 's1', path: 'direct' } as const;
  const job: Program = {
    seed: 1,
    bus: 'amqp',
    isMethod: false,
    body: [{ kind: 'try', ending: 'rethrow', body: [write], response: [{ ...write, id: 's2' }] }],
    subscription: { source: 'bullmq', isInline: true, acksEarly: false, nacks: false },
  };

  it.each([
    ['rolls back the record of a failure', ', keep: true', '', 'work-not-kept'],
    ['records a delivery whose work was only kept', 'await forgetDelivery(', 'void (', 'other-rows'],
  ])('fails for code that %s', async (_, guard, replacement, rule) => {
    const sabotage = (text: string): string => text.replace(guard, replacement);
    expect((await runBatch({ ...batch, programs: [job], sabotage })).failures.map(ruleOf)).toEqual([rule]);
  });
});
