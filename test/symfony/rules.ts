import { expect } from 'vitest';
import { loadPhpParser } from '../../src/frontends/php/parse.js';
import type { Prepared } from '../../src/rewrite/execute.js';
import { Shop, shopFiles, type Target } from './rewrites.js';

await loadPhpParser();

type Answers = Readonly<Record<string, string>>;

export interface Rule {
  readonly name: string;
  readonly body: string;
  /** The codes of the refusals, then the kinds of the questions with a `?`. Empty if the handler is rewritten. */
  readonly outcome: string;
  readonly signature?: string;
  readonly members?: string;
  readonly files?: Readonly<Record<string, string>>;
}

export const FLUSH = '$this->em->flush();';
export const SEND = '$this->bus->dispatch(new OrderPaid(1));';
export const HTTP = "$this->http->request('POST', 'charges');";

export function php(code: string): string {
  return `<?php
namespace App\\Service;

use App\\Entity\\Order;
use App\\Message\\{OrderEvent, OrderPaid, OrderPlaced, StockChanged};
use Doctrine\\DBAL\\Connection;
use Doctrine\\DBAL\\Exception\\UniqueConstraintViolationException;
use Doctrine\\ORM\\EntityManagerInterface;
use Symfony\\Component\\Messenger\\Attribute\\AsMessageHandler;
use Symfony\\Component\\Messenger\\MessageBusInterface;
use Symfony\\Component\\Messenger\\Stamp\\{DispatchAfterCurrentBusStamp, TransportMessageIdStamp};
use Symfony\\Contracts\\HttpClient\\HttpClientInterface;

${code}
`;
}

export function open({ body, signature, members = '', files }: Rule, to: Target): Shop {
  const head = signature ?? (to === 'inbox' ? '__invoke(OrderPlaced $event): void' : 'run(Order $order, array $rows)');
  const subject = php(`${to === 'inbox' ? "#[AsMessageHandler(bus: 'event.bus')]" : ''}
class Subject
{
    public function __construct(
        private EntityManagerInterface $em,
        private Connection $db,
        private MessageBusInterface $bus,
        private HttpClientInterface $http,
        private \\App\\Bus\\EventPublisher $publisher,
    ) {
    }

    public function ${head}
    {
        ${body}
    }
    ${members}
}`);
  return new Shop({ ...shopFiles([]), 'src/Service/Subject.php': subject, ...files });
}

export function outcomeOf({ reasons, questions = [] }: Prepared): string {
  const codes = reasons.map(({ code }) => code).filter((code) => code !== 'unanswered');
  return [...new Set([...codes, ...questions.map(({ id }) => `${id.replace(/:.*/, '')}?`)])].join(' ');
}

/** Asks for one transaction around all writes of a handler, in place of a default scope. */
export function closing(handler = 'Subject.run', answers: Answers = {}): { readonly answers: Answers } {
  return { answers: { [`gap:src/Service/${handler.replace(/\..*/, '')}.php:${handler}`]: 'close', ...answers } };
}

export function checkClosed(rule: Rule, handler = 'Subject.run'): Promise<void> {
  return check(rule, handler, 'dual-publish', closing(handler).answers);
}

/** Checks the outcome, and that the first choice of each question lets the rewrite through. An inbox is a transaction. */
export async function check(rule: Rule, handler: string, to: Target, given: Answers = {}): Promise<void> {
  const shop = open(rule, to);
  const prepared = await shop.rewrite(handler, to, { answers: given, transaction: true });
  expect(outcomeOf(prepared), prepared.reasons[0]?.message).toBe(rule.outcome);
  expect(prepared.changes.length > 0).toBe(rule.outcome === '');
  if (!/^(?:[\w-]+\? ?)+$/.test(rule.outcome)) return;
  const answers = Object.fromEntries(
    (prepared.questions ?? []).map(({ id, choices }) => [id, choices[0]?.value ?? '']),
  );
  expect((await shop.rewrite(handler, to, { answers: { ...given, ...answers }, transaction: true })).reasons).toEqual(
    [],
  );
}

export const base = shopFiles([]);
export const edited = (file: string, from: string, to: string): Record<string, string> => ({
  [file]: (base[file] ?? '').replace(from, to),
});
