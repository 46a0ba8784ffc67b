import { describe, expect, it } from 'vitest';
import { isLong, repetitions, skipRerun } from '../repetitions.js';
import { service } from '../services/service.js';
import { programsFrom, ruleOf, runBatch, subscribersFrom, type Batch } from './campaign.js';
import { all, type Program } from './grammar.js';

const postgres = await service('postgres');
const onPostgres = { engine: 'postgresql', serverUrl: postgres.url } as const;

/** A batch is a fixed amount of work, so this limit is only there to end one that hangs. */
const timeout = 600_000;

/** Sabotages edit the package's compiled code. */
const INSERTION = /await \(0, \w+\.insertCompleted\)\(/;

describe.skipIf(!postgres.available)('the oracle', { timeout }, () => {
  it("finds no difference in the tool's rewrites", async () => {
    const rounds = isLong() ? 5 : 1;
    const reports = [
      await runBatch({ ...onPostgres, by: 'tool', orm: 'typeorm', programs: programsFrom(1, 8 * rounds) }),
      await runBatch({ ...onPostgres, by: 'tool', orm: 'knex', programs: programsFrom(41, 3 * rounds) }),
      await runBatch({
        ...onPostgres,
        by: 'tool',
        orm: 'pg',
        isJavaScript: true,
        programs: programsFrom(56, 3 * rounds),
      }),
    ];
    expect(reports.flatMap(({ failures }) => failures)).toEqual([]);
    expect(reports.flatMap(({ codemods }) => codemods).length).toBeGreaterThanOrEqual(6 * rounds);
  });

  it.each(['typeorm', ...repetitions('knex', 'pg')] as const)(
    'finds no difference in a scope around whole handlers: %s',
    async (orm) => {
      const { failures } = await runBatch({
        ...onPostgres,
        by: 'hand',
        orm,
        programs: programsFrom(100, isLong() ? 12 : 6),
      });
      expect(failures).toEqual([]);
    },
  );

  const write = { kind: 'write', id: 's1', path: 'direct' } as const;
  const publish = { kind: 'publish', id: 's2', path: 'direct', isAwaited: true, isMutated: false } as const;
  const plain: Program = { seed: 1, bus: 'amqp', isMethod: true, body: [write, publish] };
  const inTransaction: Program = {
    ...plain,
    bus: 'kafka',
    body: [
      {
        kind: 'try',
        ending: 'swallow',
        body: [{ kind: 'transaction', isManaged: true, body: [write, publish, { ...write, id: 's3' }] }],
      },
    ],
  };
  const sabotages: readonly (readonly [string, Batch['by'], Program, RegExp, string, string])[] = [
    ['stores no rows', 'hand', plain, INSERTION, 'void (', 'write-without-row'],
    ['notes a send that failed', 'hand', plain, /const watch = /, 'onSent(); const watch = ', 'wrong-note'],
    ['ignores enlist', 'hand', plain, /return \w+\.driver\.isRoot\(.*;/, 'return target;', 'write-without-row'],
    [
      'sends at once',
      'hand',
      inTransaction,
      /run: \(onSent\) => settle\(bus, .*\)/,
      'run: ((sent) => () => sent)(send(args))',
      'sent-before-commit',
    ],
    [
      'keeps the messages of a failed savepoint',
      'hand',
      inTransaction,
      /\(0, \w+\.discard\)\(frame\);/g,
      '',
      'message-without-write',
    ],
    [
      'writes beside the transaction',
      'tool',
      plain,
      /tx\.withRepository\(this\.items\)/,
      'this.items',
      'protection-broken',
    ],
  ];

  /** Several sabotages start from the same batch, which runs intact only once. */
  const intactRuns = new Map<string, ReturnType<typeof runBatch>>();

  it.each(sabotages)('fails for code that %s', async (...[, by, program, guard, replacement, rule]) => {
    skipRerun();
    const explicit = by === 'tool' ? ({ isJoined: true, form: 'explicit' } as const) : {};
    const batch = { ...onPostgres, ...explicit, by, orm: 'typeorm', programs: [program] } as const;
    expect((await intactRuns.getOrInsertComputed(JSON.stringify(batch), () => runBatch(batch))).failures).toEqual([]);
    const { failures } = await runBatch({ ...batch, sabotage: (text) => text.replace(guard, replacement) });
    // A send that does not wait for the commit may be caught by either of two rules.
    expect(failures.map(ruleOf)).toEqual([
      rule === 'sent-before-commit' ? expect.stringMatching(/^(?:sent-before-commit|message-without-write)$/) : rule,
    ]);
  });

  it('shrinks a failing program', async () => {
    skipRerun();
    const padded: Program = {
      ...plain,
      body: [{ kind: 'read' }, { kind: 'if', isTaken: true, body: [{ ...write, path: 'port' }, publish] }],
    };
    const sabotage = (text: string): string => text.replace(INSERTION, 'void (');
    const { failures } = await runBatch({
      ...onPostgres,
      by: 'hand',
      orm: 'pg',
      programs: [padded],
      shrink: 1,
      sabotage,
    });
    expect(failures.map(({ program }) => all(program.body))).toEqual([[write, publish]]);
  });
});

describe.skipIf(!postgres.available)('the oracle of subscribers', { timeout }, () => {
  it("finds no difference in the tool's inboxes", async () => {
    const rounds = isLong() ? 2 : 1;
    const byTool = { ...onPostgres, by: 'tool' } as const;
    const reports = [
      await runBatch({ ...byTool, orm: 'pg', isJavaScript: true, programs: subscribersFrom(1, 4 * rounds) }),
      await runBatch({ ...byTool, orm: 'typeorm', programs: subscribersFrom(36, 3 * rounds) }),
    ];
    expect(reports.flatMap(({ failures }) => failures)).toEqual([]);
    expect(reports.flatMap(({ codemods }) => codemods).length).toBeGreaterThanOrEqual(5 * rounds);
  });

  const program: Program = {
    seed: 1,
    bus: 'amqp',
    isMethod: false,
    body: [{ kind: 'write', id: 's1', path: 'helper' }],
    subscription: { source: 'amqp', isInline: true, acksEarly: true, nacks: true },
  };

  it.each([
    ['takes every delivery for the first', /return isFirst;/, 'return true;', 'effect-twice'],
    ['ignores enlist', /return \w+\.driver\.isRoot\(.*;/, 'return target;', 'effect-twice'],
    ['commits the record first', /savepoints: true, onDup/, 'record: `before`, onDup', 'other-rows'],
    ['acknowledges at once', /afterCommit\(\(\) => (channel.ack\(msg\))\)/, '$1', 'ack-before-commit'],
    ['does not acknowledge a duplicate', /await \(\(\w+ = options\.onDuplicate\).*;/g, ';', 'not-acknowledged'],
  ])('fails for code that %s', async (...[, guard, replacement, rule]) => {
    skipRerun();
    const sabotage = (text: string): string => text.replace(guard, replacement);
    const { failures } = await runBatch({ ...onPostgres, by: 'hand', orm: 'pg', programs: [program], sabotage });
    expect(failures.map(ruleOf)).toEqual([rule]);
  });
});
