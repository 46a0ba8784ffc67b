/** Generates Messenger handlers from a seed. Each exists twice: `Old…` stays as it is, and `New…` gets the inbox. */
import { appendFileSync, cpSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { createRandom } from '../../../oracle/grammar.js';
import { editFile } from '../../../files.js';

const lateFlush = String.raw`Acme\Shop\Subscribers\LateFlush`;
const buses = {
  plain: '~',
  transaction: `{ middleware: [doctrine_transaction, ${lateFlush}] }`,
  closing: `{ middleware: [${lateFlush}, close_connection] }`,
  bare: `{ default_middleware: false, middleware: [{ add_bus_name_stamp_middleware: [bare] }, ${lateFlush}, send_message, handle_message] }`,
};

const persist = '$this->em->persist(new Purchase(random_int(1, 2 ** 30)));';
const statements: readonly ((call: string) => string)[] = [
  (call) => `${persist} ${call}`,
  (call) => `${persist} $this->em->flush(); ${call}`,
  (call) => `try { ${call} } catch (\\RuntimeException) { ${persist} $this->em->flush(); }`,
  (call) => `try { ${call} } finally { ${persist} $this->em->flush(); }`,
  (call) => `$this->em->getConnection()->transactional(function () { ${persist} $this->em->flush(); ${call} });`,
  (call) => `$this->bus->dispatch(new OrderPlaced(1)); ${call}`,
  (call) => `$this->bus->dispatch(new OrderPlaced(2), [new DispatchAfterCurrentBusStamp()]); ${call}`,
];
const putOff = ['$job, [new DelayStamp(1)]', 'clone $job', '$job, [new DispatchAfterCurrentBusStamp()]'].map(
  (args) => (bus: string) => `if ($this->outside->isBusy()) { $this->${bus}->dispatch(${args}); return; }`,
);

export interface Generated {
  readonly seed: number;
  readonly bus: string;
  /** Whether the id is also in the message, and so survives a second dispatch. */
  readonly hasOwnId: boolean;
  readonly body: string;
}

/** Any 12 seeds in a row have each bus with and without a second dispatch, and that with either kind of id. */
export function generateSubscriber(seed: number): Generated {
  const random = createRandom(seed);
  const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)] as Item;
  const bus = Object.keys(buses)[seed % 4] ?? '';
  const lines = [1, 2].map((step) => pick(statements)(`$this->outside->call('step ${step}');`));
  if (seed % 3 !== 0) lines.splice(pick([0, 1]), 0, pick(putOff)(bus));
  return { seed, bus, hasOwnId: seed % 3 === 1, body: lines.join('\n        ') };
}

/** Adds the subscribers to the shop, with their buses and their transport. */
export function addSubscribers(root: string, subscribers: readonly Generated[]): void {
  cpSync(path.resolve('test/services/symfony/subscribers/php'), path.join(root, 'src/Subscribers'), {
    recursive: true,
  });
  const routes: string[] = [];
  for (const subscriber of subscribers)
    for (const name of [`Old${subscriber.seed}`, `New${subscriber.seed}`]) {
      writeFileSync(path.join(root, `src/Message/${name}Job.php`), renderMessage(name, subscriber));
      writeFileSync(path.join(root, `src/Subscribers/${name}.php`), renderHandler(name, subscriber));
      routes.push(`Acme\\Shop\\Message\\${name}Job: jobs`);
    }
  const entries = {
    buses: Object.entries(buses).map(([name, options]) => `${name}: ${options}`),
    transports: ["jobs: 'queue://'"],
    routing: routes,
  };
  for (const [key, lines] of Object.entries(entries))
    editFile(root, 'config/packages/framework.yaml', (text) =>
      text.replace(`${key}:`, [`${key}:`, ...lines].join('\n            ')),
    );
  appendFileSync(path.join(root, 'config/services.yaml'), services);
}

const services = String.raw`
    close_connection:
        class: Symfony\Bridge\Doctrine\Messenger\DoctrineCloseConnectionMiddleware
    Acme\Shop\Subscribers\Trial:
        public: true
        arguments: ['@messenger.routable_message_bus']
    Outboxify\Bundle\Doctrine\InboxClaims:
        arguments: { $claimWaitSeconds: '%env(float:CLAIM_WAIT)%' }
    logger:
        class: Symfony\Component\HttpKernel\Log\Logger
        autowire: false
        arguments: [notice, '%env(WORK_DIR)%/log']

parameters:
    env(CLAIM_WAIT): '600'
`;

function renderMessage(name: string, { hasOwnId }: Generated): string {
  return String.raw`<?php
namespace Acme\Shop\Message;

final class ${name}Job
{
    public function __construct(public string $${hasOwnId ? 'eventId' : 'text'}, public int $occurredAt = 0) {}
}
`;
}

function renderHandler(name: string, { body, bus }: Generated): string {
  return String.raw`<?php
namespace Acme\Shop\Subscribers;

use Acme\Shop\Entity\Purchase;
use Acme\Shop\Message\{${name}Job, OrderPlaced};
use Doctrine\ORM\EntityManagerInterface;
use Symfony\Component\Messenger\Attribute\AsMessageHandler;
use Symfony\Component\Messenger\MessageBusInterface;
use Symfony\Component\Messenger\Stamp\{DelayStamp, DispatchAfterCurrentBusStamp};

#[AsMessageHandler]
final class ${name}
{
    public function __construct(private EntityManagerInterface $em, private MessageBusInterface $bus, private MessageBusInterface $${bus}, private Outside $outside) {}

    public function __invoke(${name}Job $job): void
    {
        ${body}
    }
}
`;
}
