import { writeFileSync } from 'node:fs';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { repetitions, withoutRerun } from '../../repetitions.js';
import { php, Shop } from './runtime/shop.js';
import { isHere } from '../target.js';

/** `$seen()` returns the purchases that another connection sees. */
const PRELUDE = String.raw`
  $db = $this->em->getConnection();
  $other = Doctrine\DBAL\DriverManager::getConnection($db->getParams());
  $seen = fn () => implode(' ', $other->fetchFirstColumn('SELECT id FROM purchase ORDER BY id'));
  $insert = fn (int $id) => $db->insert('purchase', ['id' => $id]);
  $quiet = fn (callable $work, ...$options) => $this->outbox->quiet(...$options)->dualPublish([OrderPlaced::class], $work);`;

describe.each([...repetitions('postgresql'), ...withoutRerun('mariadb')] as const)(
  'the generated PHP on %s',
  (dialect) => {
    describe.skipIf(!php.available || !isHere[dialect])('a default scope', () => {
      const isPostgres = dialect === 'postgresql';
      let shop: Shop;
      beforeAll(async () => {
        shop = await Shop.create(dialect);
      });
      beforeEach(() => shop.reset());
      const run = (code: string): Promise<unknown> => shop.run(PRELUDE + code);
      const state = async (): Promise<unknown> => ({
        purchases: await shop.purchases(),
        rows: (await shop.rows()).length,
        sent: shop.sent().map(({ orderId }) => orderId),
      });

      it('holds a write until its message is stored, and sends that in its place', async () => {
        const result = await run(`
        return $quiet(function () use ($db, $seen) {
          $this->save(1);
          $before = [$seen(), $db->isTransactionActive(), (int) $db->fetchOne('SELECT COUNT(*) FROM purchase')];
          $this->send(new OrderPlaced(1));
          return [...$before, $seen(), $this->countSent()];
        });`);
        expect(result).toEqual(['', false, 1, '1', 1]);
        expect(await shop.rows()).toMatchObject([{ id: shop.sent()[0]?.eventId, error: 'legacy publish: sent' }]);
      });

      it("lets the transaction of a message's bus nest in the held one, and keeps the write if that fails", async () => {
        const result = await run(`
        $queued = fn () => (int) $other->fetchOne('SELECT COUNT(*) FROM messenger_messages');
        $remind = fn (int $id) => [$this->em->persist(new Purchase($id)), $this->commandBus->dispatch(new Reminder($id))];
        $inside = $this->outbox->scope()->transactional(fn () => [$insert(1), $remind(2), [$seen(), $queued()]][2]);
        $this->attempt(fn () => $this->outbox->scope()->transactional(fn () => [$insert(3), $remind(3)]));
        return [$inside, $seen(), $other->executeStatement('DELETE FROM messenger_messages')];`);
        expect(result).toEqual([['', 0], '1 2 3', 1]);
      });

      it("keeps a message waiting across its bus's empty flush", async () => {
        await run(`
        $insert(1);
        $work = fn () => [$this->commandBus->dispatch(new OrderPlaced(1)), $this->save(1)];
        $this->attempt(fn () => $this->outbox->scope(afterFlush: true)->dualPublish([OrderPlaced::class], $work));`);
        expect(await state()).toEqual({ purchases: [1], rows: 0, sent: [] });
      });

      it('takes a postponed message back from doctrine:// if its handler fails', async () => {
        const result = await run(`
        $db->executeStatement('CREATE TEMPORARY TABLE numbered (id SERIAL)');
        $work = fn (int $id) => $this->outbox->scope()->transactional(fn () => [$insert($id), $db->insert('numbered', ['id' => 900 + $id]), $this->send(new Reminder($id), new DispatchAfterCurrentBusStamp())]);
        $this->send(new Call(fn () => $work(1)));
        $this->attempt(fn () => $this->send(new Call(fn () => [$work(2), throw new DomainException()])));
        $queued = $other->executeStatement('DELETE FROM messenger_messages WHERE delivered_at IS NULL');
        $other->executeStatement('DELETE FROM messenger_messages');
        return [$seen(), $queued];`);
        expect(result).toEqual(['1 2', 1]);
      });

      it('reports a message in a later transaction, unless that writes', async () => {
        await run(`
        $quiet(fn () => [$insert(1), $db->transactional(fn () => $this->send(new OrderPlaced(1)))]);
        $quiet(fn () => [$insert(2), $db->transactional(fn () => [$this->send(new OrderPlaced(3)), $insert(3)])]);`);
        expect(await shop.console(['app:outbox:metrics'])).toMatch(/early_commits_total.*"transaction".* 1$/m);
      });

      it('keeps the writes before an error, a failed statement or an exit, and flushes nothing', async () => {
        await run(`
        $this->attempt(fn () => $quiet(fn () => [$insert(1), $insert(1)]));
        $this->attempt(fn () => $quiet(fn () => [$insert(2), $db->fetchOne('SELECT * FROM missing')]));
        $this->attempt(fn () => $quiet(fn () => [$this->save(3), throw new DomainException()]));
        $quiet(fn () => [$this->save(4), $db->close(), $insert(5)]);
        $quiet(fn () => [$this->save(6), $this->em->persist(new Purchase(7))]);
        $quiet(fn () => [$insert(8), exit('null')]);`);
        expect(await state()).toEqual({ purchases: [1, 2, 3, 4, 5, 6, 8], rows: 0, sent: [] });
      });

      it('commits before a further write, a lock, another message and a function that may write', async () => {
        const result = await run(`
        $after = fn (int $id, callable $step) => $quiet(fn () => [$insert($id), $step(), $seen()][2]);
        return [
          $after(1, fn () => $this->save(2)),
          $after(3, fn () => $db->fetchOne('SELECT id FROM purchase FOR UPDATE')),
          $after(4, fn () => $this->send(new Note(4))),
          $after(5, fn () => $insert(6)),
          $after(7, fn () => $db->fetchOne('SELECT version()')),
          $after(8, fn () => $db->fetchOne('SELECT COUNT(*) FROM purchase WHERE id IN (1, 2) AND (id > 0)')),
        ];`);
        const upTo = (last: number): string => Array.from({ length: last }, (_, at) => at + 1).join(' ');
        expect(result).toEqual([1, 3, 4, 5, 7, 7].map(upTo));
      });

      it('throws the error of a send, and withdraws its rows only if asked to', async () => {
        writeFileSync(shop.file('async.down'), '');
        const errors = await run(`
        $work = fn (int $id) => fn () => [$this->save($id), $this->send(new OrderPlaced($id)), $this->send(new OrderPlaced($id))];
        return [
          $this->attempt(fn () => $quiet($work(1), together: true)),
          $this->attempt(fn () => $quiet($work(2), together: true, withdraw: true)),
        ];`);
        expect(errors).toEqual(['The broker is down.', 'The broker is down.']);
        expect(await state()).toEqual({ purchases: [1, 2], rows: 2, sent: [] });
      });

      it('sends a message that cannot be stored, at both stages', async () => {
        const error = await run(`
        $db->executeStatement('ALTER TABLE outbox RENAME TO away');
        $work = fn (int $id) => fn () => [$this->save($id), $this->send(new OrderPlaced($id))];
        $quiet($work(1));
        $error = $this->attempt(fn () => $this->outbox->quiet()->storeOnly([OrderPlaced::class], $work(2)));
        $db->executeStatement('ALTER TABLE away RENAME TO outbox');
        return $error;`);
        expect(error).toBeNull();
        expect(await state()).toEqual({ purchases: [1, 2], rows: 0, sent: [1, 2] });
      });

      it("sends at once in a transaction that nobody expected, and waits for a caller's", async () => {
        const counts = await run(`
        $db->beginTransaction();
        $quiet(fn () => [$insert(1), $this->send(new OrderPlaced(1))]);
        $quiet(fn () => $this->send(new OrderPlaced(2)), inTransaction: true);
        $counts = [$this->countSent(), (int) $db->fetchOne('SELECT COUNT(*) FROM outbox')];
        $db->rollBack();
        return $counts;`);
        expect(counts).toEqual([1, 2]);
        expect(await state()).toEqual({ purchases: [], rows: 0, sent: [1] });
      });

      it('lets no postponed message overtake one that has waited for the commit', async () => {
        await run(`
        $this->commandBus->dispatch(new Call(fn () => [
            $quiet(fn () => [$insert(1), $this->send(new OrderPlaced(1))], inTransaction: true),
            $this->send(new OrderPlaced(2), new DispatchAfterCurrentBusStamp()),
        ]));`);
        expect(await state()).toEqual({ purchases: [1], rows: 1, sent: [1, 2] });
      });

      it('sends a message that precedes its write also after a throw, unless that write fails', async () => {
        await run(`
        $attempt = fn (int $id, callable $next) => $this->attempt(fn () => $quiet(
          fn () => [$this->send(new OrderPlaced($id)), $next()],
          afterFlush: [OrderPlaced::class],
        ));
        $attempt(1, fn () => throw new DomainException());
        $attempt(2, fn () => $db->fetchOne('SELECT * FROM missing'));
        $attempt(3, fn () => $insert(3));
        $attempt(4, fn () => $insert(3));
        $attempt(5, fn () => $db->transactional(fn () => [$insert(5), throw new DomainException()]));
        $attempt(6, fn () => $this->save(3));`);
        expect(await state()).toEqual({ purchases: [3], rows: 1, sent: [1, 2, 3] });
      });

      it('leaves recovery no message whose write has not happened', async () => {
        writeFileSync(shop.file('async.down'), '');
        const errors = await run(`
        $attempt = fn (int $id, callable $next, ...$options) => $this->attempt(fn () => $this->outbox->scope(...$options)->dualPublish(
          [OrderPlaced::class],
          fn () => [$this->em->persist(new Purchase($id)), $this->send(new OrderPlaced($id)), $next()],
        ));
        return [
          $attempt(1, fn () => throw new DomainException(), afterFlush: true),
          $attempt(2, fn () => null, afterFlush: true),
          $attempt(3, fn () => $this->em->flush(), protection: 'gap', beforeFlush: [OrderPlaced::class]),
          $attempt(4, fn () => null, flush: 'next'),
        ];`);
        expect(errors).toEqual([...Array<string>(3).fill('The broker is down.'), null]);
        expect(await state()).toEqual({ purchases: [], rows: 0, sent: [] });
      });

      it('sends the messages of a transaction that nobody ends', async () => {
        const counts = await run(`
        $leak = fn (int $id) => fn () => [$db->beginTransaction(), $insert($id), $this->send(new OrderPlaced($id))];
        $quiet($leak(1));
        $counts = [$this->countSent()];
        $db->close();
        $this->outbox->quiet()->storeOnly([OrderPlaced::class], $leak(2));
        $quiet($leak(3), inTransaction: true);
        return [...$counts, $this->countSent()];`);
        await run(
          `$db->beginTransaction(); $quiet(fn () => $this->send(new OrderPlaced(4)), inTransaction: true); exit('null');`,
        );
        expect(counts).toEqual([1, 2]);
        expect(await state()).toEqual({ purchases: [], rows: 0, sent: [1, 2, 3, 4] });
      });

      it("commits a flush before a bundle's listener tells others of it", async () => {
        const result = await run(`
        eval('namespace FOS\\ElasticaBundle; class Listener { public $call; function postFlush() { ($this->call)(); } }');
        $this->em->getEventManager()->addEventListener('postFlush', $listener = new FOS\\ElasticaBundle\\Listener());
        $listener->call = function () use (&$indexed, $seen) { $indexed = $seen(); };
        $quiet(fn () => [$this->save(1), $this->send(new OrderPlaced(1))]);
        return $indexed;`);
        expect(result).toBe('1');
      });

      it('sends nothing for a write that its connection has lost', async () => {
        const kill = isPostgres
          ? `$other->fetchOne('SELECT pg_terminate_backend(?, 10000)', [$db->fetchOne('SELECT pg_backend_pid()')])`
          : `$other->executeStatement('KILL '.$db->fetchOne('SELECT CONNECTION_ID()'))`;
        const result = await run(`
        $work = fn () => [$this->save(1), ${kill}, $this->attempt(fn () => $this->send(new OrderPlaced(1)))];
        return [null !== $this->attempt(fn () => $quiet($work)), $this->em->isOpen()];`);
        expect(result).toEqual([true, false]);
        expect(await state()).toEqual({ purchases: [], rows: 0, sent: [] });
      });

      it('runs no statement after a lost write, whoever has caught the error', async () => {
        const kill = isPostgres
          ? `$other->fetchOne('SELECT pg_terminate_backend(?, 10000)', [$db->fetchOne('SELECT pg_backend_pid()')])`
          : `$other->executeStatement('KILL '.$db->fetchOne('SELECT CONNECTION_ID()'))`;
        const result = await run(`
        $losses = [
          fn () => [${kill}, $this->send(new OrderPlaced(1))],
          fn () => [${kill}, $this->send(new Reminder(1))],
          fn () => [${kill}, $db->fetchOne('SELECT 1')],
          fn () => [${kill}, $this->outbox->commitSoFar()],
          ${isPostgres ? `fn () => [$this->attempt(fn () => $db->getNativeConnection()->exec('SELECT 1/0')), $this->outbox->commitSoFar()],` : ''}
        ];
        $steps = [fn () => $insert(2), fn () => $db->transactional(fn () => $insert(3)), fn () => $db->fetchOne('SELECT 1')];
        $ran = [];
        foreach ($losses as $at => $lose) {
          $this->attempt(function () use ($quiet, $insert, $lose, $steps, $at, &$ran) {
            $quiet(function () use ($insert, $lose, $steps, $at, &$ran) {
              $insert(1);
              $this->attempt($lose);
              foreach ([...$steps, ...$steps] as $step) if (null === $this->attempt($step)) $ran[] = $at;
            });
            $ran[] = "end of $at";
          });
          // DBAL 3 does not notice each broken connection.
          $db->close();
          $insert(10 + $at);
        }
        return $ran;`);
        expect(result).toEqual([]);
        expect(await state()).toEqual({ purchases: [10, 11, 12, 13, ...(isPostgres ? [14] : [])], rows: 0, sent: [] });
      });

      it('commits a message for doctrine:// with its write', async () => {
        const result = await run(`
        $count = fn () => $seen().':'.$other->fetchOne('SELECT COUNT(*) FROM messenger_messages');
        $during = $this->outbox->quiet()->transactional(fn () => [$this->save(1), $this->send(new Reminder(1)), $count()][2]);
        return [$during, $count()];`);
        expect(result).toEqual([':0', '1:1']);
      });

      it('rolls nothing back inside an inbox, and lets a scope inside it commit and roll back by itself', async () => {
        const result = await run(`
        $message = new class { public string $eventId = '018f2b6a-0000-4000-8000-000000000001'; };
        $failing = fn () => [$insert(1), $this->send(new OrderPlaced(1)), throw new DomainException()];
        $early = $this->inbox->handleOnce($message, 'a', fn () => [$this->attempt(fn () => $quiet($failing)), $this->countSent()][1]);
        return [$early, $quiet(function () use ($insert, $seen) {
          $insert(2);
          $this->attempt(fn () => $this->outbox->dualPublish([], fn () => [$insert(3), throw new DomainException()]));
          $this->outbox->dualPublish([], fn () => $insert(4));
          return $seen();
        })];`);
        expect(result).toEqual([0, '1 2 4']);
        expect(await state()).toEqual({ purchases: [1, 2, 4], rows: 1, sent: [1] });
      });

      it('keeps the id of the last insert', async () => {
        const ids = await run(`
        $db->executeStatement('CREATE TEMPORARY TABLE counted (id ${isPostgres ? 'serial' : 'int AUTO_INCREMENT'} PRIMARY KEY, n int)');
        $inside = $quiet(fn () => [$db->insert('counted', ['n' => 1]), $db->lastInsertId(), $this->send(new OrderPlaced(1)), $db->lastInsertId()]);
        $db->insert('counted', ['n' => 2]);
        return array_map('intval', [$inside[1], $inside[3], $quiet(fn () => [$this->send(new OrderPlaced(2)), $db->lastInsertId()])[1]]);`);
        expect(ids).toEqual([1, 1, 2]);
      });

      it.runIf(!isPostgres)('commits before a read that the client may give up', async () => {
        const result = await run(`
        ini_set('mysqlnd.net_read_timeout', '600');
        return $quiet(fn () => [$insert(1), $db->fetchOne('SELECT 1'), $seen()][2]);`);
        expect(result).toBe('1');
      });
    });
  },
);
