import { expect, it } from 'vitest';
import { searchLimit } from '../../src/ops/figures.js';
import { dayMs, toTrend } from '../../src/ops/trend.js';

it('estimates the rows of a day from the newest if they are too many to count', () => {
  const recent = [
    { count: searchLimit, since: dayMs * 0.75 },
    { count: 3, since: dayMs * 0.99 },
  ];

  expect(toTrend({ now: dayMs, lags: [], recent, oldestSent: null }).growth).toMatchObject({
    rowsInLastDay: 4 * searchLimit + 3,
    isEstimated: true,
  });
});
