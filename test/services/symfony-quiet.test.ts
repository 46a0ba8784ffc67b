import { writeFileSync } from 'node:fs';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { php, Shop } from './symfony-runtime/shop.js';
import { isHere } from './target.js';

/** `$seen()` returns the purchases that another connection sees. */
const PRELUDE = String.raw`
  $db = $this->em->getConnection();
  $other = Doctrine\DBAL\DriverManager::getConnection($db->getParams());
  $seen = fn () => implode(' ', $other->fetchFirstColumn('SELECT id FROM purchase ORDER BY id'));
  $insert = fn (int $id) => $db->insert('purchase', ['id' => $id]);
  $quiet = fn (callable $work, ...$options) => $this->outbox->quiet(...$options)->dualPublish([OrderPlaced::class], $work);`;

describe.each(['postgresql', 'mariadb'] as const)('the generated PHP on %s', (dialect) => {
  describe.skipIf(!php.available || !isHere[dialect])('a quiet scope', () => {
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

    it('commits before a later flush, a lock, another message and the ninth write', async () => {
      const result = await run(`
        $after = fn (int $id, callable $step) => $quiet(fn () => [$insert($id), $step(), $seen()][2]);
        return [
          $after(1, fn () => $this->save(2)),
          $after(3, fn () => $db->fetchOne('SELECT id FROM purchase FOR UPDATE')),
          $after(4, fn () => $this->send(new Note(4))),
          $after(5, fn () => $insert(6)),
          $after(7, fn () => array_map($insert, range(8, 15))),
        ];`);
      const upTo = (last: number): string => Array.from({ length: last }, (_, at) => at + 1).join(' ');
      expect(result).toEqual([1, 3, 4, isPostgres ? 4 : 5, 14].map(upTo));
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

    it('sends a message that cannot be stored, and throws only at outbox-only', async () => {
      const error = await run(`
        $db->executeStatement('ALTER TABLE outbox RENAME TO away');
        $work = fn (int $id) => fn () => [$this->save($id), $this->send(new OrderPlaced($id))];
        $quiet($work(1));
        $error = $this->attempt(fn () => $this->outbox->quiet()->storeOnly([OrderPlaced::class], $work(2)));
        $db->executeStatement('ALTER TABLE away RENAME TO outbox');
        return $error;`);
      expect(error).toContain('outbox');
      expect(await state()).toEqual({ purchases: [1, 2], rows: 0, sent: [1] });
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

    it('sends a message that precedes its flush if a caller flushes after an error, and only then', async () => {
      await run(`
        $fail = fn (int $id) => $this->attempt(fn () => $quiet(
          fn () => [$this->em->persist(new Purchase($id)), $this->send(new OrderPlaced($id)), throw new DomainException()],
          afterFlush: [OrderPlaced::class],
        ));
        $fail(1);
        $this->em->clear();
        $fail(2);
        $this->getApplication()->getKernel()->getContainer()->get('doctrine')->resetManager();
        $fail(3);
        $this->em->flush();`);
      expect(await state()).toEqual({ purchases: [3], rows: 1, sent: [3] });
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

    it.runIf(isPostgres)('commits rather than waits for a lock, and then repeats the statement', async () => {
      const result = await run(`
        $insert(1);
        $other->beginTransaction();
        $other->executeStatement('UPDATE purchase SET id = 1');
        $GLOBALS['statementObserver'] = function (string $moment, string $sql) use ($other): void {
          if ('after' === $moment && 'COMMIT' === $sql && $other->isTransactionActive()) $other->commit();
        };
        $db->executeStatement("SET statement_timeout = '20s'");
        return $quiet(fn () => [$insert(2), $db->executeStatement('UPDATE purchase SET id = 3 WHERE id = 1'), $seen()]);`);
      expect(result).toEqual([1, 1, '1 2']);
      expect(await shop.purchases()).toEqual([2, 3]);
    });
  });
});
