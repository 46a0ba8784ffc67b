import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { eventually } from '../relay/relay-kit.js';
import { service } from '../service.js';
import { isHere } from '../target.js';
import { pausingProxy } from './runtime/pausing-proxy.js';
import { php, Shop, type Process } from './runtime/shop.js';

const [rabbitmq, redis] = await Promise.all([service('rabbitmq'), service('redis')]);

const eager = { OUTBOX_RECOVERY_GRACE_MS: '0', OUTBOX_BROKER_WAIT_MS: '20', OUTBOX_BROKER_WAIT_MAX_MS: '40' };
const unsent = (message: string): string =>
  `$this->em->wrapInTransaction(fn () => $this->outbox->store(new ${message}(1), alsoSends: true));`;

/** Counts the rounds of a worker. The first one makes a query, so that the application has an open connection. */
const counter = String.raw`<?php
namespace Acme\Shop;

#[\Symfony\Component\EventDispatcher\Attribute\AsEventListener]
final class Rounds
{
    private int $count = 0;

    public function __construct(private \Doctrine\ORM\EntityManagerInterface $em) {}

    public function __invoke(\Symfony\Component\Messenger\Event\WorkerRunningEvent $event): void
    {
        0 === $this->count++ && $this->em->getConnection()->executeStatement('CREATE TEMPORARY TABLE own (id INT)');
        @unlink(getenv('WORK_DIR').'/look') && $this->em->getConnection()->fetchOne('SELECT COUNT(*) FROM own') == 0 && print "has its session\n";
        echo '~';
    }
}`;

const createShop = (dialect: 'postgresql' | 'mariadb'): Promise<Shop> =>
  Shop.create(dialect, { recovers: true, finish: (root) => writeFileSync(path.join(root, 'src/Rounds.php'), counter) });

async function untilMoreRounds(worker: Process, count: number): Promise<void> {
  const rounds = (output: string): number => output.split('~').length;
  const goal = rounds(worker.output()) + count;
  await eventually(worker.output, (output) => rounds(output) >= goal, 60_000);
}

const untilSent = (shop: Shop): Promise<unknown> =>
  eventually(
    () => shop.rows(),
    (rows) => rows.every(({ status }) => status === 'sent'),
    60_000,
  );

describe.skipIf(!php.available)("a Symfony worker's recovery", () => {
  for (const dialect of ['postgresql', 'mariadb'] as const)
    it.skipIf(!isHere[dialect])(`waits only once for a silent ${dialect}, and goes on when that answers`, async () => {
      const shop = await createShop(dialect);
      const proxy = await pausingProxy(shop.databaseUrl());
      const env = { ...eager, DATABASE_URL: proxy.url, OUTBOX_IDLE_MAX_MS: '200' };
      const worker = shop.start(['messenger:consume', 'audit', '--sleep=0.02'], env);
      await untilMoreRounds(worker, 2);
      await proxy.pauseAtNextConnection();
      await shop.run(unsent('OrderPlaced'));
      await untilMoreRounds(worker, 100);
      // One probe, on MariaDB after a login. A slow machine may have replaced it.
      expect(proxy.connections()).toBeLessThanOrEqual(3);
      expect(shop.sent()).toEqual([]);

      proxy.resume();
      await untilSent(shop);
      writeFileSync(shop.file('look'), '');
      await eventually(worker.output, (text) => text.includes('has its session'));
    });

  it.skipIf(!isHere.postgresql || !rabbitmq.available)('does not call a RabbitMQ that is silent', async () => {
    const [shop, proxy] = await Promise.all([createShop('postgresql'), pausingProxy(rabbitmq.url)]);
    const env = { ...eager, AMQP_DSN: `${proxy.url.replace(/\/$/, '')}/%2f/stock_${randomBytes(4).toString('hex')}` };
    await shop.run(unsent('StockChanged'), env);
    proxy.pause();
    const worker = shop.start(['messenger:consume', 'audit', '--sleep=0.02', '-v'], env);
    await eventually(worker.output, (text) => text.includes('does not answer'), 60_000);
    await untilMoreRounds(worker, 100);
    expect(proxy.connections()).toBeLessThanOrEqual(2);

    proxy.resume();
    await untilSent(shop);
  });

  it.skipIf(!isHere.postgresql || !redis.available)('builds no transport for a Redis that is silent', async () => {
    const [shop, proxy] = await Promise.all([createShop('postgresql'), pausingProxy(redis.url)]);
    const ask = (tries: number): Promise<unknown> =>
      shop.run(String.raw`
        $brokers = new Outboxify\Bundle\Relay\SilentBrokers();
        $brokers->isInWorker = true;
        $build = fn () => $brokers->supports('${proxy.url}', ['transport_name' => 'jobs']);
        for ($try = 0; $try < ${tries} && null !== ($error = $this->attempt($build)); ++$try) usleep(10000);
        return $error;`);
    expect(await ask(6000)).toBeNull();
    proxy.pause();
    expect(await ask(20)).toMatch(/does not answer/);
    expect(proxy.connections()).toBe(1);
  });
});
