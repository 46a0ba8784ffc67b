import { describe, expect, it } from 'vitest';
import { service } from '../services/service.js';
import { programsFrom, ruleOf, runBatch, subscribersFrom } from './campaign.js';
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
    expect(covered).toEqual(expect.arrayContaining(['response', 'throw=keep', 'external=commit-before']));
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
