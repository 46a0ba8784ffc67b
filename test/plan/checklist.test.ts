import { expect, test } from 'vitest';
import { checklist } from '../../src/plan/checklist.js';
import { facts, finding, subscriber } from './handlers.js';

const verdict = { possible: true, reasons: [] };

test('a queue that may be bound to the exchange of an event is named with the function that consumes it', () => {
  const placed = finding({ name: 'Orders.place' });
  const toExchange = {
    ...placed,
    publish: { ...placed.publish, route: { ...placed.publish.route, transport: 'amqp' as const, exchange: 'orders' } },
  };
  const consume = (destination: string | null) => ({
    ...subscriber('main', destination, false, `src/${destination ?? 'any'}.ts`),
    bus: 'amqplib',
  });
  const blocks = checklist({
    facts: facts({
      result: { findings: [toExchange], subscribers: [consume('mails'), consume('order.placed'), consume(null)] },
    }),
    rewriteOf: () => verdict,
    inboxOf: () => verdict,
    hasBaseline: false,
  });
  const lines = blocks
    .find(({ key }) => key === 'event order.placed')
    ?.lines.map((line) => (typeof line === 'string' ? line : line.text))
    .filter((line) => line.startsWith('inbox'));
  expect(lines).toEqual([
    'inbox of `main`, if `mails` gets this event, which the code does not tell: `npx --no-install outboxify inbox src/mails.ts#main --commit`',
    'inbox of `main`: `npx --no-install outboxify inbox src/order.placed.ts#main --commit`',
    'inbox of `main`, if what it listens to gets this event, which the code does not tell: `npx --no-install outboxify inbox src/any.ts#main --commit`',
  ]);
});
