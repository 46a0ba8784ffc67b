import { describe, expect, it } from 'vitest';
import { withBuses } from '../../oracle/php/buses.js';
import { programsFrom, runBatch, type Batch } from '../../oracle/php/campaign.js';
import { drawExplicit } from '../../oracle/php/explicit.js';
import { generate, outsideShapes, type Program, type Statement } from '../../oracle/php/grammar.js';
import { withHazards } from '../../oracle/php/hazards.js';
import { drawEarlyDispatch, drawHook, drawPublishingHandler, drawReleasedEvents } from '../../oracle/php/indirect.js';
import { withMails } from '../../oracle/php/mails.js';
import { isLong, repetitions, skipRerun, withoutRerun } from '../../repetitions.js';
import { service } from '../service.js';

const [php, postgres] = await Promise.all([service('php'), service('postgres')]);
const setting = { php: php.url, serverUrl: postgres.url };

/** Changes two variables between a write and a publish, and returns them. */
const program: Program = {
  seed: 0,
  callers: ['compensating'],
  body: [
    { kind: 'write', id: 's1', path: 'repository' },
    { kind: 'count', id: 's2' },
    { kind: 'variable', id: 's3', use: 'append' },
    { kind: 'publish', id: 's4', path: 'port', stamp: 'none', style: 'inline' },
  ],
};

const direct: Program = {
  seed: 1002,
  callers: ['plain'],
  body: [
    { kind: 'write', id: 's1', path: 'direct' },
    { kind: 'publish', id: 's2', path: 'direct', stamp: 'none', style: 'inline' },
  ],
};

const undoing: Program = {
  ...direct,
  seed: 1003,
  body: [{ kind: 'try', id: 's3', ending: 'compensate', body: direct.body }],
};

const twoMessages: Program = {
  ...direct,
  seed: 1004,
  body: [...direct.body, { kind: 'publish', id: 's4', path: 'direct', stamp: 'none', style: 'inline' }],
};

/** Leaves its second write to the caller's flush. A scope in the handler would store a message without that row. */
const unflushed: Program = {
  seed: 1000,
  callers: ['flushing'],
  body: (['direct', 'pending'] as const).flatMap((path, at) => [
    { kind: 'write', id: `s${2 * at}`, path },
    { kind: 'publish', id: `s${2 * at + 1}`, path: 'direct', stamp: 'none', style: 'inline' },
  ]),
};

/** Publishes, and goes on if the flush then fails. A scope around both would commit the message alone. */
const caughtFlush: Program = {
  seed: 1001,
  callers: ['plain'],
  body: [...unflushed.body.slice(2), { kind: 'try', id: 's4', ending: 'swallow', body: [{ kind: 'flush', id: 's5' }] }],
};

/** Its second message precedes its flush, and stays there. */
const leftAhead: Program = {
  ...direct,
  seed: 1007,
  body: [
    ...direct.body,
    ...unflushed.body.slice(2).map((each, at) => ({ ...each, id: `s${5 + at}` })),
    { kind: 'flush', id: 's7' },
  ],
};

/** Its message waits for a flush that the scope cannot hold, because the same helper then calls outside. */
const unheld: Program = {
  ...direct,
  seed: 1008,
  mayWait: true,
  body: [
    ...leftAhead.body.slice(0, -1),
    {
      kind: 'call',
      id: 's9',
      body: [
        { kind: 'flush', id: 's7' },
        { kind: 'external', id: 's8' },
      ],
    },
  ],
};

const onFlushingBus: Program = { ...undoing, seed: 1005, bus: 'flushingBus' };

const postponed: Program = {
  seed: 1006,
  callers: ['worker'],
  body: [
    { kind: 'write', id: 's1', path: 'pending' },
    { kind: 'publish', id: 's2', path: 'direct', stamp: 'after-current-bus', style: 'inline', isFromFactory: true },
    { kind: 'flush', id: 's3' },
  ],
};

/** Publishes ahead of a flush, and in transactions that write nothing or have failed. */
const ONCE_DIFFERED = [114, 133, 175, 1053, 1154, 1177, 1209];

/** A dispatch after a timeout in an open transaction, a callee's message before its flush, and a nested begin. */
const WITH_HAZARDS = [5068, ...repetitions(7024, 7321)];

const twoStatements: Program = {
  ...direct,
  body: [
    { kind: 'write', id: 's3', path: 'dbal' },
    { kind: 'write', id: 's4', path: 'dbal' },
    { kind: 'slow-read', id: 's5', isCaught: true },
    ...direct.body.slice(1),
  ],
};

const between = (statement: Statement, seed: number): Program => ({
  seed,
  callers: ['plain', 'wrapped'],
  body: program.body.toSpliced(1, 2, statement),
});

async function brokenRules(batch: Pick<Batch, 'programs' | 'sabotage' | 'form' | 'hasOutages'>): Promise<string[]> {
  const { failures } = await runBatch({ ...setting, by: 'tool', ...batch });
  return failures.map(({ rule }) => rule);
}

describe.skipIf(!php.available || !postgres.available)('the PHP oracle', () => {
  it('finds no difference in rewrites by the tool', async () => {
    skipRerun();
    const { rewrites, failures } = await runBatch({
      ...setting,
      by: 'tool',
      programs: [
        program,
        undoing,
        twoMessages,
        unflushed,
        caughtFlush,
        onFlushingBus,
        postponed,
        ...programsFrom(1, 12).map(withBuses),
        ...ONCE_DIFFERED.map(generate),
      ],
    });
    expect(failures).toEqual([]);
    const done = rewrites.filter(({ refusal }) => refusal === null);
    expect(done.length).toBeGreaterThanOrEqual(16);
    expect(rewrites.slice(5, 7).map(({ protections }) => protections)).toEqual([['all-writes'], ['all-writes']]);
    expect(new Set(done.flatMap(({ protections }) => protections))).toEqual(
      new Set(['all-writes', 'last-write', 'gap']),
    );
  });

  it('finds none with triggers, timeouts, broken connections, unresolved calls and open transactions', async () => {
    const programs = [
      twoStatements,
      { ...twoMessages, bus: 'flushingBus' } as const,
      ...WITH_HAZARDS.map(generate).map(withHazards),
      ...repetitions(23_010).map(generate).map(withBuses).map(withHazards),
    ];
    const { rewrites, failures } = await runBatch({ ...setting, by: 'tool', hasOutages: true, programs });
    expect(failures).toEqual([]);
    expect(rewrites.filter(({ refusal }) => refusal === null).length).toBeGreaterThanOrEqual(2);
  });

  it.each([
    ['a synchronous handler', drawPublishingHandler],
    ['a listener', drawHook],
  ])('finds no phantom where %s publishes before the flush', async (_, draw) => {
    const programs = Array.from({ length: isLong() ? 16 : 5 }, (_, seed) => draw(seed));
    const { rewrites, failures } = await runBatch({ ...setting, by: 'tool', programs });
    expect(failures).toEqual([]);
    expect(new Set(rewrites.flatMap(({ refusal, protections }) => refusal ?? protections))).toEqual(
      new Set(['all-writes']),
    );
  });

  it('finds none with queued mails, and with messages before their flush', async () => {
    const early = Array.from({ length: isLong() ? 16 : 2 }, (_, seed) => drawEarlyDispatch(2000 + seed));
    const programs = [
      ...[twoMessages, ...programsFrom(1, isLong() ? 12 : 1)].map(withMails),
      leftAhead,
      unheld,
      ...early,
    ];
    const { rewrites, failures } = await runBatch({ ...setting, by: 'tool', programs });
    expect(failures).toEqual([]);
    expect(rewrites[0]).toMatchObject({ refusal: null, protections: ['all-writes'] });
    const answers = rewrites.flatMap(({ refusal, questions }) => (refusal === null ? questions : []));
    expect(answers).toEqual(expect.arrayContaining(['gap', 'after-flush']));
  });

  it('notices a lost write that is no error', async () => {
    skipRerun();
    const sabotage = (text: string): string => text.replace('$this->loss ??= $cause;', '');
    expect(await brokenRules({ programs: [twoStatements], hasOutages: true, sabotage })).toEqual([
      'loss-without-error',
    ]);
  });

  it('finds no difference in the closed form that no answer allows', async () => {
    const programs = [direct, ...programsFrom(40, isLong() ? 10 : 3)];
    const { rewrites, failures } = await runBatch({ ...setting, by: 'tool', form: 'closed', programs });
    expect(failures).toEqual([]);
    expect(rewrites[0]).toMatchObject({ refusal: null, codemods: ['symfony-scoped'] });
  });

  const drawn = (first: number, count: number): Program[] =>
    Array.from({ length: isLong() ? 4 * count : count }, (_, at) => drawExplicit(first + at));
  it.each<[string, Pick<Batch, 'programs' | 'surroundings' | 'hasOutages'>]>([
    ['by itself', { programs: [...drawn(1, 8), drawReleasedEvents(2000), ...programsFrom(3000, 4).map(withBuses)] }],
    ['with middleware and a flush listener', { programs: drawn(101, 8), surroundings: ['middleware', 'listener'] }],
    ['with timeouts and broken connections', { programs: drawn(301, 2), hasOutages: true }],
  ])('finds none in the explicit form %s', async (_, batch) => {
    const { rewrites, failures } = await runBatch({ ...setting, by: 'tool', form: 'chosen', ...batch });
    expect(failures).toEqual([]);
    expect(rewrites[0]).toMatchObject({ refusal: null, codemods: ['symfony-explicit'] });
  });

  it('finds none in a scope whose postponed message is rejected by middleware', async () => {
    const batch = { programs: [drawExplicit(220)], surroundings: ['middleware'] } as const;
    const { rewrites, failures } = await runBatch({ ...setting, by: 'tool', ...batch });
    expect(failures).toEqual([]);
    expect(rewrites[0]).toMatchObject({ refusal: null, codemods: ['symfony-scoped'] });
  });

  it.each([
    ['middleware that runs twice', 'other-content', '$hasRun = $stored->ranFor', '$hasRun = false && $stored->ranFor'],
    ['a row that stays after a rejection', 'new-message', '$this->withdrawRest($stored);', ''],
  ])('notices %s in the explicit form', async (_, rule, sound, broken) => {
    skipRerun();
    const rejected: Statement = { kind: 'publish', id: 'r4', path: 'direct', stamp: 'none', style: 'inline' };
    const programs = [{ ...direct, body: [...direct.body, rejected, { ...rejected, id: 's5' }] }];
    const sabotage = (text: string): string => text.replaceAll(sound, broken);
    const { failures } = await runBatch({
      ...setting,
      by: 'tool',
      form: 'chosen',
      surroundings: ['middleware'],
      programs,
      sabotage,
    });
    expect(failures.map((each) => each.rule)).toEqual([expect.stringMatching(`${rule}|row-differs`)]);
  });

  it('finds no difference where a gap stays as it is', async () => {
    skipRerun();
    const programs = [
      ...outsideShapes.map((shape): Statement => ({ kind: 'outside', id: 's2', shape })),
      { kind: 'throw', id: 's2', isTaken: true } as const,
    ].map(between);
    const { rewrites, failures } = await runBatch({ ...setting, by: 'tool', programs });
    expect(failures).toEqual([]);
    expect(new Set(rewrites.flatMap(({ refusal, questions }) => refusal ?? questions))).toEqual(new Set(['gap']));
  });

  it('notices a call that does not wait for the commit', async () => {
    skipRerun();
    const programs = [between({ kind: 'if', id: 's2', isTaken: true, body: [{ kind: 'external', id: 's3' }] }, 0)];
    const sabotage = (text: string): string => text.replace('$this->outbox->commitSoFar();', '');
    expect(await brokenRules({ programs, sabotage })).toEqual(['other-observations']);
  });

  it.runIf(isLong())('finds no difference when a scope holds the whole handler', async () => {
    const { failures, comparisons } = await runBatch({ ...setting, by: 'hand', programs: programsFrom(100, 10) });
    expect(failures).toEqual([]);
    expect(comparisons).toBeGreaterThan(50);
  });

  type Sabotage = [what: string, rule: string, sound: string, broken: string, subject?: Program];
  it.each<Sabotage>([
    ...withoutRerun<Sabotage>(
      ['a rewrite that captures a changed variable by value', 'other-result', '&$total', '$total'],
      ['a rewrite that lists the wrong class', 'send-without-row', '[Placed::class]', '[\\stdClass::class]'],
      ['a scope that holds no write', 'protection-broken', 'together: true)', 'together: true, hold: false)'],
    ),
    ...repetitions<Sabotage>(
      ['a scope that rolls back', 'other-result', '->scope(together: true)', ''],
      ['a bus that commits the held write', 'protection-broken', ' || $this->isDispatching', '', onFlushingBus],
      ['a postponed message that is stored first', 'stored-ahead', '&& $mayPrecedeWrite', '&& false', postponed],
      ['a row ahead of its write', 'stored-ahead', 'beforeFlush: [Changed::class]', 'beforeFlush: []', leftAhead],
      ['an error whose event follows', 'other-result', 'box->scope(', 'box->quiet('],
    ),
    ...withoutRerun<Sabotage>(
      [
        'an outage that fails the request',
        'outage-fails-request',
        'together: true)',
        'together: true, withdraw: true)',
      ],
      ['an error that a catch does not get', 'error-withheld', 'withdraw: true', '', undoing],
      [
        'a message that overtakes a backlog',
        'overtakes-backlog',
        '$hold = $this->awaitEnd($destination)',
        'return false',
        twoMessages,
      ],
    ),
  ])('notices %s', async (_, rule, sound, broken, subject = program) => {
    const sabotage = (text: string): string => text.replaceAll(sound, broken);
    expect(await brokenRules({ programs: [subject], sabotage })).toEqual([rule]);
  });
});
