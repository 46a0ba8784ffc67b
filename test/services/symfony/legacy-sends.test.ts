import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { repetitions, withoutRerun } from '../../repetitions.js';
import { php, Shop } from './runtime/shop.js';
import { isHere } from '../target.js';

const [sent, unconfirmed] = ['legacy publish: sent', 'legacy publish: not confirmed'];
const ownId = '018f2b6a-0000-4000-8000-000000000001';

/** Each form of a handler, as a PHP closure that takes the message. */
const scoped = '(fn ($message) => $this->outbox->dualPublish([$message::class], fn () => $this->send($message)))';
const explicit =
  '(fn ($message) => $this->send($this->em->wrapInTransaction(fn () => $this->outbox->store($message, alsoSends: true))))';
const withoutFlag = explicit.replace(', alsoSends: true', '');
const port =
  "(fn ($message) => $this->outbox->dualPublish([], fn () => $this->outbox->publishThrough(EventBus::class, 'publish', [$message])))";

const lastErrors = "$this->em->getConnection()->fetchFirstColumn('SELECT last_error FROM outbox ORDER BY id')";

function addDeduplication(root: string): void {
  const file = path.join(root, 'config/packages/framework.yaml');
  const bus = 'event.bus: { middleware: [deduplicate_middleware] }';
  writeFileSync(file, readFileSync(file, 'utf8').replace('event.bus: ~', bus));
  appendFileSync(
    file,
    String.raw`
services:
    locks: { class: Symfony\Component\Lock\LockFactory, arguments: [!service { class: Symfony\Component\Lock\Store\InMemoryStore }] }
    messenger.middleware.deduplicate_middleware:
        class: Symfony\Component\Messenger\Middleware\DeduplicateMiddleware
        arguments: ['@locks']
`,
  );
}

describe.each([...withoutRerun('postgresql'), ...repetitions('mariadb')] as const)(
  'the generated PHP on %s',
  (dialect) => {
    describe.skipIf(!php.available || !isHere[dialect])('legacy sends', () => {
      let shop: Shop;
      beforeAll(async () => {
        shop = await Shop.create(dialect, { prepare: addDeduplication });
      });
      beforeEach(() => shop.reset());
      const notes = async (): Promise<unknown[]> => (await shop.rows()).map(({ error }) => error);

      it.each(Object.entries({ scoped, explicit, withoutFlag }))(
        'are noted when the command ends, and only if every transport took the message: %s',
        async (_, handler) => {
          writeFileSync(shop.file('audit.down'), '');
          const during = await shop.run(`
          ${handler}(new OrderPlaced(1));
          $first = ${lastErrors};
          $this->attempt(fn () => ${handler}(new OrderShipped(2)));
          unlink(getenv('WORK_DIR').'/audit.down');
          ${handler}(new OrderShipped(3));
          return $first;`);
          expect(during).toEqual([handler === withoutFlag ? null : unconfirmed]);
          expect(await notes()).toEqual([sent, unconfirmed, sent]);
          expect((await shop.rows()).map(({ status }) => status)).toEqual(['pending', 'pending', 'pending']);
        },
      );

      it('are not noted at outbox-only, nor for a port unless it throws', async () => {
        await shop.run(`
        $this->store(new OrderPlaced(1));
        $this->outbox->storeOnly([OrderPlaced::class], fn () => $this->send(new OrderPlaced(2)));
        ${port}(new OrderPlaced(3));
        touch(getenv('WORK_DIR').'/port.down');
        $this->attempt(fn () => ${port}(new OrderPlaced(4)));`);
        expect(await notes()).toEqual([null, null, null, unconfirmed]);
      });

      it("are noted outside a caller's transaction, and not if its rollback takes the send back", async () => {
        await shop.run(`
        $this->send(new Reminder(0));
        $db = $this->em->getConnection();
        $store = fn ($message) => $db->transactional(fn () => $this->outbox->store($message, alsoSends: !$message instanceof Reminder));
        $envelopes = array_map($store, [new Reminder(1), ...array_map(fn ($id) => new OrderPlaced($id), range(1, 120))]);
        $db->beginTransaction();
        array_map(fn ($envelope) => $this->send($envelope), $envelopes);
        $db->rollBack();`);
        expect(await notes()).toEqual([unconfirmed, ...Array<string>(120).fill(sent)]);
      });

      it.each(['dualPublish', 'scope()->dualPublish'])(
        "follow a caller's commit at once, and not its rollback: %s",
        async (form) => {
          const counts = await shop.run(`
          $db = $this->em->getConnection();
          $place = fn ($id) => $this->outbox->${form}([OrderPlaced::class], fn () => [$this->save($id), $this->send(new OrderPlaced($id))]);
          $counts = [];
          $db->beginTransaction();
          array_map($place, [1, 2]);
          $counts[] = $this->countSent();
          $db->commit();
          $counts[] = $this->countSent();
          $this->attempt(fn () => $db->transactional(fn () => [$place(3), throw new RuntimeException()]));
          $db->transactional(fn () => null);
          $counts[] = $this->countSent();
          $this->em->wrapInTransaction(fn () => $place(4));
          return [...$counts, $this->countSent()];`);
          expect([counts, shop.sent().map(({ orderId }) => orderId)]).toEqual([
            [0, 2, 2, 3],
            [1, 2, 4],
          ]);
        },
      );

      it('are noted in batches by a process that goes on, and the rest after exit()', async () => {
        const during = await shop.run(`
        foreach (range(1, 102) as $id) ${scoped}(new OrderPlaced($id));
        echo json_encode(${lastErrors}[0]);
        exit;`);
        expect([during, new Set(await notes())]).toEqual([sent, new Set([sent])]);
      });

      it('do not wait for a row that a relay holds, and keep the error of one that it has tried', async () => {
        await shop.run(`
        foreach (range(1, 3) as $id) ${scoped}(new OrderPlaced($id));
        $relay = $GLOBALS['relay'] = Doctrine\\DBAL\\DriverManager::getConnection($this->em->getConnection()->getParams());
        $relay->executeStatement("UPDATE outbox SET last_error = 'refused' WHERE aggregate_id = '2'");
        $id = $relay->fetchOne("SELECT id FROM outbox WHERE aggregate_id = '1'");
        $relay->beginTransaction();
        $relay->fetchOne('SELECT id FROM outbox WHERE id = ? FOR UPDATE', [$id]);`);
        expect(await notes()).toEqual([unconfirmed, 'refused', sent]);
      });

      it('do not fail the command if the note fails', async () => {
        await shop.run(`
        ${scoped}(new OrderPlaced(1));
        $GLOBALS['statementObserver'] = fn ($moment, $sql) => str_contains($sql, 'SET last_error') ? throw new RuntimeException() : null;`);
        expect(await notes()).toEqual([unconfirmed]);
      });

      it.runIf(dialect === 'postgresql')(
        'carry an event id without a scope too, and keep one that they have',
        async () => {
          const isSyncStamped = await shop.run(`
        $this->send(new OrderShipped(1));
        $this->send(new OrderPlaced(2, '${ownId}'));
        $this->send(new Note(3), new EventIdStamp('${ownId}'));
        return null !== $this->eventBus->dispatch(new Call(fn () => 1))->last(EventIdStamp::class);`);
          const ids = shop.sent().map(({ eventId }) => eventId);
          expect([isSyncStamped, ids]).toEqual([false, [expect.any(String), ids[0], ownId, ownId]]);
        },
      );

      it('get an id that changes neither the bus nor the context of a serializer', async () => {
        const seen = await shop.run(String.raw`
        $stamps = $this->eventBus->dispatch(new OrderPlaced(1))->withoutStampsOfType(Symfony\Component\Messenger\Stamp\NonSendableStampInterface::class)->all();
        $names = array_map(fn ($stamp) => $stamp->getBusName(), reset($stamps));
        return [count($stamps), $names];`);
        expect(seen).toEqual([1, ['event.bus', `outbox_event_id:${shop.sent()[0].eventId}`, 'event.bus']]);
      });

      it.each(['dualPublish', 'storeOnly'])('that %s rolls back do not deduplicate their retry', async (stage) => {
        await shop.run(String.raw`
        $db = $this->em->getConnection();
        $fail = fn () => throw new RuntimeException();
        $send = fn (int $id) => $this->send(new OrderPlaced($id), new Symfony\Component\Messenger\Stamp\DeduplicateStamp("order-$id"));
        $scope = fn ($work) => $this->outbox->${stage}([OrderPlaced::class], $work);
        $this->attempt(fn () => $scope(fn () => [$send(1), $fail()]));
        $scope(fn () => $send(1));
        $this->attempt(fn () => $db->transactional(fn () => [$scope(fn () => $send(2)), $fail()]));
        $db->transactional(fn () => $scope(fn () => $send(2)));
        $scope(fn () => [$this->attempt(fn () => $db->transactional(fn () => [$send(3), $fail()])), $send(3)]);
        // What is committed, or still may be, keeps its lock.
        $scope(fn () => array_map($send, [1, 2, 3, 4, 4]));`);
        const rows = await shop.database.query('SELECT aggregate_id AS id FROM outbox ORDER BY 1');
        expect(rows.map(({ id }) => id)).toEqual(['1', '2', '3', '4']);
        await shop.relay();
        expect((await shop.rows()).map(({ status }) => status)).toEqual(Array<string>(4).fill('sent'));
      });
    });
  },
);
