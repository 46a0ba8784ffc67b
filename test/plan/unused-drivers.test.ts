import { expect, it } from 'vitest';
import { findUnusedRoutes } from '../../src/plan/unused-drivers.js';

const routes = [
  { type: 'local', transport: 'bullmq' },
  { type: 'cloud', transport: 'sqs' },
];
const publishAt = (start, bus) => ({ publish: { bus, path: [{ span: { start } }] } });

it.each([
  ['unused if one call leads to both, and only the other has rows', {}, 1, ['cloud']],
  ['in use if it has a call of its own', {}, 2, []],
  ['in use if it has a row', { commits: [{ type: 'cloud' }] }, 1, []],
  ['not judged before a trial of the other', { relayedTypes: [] }, 1, []],
  ['not judged by rows without notes', { commits: undefined }, 1, []],
])('a driver is %s', (_, changed, start, expected) => {
  const outbox = { commits: [{ type: 'local' }], types: [], relayedTypes: ['local'], ...changed };
  const facts = { services: [{ config: { name: 'a' }, routes }], figures: new Map([['a', { outbox }]]), evidence: [] };
  const findings = [publishAt(1, 'bullmq'), publishAt(start, 'aws-sqs')];
  const unused = findUnusedRoutes({ service: 'a', storedTypes: ['local', 'cloud'], findings }, facts);
  expect(unused.map(({ type }) => type)).toEqual(expected);
});
