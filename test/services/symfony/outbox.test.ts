import { writeFileSync } from 'node:fs';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { repetitions, withoutRerun } from '../../repetitions.js';
import { php, Shop } from './runtime/shop.js';
import { isHere } from '../target.js';

const uuid7 = /^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/;
const ownId = '018f2b6a-0000-4000-8000-000000000001';

describe.each([...withoutRerun('postgresql'), ...repetitions('mariadb')] as const)(
  'the generated PHP on %s',
  (dialect) => {
    describe.skipIf(!php.available || !isHere[dialect])('outbox and inbox', () => {
      let shop: Shop;
      beforeAll(async () => {
        shop = await Shop.create(dialect);
      });
      beforeEach(() => shop.reset());
      const sentOrders = (): unknown[] => shop.sent().map(({ orderId }) => orderId);

      it('store needs a transaction, never flushes, and is rolled back with it', async () => {
        const result = await shop.run(`
        $outside = $this->attempt(fn () => $this->outbox->store(new OrderPlaced(1)));
        $db = $this->em->getConnection();
        $db->beginTransaction();
        $this->outbox->store(new OrderPlaced(2));
        $db->rollBack();
        $this->em->persist(new Purchase(3));
        $envelope = $db->transactional(fn () => $this->outbox->store(new OrderPlaced(3)));
        return [$outside, $envelope->last(EventIdStamp::class)->getEventId()];`);
        const [row, ...others] = await shop.rows();
        expect(result).toEqual([expect.stringContaining('no transaction is open'), row?.id]);
        expect([row?.id, others, await shop.purchases(), shop.sent()]).toEqual([
          expect.stringMatching(uuid7),
          [],
          [],
          [],
        ]);
      });

      it('the aggregate is the entity that a message is about, whatever else is written', async () => {
        await shop.run(`
        use Acme\\Shop\\Entity\\Customer;
        class PurchaseMade { function __construct(public int $customerId, public int $purchaseId) {} }
        class Touched { function __construct(public int $tenantId, public ?string $login = null) {} }
        $write = fn (callable $change, object ...$messages) => $this->em->wrapInTransaction(function () use ($change, $messages) {
            $change();
            $this->em->flush();
            array_map([$this->outbox, 'store'], $messages);
        });
        [$ada, $bob, $purchase] = [new Customer('ada'), new Customer('bob'), new Purchase(2)];
        $write(fn () => array_map([$this->em, 'persist'], [$ada, $bob]), new Touched(2, 'ada'), new Touched(1, 'bob'));
        $write(fn () => [++$ada->points, $this->em->persist($purchase)], new PurchaseMade(1, 2));
        $write(fn () => [++$bob->points, $this->em->persist(new Purchase(3))], new Touched(3));
        $write(fn () => $this->em->remove($purchase), new Touched(1));
        $this->em->clear();
        ++$this->em->find(Customer::class, 1)->points;
        $this->outbox->storeOnly([OrderPlaced::class], function () {
            $this->commandBus->dispatch(new OrderPlaced(9));
            $this->em->flush();
        });`);
        const rows = await shop.database.query(
          "SELECT concat(aggregate_type, ' ', aggregate_id) AS name FROM outbox ORDER BY id",
        );
        expect(rows.map(({ name }) => name)).toEqual([
          'customer 1',
          'customer 2',
          'purchase 2',
          'customer 2',
          'purchase 2',
          'customer 1',
        ]);
      });

      it("a message's own eventId is the row's id, and a second message with it is kept too", async () => {
        await shop.run(
          `$this->store(new OrderPlaced(1, '${ownId}'), new OrderPlaced(2, '${ownId}'), new OrderPlaced(3, 'concert-7'));`,
        );
        expect((await shop.rows()).map(({ id }) => id)).toEqual([
          ownId,
          expect.stringMatching(uuid7),
          expect.stringMatching(uuid7),
        ]);
      });

      it('dualPublish sends after the commit, in order, and the relay repeats the listed messages exactly', async () => {
        const result = await shop.run(`
        return $this->outbox->dualPublish([OrderPlaced::class, OrderShipped::class], function () {
          $this->send($placed = new OrderPlaced(1), new DelayStamp(60000));
          $placed->orderId = 99;
          $this->send(new Note(2));
          $this->send(new OrderShipped(3));
          $this->send(new Call(fn () => $this->save(1)));
          return [$this->countSent(), $this->em->getConnection()->fetchFirstColumn('SELECT id FROM purchase')];
        });`);
        expect(result).toEqual([0, [1]]);
        const [placed, shipped] = (await shop.rows()).map(({ id }) => id);
        const legacy = shop.sent();
        expect(legacy).toMatchObject([
          { transport: 'async', orderId: 1, eventId: placed, delay: 60_000, bus: 'event.bus' },
          { transport: 'async', orderId: 2, eventId: expect.stringMatching(uuid7) },
          { transport: 'async', orderId: 3, eventId: shipped },
          { transport: 'audit', orderId: 3, eventId: shipped },
        ]);
        await shop.age('outbox', ['occurred_at'], -60); // so that none of the delay has passed
        await shop.relay();
        expect(shop.sent().slice(4)).toEqual(legacy.filter(({ orderId }) => orderId !== 2));
      });

      it('work that throws leaves nothing, and closes the entity manager only after a write', async () => {
        const result = await shop.run(`
        $fail = fn (bool $flushes) => [$this->attempt(fn () => $this->outbox->dualPublish([OrderPlaced::class], function () use ($flushes) {
          $flushes ? $this->save(1) : $this->em->flush();
          $flushes && $this->send(new OrderPlaced(1));
          $this->send(new Note(2));
          throw new RuntimeException('no stock');
        })), $this->em->isOpen()];
        return [$fail(false), $fail(true)];`);
        expect(result).toEqual([
          ['no stock', true],
          ['no stock', false],
        ]);
        expect([await shop.rows(), await shop.purchases(), shop.sent()]).toEqual([[], [], []]);
      });

      it('a failed store fails the scope even if the work catches it', async () => {
        const error = await shop.run(`
        return $this->attempt(fn () => $this->outbox->dualPublish([Note::class], function () {
          $this->save(1);
          $this->attempt(fn () => $this->send(new Note(1, fn () => 1)));
        }));`);
        expect(error).toContain('Cannot store "Acme\\Shop\\Message\\Note"');
        expect(await shop.purchases()).toEqual([]);
      });

      it("a failed store also fails a caller's transaction that catches it", async () => {
        const errors = await shop.run(`
        $store = fn () => $this->attempt(fn () => $this->outbox->dualPublish([Note::class], fn () => $this->send(new Note(1, fn () => 1))));
        $db = $this->em->getConnection();
        $work = fn () => [$db->insert('purchase', ['id' => 1]), $store()];
        return [$this->attempt(fn () => $db->transactional($work)), $this->attempt(fn () => $this->outbox->dualPublish([], $work))];`);
        expect(errors).toEqual([expect.stringContaining('rollback'), expect.stringContaining('Cannot store')]);
        expect(await shop.purchases()).toEqual([]);
      });

      it('no later flush saves an entity whose message was rolled back', async () => {
        await shop.run(`
        $this->attempt(fn () => $this->outbox->dualPublish([OrderPlaced::class], function () {
          $this->em->persist(new Purchase(1));
          $this->send(new OrderPlaced(1));
          throw new RuntimeException();
        }));
        $this->attempt(fn () => $this->em->flush());`);
        expect(await shop.purchases()).toEqual([]);
      });

      it('a caught failure of a flush, or a savepoint that is rolled back, loses only its own part', async () => {
        await shop.run(`
        $db = $this->em->getConnection();
        $this->outbox->dualPublish([OrderPlaced::class], function () use ($db) {
          $this->save(1);
          $this->em->clear();
          $this->attempt(fn () => $this->save(1));
          $this->attempt(fn () => $db->transactional(function () { $this->send(new OrderPlaced(1)); throw new RuntimeException(); }));
          $this->send(new OrderPlaced(2));
        });`);
        expect([sentOrders(), await shop.purchases(), (await shop.rows()).length]).toEqual([[2], [1], 1]);
      });

      it.runIf(dialect === 'postgresql')(
        'a transaction that a caught error aborted is not taken for committed',
        async () => {
          const result = await shop.run(`
        $error = $this->attempt(fn () => $this->outbox->dualPublish([OrderPlaced::class], function () {
          $this->send(new OrderPlaced(1));
          $this->attempt(fn () => $this->em->getConnection()->executeStatement('SELECT 1 / 0'));
        }));
        $this->outbox->dualPublish([OrderPlaced::class], fn () => $this->send(new OrderPlaced(2)));
        return $error;`);
          expect([result, sentOrders()]).toEqual([expect.stringContaining('aborted'), [2]]);
        },
      );

      it("under doctrine_transaction it sends after the middleware's commit, and nothing after its rollback", async () => {
        const result = await shop.run(`
        $handle = fn (int $id, bool $fails) => $this->attempt(fn () => $this->commandBus->dispatch(new Call(function () use ($id, $fails) {
          $this->outbox->dualPublish([OrderPlaced::class], function () use ($id) {
            $this->send(new Note($id));
            $this->send(new OrderPlaced($id), new DispatchAfterCurrentBusStamp());
          });
          $this->countSent() === 0 || throw new LogicException('too early');
          $fails && throw new RuntimeException('no stock');
        })));
        return [$handle(1, true), $handle(2, false), $this->countSent()];`);
        expect(result).toEqual([expect.stringContaining('no stock'), null, 2]);
        expect([sentOrders(), (await shop.rows()).length]).toEqual([[2, 2], 1]);
      });

      it("in a caller's own transaction it sends after the commit", async () => {
        const result = await shop.run(`
        $this->em->wrapInTransaction(fn () => $this->outbox->dualPublish([OrderPlaced::class], fn () => $this->send(new OrderPlaced(1))));
        return $this->countSent();`);
        expect([result, sentOrders()]).toEqual([1, [1]]);
      });

      it('the innermost scope that lists a message decides, and it is stored once', async () => {
        await shop.run(`
        $this->outbox->dualPublish([OrderPlaced::class], function () {
          $this->outbox->storeOnly([OrderPlaced::class], fn () => $this->send(new OrderPlaced(1)));
          $this->outbox->storeOnly([OrderShipped::class], fn () => $this->send(new OrderPlaced(2)));
          $this->send($this->outbox->store(new OrderPlaced(3)));
          $this->attempt(fn () => $this->outbox->dualPublish([], function () { $this->send(new OrderPlaced(4)); throw new RuntimeException(); }));
        });`);
        expect([sentOrders(), (await shop.rows()).length]).toEqual([[2, 3], 3]);
      });

      it('a failed send is thrown after the commit, or logged', async () => {
        writeFileSync(shop.file('async.down'), '');
        const result = await shop.run(`
        $place = fn (int $id, bool $logs) => $this->attempt(fn () => $this->outbox->dualPublish([OrderShipped::class], function () use ($id) {
          $this->save($id);
          $this->send(new OrderShipped($id));
        }, $logs));
        return [$place(1, false), $place(2, true)];`);
        expect(result).toEqual(['The broker is down.', null]);
        expect([await shop.purchases(), (await shop.rows()).length]).toEqual([[1, 2], 2]);
      });

      it('a message for doctrine:// that is not listed stays in the transaction', async () => {
        const result = await shop.run(`
        $this->send(new Reminder(0));
        $count = fn () => (int) $this->em->getConnection()->fetchOne('SELECT COUNT(*) FROM messenger_messages');
        return $this->outbox->storeOnly([], function () use ($count) { $this->send(new Reminder(1)); return $count(); });`);
        expect(result).toBe(2);
      });

      it('a port gets its messages after the commit, and from the relay', async () => {
        const result = await shop.run(`
        $publish = fn (int ...$ids) => $this->outbox->publishThrough(EventBus::class, 'publish', array_map(fn ($id) => new OrderPlaced($id), $ids));
        $during = $this->outbox->dualPublish([OrderPlaced::class], function () use ($publish) { $publish(1, 2); return $this->countSent(); });
        $this->outbox->storeOnly([OrderPlaced::class], fn () => $publish(3));
        return [$during, $this->attempt(fn () => $publish(4))];`);
        expect(result).toEqual([0, expect.stringContaining('must be called inside')]);
        await shop.relay();
        expect(shop.sent().map(({ transport, orderId }) => `${transport} ${orderId}`)).toEqual(
          [1, 2, 1, 2, 3].map((id) => `port ${id}`),
        );
      });

      it('the inbox runs the work once per event and consumer, and again after a failure', async () => {
        const result = await shop.run(`
        $handle = fn (string $consumer, ?string $id) => $this->inbox->handleOnce(new OrderPlaced(1, $id), $consumer, fn () => 'done');
        $this->attempt(fn () => $this->inbox->handleOnce(new OrderPlaced(1, '${ownId}'), 'billing', fn () => throw new RuntimeException()));
        return [$handle('billing', '${ownId}'), $handle('billing', strtoupper('${ownId}')), $handle('Billing', '${ownId}'), $handle('billing', null), $handle('billing', null)];`);
        expect(result).toEqual(['done', null, 'done', 'done', 'done']);
        expect(await shop.console(['app:inbox:metrics'])).toContain('inbox_duplicates_total{consumer="billing"} 1\n');
      });

      it("the inbox row goes with doctrine_transaction's flush, and the stamp identifies the event", async () => {
        await shop.database.run('INSERT INTO purchase (id) VALUES (1)');
        const result = await shop.run(`
        $handle = fn (int $id) => $this->attempt(fn () => $this->commandBus->dispatch(
          new Call(fn ($message) => $this->inbox->handleOnce($message, 'billing', fn () => $this->em->persist(new Purchase($id)))),
          [new EventIdStamp($id < 3 ? '${ownId}' : '${ownId.replace(/1$/, '2')}')],
        ));
        return [$handle(3), $handle(4), $handle(1)];`);
        expect(result).toEqual([null, null, expect.stringMatching(/duplicate/i)]);
        expect(await shop.purchases()).toEqual([1, 3]);
        expect(await shop.database.query('SELECT duplicates FROM inbox')).toEqual([{ duplicates: 1 }]);
      });

      it("a worker's handler that swallows the failure of a scope cannot flush what is left of it", async () => {
        const error = await shop.run(String.raw`
        $message = new OrderPlaced(1, '${ownId}');
        $this->receivedIds->onReceived(new Symfony\Component\Messenger\Event\WorkerMessageReceivedEvent(new Symfony\Component\Messenger\Envelope($message), 'async'));
        return $this->attempt(fn () => $this->inbox->handleOnce($message, 'billing', function () {
          $this->attempt(fn () => $this->outbox->storeOnly([], function () { $this->save(1); throw new RuntimeException(); }));
          $this->save(2);
        }));`);
        expect([error, await shop.purchases()]).toEqual([expect.stringContaining('Cannot flush'), []]);
      });

      it('of two deliveries at once, one does the work', async () => {
        const deliver = (id: number): Promise<unknown> =>
          shop.run(`
          touch(getenv('WORK_DIR').'/ready-${id}');
          while (count(glob(getenv('WORK_DIR').'/ready-*')) < 2) usleep(1000);
          $this->inbox->handleOnce(new OrderPlaced(1, '${ownId}'), 'billing', function () { usleep(200000); $this->save(${id}); });`);
        await Promise.all([deliver(1), deliver(2)]);
        expect(await shop.purchases()).toHaveLength(1);
      });
    });
  },
);
