import { expect } from 'vitest';
import { listNewestScenarios } from '../../oracle/surrounded/scenarios.js';
import { stacks } from '../../oracle/surrounded/stacks.js';
import { describeScenarios } from '../../oracle/surrounded/suite.js';
import { isLong } from '../../repetitions.js';

const chosen = stacks.filter(({ from, needsNewerNode = false }) => from === undefined && needsNewerNode === isLong());
const scenarios = chosen.flatMap(listNewestScenarios);

await describeScenarios('a service on the newest major version of its library', scenarios, (kinds) => {
  expect(kinds).toEqual({ explicit: scenarios.map(() => 'explicit'), captured: scenarios.map(() => 'scope') });
});
