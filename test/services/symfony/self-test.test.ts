import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { php, Shop } from './runtime/shop.js';
import { isHere } from '../target.js';

/** The check that has to fail, a class of the runtime, and the edit that breaks it. */
const faults = [
  ['commit', 'Doctrine/Transactions', '$connection->commit();', '$connection->rollBack();'],
  ['rollback', 'Scope/DeferredSend', '!\\in_array($this->rowIds[$key], $rolledBack, true)', 'true'],
  ['duplicate', 'Doctrine/InboxTable', 'return false;', 'return true;'],
  ['relay', 'Relay/Relay', '$this->repository->markSent($sent);', ''],
  ['relay', 'Relay/Relay', 'return $isComplete;', 'return true;'],
] as const;

describe.each(['postgresql', 'mariadb'] as const)('a new Symfony project on %s', (dialect) => {
  describe.skipIf(!php.available || !isHere[dialect])('with rows of its own', () => {
    let shop: Shop;
    beforeAll(async () => {
      shop = await Shop.create(dialect, { repeatsOnRequest: true });
      await shop.run(`
        $this->store(new OrderPlaced(1), new OrderShipped(2));
        $this->inbox->handleOnce(new OrderPlaced(1, (string) Uuid::v4()), 'billing', fn () => 1);`);
    });

    it.runIf(dialect === 'mariadb')('uses a second index while the first is ignored', async () => {
      await shop.database.run(
        'ALTER TABLE outbox ALTER INDEX idx_outbox_status_time IGNORED, ADD INDEX later (status, occurred_at, id)',
      );
      expect(await runTest()).toMatchObject({ code: 0 });
    });

    /** Whether it passes or fails, the test leaves the tables as they were and sends nothing. */
    async function runTest(): Promise<{ readonly code: number | null; readonly stdout: string }> {
      const read = async (): Promise<unknown> => [
        await shop.database.query('SELECT * FROM outbox ORDER BY id'),
        await shop.database.query('SELECT * FROM inbox'),
      ];
      const before = await read();
      // It would warn if this transport had no confirms. It does not connect.
      const { code, stdout } = await shop.start(['app:outbox:test'], { AMQP_DSN: 'amqp://127.0.0.1:1' }).ended;
      expect([await read(), shop.sent()]).toEqual([before, []]);
      return { code, stdout };
    }

    it('passes app:outbox:test', async () => {
      const stdout = 'ok      commit\nok      duplicate\nok      relay\nok      rollback\n';
      expect(await runTest()).toEqual({ code: 0, stdout });
    });

    it('asks for the migrations if a table is missing', async () => {
      await shop.database.run('ALTER TABLE outbox RENAME TO away');
      const ended = await shop.start(['app:outbox:test']).ended;
      await shop.database.run('ALTER TABLE away RENAME TO outbox');
      expect(ended).toMatchObject({ code: 2, stdout: expect.stringContaining('Run the migrations') });
    });

    if (dialect === 'mariadb') {
      it('fails it with a table that has no transactions', async () => {
        await shop.database.run('ALTER TABLE outbox ENGINE = Aria');
        expect(await runTest()).toEqual({ code: 1, stdout: expect.stringContaining('FAILED  rollback: The row') });
      });
      return;
    }

    it.each(faults)('fails the check %s if %s lacks %s', async (check, name, right, wrong) => {
      const file = path.join(shop.root, `outboxify-bundle/src/${name}.php`);
      const text = readFileSync(file, 'utf8');
      onTestFinished(() => writeFileSync(file, text));
      writeFileSync(file, text.replaceAll(right, wrong));
      expect(await runTest()).toEqual({ code: 1, stdout: expect.stringContaining(`FAILED  ${check}:`) });
    });
  });
});
