import { expect } from 'vitest';
import { listNewestScenarios } from '../../oracle/surrounded/scenarios.js';
import { connectedMikroOrm, lazyKysely, prisma6, stacks } from '../../oracle/surrounded/stacks.js';
import { describeScenarios } from '../../oracle/surrounded/suite.js';
import { repetitions, withoutRerun } from '../../repetitions.js';

const chosen = withoutRerun(...stacks.filter(({ from }) => from === undefined));
const scenarios = [...chosen, ...repetitions(prisma6, lazyKysely, connectedMikroOrm)].flatMap(listNewestScenarios);

await describeScenarios('a service on a major version of its library', scenarios, ({ explicit, captured }) => {
  expect([new Set(explicit), new Set(captured)]).toEqual([new Set(['explicit']), new Set(['scope'])]);
});
