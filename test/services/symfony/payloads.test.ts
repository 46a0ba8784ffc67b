import { randomBytes } from 'node:crypto';
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { repetitions, withoutRerun } from '../../repetitions.js';
import { service } from '../service.js';
import { addMailer } from './runtime/mail.js';
import { php, Shop } from './runtime/shop.js';
import { isHere } from '../target.js';

const rabbitmq = await service('rabbitmq');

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

/** `$mail()` has a template, entities, a proxy and a plain object in its context, and each kind of attachment. */
const MAIL = String.raw`
  $receipts = $this->getApplication()->getKernel()->getContainer()->get(Acme\Shop\Receipts::class);
  $mail = function () {
    $db = $this->em->getConnection();
    $db->fetchOne('SELECT 1 FROM customer') || $db->insert('customer', ['id' => 7, 'login' => 'zoë', 'points' => 0]);
    $customer = $this->em->getReference(Acme\Shop\Entity\Customer::class, 7);
    $customer->login;
    $friends = new Doctrine\Common\Collections\ArrayCollection([new Acme\Shop\Entity\Customer('ann')]);
    fwrite($stream = fopen('php://memory', 'r+'), 'from a stream');
    return (new Symfony\Bridge\Twig\Mime\TemplatedEmail())->from('shop@example.test')->to('Zoë <zoe@example.test>')->subject('Reçu')
      ->htmlTemplate('receipt.html.twig')
      ->context(['customer' => $customer, 'friends' => $friends, 'token' => new Acme\Shop\Message\Token('t0k3n')])
      ->attach("\x00\xFF", 'bytes.bin')->attachFromPath('templates/receipt.html.twig')->attach($stream, 'stream.txt');
  };`;

/** Kills the process as soon as a transaction has committed. */
const KILL = `$GLOBALS['statementObserver'] = fn ($moment, $sql) => 'after' === $moment && 'COMMIT' === $sql && posix_kill(getmypid(), 9);`;

describe.each([
  ...withoutRerun(['mariadb', 'RabbitMQ'] as const),
  ...repetitions(['postgresql', 'RabbitMQ'] as const, ['postgresql', 'doctrine://'] as const),
])('a mail after a flush on %s, through %s', (dialect, transport) => {
  describe.skipIf(!php.available || !rabbitmq.available || !isHere[dialect])('in a rewritten handler', () => {
    const hasBroker = transport === 'RabbitMQ';
    let shop: Shop;
    beforeAll(async () => {
      const queue = `${rabbitmq.url.replace(/\/$/, '')}/%2f/mails_${randomBytes(4).toString('hex')}`;
      const prepare = (root: string): void => {
        addMailer(root, hasBroker ? queue : 'doctrine://default?auto_setup=0');
        const token = 'final class Token { public function __construct(public string $value) {} }';
        writeFileSync(path.join(root, 'src/Message/Token.php'), `<?php namespace Acme\\Shop\\Message; ${token}`);
      };
      shop = await Shop.create(dialect, { recovers: true, prepare });
      const answers = hasBroker ? ['--answer', 'duplicates=yes'] : [];
      await shop.outboxify('rewrite', 'Receipts.buy', '--to', 'dual-publish', ...answers, '--write');
      shop.configure({});
      await shop.console(['messenger:setup-transports', 'mails']);
    });
    beforeEach(() => shop.reset());
    const letters = (): { readonly text: string; readonly seen: readonly number[] }[] =>
      (existsSync(shop.file('letters.jsonl')) ? readFileSync(shop.file('letters.jsonl'), 'utf8') : '')
        .split('\n')
        .slice(0, -1)
        .map((line) => JSON.parse(line));
    const consume = (count: number): Promise<string> =>
      shop.console(['messenger:consume', 'mails', `--limit=${count}`, '--time-limit=60', '--sleep=0.1'], {
        OUTBOX_RECOVERY_GRACE_MS: '0',
      });

    it('outlives a kill, and is the mail that the handler sends without a scope', async () => {
      await shop.run(`${MAIL} $receipts->buy(1, $mail());`, { OUTBOX_SCOPES: 'off' });
      expect(await shop.rows()).toEqual([]);
      writeFileSync(shop.file('killed.php'), `<?php ${MAIL} $second = $mail(); ${KILL} $receipts->buy(2, $second);`);
      expect(await shop.start(['scenario', shop.file('killed.php')]).ended).toMatchObject({ code: null });
      expect(await shop.purchases()).toEqual([1, 2]);

      await consume(2);

      const [direct, recovered] = letters();
      expect(direct?.text).toMatch(/zo=C3=AB, ann: t0k3n[^]*AP8=[^]*receipt\.html\.twig[^]*ZnJvbSBhIHN0cmVhbQ==/);
      expect(recovered?.text).toBe(direct?.text);
      expect(await shop.rows()).toMatchObject(hasBroker ? [{ status: 'sent', error: 'recovered' }] : []);
    });

    it('follows the commit where it is not queued', async () => {
      await shop.run(`${MAIL} $receipts->buy(1, $mail());`, { MAILS_DSN: 'sync://' });
      expect(letters()).toMatchObject([{ seen: [1] }]);
    });

    it.runIf(hasBroker)('is only sent if it is too large to store', async () => {
      const buy = (id: number, size: string): string =>
        `$receipts->buy(${id}, $mail()->attach(str_repeat('x', ${size}), 'large.bin'));`;
      const overPacket = buy(2, "(int) (0.8 * $this->em->getConnection()->fetchOne('SELECT @@max_allowed_packet'))");
      const sent = await shop.run(
        `${MAIL} ini_set('memory_limit', (string) (memory_get_usage(true) + (64 << 20))); ${buy(1, '10 << 20')}
        ini_set('memory_limit', '-1'); ${dialect === 'mariadb' ? overPacket : ''}
        return $this->countSent();`,
        { MAILS_DSN: 'file://mails' },
      );
      expect([await shop.purchases(), sent, await shop.rows()]).toEqual(
        dialect === 'mariadb' ? [[1, 2], 2, []] : [[1], 1, []],
      );
    });

    it.runIf(hasBroker)('gets no row that recovery would refuse, and is sent', async () => {
      const sent = await shop.run(
        String.raw`${MAIL}
        $receipts->buy(1, (new Symfony\Bridge\Twig\Mime\TemplatedEmail())->context(['queue' => new SplQueue()]));
        return $this->countSent();`,
        { MAILS_DSN: 'file://mails' },
      );
      expect([await shop.purchases(), sent, await shop.rows()]).toEqual([[1], 1, []]);
    });

    it.runIf(hasBroker)('is not rebuilt with an object that runs code of its own', async () => {
      await shop.run(String.raw`
        $mail = (new Symfony\Bridge\Twig\Mime\TemplatedEmail())->context(['queue' => new SplQueue()]);
        $message = new Symfony\Component\Mailer\Messenger\SendEmailMessage($mail);
        $this->em->wrapInTransaction(fn () => $this->outbox->store($message));
        $this->em->getConnection()->executeStatement("UPDATE outbox SET last_error = 'legacy publish: not confirmed'");`);
      await shop.start(['app:outbox:dispatch', '--once'], { OUTBOX_RECOVERY_GRACE_MS: '0' }).ended;
      expect((await shop.rows())[0]?.error).toContain('"SplQueue", which is not on the whitelist');
    });
  });
});
