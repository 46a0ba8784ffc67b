// What happens between a `store` and its dispatch, and at a send that others hear of.
import { writeFileSync } from 'node:fs';
import { beforeAll, beforeEach, describe, expect, inject, it } from 'vitest';
import { editFile } from '../../files.js';
import { isHere } from '../target.js';
import { php, Shop } from './runtime/shop.js';

const PRELUDE = String.raw`
  $db = $this->em->getConnection();
  $other = Doctrine\DBAL\DriverManager::getConnection($db->getParams());
  $seen = fn () => (int) $other->fetchOne('SELECT COUNT(*) FROM purchase');
  $store = fn (object $message, object ...$stamps) => $this->outbox->store($message, $stamps, alsoSends: true);
  $delays = fn () => array_map(
    fn (array $row) => (int) round((strtotime($row[0]) - strtotime($row[1])) / 3600),
    $db->fetchAllNumeric('SELECT available_at, created_at FROM messenger_messages WHERE delivered_at IS NULL ORDER BY id'),
  );
  [$hour, $day] = [new DelayStamp(3_600_000), new DelayStamp(86_400_000)];`;

const hasNewMessenger = !['5.4', '6.4'].includes(inject('symfony'));

/** Runs what a scenario has put into `$GLOBALS['middleware']`. */
const MIDDLEWARE = String.raw`<?php
namespace Acme\Shop;
use Symfony\Component\Messenger\{Envelope, Middleware\MiddlewareInterface, Middleware\StackInterface};
final class Scripted implements MiddlewareInterface {
  public function handle(Envelope $envelope, StackInterface $stack): Envelope {
    $next = fn () => $stack->next()->handle($envelope, $stack);
    return isset($GLOBALS['middleware']) ? $GLOBALS['middleware']($next) ?? $envelope : $next();
  }
}`;

function prepare(root) {
  writeFileSync(`${root}/src/Scripted.php`, MIDDLEWARE);
  editFile(root, 'config/packages/framework.yaml', (text) =>
    text.replace('event.bus: ~', String.raw`event.bus: { middleware: [Acme\Shop\Scripted] }`),
  );
  editFile(root, 'src/ScenarioCommand.php', (text) =>
    text.replace('private Inbox $inbox,', '$& private \\Psr\\EventDispatcher\\EventDispatcherInterface $events,'),
  );
  if (hasNewMessenger)
    editFile(root, 'config/packages/framework.yaml', (text) => text.replace('secret: none', '$&\n    lock: flock'));
}

describe.each(['postgresql', 'mariadb'] as const)('the generated PHP on %s', (dialect) => {
  describe.skipIf(!php.available || !isHere[dialect])('with a stored message', () => {
    let shop: Shop;
    beforeAll(async () => {
      shop = await Shop.create(dialect, { prepare, recovers: true });
    });
    beforeEach(async () => {
      await shop.reset();
      await shop.database.run('DELETE FROM messenger_messages');
    });
    const run = (code: string) => shop.run(PRELUDE + code);

    it('queues one instance once for each of its dispatches, also after a retry', async () => {
      const delays = await run(`
        $reminder = new Reminder(1);
        $work = fn () => [$store($reminder, $hour), $store($reminder, $day)];
        $this->attempt(fn () => $db->transactional(fn () => [$work(), throw new DomainException()]));
        $db->transactional($work);
        [$this->send($reminder, $hour), $this->send($reminder, $day)];
        return $delays();`);

      expect(delays).toEqual([1, 24]);
    });

    it('sends one instance with the stamps of each dispatch if the outbox is missing', async () => {
      await shop.database.run('ALTER TABLE outbox RENAME TO gone');
      await run(`
        $placed = new OrderPlaced(1);
        $db->transactional(fn () => [$store($placed, $hour), $store($placed, $day)]);
        [$this->send($placed, $hour), $this->send($placed, $day)];`).finally(() =>
        shop.database.run('ALTER TABLE gone RENAME TO outbox'),
      );

      expect(shop.sent().map(({ delay }) => delay)).toEqual([3_600_000, 86_400_000]);
    });

    it('gives a dispatch that differs from its store one outcome', async () => {
      writeFileSync(shop.file('async.down'), '');
      const result = await run(`
        [$placed, $reminder] = [new OrderPlaced(1), new Reminder(1)];
        $db->transactional(fn () => [$store($reminder), $store($placed)]);
        $this->send($reminder, $day);
        return [$this->attempt(fn () => $this->send($placed, $day)), $delays()];`);

      expect([result, await shop.rows()]).toEqual([['The broker is down.', [24]], []]);
    });

    it("holds a flush that API Platform's listener for Mercure has nothing to publish for", async () => {
      const counts = await run(String.raw`
        eval('namespace ApiPlatform\Doctrine; class PublishMercureUpdatesListener {
          private array $createdObjects = [];
          function onFlush() { $this->createdObjects = $GLOBALS["resources"]; }
          function postFlush() {}
        }');
        $this->em->getEventManager()->addEventListener(['onFlush', 'postFlush'], new ApiPlatform\Doctrine\PublishMercureUpdatesListener());
        $save = fn (int $id) => $this->outbox->scope()->dualPublish([OrderPlaced::class], fn () => [$this->save($id), $seen()][1]);
        $GLOBALS['resources'] = [];
        $held = $save(1);
        $GLOBALS['resources'] = [new stdClass()];
        return [$held, $save(2)];`);

      expect(counts).toEqual([0, 2]);
    });

    it.runIf(dialect === 'mariadb')("mends the connection after a deadlock in a released patch's flush", async () => {
      // The rival has written more, so the server rolls the patch back.
      const result = await run(`
        if (!$db->getNestTransactionsWithSavepoints()) $db->setNestTransactionsWithSavepoints(true);
        ['host' => $host, 'user' => $user, 'password' => $password, 'dbname' => $name, 'port' => $port] = $db->getParams();
        $rival = new mysqli($host, $user, $password, $name, $port);
        $rival->query('BEGIN');
        $rival->query('INSERT INTO purchase (id) VALUES ('.implode('), (', range(100, 300)).')');
        $error = $this->attempt(fn () => $this->em->wrapInTransaction(fn () => [
          $this->save(1),
          $store(new OrderPlaced(1)),
          $rival->query('INSERT INTO purchase (id) VALUES (1)', MYSQLI_ASYNC),
          $this->save(100),
        ]));
        [$rival->reap_async_query(), $rival->query('ROLLBACK')];
        $db->transactional(fn () => $db->insert('purchase', ['id' => 2]));
        return [$error, $db->getTransactionNestingLevel(), $seen()];`);

      expect(result).toEqual([expect.stringContaining('1213 Deadlock found'), 0, 1]);
    });

    it.runIf(hasNewMessenger).each([
      [
        'the explicit form',
        '$this->outbox->transactional(fn () => [$this->save(1), array_map($store, $all)]); $send();',
      ],
      ['a scope', '$this->outbox->scope()->dualPublish([OrderPlaced::class], fn () => [$this->save(1), $send()]);'],
    ])('tells listeners of each send after it and its commit, in %s', async (_, code) => {
      const heard = await run(String.raw`
        [$all, $heard] = [[new Reminder(1), new OrderPlaced(1)], []];
        $send = fn () => array_map([$this, 'send'], $all);
        $listen = function () use (&$heard, $seen) { $heard[] = [$seen(), $this->countSent()]; };
        $this->events->addListener(Symfony\Component\Messenger\Event\MessageSentToTransportsEvent::class, $listen);
        ${code}
        return $heard;`);

      expect(heard).toEqual([
        [1, 0],
        [1, 1],
      ]);
    });

    const AUDIT = String.raw`
      $this->events->addListener(Symfony\Component\Messenger\Event\MessageSentToTransportsEvent::class, function ($event) {
        $message = $event->getEnvelope()->getMessage();
        if ($message instanceof Call) return;
        $GLOBALS['heard'][] = $id = $message->orderId;
        $this->em->persist(new Purchase(100 + $id));
      });
      $later = new DispatchAfterCurrentBusStamp();
      $handle = fn (Closure $work) => $this->attempt(fn () => $this->commandBus->dispatch(new Call($work)));`;

    it.runIf(hasNewMessenger).each([
      ['without a stamp', '$this->send($message)'],
      ["with the rewrite's stamp", '$this->send($message, $later)'],
    ])("saves what a listener persists for a dispatch in the bus's transaction, %s", async (_, dispatch) => {
      await run(`${AUDIT} $handle(fn () => [$this->save(1), $store($message = new OrderPlaced(1)), ${dispatch}]);`);

      expect([await shop.purchases(), shop.sent().length]).toEqual([[1, 101], 1]);
    });

    it.runIf(hasNewMessenger).each([
      ['a broker', 'OrderPlaced', 'dualPublish([OrderPlaced::class], $work)'],
      ['doctrine://', 'Reminder', 'transactional($work)'],
    ])("tells listeners of a scope's postponed message for %s only if it is sent", async (_, message, call) => {
      const heard = await run(`${AUDIT}
        $publish = function (int $id) use ($later) {
          $work = fn () => [$this->save($id), $this->commandBus->dispatch(new ${message}($id), [$later])];
          $this->outbox->scope()->${call};
        };
        $handle(fn () => $publish(1));
        $handle(fn () => [$publish(2), throw new DomainException()]);
        return $GLOBALS['heard'];`);

      expect([heard, await shop.purchases()]).toEqual([[1], [1, 101]]);
    });

    it.each([
      ['keeps the message back', 'return $fails() ? null : $next();', 0],
      ['goes on', '$fails(); return $next();', 1],
      ['has sent the message', '$sent = $next(); $fails(); return $sent;', 1],
    ])('keeps the writes if a middleware catches a failed statement and %s', async (_, code, count) => {
      await run(`
        $this->save(1);
        $fails = fn () => $this->attempt(fn () => $db->insert('purchase', ['id' => 1]));
        $GLOBALS['middleware'] = function ($next) use ($db, $fails) { $db->insert('purchase', ['id' => 3]); ${code} };
        $placed = new OrderPlaced(2);
        $this->outbox->transactional(fn () => [$this->save(2), $store($placed)]);
        $this->send($placed);`);

      expect(await shop.purchases()).toEqual([1, 2, 3]);
      expect(shop.sent()).toHaveLength(count);
      expect(await shop.rows()).toMatchObject(shop.sent().map(({ eventId }) => ({ id: eventId, status: 'sent' })));
    });

    it('lets a worker handle its messages while the outbox is locked', async () => {
      const lock = dialect === 'mariadb' ? 'LOCK TABLES outbox WRITE' : 'BEGIN; LOCK TABLE outbox';
      const code = await run(`
        foreach (range(1, 8) as $id) $this->send(new Reminder($id));
        $other->executeStatement('${lock}');
        $noPauses = 'OUTBOX_IDLE_MAX_MS=1 OUTBOX_BROKER_WAIT_MS=1 OUTBOX_BROKER_WAIT_MAX_MS=1';
        exec("$noPauses timeout -s KILL 12 ".PHP_BINARY.' bin/console messenger:consume database --limit=8 2>&1', $output, $code);
        return $code;`);

      expect(code).toBe(0);
    });

    it("leaves the id of a scope's insert to its caller, until the next statement", async () => {
      const ids = await run(`
        $db->executeStatement('CREATE TEMPORARY TABLE counted (id SERIAL PRIMARY KEY, n int)');
        $prepared = $db->prepare('INSERT INTO counted (n) VALUES (1)');
        $insert = fn () => $this->outbox->scope()->dualPublish(
          [OrderPlaced::class],
          fn () => [$db->insert('counted', ['n' => 1]), $this->send(new OrderPlaced(1))],
        );
        $idAfter = fn (Closure $work) => (int) [$work(), $db->lastInsertId()][1];
        $ids = array_map($idAfter, [$insert, $insert, fn () => $prepared->executeStatement()]);
        $ids[] = $db->transactional(fn () => $idAfter($insert));
        $insert();
        $db->insert('purchase', ['id' => 1]);
        $this->attempt(function () use ($db, &$last) { $last = $db->lastInsertId(); });
        return [...$ids, (int) $last];`);

      expect(ids).toEqual([1, 2, 3, 4, dialect === 'mariadb' ? 0 : 5]);
    });

    it.runIf(hasNewMessenger)('takes no lock for a message that deduplicates itself before its commit', async () => {
      await run(String.raw`
        use Symfony\Component\Messenger\{Message\DefaultStampsProviderInterface, Stamp};
        $GLOBALS['key'] = Uuid::v4()->toRfc4122();
        final class Unique implements DefaultStampsProviderInterface {
          public function getDefaultStamps(): array { return [new Stamp\DeduplicateStamp($GLOBALS['key'])]; }
        }
        $route = new Stamp\TransportNamesStamp(['async']);
        $this->attempt(fn () => $db->transactional(fn () => [$store(new Unique(), $route), throw new DomainException()]));
        $db->transactional(fn () => $store($GLOBALS['unique'] = new Unique(), $route));
        $this->send($GLOBALS['unique'], $route);`);

      expect(await shop.rows()).toMatchObject([{ status: 'sent', id: shop.sent()[0]?.eventId }]);
    });
  });
});
