// Runs each kind of statement of the PHP runtime on Oracle's MySQL, which rejects some that MariaDB takes.
import { rmSync, writeFileSync } from 'node:fs';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { editFile } from '../../../files.js';
import type { Service } from '../../service.js';
import { php, Shop } from './shop.js';

const PLACE = `$place = fn (int $id) => $this->outbox->scope()->dualPublish(
  [OrderPlaced::class],
  fn () => [$this->save($id), $this->send(new OrderPlaced($id))],
);`;

export function describeOnMysql(name: string, server: Service): void {
  describe.skipIf(!php.available || !server.available)(`the PHP runtime on ${name}`, () => {
    let shop: Shop;
    beforeAll(async () => {
      shop = await Shop.create('mysql', {
        server: server.url,
        migrates: true,
        repeatsOnRequest: true,
        flags: { relay: ['--with', 'ordering,leader'] },
        prepare: (root) =>
          editFile(root, 'composer.json', (text) => text.replace('"require": {', '$& "symfony/lock": "5.4.*",')),
      });
    });
    beforeEach(() => shop.reset());
    const states = async (): Promise<string[]> => (await shop.rows()).map(({ status, error }) => `${status} ${error}`);
    const orders = (): unknown[] => shop.sent().map(({ orderId }) => orderId);

    it('stores and marks a row, and recovers a backlog and an unconfirmed row', async () => {
      await shop.run(`${PLACE}
        $place(1);
        touch(getenv('WORK_DIR').'/async.down');
        [$place(2), $place(3)];
        $this->em->wrapInTransaction(fn () => $this->outbox->store(new OrderPlaced(4), alsoSends: true));`);
      const [unconfirmed, sent] = ['pending legacy publish: not confirmed', 'sent legacy publish: sent'];
      const waiting = `${unconfirmed}; waits for 'async'`;
      expect(await states()).toEqual([sent, waiting, waiting, unconfirmed]);
      expect(await shop.console(['app:outbox:metrics'])).toContain('outbox_pending_count 3');

      rmSync(shop.file('async.down'));
      const worker = ['messenger:consume', 'audit', '--memory-limit=1', '--sleep=0'];
      await shop.console(worker, { OUTBOX_RECOVERY_GRACE_MS: '0' });
      expect(orders()).toEqual([1, 2, 3, 4]);
      expect(await states()).toEqual([sent, 'sent recovered', 'sent recovered', 'sent recovered']);
    });

    it('sends a message without a row while the outbox is locked, and restores the limits of the session', async () => {
      const limits = await shop.run(`${PLACE}
        $db = $this->em->getConnection();
        $db->executeStatement('SET SESSION lock_wait_timeout = 70000, SESSION innodb_lock_wait_timeout = 80000');
        $operator = Doctrine\\DBAL\\DriverManager::getConnection($db->getParams());
        $operator->executeStatement('LOCK TABLES outbox WRITE');
        [$place(1), $place(2)];
        $operator->close();
        $place(3);
        return array_map('intval', $db->fetchNumeric('SELECT @@lock_wait_timeout, @@innodb_lock_wait_timeout'));`);

      expect([limits, orders(), await shop.purchases()]).toEqual([
        [70_000, 80_000],
        [1, 2, 3],
        [1, 2, 3],
      ]);
      expect(await states()).toEqual(['sent legacy publish: sent']);
    });

    it('relays in order under a leader, and retries and purges rows', async () => {
      await shop.run('$this->store(new OrderPlaced(1), new OrderPlaced(2), new OrderPlaced(3));');
      await shop.database.run("UPDATE outbox SET aggregate_id = '1' WHERE aggregate_id = '2'");
      const inOrder = { OUTBOX_ORDER: 'aggregate', OUTBOX_MAX_ATTEMPTS: '1' };
      writeFileSync(shop.file('async.rejects-1'), '');
      await shop.relay(inOrder);
      expect(orders()).toEqual([3]);

      rmSync(shop.file('async.rejects-1'));
      await shop.console(['app:outbox:retry-failed']);
      await shop.relay({ ...inOrder, OUTBOX_LEADER: 'on' });
      expect(orders()).toEqual([3, 1, 2]);

      await shop.age('outbox', ['sent_at'], 40 * 86_400);
      await shop.database.run('UPDATE outbox SET occurred_at = sent_at WHERE sent_at IS NOT NULL');
      await shop.console(['app:outbox:purge']);
      expect(await states()).toEqual(['sent no message: the relay that leads']);
    });

    it('skips copies with both kinds of inbox, and counts and purges their records', async () => {
      const results = await shop.run(`
        $message = new OrderPlaced(1, (string) Uuid::v4());
        $once = fn () => $this->inbox->handleOnce($message, 'billing', fn () => 'billed');
        $claimed = fn () => $this->inbox->skipDuplicates('mail', $message, fn () => 'mailed');
        return [$once(), $once(), $claimed(), $claimed()];`);
      expect(results).toEqual(['billed', null, 'mailed', null]);
      expect(await shop.console(['app:inbox:metrics'])).toMatch(/"billing"} 1$[^]*"mail"} 1$/m);

      await shop.age('inbox', ['processed_at', 'last_duplicate_at'], 40 * 86_400);
      await shop.console(['app:inbox:purge', '--days=10']);
      expect(await shop.database.query('SELECT 1 FROM inbox')).toEqual([]);
    });

    it('passes the check of the index and the self-test', async () => {
      await shop.console(['app:outbox:check']);

      expect(await shop.console(['app:outbox:test'])).toMatch(/^(?:ok {6}\w+\n){4}$/);
    });
  });
}
