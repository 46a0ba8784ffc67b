import { expect, test } from 'vitest';
import { cutOver, relayStable } from '../../src/plan/gates.js';
import { facts, migrated, subscriber as subscriberOf } from './handlers.js';

const files = {
  ...migrated,
  'deploy/outbox-connector.json': '{}',
  'src/outbox/routes.ts': `export const routes = {
    placed: { transport: 'kafka', topic: 'placed' },
    later: { transport: 'kafka', topic: 'added-after-the-connector' },
    mailed: { transport: 'amqp', queue: 'mailed' },
  };`,
};
const recorded = (details = {}, recordedAt = '2026-03-07T00:00:00Z') => [
  { kind: 'connector', service: 'orders', subject: 'orders-outbox', recordedAt, by: 'someone', details },
];
const withRelay = { 'src/outbox/relay/relay.ts': '' };

test.each([
  ['delivers', 'placed', recorded(), {}, []],
  ['delivers beside an idle relay', 'placed', recorded(), withRelay, []],
  ['was never seen', 'placed', [], {}, ['no-figures']],
  ['was seen long ago', 'placed', recorded({}, '2026-02-01T00:00:00Z'), {}, ['no-figures']],
  ['was stopped', 'placed', recorded({ problem: 'Nobody reads the slot.' }), {}, ['connector-not-delivering']],
  ['lacks the topic', 'later', recorded(), {}, ['connector-not-delivering']],
  ['cannot reach the broker', 'mailed', recorded(), {}, ['connector-not-delivering']],
])('the gate of a service whose connector %s', (_, event, evidence, more, codes) => {
  const known = facts({ files: { ...files, ...more }, evidence });
  const gates = [cutOver('orders', known), relayStable({ service: 'orders', subscribers: [], events: [event] }, known)];
  expect(gates.flatMap(({ reasons }) => reasons.map(({ code }) => code))).toEqual(codes);
});

test.each([
  ['bullmq', 'mail', []],
  ['aws-sqs', 'orders.fifo', []],
  ['aws-sqs', 'orders', ['no-duplicates']],
  ['kafkajs', 'orders', ['no-duplicates']],
])('an inbox without duplicates, behind %s and %s', (bus, destination, codes) => {
  const subscriber = { ...subscriberOf('mail', destination, true), bus };
  const seen = { ...recorded({ messages: 3, duplicates: 0 })[0], kind: 'inbox-figures', subject: 'mail' };
  const known = facts({ files, evidence: [...recorded(), seen] });
  const { reasons } = relayStable({ service: 'orders', subscribers: [subscriber] }, known);
  expect(reasons.map(({ code }) => code)).toEqual(codes);
});
