import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import amqp from 'amqplib';
import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { runOk } from '../../command-line.js';
import { editFile } from '../../files.js';
import { onMariadb } from '../../symfony/accounts.js';
import { Shop } from '../../symfony/rewrites.js';
import { installStack } from '../../symfony/vendor.js';
import { collectorFiles, SECOND_EVENT, workshopFiles } from '../../symfony/workshop.js';
import { repetitions, withoutRerun } from '../../repetitions.js';
import { eventually } from '../relay/relay-kit.js';
import { service } from '../service.js';
import { isHere, target, type Target } from '../target.js';

const [php, rabbitmq] = await Promise.all([service('php'), service('rabbitmq')]);

/** Runs statements, and dies just before the nth SQL statement that starts with a text. */
const CALL = `<?php
require __DIR__.'/config/bootstrap.php';
[$code, $fatal, $nth] = json_decode($argv[1]);
$kernel = new App\\Kernel('prod', false);
$kernel->boot();
$get = fn (string $name) => $kernel->getContainer()->get('App\\Service\\\\'.$name);
$em = $kernel->getContainer()->get('doctrine')->getManager();
$report = fn (?string $error) => print(json_encode([
    'error' => $error,
    'sent' => count($kernel->getContainer()->get('sent')->getSent()),
    'isOpen' => $em->isOpen(),
    'level' => $em->getConnection()->getTransactionNestingLevel(),
]));
$GLOBALS['statementObserver'] = function (string $moment, string $text) use ($fatal, &$nth, $report): void {
    if ('before' !== $moment || '' === $fatal || !preg_match("/^$fatal/", $text) || 0 !== --$nth) return;
    $report('died');
    // Unlike exit(), this runs no destructor.
    pcntl_exec('/bin/true');
};
try {
    eval($code);
} catch (Throwable $error) {
    $report((new ReflectionClass($error))->getShortName());
    exit;
}
$report(null);
`;

const STORE = 'INSERT (IGNORE )?INTO \\W?outbox';
const PAY = '$order = new App\\Entity\\Order(); $em->persist($order); $em->flush(); $order->pay();';

describe.each([...withoutRerun('postgresql'), ...repetitions('mariadb')] as const)(
  'rewritten handlers on %s',
  (dialect) => {
    describe.skipIf(!php.available || !rabbitmq.available || !isHere[dialect])('of the workshop', () => {
      const hasClients = dialect === 'postgresql';
      let shop: Shop;
      let db: Target;
      let env: NodeJS.ProcessEnv;
      const run = async (...args: string[]): Promise<string> =>
        (await promisify(execFile)(php.url, args, { cwd: shop.folder, env, timeout: 60_000 })).stdout;
      const count = async (from: string): Promise<number> =>
        Number((await db.query(`SELECT count(*) AS n FROM ${from}`))[0]?.['n']);
      const call = async (code: string, fatal = '', nth = 1): Promise<object> => ({
        ...(JSON.parse(await run('call.php', JSON.stringify([code, fatal, nth]))) as object),
        orders: await count('orders'),
        paid: await count("orders WHERE status = 'paid'"),
        stored: await count('outbox'),
        queued: await count('messenger_messages'),
      });
      const rewrite = async (name: string, choice?: string): Promise<void> => {
        const first = await shop.rewrite(name, 'dual-publish');
        const answers = Object.fromEntries((first.questions ?? []).map(({ id }) => [id, choice ?? '']));
        const { reasons } = choice === undefined ? first : await shop.rewrite(name, 'dual-publish', { answers });
        expect(reasons, name).toEqual([]);
      };

      beforeAll(async () => {
        db = await target(dialect);
        const url = hasClients ? db.url : db.url.replace(/^\w+:/, 'mysql:');
        env = {
          ...process.env,
          APP_ENV: 'prod',
          DATABASE_URL: url,
          MESSENGER_TRANSPORT_DSN: 'in-memory://',
          RABBIT: rabbitmq.url,
          OUTBOX_CUT_OVER_AT: '2020-01-01T00:00:00Z',
        };
        shop = new Shop({ ...workshopFiles, ...(hasClients ? {} : onMariadb) }, []);
        expect((await shop.rewrite('Chores.plan', 'dual-publish', { form: 'explicit' })).reasons).toEqual([]);
        await runOk(shop.folder, ['migration', 'outbox', '--write'], url);
        for (const name of ['Parts.import', 'Parts.report', 'DeferredChores.__invoke']) await rewrite(name);
        expect((await shop.rewrite('Carts.close', 'dual-publish', { form: 'explicit' })).reasons).toEqual([]);
        await rewrite('Baskets.close');
        editFile(shop.folder, 'src/Service/Basket.php', (text) => text.replace('OrderPaid(1);', `$&${SECOND_EVENT}`));
        await rewrite('Baskets.close');
        await rewrite('Parts.pay');
        await rewrite('Parts.check');
        if (hasClients) {
          for (const name of ['OnChannel.run', 'OnExchange.run', 'OnExchange.again', 'OnCourier.run'])
            await rewrite(name, 'yes');
          expect((await shop.rewrite('OnExchange.again', 'outbox-only')).reasons).toEqual([]);
          await runOk(shop.folder, ['relay', '--repeat', '--force', 'the test reads the queue', '--write'], url);
        }
        shop.write(Object.entries(collectorFiles).map(([file, after]) => ({ file, before: null, after })));
        await runOk(shop.folder, ['update', '--write'], url);
        await rewrite('Collector.postFlush', 'wait');
        installStack(shop.folder, php.url);
        writeFileSync(path.join(shop.folder, 'call.php'), CALL);
        await run('bin/console', 'doctrine:migrations:migrate', '--no-interaction');
        await run('bin/console', 'messenger:setup-transports', 'local');
        await db.run(
          `CREATE TABLE orders (id ${hasClients ? 'serial' : 'int AUTO_INCREMENT'} PRIMARY KEY, status text)`,
        );
      });

      beforeEach(() => db.run('DELETE FROM orders; DELETE FROM outbox; DELETE FROM messenger_messages'));

      const IMPORT = "$get('Parts')->import([1, 2, 3, 4, 5]);";
      const DEFERRED = "(fn () => $this->bus)->call($get('Parts'))->dispatch(new App\\Service\\PlanLater());";
      const close = (name: string) => `$get('${name}s')->close(new App\\Service\\${name}());`;
      const QUEUE = 'INSERT INTO messenger_messages';
      // prettier-ignore
      it.each<[string, Parameters<typeof call>, object]>([
      ['commits and sends every batch', [IMPORT], { error: null, orders: 5, stored: 5, sent: 5, level: 0 }],
      ['keeps the finished batches and their messages in a crash', [IMPORT, 'INSERT INTO orders', 4], { orders: 2, stored: 2, sent: 2 }],
      ['keeps them after an error, and sends what was dispatched before it', ["$get('Parts')->import([1, 2, 3, 'bad']);"], { error: 'TypeError', orders: 2, stored: 2, sent: 3, level: 0 }],
      ['commits no batch of a transaction that nobody expected, and sends none after its rollback', [`$em->beginTransaction(); ${IMPORT} $em->rollback();`], { error: null, orders: 0, stored: 0, sent: 0 }],
      ['commits before a payment', ["$get('Parts')->pay('');"], { error: 'ValueError', orders: 1, stored: 0, isOpen: true }],
      ['ties the event to the write after the payment', ["$get('Parts')->pay('true');", STORE], { error: 'died', orders: 1, sent: 0 }],
      ['keeps a write and the entity manager after an error', ["$get('Parts')->check(false);"], { error: 'DomainException', orders: 1, stored: 0, isOpen: true }],
      ['keeps nothing in a crash', ["$get('Parts')->check(true);", STORE], { error: 'died', orders: 0 }],
      ['announces a failure and throws it on', ["$get('Parts')->report();"], { error: 'JsonException', orders: 1, stored: 1, sent: 1 }],
      ["stores and sends an aggregate's events in the explicit form", [close('Cart')], { error: null, orders: 1, stored: 2, sent: 2, level: 0 }],
      ['loses its write with the last of them', [close('Cart'), STORE, 2], { error: 'died', orders: 0, stored: 0, sent: 0 }],
      ['stores and sends an event that was added after the first rewrite', [close('Basket')], { error: null, orders: 1, stored: 2, sent: 2 }],
      ['commits no write without that event', [close('Basket'), 'COMMIT'], { error: 'died', orders: 0, stored: 0, sent: 0 }],
      ['queues a message for doctrine:// without the outbox', ["$get('Chores')->plan();"], { orders: 1, queued: 1, stored: 0 }],
      ['loses its write with it', ["$get('Chores')->plan();", QUEUE], { error: 'died', orders: 0 }],
      ['queues a deferred one', [DEFERRED], { orders: 1, queued: 1, stored: 0 }],
      ['loses its write with that, too', [DEFERRED, QUEUE], { error: 'died', orders: 0 }],
      ['stores and sends once from postFlush', [`${PAY} $em->flush(); $em->flush();`], { error: null, paid: 1, stored: 1, sent: 1, level: 0 }],
      ['commits no flush without the message of its listener', [`${PAY} $em->flush();`, STORE], { error: 'died', orders: 1, paid: 0 }],
      ['sends from postFlush only after the commit', [`${PAY} $em->flush();`, 'COMMIT', 2], { error: 'died', paid: 0, sent: 0 }],
      ['commits a flush whose listener throws', [`${PAY} $get('Collector')->fault = '{'; $em->flush();`], { error: 'JsonException', paid: 1, stored: 1, sent: 1, level: 0, isOpen: true }],
      ['leaves no transaction open after a failed flush', [`${PAY} $em->getClassMetadata($order::class)->table['name'] = 'gone'; $em->flush();`], { error: 'TableNotFoundException', paid: 0, level: 0 }],
      ["runs the listener in a caller's transaction", [`${PAY} $em->wrapInTransaction(fn () => null);`], { error: null, paid: 1, stored: 1 }],
    ])('%s', async (_, args, expected) => {
      expect(await call(...args)).toMatchObject(expected);
    });

      if (!hasClients) return;

      it("leaves a caller's transaction at its level if the work flushes after a caught error", async () => {
        const work = `try { $db->fetchOne('SELECT 1 / 0'); } catch (Exception) {} ${PAY}`;
        const code = `$db = $em->getConnection(); $db->setNestTransactionsWithSavepoints(true); $db->beginTransaction();
        (fn () => $this->outbox)->call($get('Parts'))->transactional(function () use ($db, $em) { ${work} });`;

        expect(await call(code)).toMatchObject({ error: 'DriverException', level: 1 });
      });

      async function newQueue(options: object = {}) {
        const connection = await amqp.connect(rabbitmq.url);
        onTestFinished(() => connection.close());
        const channel = await connection.createChannel();
        const { queue } = await channel.assertQueue(randomUUID(), { exclusive: true, arguments: options });
        const messages: amqp.GetMessage[] = [];
        const next = async () =>
          messages.push(...[await channel.get(queue, { noAck: true })].filter((each) => each !== false));
        return { queue, take: (length: number) => eventually(next, (now) => now === length).then(() => messages) };
      }
      const relay = () => run('bin/console', 'app:outbox:dispatch', '--once');

      it.each([
        { name: 'OnChannel', body: 'bytes\0\xff', hasId: true, headers: { tries: 3 } },
        { name: 'OnExchange', body: 'new', hasId: true },
        { name: 'OnCourier', body: '{"b":1,"a":2}', hasId: false },
      ])('has the relay repeat the call of $name', async ({ name, body, hasId, headers }) => {
        const { queue, take } = await newQueue();
        const code = `$get('${name}')->run('${queue}');`;

        expect(await call(code, 'COMMIT')).toMatchObject({ error: 'died', orders: 0 });
        expect(await call(code)).toMatchObject({ error: null, orders: 1, stored: 1 });
        await relay();

        const [row] = await db.query('SELECT id FROM outbox');
        const [first, copy] = await take(2);
        expect(first?.content.toString('latin1')).toBe(body);
        expect(first?.properties.messageId).toBe(hasId ? row?.['id'] : undefined);
        expect(first?.properties.headers ?? {}).toEqual(headers ?? {});
        expect(copy).toMatchObject({
          content: first?.content,
          properties: first?.properties,
          fields: { messageCount: 0 },
        });
      });

      it('leaves the call to the relay at outbox-only', async () => {
        const { queue, take } = await newQueue();
        await call(`$get('OnExchange')->again('${queue}');`);
        await relay();

        expect(await take(1)).toMatchObject([{ fields: { messageCount: 0 } }]);
      });

      it.each(['OnChannel', 'OnExchange'])('does not mark a call of %s that RabbitMQ refuses', async (name) => {
        const { queue } = await newQueue({ 'x-max-length': 0, 'x-overflow': 'reject-publish' });
        await call(`$get('${name}')->run('${queue}');`);
        await relay().catch(() => null);

        expect(await count("outbox WHERE status = 'pending'")).toBe(1);
      });
    });
  },
);
