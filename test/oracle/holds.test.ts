import { describe, expect, it } from 'vitest';
import { repetitions } from '../repetitions.js';
import { service } from '../services/service.js';
import { programsFrom, ruleOf, runBatch } from './campaign.js';
import { holdShapeCount, withHoldShapes } from './holds.js';

const postgres = await service('postgres');
const batch = { engine: 'postgresql', serverUrl: postgres.url, by: 'tool', isJoined: true, nodeHooks: 'off' } as const;

describe.skipIf(!postgres.available)('the oracle without hooks on Node', () => {
  it.each([['pg', 0], ...repetitions(['sequelize', 100], ['typeorm', 200])])(
    'finds no difference on %s in what nothing awaits, or after a failed commit',
    async (orm, first) => {
      const programs = programsFrom(first, holdShapeCount).map(withHoldShapes);
      const { failures, covered } = await runBatch({ ...batch, orm, programs });
      expect(failures).toEqual([]);
      expect(covered).toEqual(expect.arrayContaining(['all-writes', 'gap']));
    },
  );

  it('fails for a response that stays in the hold', async () => {
    const programs = programsFrom(0, 1).map(withHoldShapes);
    const sabotage = (text: string): string =>
      text.replace(/afterCommit(?=\(\(\) => (?:{\s*)?s\d)/, '((call) => call())');
    const { failures } = await runBatch({ ...batch, orm: 'pg', programs, sabotage });
    // Which rule sees it first depends on whether the response overtakes a commit that succeeds.
    expect(failures.map(ruleOf)).toEqual([expect.stringMatching(/^(?:call-before-commit|other-handling)$/)]);
  });
});
