import { expect, it } from 'vitest';
import { pullRequestBody } from '../../src/cli/git/description.js';
import { ciSummary } from '../../src/cli/git/summaries.js';
import { describeSetUp } from '../../src/cli/wizard/set-up-description.js';

it('describes the join, the warnings of the job and the notes in prose', () => {
  const { toDo = [] } = ciSummary('ci.yml', 'github', ['The job will fail.']);
  const notes = { toDo: [...toDo, "Add 'A b' to @team <b>."], notices: [], attachments: [] };
  const changes = [{ file: 'db.ts', before: 'pool', after: 'joinPool(pool)' }];
  const body = pullRequestBody(
    describeSetUp({ service: null, services: [], titles: [], changes, ...notes }, 'b', null),
  );
  expect(body).toContain('`db.ts` now passes');
  expect(body).toContain('- The job will fail.\n- Add `A b` to `@team` `<b>`.');
});
