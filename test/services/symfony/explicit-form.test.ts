import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import amqp from 'amqplib';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { freePort } from '../../../scripts/services/system.mjs';
import { runOk } from '../../command-line.js';
import { repetitions, withoutRerun } from '../../repetitions.js';
import { onMariadb } from '../../symfony/accounts.js';
import { flushListener, LOOP_SIZE, shapes, tillFiles } from '../../symfony/explicit-shapes.js';
import { anyForm, Shop } from '../../symfony/rewrites.js';
import { complete, pastePatch, readTask } from '../../symfony/tasks.js';
import { installStack } from '../../symfony/vendor.js';
import { service } from '../service.js';
import { isHere, target, type Target } from '../target.js';

const [php, rabbitmq] = await Promise.all([service('php'), service('rabbitmq')]);

/** Calls a method of the till. It is killed after its first commit, that commit fails, or another connection takes a lock. */
const CALL = `<?php
require __DIR__.'/config/bootstrap.php';
[, $method, $fault] = $argv + [2 => ''];
$kernel = new App\\Kernel('prod', false);
$kernel->boot();
$container = $kernel->getContainer();
$other = Doctrine\\DBAL\\DriverManager::getConnection($container->get('doctrine')->getConnection()->getParams());
$lock = getenv('LOCK');
if ('lock' === $fault) {
    $other->executeStatement($lock);
}
$GLOBALS['statementObserver'] = function (string $moment, string $sql) use ($container, $fault, $other, &$lock): void {
    if ('COMMIT' === $sql && 'after' === $moment && 'lock later' === $fault && $lock) {
        [$statement, $lock] = [$lock, null];
        $other->executeStatement($statement);
    }
    if ('before' === $moment && str_contains($sql, 'SESSION lock_wait_timeout = 2')) {
        file_put_contents('waits.txt', '.', FILE_APPEND);
    }
    if ('COMMIT' === $sql && 'after' === $moment && 'kill' === $fault) {
        echo '{"error": "died"}';
        pcntl_exec('/bin/true');
    }
    if ('COMMIT' === $sql && 'before' === $moment && 'rollback' === $fault) {
        // A commit that fails ends its transaction.
        $container->get('doctrine')->getConnection()->getNativeConnection()->exec('ROLLBACK');

        throw new DomainException();
    }
};
try {
    '__invoke' === $method
        ? $container->get(App\\Service\\Announcer::class)->commandBus->dispatch(new App\\Message\\PayOrder(1))
        : $container->get(App\\Service\\Till::class)->$method();
} catch (Throwable $error) {
}
$isOpen = $container->get('doctrine')->getManager()->isOpen();
echo json_encode(['error' => isset($error) ? $error::class : null, 'isOpen' => $isOpen, 'flushes' => $GLOBALS['flushes'] ?? 0]);
`;

describe.each([
  ...withoutRerun({ dialect: 'postgresql', hasListener: false }, { dialect: 'mariadb', hasListener: true }),
  ...repetitions({ dialect: 'postgresql', hasListener: true }, { dialect: 'mariadb', hasListener: false }),
] as const)('the explicit form on $dialect, with a flush listener: $hasListener', ({ dialect, hasListener }) => {
  describe.skipIf(!php.available || !rabbitmq.available || !isHere[dialect])('and RabbitMQ', () => {
    const queue = `till_${randomUUID()}`;
    const LOCK = dialect === 'postgresql' ? 'BEGIN; LOCK TABLE outbox' : 'LOCK TABLES outbox WRITE';
    let shop: Shop;
    let db: Target;
    let env: NodeJS.ProcessEnv;
    let connection: amqp.ChannelModel;
    let channel: amqp.Channel;
    const run = async (args: string[], variables = {}): Promise<string> =>
      (await promisify(execFile)(php.url, args, { cwd: shop.folder, env: { ...env, ...variables }, timeout: 330_000 }))
        .stdout;
    const call = async (name: string, fault = '', variables = {}) =>
      JSON.parse(await run(['call.php', name, fault], variables));
    const recover = () => run(['bin/console', 'app:outbox:dispatch', '--once'], { OUTBOX_RECOVERY_GRACE_MS: '0' });
    const count = async (from: string) => Number((await db.query(`SELECT count(*) AS n FROM ${from}`))[0]?.['n']);
    const toHex = (id: unknown): string => (Buffer.isBuffer(id) ? id.toString('hex') : String(id).replaceAll('-', ''));
    const rowIds = async () => (await db.query('SELECT id FROM outbox')).map((row) => toHex(row['id'])).sort();
    /** Empties the queue. The transport waits for its confirms, so all that was sent is there. */
    const receive = async (): Promise<string[]> => {
      const message = await channel.get(queue, { noAck: true });
      return message === false ? [] : [message.content.toString('latin1'), ...(await receive())];
    };
    const receiveIds = async () =>
      (await receive()).map((body) => toHex(/[\da-f]{8}-[\da-f-]{27}/.exec(body)?.[0])).sort();

    beforeAll(async () => {
      db = await target(dialect);
      const url = dialect === 'postgresql' ? db.url : db.url.replace(/^\w+:/, 'mysql:');
      const dsn = `${rabbitmq.url.replace(/\/$/, '')}/%2f/${queue}`;
      env = { ...process.env, APP_ENV: 'prod', DATABASE_URL: url, MESSENGER_TRANSPORT_DSN: dsn };
      shop = new Shop({ ...tillFiles, ...(hasListener && flushListener), ...(dialect === 'mariadb' && onMariadb) }, []);
      await runOk(shop.folder, ['migration', 'outbox', '--write'], url);
      for (const { name } of shapes) {
        // A listener takes a transaction around the handler's own, which MySQL does not allow.
        const needsScope = dialect === 'mariadb' && hasListener && name === 'closure';
        const wishes = dialect === 'mariadb' && !needsScope ? ({ form: 'explicit' } as const) : anyForm;
        const { reasons, record } = await shop.rewrite(`Till.${name}`, 'dual-publish', wishes);
        expect([reasons, record?.form === 'explicit'], name).toEqual([[], !needsScope]);
      }
      if (!hasListener)
        for (const form of ['explicit', 'captured'] as const)
          expect((await shop.rewrite(`Till.${form}Loop`, 'dual-publish', { form })).reasons).toEqual([]);
      installStack(shop.folder, php.url);
      writeFileSync(path.join(shop.folder, 'call.php'), CALL);
      await run(['bin/console', 'doctrine:migrations:migrate', '--no-interaction']);
      await run(['bin/console', 'messenger:setup-transports']);
      await db.run(
        `CREATE TABLE orders (id ${dialect === 'postgresql' ? 'serial' : 'int AUTO_INCREMENT'} PRIMARY KEY, status text)`,
      );
      connection = await amqp.connect(rabbitmq.url);
      channel = await connection.createChannel();
    });

    afterAll(async () => {
      await Promise.all([channel.deleteQueue(queue), channel.deleteExchange(queue)]);
      await connection.close();
    });

    beforeEach(() => db.run('DELETE FROM orders; DELETE FROM outbox'));

    it.each(shapes)(
      'sends the messages of $name once with their ids, also after a kill, and none after a rollback',
      async ({ name, messages }) => {
        const failed = await call(name, 'rollback');
        expect(failed.error).not.toBeNull();
        // A transaction that the handler ends itself leaves its entity manager as before.
        if (name !== 'manual' && name !== '__invoke') expect(failed.isOpen).toBe(false);
        expect([await count('orders'), await rowIds(), await receive()]).toEqual([0, [], []]);

        expect(await call(name, 'kill')).toEqual({ error: 'died' });
        expect(await receive()).toEqual([]);
        const flushes = hasListener ? (name === '__invoke' ? 2 : 1) : 0;
        expect(await call(name)).toEqual({ error: null, isOpen: true, flushes });
        await recover();

        expect([await count('orders'), await count('outbox')]).toEqual([2, 2 * messages]);
        expect(await receiveIds()).toEqual(await rowIds());
      },
    );

    it('keeps the write if the table is locked, or the transport cannot be built', async () => {
      const locked = await call('plain', 'lock', { LOCK });
      const unbuilt = await call('plain', '', { MESSENGER_TRANSPORT_DSN: 'unknown://' });

      expect([locked.error, unbuilt.error]).toEqual([null, expect.stringContaining('InvalidArgumentException')]);
      expect([await count('orders'), await count('outbox'), (await receive()).length]).toEqual([2, 0, 1]);
    });

    it('does not wait for a lock that arrives between the commit and the mark', async () => {
      expect(await call('plain', 'lock later', { LOCK })).toMatchObject({ error: null });
      expect([await count('orders'), await count('outbox'), (await receive()).length]).toEqual([1, 1, 1]);
    });

    it("leaves its messages to recovery if a lock arrives with a caller's commit", async () => {
      expect(await call('__invoke', 'lock later', { LOCK })).toMatchObject({ error: null });
      await recover();

      expect([await count('orders'), await count('outbox')]).toEqual([1, 2]);
      expect(await receiveIds()).toEqual(await rowIds());
    });

    it.runIf(dialect === 'mariadb')('lets only the first process of a host wait for a locked table', async () => {
      await call('plain');
      writeFileSync(path.join(shop.folder, 'waits.txt'), '');
      for (let round = 0; round < 3; round += 1) await call('plain', 'lock', { LOCK });

      expect(readFileSync(path.join(shop.folder, 'waits.txt'), 'utf8')).toBe('.');
      expect([await count('orders'), (await receive()).length]).toEqual([4, 4]);
    });

    if (hasListener) return;

    it('keeps the order of two messages under doctrine_transaction', async () => {
      await call('__invoke');

      expect((await receive()).map((body) => /Order(?:Paid|Placed)/.exec(body)?.[0])).toEqual([
        'OrderPaid',
        'OrderPlaced',
      ]);
    });

    it('rolls back under doctrine_transaction if a message gets neither a row nor to the broker', async () => {
      const down = { MESSENGER_TRANSPORT_DSN: `amqp://127.0.0.1:${await freePort()}` };
      await db.run('ALTER TABLE outbox RENAME TO gone');
      const failed = await call('__invoke', '', down).finally(() => db.run('ALTER TABLE gone RENAME TO outbox'));
      const off = await call('__invoke', '', { ...down, OUTBOX_SCOPES: 'off' });

      expect([failed.error, off.error, await count('orders')]).toEqual([expect.any(String), expect.any(String), 0]);
    });

    it.each(['explicit', 'captured'])('sends a loop whose %s stores would not fit into memory', async (form) => {
      await run(['-d', 'memory_limit=24M', 'call.php', `${form}Loop`]);

      expect([await count('orders'), (await channel.purgeQueue(queue)).messageCount]).toEqual([1, LOOP_SIZE]);
      expect(await count("outbox WHERE status = 'sent'")).toBeGreaterThan(500);
    });

    it('only sends while the table is missing, or the outbox is off', async () => {
      await db.run('ALTER TABLE outbox RENAME TO gone');
      const failed = await call('aggregate').finally(() => db.run('ALTER TABLE gone RENAME TO outbox'));
      const off = await call('aggregate', '', { OUTBOX_SCOPES: 'off' });
      const partly = await call('condition', '', { OUTBOX_SCOPES: 'off:OrderPaid' });

      expect([failed.error, off.error, partly.error]).toEqual([null, null, null]);
      expect([await count('orders'), await count('outbox'), (await receive()).length]).toEqual([3, 1, 6]);
    });

    it('queues a message for doctrine:// with the write, and sends it directly if that fails', async () => {
      const variables = { MESSENGER_TRANSPORT_DSN: 'doctrine://default' };
      // The transport cannot create its table inside a transaction.
      expect(await call('plain', '', variables)).toMatchObject({ error: null });
      await call('condition', 'kill', variables);
      await call('aggregate', 'rollback', variables);
      await call('__invoke', '', variables);

      expect([await count('orders'), await count('messenger_messages'), await count('outbox')]).toEqual([3, 5, 0]);
    });

    it('is proved', async () => {
      const script = shapes.map(({ name }) => `"${php.url}" call.php ${name}`).join(' && ');
      const handlers = shapes.map(({ name }) => `Till.${name}`);
      const command = [
        path.resolve('bin/outboxify.js'),
        'prove',
        ...handlers,
        '--format',
        'json',
        '--',
        'sh',
        '-c',
        script,
      ];
      const { stdout } = await promisify(execFile)(process.execPath, command, { cwd: shop.folder, env });
      await receive();

      expect(stdout.match(/(?<="verdict": ?")[\w-]+/g), stdout).toEqual(shapes.map(() => 'proved'));
    });

    it('sends the message of a printed patch once: after its work, a kill, or an error of that work', async () => {
      const body = [
        '$this->em->persist(new Order());',
        '$this->em->flush();',
        "shell_exec(getenv('WORK'));",
        '$this->bus->dispatch(new OrderPaid(1));',
      ];
      const before = shop.read('Till');
      const method = `\n    public function byHand(): void\n    {\n        ${body.join('\n        ')}\n    }\n}\n`;
      shop.write([{ file: 'src/Service/Till.php', before, after: before.replace(/\}\s*$/, () => method) }]);
      const task = await readTask(shop, 'Till.byHand');
      pastePatch(shop, task);
      expect(await complete(shop, task)).toBe('all-writes');

      expect(await call('byHand', 'kill', { WORK: 'true' })).toEqual({ error: 'died' });
      expect(await call('byHand', '', { WORK: '' })).toMatchObject({ error: 'ValueError' });
      expect(await receive()).toEqual([]);
      expect(await call('byHand', '', { WORK: 'true' })).toMatchObject({ error: null });
      await recover();

      expect([await count('orders'), await count('outbox')]).toEqual([3, 3]);
      expect(await receiveIds()).toEqual(await rowIds());

      const prove = ['prove', 'Till.byHand', '--format', 'json', '--', php.url, 'call.php', 'byHand'];
      const { stdout } = await promisify(execFile)(process.execPath, [path.resolve('bin/outboxify.js'), ...prove], {
        cwd: shop.folder,
        env: { ...env, WORK: 'true' },
      });
      await receive();
      expect(stdout).toMatch(/"verdict": ?"proved"/);
    });

    it('leaves an integration event to the relay at outbox-only', async () => {
      const wishes = { integrationEvent: true, answers: {} };
      for (const release of ['adds', 'sends'])
        expect((await shop.rewrite('Till.wrapper', 'dual-publish', wishes)).reasons, release).toEqual([]);
      expect((await shop.rewrite('Till.wrapper', 'outbox-only')).reasons).toEqual([]);
      for (const step of ['update', 'relay']) await runOk(shop.folder, [step, '--write'], env['DATABASE_URL']);
      await run(['bin/console', 'cache:clear']);
      await call('wrapper');
      expect(await receive()).toEqual([]);
      await run(['bin/console', 'app:outbox:dispatch', '--once'], { OUTBOX_CUT_OVER_AT: '2020-01-01T00:00:00Z' });

      const bodies = await receive();
      expect(bodies).toEqual([expect.stringContaining('OrderPaidIntegrationEvent')]);
      expect(toHex(bodies[0])).toContain((await rowIds())[0]);
    });
  });
});
