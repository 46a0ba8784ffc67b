import { describe, expect, it } from 'vitest';
import { programsFrom, runBatch, type Batch } from '../oracle/php/campaign.js';
import { defaultShapes, type Program, type Statement } from '../oracle/php/grammar.js';
import { service } from './service.js';

const [php, postgres] = await Promise.all([service('php'), service('postgres')]);
const setting = { php: php.url, serverUrl: postgres.url };

/** Changes two variables between a write and a publish, and returns them. */
const program: Program = {
  seed: 0,
  callers: ['plain'],
  body: [
    { kind: 'write', id: 's1', path: 'repository' },
    { kind: 'count', id: 's2' },
    { kind: 'variable', id: 's3', use: 'append' },
    { kind: 'publish', id: 's4', path: 'port', stamp: 'none', style: 'inline' },
  ],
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

const between = (statement: Statement, seed: number): Program => ({
  seed,
  callers: ['plain', 'wrapped'],
  body: program.body.toSpliced(1, 2, statement),
});

async function brokenRules(batch: Pick<Batch, 'programs' | 'sabotage'>): Promise<string[]> {
  const { failures } = await runBatch({ ...setting, by: 'tool', ...batch });
  return failures.map(({ rule }) => rule);
}

describe.skipIf(!php.available || !postgres.available)('the PHP oracle', () => {
  it('finds no difference in rewrites by the tool', async () => {
    const { rewrites, failures } = await runBatch({
      ...setting,
      by: 'tool',
      programs: [program, unflushed, caughtFlush, ...programsFrom(1, 30)],
    });
    expect(failures).toEqual([]);
    const done = rewrites.filter(({ refusal }) => refusal === null);
    expect(done.length).toBeGreaterThanOrEqual(24);
    expect(done.flatMap(({ codemods }) => codemods)).toEqual(
      expect.arrayContaining(['symfony-explicit', 'symfony-scoped']),
    );
  });

  it('finds no difference in the defaults, which need no answer', async () => {
    const programs = [
      ...defaultShapes.map((shape): Statement => ({ kind: 'outside', id: 's2', shape })),
      { kind: 'throw', id: 's2', isTaken: true } as const,
    ].map(between);
    const { rewrites, failures } = await runBatch({ ...setting, by: 'tool', programs });
    expect(failures).toEqual([]);
    expect(rewrites.flatMap(({ refusal, questions }) => refusal ?? questions)).toEqual(['in-parts']);
  });

  it('notices a mail that does not wait for the commit', async () => {
    const programs = [between({ kind: 'outside', id: 's2', shape: 'mail' }, 0)];
    const sabotage = (text: string): string => text.replace('$this->scopes->afterCommit($run)', '$run()');
    expect(await brokenRules({ programs, sabotage })).toEqual(['notice-before-commit']);
  });

  it('finds no difference when a scope holds the whole handler', async () => {
    const { failures, comparisons } = await runBatch({ ...setting, by: 'hand', programs: programsFrom(100, 10) });
    expect(failures).toEqual([]);
    expect(comparisons).toBeGreaterThan(50);
  });

  it.each([
    ['a rewrite that captures a changed variable by value', 'other-result', '&$total', '$total'],
    ['a rewrite that lists the wrong class', 'write-without-row', '[Placed::class]', '[\\stdClass::class]'],
    ['a scope without a transaction', 'write-without-row', '$scope->transactions->run(', 'call_user_func('],
  ])('notices %s', async (_, rule, sound, broken) => {
    const sabotage = (text: string): string => text.replaceAll(sound, broken);
    expect(await brokenRules({ programs: [program], sabotage })).toEqual([rule]);
  });
});
