import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { repetitions, withoutRerun } from '../../repetitions.js';
import { eventually, freePort } from '../relay/relay-kit.js';
import { service } from '../service.js';
import { php, Shop, type Process } from './runtime/shop.js';
import { isHere } from '../target.js';

const redis = await service('redis');
const inOrder = { OUTBOX_ORDER: 'aggregate' };
const range = (from: number, to: number): number[] => Array.from({ length: to - from + 1 }, (_, index) => from + index);

describe.each([...withoutRerun('postgresql'), ...repetitions('mariadb', 'mysql')] as const)(
  'the PHP relay on a partitioned outbox of %s',
  (dialect) => {
    describe.skipIf(!php.available || !isHere[dialect])('relay', () => {
      const isPostgres = dialect === 'postgresql';
      let shop: Shop;
      beforeAll(async () => {
        shop = await Shop.create(dialect, {
          repeatsOnRequest: true,
          flags: { outbox: ['--partitions', 'procedure'], relay: ['--with', 'leader,low-priority'] },
          migrates: true,
          prepare: (root) => {
            const file = path.join(root, 'composer.json');
            writeFileSync(file, readFileSync(file, 'utf8').replace('"require": {', '$& "symfony/lock": "5.4.*",'));
          },
        });
      });
      beforeEach(() => shop.reset());
      const sent = (): number[] => shop.sent().map(({ orderId }) => orderId ?? 0);
      const count = async (condition: string): Promise<number> =>
        (await shop.database.query(`SELECT 1 FROM outbox WHERE ${condition}`)).length;
      const drained = () =>
        eventually(
          () => count("status = 'pending'"),
          (pending) => pending === 0,
        );
      const start = (env: Record<string, string>): Process =>
        shop.start(['app:outbox:dispatch', '-v'], { OUTBOX_IDLE_MAX_MS: '50', OUTBOX_BROKER_WAIT_MS: '20', ...env });
      /** Random ids, so that they say nothing about the order. */
      const placed = (from: number, to: number): string =>
        `...array_map(fn ($id) => new OrderPlaced($id, (string) Uuid::v4()), range(${from}, ${to}))`;
      /** The last digit of a message's number is its aggregate. */
      const store = (messages: string): Promise<unknown> =>
        shop.run(`$this->em->wrapInTransaction(function () {
        array_map([$this->outbox, 'store'], [${messages}]);
        $this->em->getConnection()->executeStatement('UPDATE outbox SET aggregate_id = RIGHT(aggregate_id, 1)');
      });`);

      it('keeps the order of each aggregate with three relays, while one message is retried', async () => {
        await store(placed(10, 129));
        for (const fault of ['hangs', 'rejects-31']) writeFileSync(shop.file(`async.${fault}`), '');
        for (let relays = 0; relays < 3; relays++)
          start({ ...inOrder, OUTBOX_BATCH_SIZE: String(2 + relays), OUTBOX_RETRY_DELAY_MS: '1' });
        // Each relay is now inside a send, for an aggregate of its own.
        expect(new Set((await eventually(sent, ({ length }) => length === 3)).map((id) => id % 10)).size).toBe(3);
        rmSync(shop.file('async.hangs'));
        await eventually(() => count('attempts > 0'), Boolean);
        await eventually(sent, (ids) => new Set(ids).size >= 110);
        expect([...new Set(sent())].filter((id) => id % 10 === 1)).toEqual([11, 21]);
        rmSync(shop.file('async.rejects-31'));
        await drained();
        const byAggregate = (ids: number[]): number[] => ids.toSorted((a, b) => (a % 10) - (b % 10));
        expect(byAggregate([...new Set(sent())])).toEqual(byAggregate(range(10, 129)));
      });

      it('holds an aggregate behind a failed row, an unknown type or a transport that is down, and no other', async () => {
        await store(
          'new OrderPlaced(11), new Note(12), new StockChanged(13), ...array_map(fn ($id) => new OrderPlaced($id), [21, 22, 23, 31, 32, 33])',
        );
        await shop.age('outbox', ['occurred_at'], 5);
        await store(placed(14, 14));
        writeFileSync(shop.file('rabbit.down'), '');
        const relay = (env = {}) =>
          shop.start(['app:outbox:dispatch', '--once', '--batch-size=4'], { ...inOrder, ...env }).ended;
        await shop.database.run(
          "UPDATE outbox SET status = 'failed' WHERE REPLACE(CONCAT(payload, ''), ' ', '') LIKE '%orderId\":11%'",
        );
        await relay();
        expect(sent()).toEqual([14]);
        rmSync(shop.file('rabbit.down'));
        await relay({ OUTBOX_AFTER_FAILED: 'skip' });
        expect(sent()).toEqual([14, 13, 21, 23, 31, 33]);
      });

      it.each(isPostgres && redis.available ? ['on', 'redis'] : ['on'])(
        'changes its leader after a kill and a lost connection, with OUTBOX_LEADER=%s',
        async (mode) => {
          const env = {
            OUTBOX_LEADER: mode,
            OUTBOX_LEADER_URL: redis.url,
            OUTBOX_LEADER_LEASE_MS: '1000',
            OUTBOX_BATCH_SIZE: '3',
          };
          await store(placed(1, 12));
          writeFileSync(shop.file('async.hangs'), '');
          const first = start(env);
          await eventually(sent, ({ length }) => length === 1);
          // The next leader would wait long before it reconnects.
          const second = start({ ...env, OUTBOX_BROKER_WAIT_MS: '30000' });
          expect(await shop.relay(env)).toContain('after 0 sent');
          first.kill('SIGKILL');
          expect(await eventually(sent, ({ length }) => length === 2)).toEqual([1, 1]);
          const sessions = await shop.database.query(
            isPostgres
              ? 'SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()'
              : 'SELECT id FROM information_schema.processlist WHERE db = DATABASE() AND id <> CONNECTION_ID()',
          );
          if (!isPostgres)
            for (const { id } of sessions) await shop.database.run(`KILL ${String(id)}`).catch(() => undefined);
          rmSync(shop.file('async.hangs'));
          await eventually(second.output, (text) => text.includes('cannot use its table'));
          const third = start({ ...env, OUTBOX_LEADER_LEASE_MS: '600000' });
          await drained();
          expect([...new Set(sent())]).toEqual(range(1, 12));
          expect(await count('attempts > 0')).toBe(0);
          third.kill('SIGTERM');
          expect((await third.ended).output).toContain('after 12 sent');
          await shop.run('$this->store(new OrderPlaced(13));');
          expect(await shop.relay(env)).toContain('after 1 sent');
        },
      );

      it('samples a low-priority type only while it is behind, counts the rest, and times what it sends', async () => {
        await store(`new StockChanged(500), ${placed(1, 100)}`);
        await shop.age('outbox', ['occurred_at'], 600);
        await store(placed(101, 120));
        const port = await freePort();
        start({
          OUTBOX_LOW_PRIORITY_TYPES: 'Acme\\Shop\\Message\\OrderPlaced',
          OUTBOX_LOW_PRIORITY_RATE: '0.2',
          OUTBOX_MONITORING_PORT: String(port),
        });
        await drained();
        const dropped = await count("status = 'sent' AND last_error = 'dropped: low priority'");
        expect([dropped > 50, dropped < 100, sent().length + dropped]).toEqual([true, true, 121]);
        expect(sent().filter((id) => id > 100)).toHaveLength(21);
        const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
        expect(metrics).toMatch(new RegExp(`^outbox_dropped_total{type=".*OrderPlaced"} ${dropped}$`, 'm'));
        expect(metrics).toContain('outbox_publish_latency_seconds_bucket{le="0.005"} 0\n');
        expect(metrics).toContain(`outbox_publish_latency_seconds_bucket{le="300"} ${sent().length}\n`);
      });

      it.runIf(isPostgres).each([
        ['OUTBOX_ORDER', 'yes'],
        ['OUTBOX_LEADER', 'redis'],
        ['OUTBOX_LOW_PRIORITY_RATE', '10'],
        ['OUTBOX_LOW_PRIORITY_TYPES', 'OrderPlaced'],
      ])('does not start with %s=%s', async (name, value) => {
        expect(await start({ [name]: value }).ended).toMatchObject({ code: 1, output: expect.stringContaining(name) });
      });

      it("passes the check and Doctrine's diff, notes sends, and gives a repeated id a row of its own", async () => {
        await shop.outboxify('check');
        await shop.outboxify('check', '--db', shop.database.url);
        expect(await shop.console(['doctrine:schema:update', '--dump-sql', '--complete'])).not.toContain('outbox');
        const publish =
          "$this->outbox->dualPublish([OrderPlaced::class], fn () => $this->send(new OrderPlaced(1, '018f2b6a-0000-4000-8000-000000000001')));";
        await shop.run(publish);
        await shop.age('outbox', ['occurred_at'], 86_400);
        await shop.run(publish);
        const rows = await shop.rows();
        expect(new Set(rows.map(({ id }) => id)).size).toBe(2);
        expect(rows.map(({ error }) => error)).toEqual(['legacy publish: sent', 'legacy publish: sent']);
      });

      it("rotates and purges both tables with the script of the units, whose variables replace the inbox's setting", async () => {
        await shop.run(`
        $this->store(new Note(1), $placed = new OrderPlaced(2, (string) Uuid::v4()));
        $this->inbox->handleOnce($placed, 'billing', fn () => 1);`);
        await shop.relay();
        await shop.age('outbox', ['occurred_at', 'sent_at'], 20 * 86_400);
        await shop.age('inbox', ['processed_at'], 20 * 86_400);
        expect((await shop.purge({})).output).toMatch(/Rotated[^]*Deleted 1 sent[^]*0 inbox rows older than 30 days/);
        expect((await shop.purge({ INBOX_RETRY_DAYS: '2' })).output).toContain('INBOX_MESSAGE_DAYS');
        expect(await shop.purge({ INBOX_MESSAGE_DAYS: '7', INBOX_RETRY_DAYS: '2' })).toMatchObject({
          code: 0,
          output: expect.stringContaining('Deleted 1 inbox rows older than 9 days'),
        });
        expect(await shop.rows()).toMatchObject([{ status: 'pending' }]);
      });
    });
  },
);
