import { expect, test } from 'vitest';
import { checklist, type RewriteVerdict } from '../../src/plan/checklist.js';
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
    'inbox of `main`, if `mails` receives this event (the code does not show that): `npx --no-install outboxify inbox src/mails.ts#main --commit`',
    'inbox of `main`: `npx --no-install outboxify inbox src/order.placed.ts#main --commit`',
    'inbox of `main`, if it receives this event (the code does not show that): `npx --no-install outboxify inbox src/any.ts#main --commit`',
  ]);
});

test('a handler that only waits for answers gets the command and its questions, and is not manual work', () => {
  const choices = ['inside', 'after-commit'].map((value) => ({ value, text: value }));
  const questions = [{ id: 'mailer.send', text: 'When should the mail be sent?', choices }];
  const linesFor = (reasons: RewriteVerdict['reasons']) =>
    checklist({
      facts: facts({ result: { findings: [finding({ name: 'Orders.place' })] } }),
      rewriteOf: () => ({ possible: false, reasons, questions }),
      inboxOf: () => verdict,
      hasBaseline: false,
    })
      .find(({ key }) => key.startsWith('handler '))
      ?.lines.map((line) => (typeof line === 'string' ? line : line.text))
      .join('\n');

  const asked = linesFor([]);
  expect(asked).toContain('--to dual-publish --commit`, once you have answered 1 question');
  expect(asked).toMatch(/be sent\? Add `--answer '?mailer.send=inside'?` or `--answer '?mailer.send=after-commit'?`/);
  expect(asked).not.toContain('by hand');

  const refused = linesFor([{ code: 'two-databases', message: 'It writes to two databases.' }]);
  expect(refused).toContain('dual-publish: by hand');
  expect(refused).not.toContain('--answer');
});
