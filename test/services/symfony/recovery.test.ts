import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { repetitions, withoutRerun } from '../../repetitions.js';
import { eventually } from '../relay/relay-kit.js';
import { php, Shop } from './runtime/shop.js';
import { isHere } from '../target.js';

const [sent, unconfirmed] = ['legacy publish: sent', 'legacy publish: not confirmed'];
const noGrace = { OUTBOX_RECOVERY_GRACE_MS: '0' };

const scoped =
  '(fn ($message) => $this->outbox->quiet()->dualPublish([$message::class], fn () => $this->send($message)))';
const port =
  "(fn ($message) => $this->outbox->quiet()->dualPublish([], fn () => $this->outbox->publishThrough(EventBus::class, 'publish', [$message])))";
/** Stores a message that the handler is about to send, and returns its envelope. */
const unsent =
  '(fn ($message) => $this->em->wrapInTransaction(fn () => $this->outbox->store($message, alsoSends: true)))';

describe.each([...repetitions('postgresql'), ...withoutRerun('mariadb')] as const)(
  'the generated PHP on %s',
  (dialect) => {
    describe.skipIf(!php.available || !isHere[dialect])('recovery', () => {
      let shop: Shop;
      beforeAll(async () => {
        shop = await Shop.create(dialect, { recovers: true });
      });
      beforeEach(() => shop.reset());
      const states = async (): Promise<string[]> =>
        (await shop.rows()).map(({ status, error }) => `${status} ${error}`);
      const orders = (): unknown[] => shop.sent().map(({ orderId }) => orderId);

      /** Runs a worker until it is idle for the first time, and returns its log. */
      async function work(env: Record<string, string> = noGrace, ...flags: string[]): Promise<string> {
        const args = ['messenger:consume', 'audit', '--memory-limit=1', '--sleep=0', '-v', ...flags];
        const { code, output } = await shop.start(args, env).ended;
        expect(code, output).toBe(0);
        return output;
      }

      it('closes a row as soon as its message is sent, and sends the others after the grace period', async () => {
        const during = await shop.run(`
        ${scoped}(new OrderPlaced(1));
        ${port}(new OrderPlaced(2));
        $closed = $this->em->getConnection()->fetchFirstColumn('SELECT status FROM outbox');
        ${unsent}(new OrderPlaced(3));
        touch(getenv('WORK_DIR').'/port.down');
        $this->attempt(fn () => ${port}(new OrderPlaced(4)));
        unlink(getenv('WORK_DIR').'/port.down');
        $this->store(new OrderPlaced(5));
        return $closed;`);
        expect(during).toEqual(['sent', 'sent']);
        await work({ OUTBOX_RECOVERY_GRACE_MS: '3600000' });
        await work({ ...noGrace, OUTBOX_RECOVERY: 'off' });
        expect(orders()).toEqual([1, 2]);

        await shop.age('outbox', ['available_at'], 32);
        expect((await work({})).match(/Recovered .*OrderPlaced/g)).toHaveLength(2);
        await work();
        expect(orders()).toEqual([1, 2, 3, 4]);
        const closed = [`sent ${sent}`, `sent ${sent}`, 'sent recovered', 'sent recovered'];
        expect(await states()).toEqual([...closed, 'pending null']);
      });

      const waits = (name: string): string => `pending ${unconfirmed}; waits for '${name}'`;
      const RECOVERING = `$publish = fn ($message, ...$options) => $this->attempt(
      fn () => $this->outbox->quiet(...$options, recover: true)->dualPublish([$message::class], fn () => $this->send($message)));`;
      /** Returns the error of each request. */
      const place = (ids: readonly number[], env: Record<string, string> = {}): Promise<unknown> =>
        shop.run(`${RECOVERING} return array_map(fn ($id) => $publish(new OrderPlaced($id)), [${ids.join()}]);`, env);
      async function during<T>(fault: string, action: () => Promise<T>): Promise<T> {
        writeFileSync(shop.file(fault), '');
        return action().finally(() => rmSync(shop.file(fault)));
      }

      it('fails no request in an outage, and sends the backlog in order before what follows it', async () => {
        expect(await during('async.down', () => place([9, 8]))).toEqual([null, null]);
        await shop.whileHeld(async () => {
          await place([7]);
          await shop.run(`${RECOVERING} $publish(new StockChanged(1));
          $this->em->wrapInTransaction(fn () => $publish(new OrderPlaced(6), inTransaction: true));
          $this->inbox->handleOnce(new OrderPlaced(0), 'a', fn () => $publish(new OrderPlaced(5)));`);
        });
        expect(shop.sent().map(({ transport }) => transport)).toEqual(['rabbit']);
        expect((await states()).filter((each) => each === waits('async'))).toHaveLength(5);

        await work({ OUTBOX_BATCH_SIZE: '2' });
        await shop.relay();
        await place([4]);
        expect(orders().slice(1)).toEqual([9, 8, 7, 6, 5, 4]);
      });

      it('holds messages back only while recovery works on the backlog', async () => {
        await during('async.down', async () => {
          await place([1]);
          await shop.age('outbox', ['available_at'], 40);
          await work({});
        });
        expect(await shop.database.query('SELECT 1 FROM outbox WHERE available_at >= occurred_at')).toHaveLength(1);
        await shop.whileHeld(() => place([2]));
        expect(orders()).toEqual([]);
        await shop.database.run('UPDATE outbox SET available_at = occurred_at');
        await shop.age('outbox', ['available_at'], 11);
        // A further row does not renew the hold.
        await during('async.down', () => place([3]));
        await place([4]);
        await shop.relay();
        expect(orders()).toEqual([4, 1, 2, 3]);
      });

      it('marks a row before a call that follows its send, which may take long', async () => {
        const seen = await shop.run(`
        $this->outbox->dualPublish([OrderPlaced::class], function () use (&$seen) {
          $this->send(new OrderPlaced(1));
          $this->outbox->afterCommit(function () use (&$seen) { $seen = $this->em->getConnection()->fetchOne('SELECT status FROM outbox'); });
        });
        return $seen;`);
        expect(seen).toBe('sent');
      });

      it('lets a request send a backlog that no worker looks after', async () => {
        await during('async.down', () => place([1]));
        await shop.whileHeld(() => place([2]));
        expect(orders()).toEqual([]);
        await shop.age('outbox', ['available_at'], 11);
        await place([3]);
        expect(orders()).toEqual([3, 1, 2]);
      });

      it('goes past a row that does not move, also with a message of its own aggregate', async () => {
        await during('async.down', () => place([1, 2]));
        await shop.database.run("UPDATE outbox SET aggregate_id = '1'");
        await shop.age('outbox', ['occurred_at'], 6);
        await during('async.rejects-1', () => work({}));
        expect(orders()).toEqual([2]);
      });

      it('keeps the order beside a row that no process can send', async () => {
        await during('async.down', async () => {
          await place([1, 2]);
          await shop.database.run("UPDATE outbox SET message_type = 'RolledBack' WHERE aggregate_id = '1'");
          await shop.age('outbox', ['available_at'], 7200);
          await work({});
        });
        await shop.whileHeld(() => place([3]));
        await work({});
        await place([4]);
        expect(orders()).toEqual([2, 3, 4]);
      });

      it('stops renewing the hold of a backlog that grows although the broker works', async () => {
        await during('async.down', () => place([1]));
        const renews = await shop.run(String.raw`${RECOVERING}
        $sql = new Outboxify\Bundle\Doctrine\Sql($this->em);
        $table = new Outboxify\Bundle\Storage\DoctrineOutboxRepository($this->em, $sql, new Outboxify\Bundle\Doctrine\Transactions($this->em));
        $backlog = new Outboxify\Bundle\Storage\Backlog($this->em, $sql, $table);
        $watch = new Outboxify\Bundle\Storage\BacklogWatch($backlog, new Outboxify\Bundle\Storage\HostMemory($this->em));
        $renews = [$watch->noteAttempt('async', null, 100)];
        touch(getenv('WORK_DIR').'/async.down');
        $publish(new OrderPlaced(2));
        foreach ([101, 110, 120] as $second) $renews[] = $watch->noteAttempt('async', null, $second);
        return [...$renews, $watch->noteAttempt('async', new Exception('Down.'), 121)];`);
        expect(renews).toEqual([true, true, false, false, true]);
      });

      it('does not look for a backlog in each healthy send', async () => {
        const looks = await shop.run(`${RECOVERING} $publish(new OrderPlaced(0));
        [$looks, $start] = [0, time()];
        $GLOBALS['statementObserver'] = function ($moment, $sql) use (&$looks) {
          $looks += (int) ('before' === $moment && preg_match('/^SELECT.*last_error = \\?/s', $sql));
        };
        foreach (range(1, 20) as $id) $publish(new OrderPlaced($id));
        return $looks - intdiv(time() - $start, 4);`);
        expect(looks).toBeLessThanOrEqual(1);
      });

      it('logs a backlog when it begins, changes and ends, and exports its gauges', async () => {
        const scenario = shop.file('place.php');
        writeFileSync(
          scenario,
          `<?php ${RECOVERING} foreach ([1, 2, 3] as $id) $publish(new Acme\\Shop\\Message\\OrderPlaced($id));`,
        );
        const lines = (log: string): string[] =>
          log.split('\n').filter((line) => /backlog|Cannot send|Recovered/.test(line));
        const outage = await during('async.leaks', async () => {
          const { output } = await shop.start(['scenario', scenario, '-v']).ended;
          return output + (await work({})) + (await work({}));
        });
        expect(lines(outage)[0]).toMatch(/"async" has begun.*amqp:\/\/\*\*\*@broker/);
        // The line of each minute may be due on a slow machine.
        expect(lines(outage).filter((line) => !line.includes('still'))).toHaveLength(1);
        expect(outage).not.toMatch(/s3cret|orderId/);

        await shop.age('outbox', ['occurred_at'], 100);
        const gauges = await shop.console(['app:outbox:metrics']);
        expect(gauges).toMatch(
          /^outbox_pending_seconds \d{3}$[^]*^outbox_pending_count 3$[^]*^outbox_failed_count 0$/m,
        );
        expect(
          lines(
            (await work({ OUTBOX_BATCH_SIZE: '1' })) +
              (await shop.start(['app:outbox:dispatch', '--once', '-v']).ended).output,
          ),
        ).toEqual([
          expect.stringMatching(/has 2 messages, the oldest \d{3} s old: the broker takes messages again/),
          expect.stringContaining('"async" has ended'),
        ]);
      });

      it('throws what Amazon SQS answers, and recovers from its outages', async () => {
        const errors = await shop.run(String.raw`${RECOVERING}
        eval('namespace AsyncAws\Core\Exception\Http; class NetworkException extends \RuntimeException {}
          class ClientException extends \RuntimeException { function getAwsCode() { return $this->message; } }');
        $http = fn ($code, $status) => new Symfony\Component\Messenger\Exception\TransportException($code, 0, new AsyncAws\Core\Exception\Http\ClientException($code, $status));
        $network = new AsyncAws\Core\Exception\Http\NetworkException('Could not contact remote server.');
        return array_map(function ($error) use ($publish) {
          $this->em->getConnection()->executeStatement('DELETE FROM outbox');
          $GLOBALS['transportError'] = $error;
          return $publish(new OrderPlaced(1));
        }, [$http('InvalidParameterValue', 400), $http('InvalidClientTokenId', 403), $http('RequestThrottled', 400), $network]);`);
        expect(errors).toEqual(['InvalidParameterValue', 'InvalidClientTokenId', null, null]);
      });

      it('lets one worker at a time send a backlog', async () => {
        const ids = Array.from({ length: 60 }, (_, at) => 60 - at);
        await during('async.down', () => place(ids));
        const env = { OUTBOX_BATCH_SIZE: '7', OUTBOX_IDLE_MAX_MS: '10' };
        await during('async.slow', async () => {
          for (const _ of [1, 2, 3]) shop.start(['messenger:consume', 'audit', '--sleep=0.01'], env);
          await eventually(states, (all) => all.every((each) => each === 'sent recovered'));
        });
        expect(orders()).toEqual(ids);
      });

      it('takes a message out of the backlog that the broker rejects as if it were down', async () => {
        await during('async.rejects-1', async () => {
          await place([1, 2]);
          await shop.relay({ OUTBOX_RETRY_DELAY_MS: '600000' });
          await place([3]);
        });
        expect(orders()).toEqual([2, 3]);
        expect((await states())[0]).toContain('HTTP 400');
      });

      it('keeps a backlog for a port, and for the one of two transports that is down', async () => {
        const publish = `${RECOVERING} $publish(new OrderShipped(1));
        ${port.replace('quiet()', 'quiet(recover: true)')}(new OrderPlaced(2));`;
        await during('port.down', () => during('async.down', () => shop.run(publish)));
        expect(await states()).toEqual([waits('async'), waits('Acme\\Shop\\Bus\\EventBus')]);
        await during('audit.down', () => work({}));
        expect(await states()).toEqual([waits('audit'), 'sent recovered']);
      });

      it("holds no message back from its first transport for the second one's backlog", async () => {
        const publish = `${RECOVERING} $publish(new OrderShipped(1)); $publish(new OrderShipped(2));`;
        await during('audit.down', () => shop.whileHeld(() => shop.run(publish)));
        expect([orders(), await states()]).toEqual([
          [1, 2],
          [waits('audit'), waits('audit')],
        ]);
      });

      it('throws, and withdraws the row, where recovery would not deliver it', async () => {
        const down = 'The broker is down.';
        await during('async.down', async () => {
          expect(await place([1], { OUTBOX_RECOVERY: 'off' })).toEqual([down]);
          const errors = await shop.run(`${RECOVERING}
          $errors = [$publish(new OrderPlaced(2), withdraw: true), $publish(new Note(2))];
          return [...$errors, $this->em->wrapInTransaction(fn () => $publish(new OrderPlaced(3)))];`);
          expect(errors).toEqual([down, down, down]);
        });
        const refused = await during('async.refuses', () =>
          shop.run(`${RECOVERING} return null !== $publish(new OrderPlaced(4));`),
        );
        expect([refused, await states()]).toEqual([true, []]);
      });

      it('gives up a row after a day, until it is retried, but not one of a backlog', async () => {
        await during('async.down', () => place([1]));
        await shop.run(`${unsent}(new OrderPlaced(2));`);
        await shop.age('outbox', ['occurred_at', 'available_at'], 25 * 3600);
        await during('async.down', () => work({ OUTBOX_RECOVERY_MAX_AGE_HOURS: '26' }));
        expect(await states()).toEqual([waits('async'), `pending ${unconfirmed}`]);
        await work();
        const givenUp: unknown = expect.stringMatching(/^failed .*24 hours.*outboxify ops retry/);
        expect([orders(), await states()]).toEqual([[1], ['sent recovered', givenUp]]);
        await shop.outboxify('ops', 'retry', '--all', '--db', shop.database.url, '--write');
        // The column has whole seconds, and the database may round the time of the retry up.
        await shop.age('outbox', ['available_at'], 1);
        await work();
        expect(orders()).toEqual([1, 2]);
      });

      it("leaves the rows of another broker's server alone", async () => {
        const publish = `${RECOVERING} $publish(new StockChanged(1)); ${unsent}(new StockChanged(2));`;
        await during('rabbit.down', () => shop.run(publish));
        const staging = { ...noGrace, AMQP_DSN: 'file://staging' };
        await during('staging.down', () => shop.run(`${RECOVERING} $publish(new StockChanged(3));`, staging));
        expect((await work(staging)).match(/OUTBOX_SAME_SERVERS=rabbit=staging/g)).toHaveLength(1);
        await shop.relay(staging);
        expect(await states()).toEqual([waits('rabbit'), `pending ${unconfirmed}`, 'sent recovered']);
        await shop.relay({ ...staging, OUTBOX_SAME_SERVERS: 'rabbit=staging' });
        expect(shop.sent()).toHaveLength(3);
      });

      it('closes rows that need no send, leaves those without a route, and purges old ones', async () => {
        await shop.run(`foreach (range(1, 4) as $id) ${unsent}(new OrderPlaced($id));`);
        const where = (id: number): string => `WHERE aggregate_id = '${id}'`;
        await shop.database.run(`
        UPDATE outbox SET last_error = '${sent}' ${where(1)};
        UPDATE outbox SET last_error = 'legacy publish: cannot be confirmed' ${where(2)};
        UPDATE outbox SET last_error = '${sent}', message_type = 'OfAnotherService' ${where(3)};
        UPDATE outbox SET status = 'sent', sent_at = '2020-01-01', occurred_at = '2020-01-01' ${where(4)}`);
        await shop.relay({ ...noGrace, OUTBOX_CLEAR_SENT: 'on' });
        expect(await states()).toEqual([`sent ${sent}`, 'sent legacy publish: cannot be confirmed', `pending ${sent}`]);
        const kept = await shop.database.query("SELECT 1 FROM outbox WHERE CAST(payload AS CHAR(9)) <> '{}'");
        expect([orders(), kept.length]).toEqual([[], 1]);
      });

      it('keeps a row eligible after a failure, and after the retry of a failed one', async () => {
        await shop.run(`${unsent}(new OrderPlaced(1));`);
        writeFileSync(shop.file('async.refuses'), '');
        const env = { ...noGrace, OUTBOX_MAX_ATTEMPTS: '2', OUTBOX_RETRY_DELAY_MS: '600000' };
        await work(env);
        expect(await states()).toEqual([expect.stringContaining(`pending ${unconfirmed}; DomainException: Refused`)]);
        await shop.age('outbox', ['available_at'], 600);
        await work(env);
        expect(await states()).toEqual([expect.stringContaining(`failed ${unconfirmed}; DomainException`)]);
        rmSync(shop.file('async.refuses'));
        await shop.console(['app:outbox:retry-failed']);
        await work(env);
        expect([orders(), await states()]).toEqual([[1], ['sent recovered']]);
      });

      it('does not send a message itself that was recovered while it waited, nor lose a late one to recovery', async () => {
        await shop.run(
          `
        $recover = fn () => exec(PHP_BINARY.' bin/console app:outbox:dispatch --once 2>&1');
        $envelope = ${unsent}(new OrderPlaced(1));
        $recover();
        $this->send($envelope);
        $envelope = ${unsent}(new OrderPlaced(2));
        $this->em->getConnection()->executeStatement("UPDATE outbox SET available_at = '2020-01-01'");
        $this->send($envelope);`,
          noGrace,
        );
        expect([orders(), await states()]).toEqual([
          [1, 2],
          ['sent recovered', `sent ${sent}`],
        ]);
        expect(await shop.database.query("SELECT 1 FROM outbox WHERE available_at > '2021-01-01'")).toHaveLength(1);
      });

      it('marks a row that it has sent ahead of a failing one, so that no other worker repeats it', async () => {
        await shop.run(`foreach ([1, 2] as $id) ${unsent}(new OrderPlaced($id));`);
        for (const state of ['rejects-1', 'hangs']) writeFileSync(shop.file(`async.${state}`), '');
        const first = shop.start(['app:outbox:dispatch', '--once'], { ...noGrace, OUTBOX_BATCH_SIZE: '1' });
        await eventually(
          async () => orders(),
          (sent) => sent.includes(2),
        );
        first.kill('SIGTERM');
        rmSync(shop.file('async.hangs'));
        await first.ended;
        rmSync(shop.file('async.rejects-1'));
        await shop.age('outbox', ['available_at'], 60);
        await shop.relay(noGrace);
        expect(orders()).toEqual([2, 1]);
      });

      it('is shared by workers, which outlive a missing table and a broker that is down and log each once', async () => {
        await shop.run(`foreach (range(1, 250) as $id) ${unsent}(new OrderPlaced($id));`);
        await shop.database.run('ALTER TABLE outbox RENAME TO outbox_away');
        writeFileSync(shop.file('async.down'), '');
        const env = {
          ...noGrace,
          OUTBOX_BROKER_WAIT_MS: '20',
          OUTBOX_BROKER_WAIT_MAX_MS: '40',
          OUTBOX_BATCH_SIZE: '10',
        };
        const workers = [1, 2].map(() => shop.start(['messenger:consume', 'audit', '--sleep=0.02', '-v'], env));
        const logged = (text: string): number[] => workers.map((each) => each.output().split(text).length - 1);
        const untilLogged = (text: string): Promise<unknown> =>
          eventually(
            () => Promise.resolve(logged(text)),
            (counts) => !counts.includes(0),
          );
        try {
          await untilLogged('recovery cannot run');
        } finally {
          await shop.database.run('ALTER TABLE outbox_away RENAME TO outbox');
        }
        await untilLogged('Cannot send to');
        rmSync(shop.file('async.down'));
        await eventually(states, (all) => all.every((each) => each === 'sent recovered'));
        expect([orders().length, new Set(orders()).size]).toEqual([250, 250]);
        expect([...logged('recovery cannot run'), ...logged('Cannot send to')]).toEqual([1, 1, 1, 1]);
      });

      it('closes the connection that it has opened in an idle worker', async () => {
        await shop.run(`${unsent}(new OrderPlaced(1));`);
        const others =
          dialect === 'mariadb'
            ? 'SELECT id FROM information_schema.processlist WHERE db = DATABASE() AND id <> CONNECTION_ID()'
            : "SELECT pid AS id FROM pg_stat_activity WHERE datname = current_database() AND backend_type = 'client backend' AND pid <> pg_backend_pid()";
        const listOthers = async () => (await shop.database.query(others)).map(({ id }) => id);
        const before = await listOthers();

        shop.start(['messenger:consume', 'audit', '--sleep=0.02'], noGrace);
        await eventually(states, ([state]) => state === 'sent recovered');

        expect(await eventually(listOthers, (ids) => ids.every((id) => before.includes(id)))).toBeDefined();
      });

      it('leaves a worker to its own messages after a send has hung', async () => {
        await shop.run(`${unsent}(new OrderPlaced(1)); foreach (range(1, 3) as $id) $this->send(new Reminder($id));`);
        writeFileSync(shop.file('async.times-out'), '');
        const noWaits = { OUTBOX_IDLE_MAX_MS: '1', OUTBOX_BROKER_WAIT_MS: '1', OUTBOX_BROKER_WAIT_MAX_MS: '1' };
        await shop.console(['messenger:consume', 'database', '--limit=3'], { ...noGrace, ...noWaits });
        await shop.database.run('DELETE FROM messenger_messages');
        expect(readFileSync(shop.file('attempts'), 'utf8')).toBe('x');
      });

      it.runIf(dialect === 'mariadb')('leaves lastInsertId() to the handler when it closes a row', async () => {
        await shop.database.run('CREATE TABLE counted (id INT AUTO_INCREMENT PRIMARY KEY) AUTO_INCREMENT = 7');
        const id = await shop.run(`
        $db = $this->em->getConnection();
        return $this->outbox->quiet()->dualPublish([OrderPlaced::class], function () use ($db) {
          $db->executeStatement('INSERT INTO counted VALUES ()');
          $this->send(new OrderPlaced(1));
          return (int) $db->lastInsertId();
        });`);
        expect([id, await states()]).toEqual([7, [`sent ${sent}`]]);
      });

      it('does not run in the test environment', async () => {
        await shop.run(`${unsent}(new OrderPlaced(1));`);
        await work({ ...noGrace, SHOP_ENV: 'test' });
        expect(await states()).toEqual([`pending ${unconfirmed}`]);
      });

      it.each(['none', 'aggregate'])(
        'relays from the workers without a second copy, with the order %s',
        async (order) => {
          await shop.outboxify('relay', '--with', 'ordering', '--write');
          await shop.run(
            `${scoped}(new OrderPlaced(1)); ${unsent}(new OrderPlaced(2)); $this->store(new OrderPlaced(3));`,
          );
          await work({ OUTBOX_ORDER: order, OUTBOX_RECOVERY_GRACE_MS: '3600000' });
          expect(await states()).toEqual([`sent ${sent}`, `pending ${unconfirmed}`, 'sent null']);
          await work({ OUTBOX_ORDER: order, ...noGrace });
          expect([orders(), (await states())[1]]).toEqual([[1, 3, 2], 'sent recovered']);
        },
      );

      it('sends a second copy of a class that `relay --repeat` has listed', async () => {
        await shop.outboxify('relay', '--repeat', 'OrderPlaced', '--force', 'no scan needed', '--write');
        await shop.run(`${scoped}(new OrderPlaced(1)); $this->store(new OrderPlaced(2));`);
        expect(await states()).toEqual([`pending ${sent}; to be repeated`, 'pending null']);
        await work({});
        expect([orders(), await states()]).toEqual([
          [1, 1, 2],
          ['sent null', 'sent null'],
        ]);
      });

      it('repeats every message with the settings of an earlier relay, also after `relay` has run again', async () => {
        await shop.outboxify('relay', '--write');
        shop.removeRepeatList();
        await shop.outboxify('relay', '--force', 'no scan needed', '--write');
        await shop.run(`${scoped}(new OrderPlaced(1)); $this->store(new OrderPlaced(2));`);
        expect(await states()).toEqual([`pending ${sent}`, 'pending null']);
        await work({});
        expect([orders(), await states()]).toEqual([
          [1, 1, 2],
          ['sent null', 'sent null'],
        ]);
      });

      it.runIf(dialect === 'mariadb')(
        'reads no more rows than a batch needs, although statistics are stale',
        async () => {
          await shop.outboxify('relay', '--force', 'no scan needed', '--with', 'ordering', '--write');
          await shop.database.run(`
        ANALYZE TABLE outbox PERSISTENT FOR ALL;
        INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload, occurred_at, available_at, status)
        SELECT UNHEX(MD5(seq)), 'order', seq, 'Any', '{}', '2020-01-01' + INTERVAL seq SECOND, '2020-01-01', 'pending'
        FROM seq_1_to_5000`);
          const reads = await shop.run(String.raw`
        $db = $this->em->getConnection();
        $sql = new Outboxify\Bundle\Doctrine\Sql($this->em);
        $table = new Outboxify\Bundle\Storage\DoctrineOutboxRepository($this->em, $sql, new Outboxify\Bundle\Doctrine\Transactions($this->em));
        $options = Outboxify\Bundle\Relay\RelayOptions::fromEnvironment(['OUTBOX_ORDER' => 'aggregate']);
        $count = fn () => (int) $db->fetchNumeric("SHOW SESSION STATUS LIKE 'Rows_read'")[1];
        $start = $count();
        $rows = (new Outboxify\Bundle\Relay\OrderedRows($this->em, $sql, $table))->claim(100, $options, [], []);
        $claimed = $count();
        $table->markSent(array_column(array_column($rows, 0), 'id'));
        return ['rows' => count($rows), 'claim' => $claimed - $start, 'markSent' => $count() - $claimed];`);
          const few: unknown = expect.toSatisfy((count: number) => count >= 100 && count < 1000);
          expect(reads).toEqual({ rows: 100, claim: few, markSent: few });
        },
      );
    });
  },
);
