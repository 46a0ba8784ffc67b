// What happens between a `store` and its dispatch, and at a send that others hear of.
import { writeFileSync } from 'node:fs';
import { beforeAll, beforeEach, describe, expect, inject, it } from 'vitest';
import { editFile } from '../../release/fixture.js';
import { isHere } from '../target.js';
import { php, Shop } from './runtime/shop.js';

const PRELUDE = String.raw`
  $db = $this->em->getConnection();
  $other = Doctrine\DBAL\DriverManager::getConnection($db->getParams());
  $seen = fn () => (int) $other->fetchOne('SELECT COUNT(*) FROM purchase');
  $store = fn (object $message, object ...$stamps) => $this->outbox->store($message, $stamps, alsoSends: true);
  $delays = fn () => array_map(
    fn (array $row) => (int) round((strtotime($row[0]) - strtotime($row[1])) / 3600),
    $db->fetchAllNumeric('SELECT available_at, created_at FROM messenger_messages ORDER BY id'),
  );
  [$hour, $day] = [new DelayStamp(3_600_000), new DelayStamp(86_400_000)];`;

const hasNewMessenger = !['5.4', '6.4'].includes(inject('symfony'));

function prepare(root) {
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
      // A rollback behind DBAL's back is what the server does after a deadlock.
      const result = await run(`
        if (!$db->getNestTransactionsWithSavepoints()) $db->setNestTransactionsWithSavepoints(true);
        $this->em->getEventManager()->addEventListener('postPersist', new class ($db) {
          public function __construct(private $db) {}
          public function postPersist() { [$this->db->executeStatement('ROLLBACK'), throw new DomainException('Deadlock')]; }
        });
        $error = $this->attempt(fn () => $this->em->wrapInTransaction(fn () => [$this->save(1), $store(new OrderPlaced(1))]));
        $db->transactional(fn () => $db->insert('purchase', ['id' => 2]));
        return [$error, $db->getTransactionNestingLevel(), $seen()];`);

      expect(result).toEqual(['Deadlock', 0, 1]);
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
