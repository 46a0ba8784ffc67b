import { appendFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { repetitions, withoutRerun } from '../repetitions.js';
import { php, Shop } from './symfony-runtime/shop.js';
import { isHere } from './target.js';

const CIPHER = String.raw`<?php
namespace Acme\Shop;

final class Cipher implements \Outboxify\Bundle\Storage\PayloadCipher
{
    public function encrypt(string $plaintext): string
    {
        return ~$plaintext;
    }

    public function decrypt(string $ciphertext): string
    {
        return getenv('WRONG_KEY') ? $ciphertext : ~$ciphertext;
    }
}
`;

function addCipher(root: string): void {
  writeFileSync(path.join(root, 'src/Cipher.php'), CIPHER);
  const alias = String.raw`Outboxify\Bundle\Storage\PayloadCipher: '@Acme\Shop\Cipher'`;
  appendFileSync(path.join(root, 'config/services.yaml'), `\n    ${alias}\n`);
}

describe.each([...withoutRerun('postgresql'), ...repetitions('mariadb')] as const)(
  'the generated PHP on %s',
  (dialect) => {
    describe.skipIf(!php.available || !isHere[dialect])('with a cipher', () => {
      let shop: Shop;
      beforeAll(async () => {
        shop = await Shop.create(dialect, { flags: { relay: ['--with', 'ordering'] }, finish: addCipher });
      });
      beforeEach(() => shop.reset());
      const payloads = async (): Promise<string> =>
        JSON.stringify(await shop.database.query('SELECT payload FROM outbox'));
      const sentOrders = (): unknown[] => shop.sent().map(({ orderId }) => orderId);

      it('encrypts, sends older rows, keeps what it cannot decrypt, and clears what it has sent', async () => {
        await shop.run(`
        $this->store(new OrderPlaced(1));
        $older = ['message' => ['@class' => OrderPlaced::class, 'orderId' => 1], 'stamps' => [], 'transports' => ['async']];
        $this->em->getConnection()->executeStatement('UPDATE outbox SET payload = ?', [json_encode($older)]);
        $this->store(new Invoice(2, 'secret'));`);
        expect(await payloads()).not.toContain('secret');
        await shop.relay({ WRONG_KEY: '1', OUTBOX_MAX_ATTEMPTS: '1', OUTBOX_CLEAR_SENT: 'on' });
        expect(sentOrders()).toEqual([1]);
        expect((await shop.rows())[1]?.error).toContain('Check its key');
        await shop.console(['app:outbox:retry-failed']);
        await shop.relay({ OUTBOX_CLEAR_SENT: 'on' });
        expect(atob(shop.sent()[1]?.bytes ?? '')).toContain('secret');
        expect(await payloads()).not.toMatch(/encrypted|message/);
      });

      it('relays a batch that is larger than its memory limit', async () => {
        await shop.run("foreach (range(1, 40) as $id) $this->store(new Invoice($id, str_repeat('x', 500000)));");
        writeFileSync(shop.file('memory.ini'), 'memory_limit=28M');
        await shop.relay({ PHP_INI_SCAN_DIR: `:${shop.file('.')}` });
        expect(shop.sent().filter(({ bytes }) => bytes.length > 500_000)).toHaveLength(40);
      });

      it('sends the rows that a cut-over hands over before those that follow it at once', async () => {
        await shop.run("$this->store(new Invoice(1, 'first'));");
        const output = await shop.outboxify('ops', 'cut-over', '--unnoted', 'deliver', '--write', '--format', 'json');
        await shop.run("$this->store(new Invoice(1, 'second'));");
        const instant = /"instant": ?"([^"]+)"/.exec(output)?.[1] ?? '';
        expect(instant).toMatch(/\.000Z$/);
        await shop.relay({ OUTBOX_CUT_OVER_AT: instant, OUTBOX_ORDER: 'aggregate' });
        expect(shop.sent().map(({ bytes }) => /first|second/.exec(atob(bytes))?.[0])).toEqual(['first', 'second']);
      });
    });
  },
);
