import { describe, expect, it } from 'vitest';
import { spellOut } from '../rewrite/typescript/released-spelling.js';
import { service } from '../services/service.js';
import { ruleOf, runBatch } from './campaign.js';
import { contended, hazardContentions } from './contention.js';
import type { Program, Statement, WriteShape } from './grammar.js';
import { hookShapes } from './hooks.js';
import { triggerNames } from './triggers.js';

const postgres = await service('postgres');
const batch = { engine: 'postgresql', serverUrl: postgres.url, by: 'tool', orm: 'pg', isJoined: true } as const;

const write = (id: string, shape?: WriteShape): Statement => ({ kind: 'write', id, path: 'direct', shape });
const publish = { kind: 'publish', id: 's9', path: 'direct', isAwaited: true, isMutated: false } as const;
const call = { kind: 'external', id: 's8' } as const;
const caught = (...body: Statement[]): Statement => ({ kind: 'try', ending: 'swallow', body });
const toPrograms = (...parts: readonly Partial<Program>[]): Program[] =>
  parts.map((part, seed) => ({ bus: 'amqp', isMethod: false, body: [], ...part, seed }));

describe.skipIf(!postgres.available)('the oracle of hazards', { timeout: 600_000 }, () => {
  it('finds no difference with triggers, timeouts, broken connections, guards and unresolved calls', async () => {
    const programs = toPrograms(
      {
        body: [write('s1'), write('s2'), caught({ kind: 'read' }), publish],
        triggers: triggerNames,
        breaksConnections: true,
      },
      { body: [write('s1'), caught({ kind: 'timed-read', id: 's2', cancels: false }), publish] },
      { body: [write('s1'), write('s2', 'timed'), publish] },
      { body: [write('s1'), { ...publish, shape: 'guarded' }], breaksConnections: true },
      { body: [write('s1'), { kind: 'loop', body: [call, write('s2', 'unresolved-argument')] }, publish] },
      { body: [write('s1'), write('s2', 'unresolved-helper'), publish] },
      {
        body: [
          {
            kind: 'try',
            ending: 'finally',
            body: [write('s1'), { ...publish, path: 'forwarding' }],
            response: [{ ...publish, id: 's2', path: 'forwarding' }],
          },
        ],
      },
      ...hazardContentions.map((name) => contended(0, name)),
    );
    expect(await runBatch({ ...batch, programs })).toMatchObject({ failures: [], refusals: [] });
  });

  it('finds the stated protection of each message where helpers race, and where the last write is optional', async () => {
    const helper = (id, shape, isAwaited = false): Statement => ({ ...publish, id, shape, isAwaited });
    const together = (...body: Statement[]): Statement => ({ kind: 'together', body });
    const programs = toPrograms(
      { body: [write('s1'), helper('s2', 'after-read'), helper('s3', 'at-once')], bus: 'kafka' },
      { body: [write('s1'), helper('s2', 'after-read-chain'), publish], bus: 'kafka' },
      { body: [write('s1'), helper('s2', 'after-read'), helper('s3', 'at-once')] },
      { body: [write('s1'), together(helper('s2', 'after-read', true), helper('s3', 'at-once', true))], bus: 'kafka' },
      { body: [write('s1'), helper('s2', 'after-read'), call, publish], bus: 'kafka' },
      { body: [write('s1'), { kind: 'if', isTaken: true, body: [write('s2')] }, publish] },
      {
        body: [
          write('s1'),
          write('s2'),
          { ...publish, id: 's3', path: 'enriching' },
          { ...publish, path: 'forwarding' },
        ],
        bus: 'kafka',
        style: 'callback',
      },
    );
    const { failures, refusals, covered } = await runBatch({ ...batch, programs });
    expect({ failures, refusals }).toEqual({ failures: [], refusals: [] });
    expect(covered.filter((each) => /^(?:all-writes|last-write|conditional|gap)$/.test(each))).toEqual([
      // In a hold, the read of a helper that nothing awaits would delay the message behind it.
      ...Array(3).fill('gap'),
      'all-writes',
      'gap',
      'last-write',
      'last-write',
    ]);
  });

  it('leaves to the runtime what the tracer cannot follow, and finds no difference', async () => {
    const programs = toPrograms(
      { body: [write('s1'), write('s2', 'unknown-callback'), publish] },
      { body: [write('s1', 'unknown-call'), publish], breaksConnections: true },
      { body: [write('s1'), write('s2', 'applied'), publish] },
      { body: [write('s1'), { ...publish, shape: 'unknown-callback' }], bus: 'kafka' },
      { body: [write('s1'), { kind: 'if', isTaken: true, body: [call] }, publish] },
      { body: [write('s1'), { kind: 'if', isTaken: false, body: [call] }, publish] },
    );
    const { failures, refusals, covered } = await runBatch({ ...batch, programs });
    expect({ failures, refusals }).toEqual({ failures: [], refusals: [] });
    expect(covered.filter((each) => each === 'conditional')).toHaveLength(programs.length);
  });

  it('counts the hooks of the written model, and not those of others', async () => {
    const programs = toPrograms(...hookShapes.map((shape) => ({ body: [write('s1', shape), publish] })));
    const { failures, refusals, covered } = await runBatch({
      ...batch,
      orm: 'sequelize',
      isJavaScript: true,
      renames: true,
      programs,
    });
    expect({ failures, refusals }).toEqual({ failures: [], refusals: [] });
    const protections = covered.filter((each) => /^(?:all-writes|last-write|conditional|gap)$/.test(each));
    expect(protections).toEqual(['last-write', 'gap', 'conditional', 'conditional', 'all-writes']);
  });

  it('waits for the withdrawal of a publish that fails after the handler has returned', async () => {
    const late = { ...publish, shape: 'at-once', isAwaited: false } as const;
    const programs = toPrograms({
      body: [write('s1'), { ...late, id: 's2' }, { ...late, isAwaited: true }],
      bus: 'kafka',
    });
    const pause = 'new Promise((resolve) => setTimeout(resolve, 200))';
    const sabotage = (text: string): string =>
      text.replace('(handle) => deleteRows(', `async (handle) => (await ${pause}, deleteRows)(`);
    expect(await runBatch({ ...batch, programs, sabotage })).toMatchObject({ failures: [], refusals: [] });
  });

  const twoWrites = [{ kind: 'loop', body: [write('s1')] }, publish] as const;
  const ignoreLoss =
    '(...args) => withOutbox(...args).catch((error) => /terminated/.test(error) || Promise.reject(error))';
  const sabotages: readonly (readonly [Partial<Program>, string, string, string])[] = [
    [{ body: twoWrites }, 'quiet: true', 'quiet: false', 'other-transactions'],
    [{ body: twoWrites, triggers: ['history'] }, 'quiet: true', 'quiet: false', 'other-trigger-effects'],
    [{ body: twoWrites, triggers: ['notify'] }, 'quiet: true', 'quiet: false', 'other-trigger-effects'],
    [
      { body: [write('s1'), publish], breaksConnections: true },
      'withOutbox(',
      `(${ignoreLoss})(`,
      'resolves-with-work-lost',
    ],
    [
      { body: [write('s1'), { ...publish, shape: 'guarded' }] },
      'publishNow(',
      '(async (message) => publishNow(message))(',
      'ends-the-process',
    ],
  ];

  it('fails for code that joins two writes, ignores a broken connection, or leaves a rejection unhandled', async () => {
    const sabotage = (text: string): string => {
      const [, guard, replacement] = sabotages[Number(/function place(\d+)/.exec(text)?.[1])] ?? [];
      return guard === undefined ? text : spellOut(text).replace(guard, replacement);
    };
    const { failures } = await runBatch({
      ...batch,
      programs: toPrograms(...sabotages.map(([part]) => part)),
      sabotage,
    });
    expect(failures.map(ruleOf)).toEqual(sabotages.map(([, , , rule]) => rule));
  });
});
