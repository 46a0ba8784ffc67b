import { expect } from 'vitest';
import { drawScenario, ROUND } from '../../oracle/surrounded/scenarios.js';
import { describeScenarios } from '../../oracle/surrounded/suite.js';
import { isLong } from '../../repetitions.js';

/** Parallel flushes, a wrapper that is added later, an unused MongoClient, a pool's type parser, a stored call's context, pg's failover, and a joined Postgres.js. */
const rare = [
  [5017, 'caller: parallel calls in one request'],
  [14500, 'caller: parallel calls in one request'],
  [5282, 'caller: a wrapper that passes on fewer arguments'],
  [5037, 'process: an idle replica whose library connects lazily'],
  [5059, 'options: another shape of results'],
  [5117, 'options: another shape of results'],
  [5000, 'operator: a failover that leaves a connection read-only'],
  [4477, 'process: a script that never uses its pool'],
].map(([seed, name]) => drawScenario(seed, name));

const draw = (ranges) =>
  ranges.split(',').flatMap((range) => {
    const [first, end = first + 1] = range.split('-').map(Number);
    return Array.from({ length: end - first }, (_, at) => drawScenario(first + at));
  });
const chosen = process.env['OUTBOXIFY_TEST_SEEDS'] ?? (isLong() ? `${ROUND}-${5 * ROUND}` : undefined);
const scenarios = chosen === undefined ? [...draw(`0-${ROUND}`), ...rare] : draw(chosen);

await describeScenarios('a service in its surroundings', scenarios, ({ explicit, captured }) => {
  const count = (kinds, kind) => kinds.filter((each) => each === kind).length;
  const tally = (kinds) => ['explicit', 'scope', 'none'].map((kind) => `${count(kinds, kind)} ${kind}`).join(', ');
  process.stderr.write(`By default: ${tally(explicit)}. With --form captured: ${tally(captured)}.\n`);
  // A few chosen seeds may all be of a shape that the explicit form does not fit.
  const share = scenarios.length < ROUND ? 0 : 0.6;
  // A gap always takes a scope.
  const gaps = scenarios.filter(({ shape }) => shape === 'callInGap').length;
  expect(count(explicit, 'explicit')).toBeGreaterThanOrEqual(share * (explicit.length - gaps));
  for (const kinds of [explicit, captured]) expect(count(kinds, 'none')).toBeLessThanOrEqual(0.1 * kinds.length);
});
