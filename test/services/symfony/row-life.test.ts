// What a row keeps, where it goes, when it is given up, and who may store it.
import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { crashFile } from '../../../src/prove/record.js';
import { repetitions, withoutRerun } from '../../repetitions.js';
import { isHere } from '../target.js';
import { php, Shop } from './runtime/shop.js';

const unconfirmed = 'legacy publish: not confirmed';
/** An empty variable counts as unset. */
const byDefault = { OUTBOX_CLEAR_SENT: '', OUTBOX_RECOVERY_GRACE_MS: '0' };

const PRELUDE = `
  $publish = fn ($message) => $this->outbox->scope()->dualPublish(
    [$message::class],
    fn () => [$this->save($message->orderId), $this->send($message)],
  );
  $leave = fn ($message) => $this->em->wrapInTransaction(fn () => $this->outbox->store($message, alsoSends: true));`;

describe.each([...withoutRerun('postgresql', 'mysql'), ...repetitions('mariadb')] as const)('on %s', (dialect) => {
  describe.skipIf(!php.available || !isHere[dialect])('a row of the PHP runtime', () => {
    let shop: Shop;
    beforeAll(async () => {
      const relay = ['--with', 'ordering,low-priority'];
      shop = await Shop.create(dialect, { repeatsOnRequest: true, flags: { relay } });
      shop.configure({ repeat: ['Acme\\Shop\\Message\\OrderShipped'] });
    });
    beforeEach(() => shop.reset());
    const run = (code: string, env: Record<string, string> = {}): Promise<unknown> =>
      shop.run(PRELUDE + code, { OUTBOX_CLEAR_SENT: '', ...env });
    const states = async (): Promise<string[]> => (await shop.rows()).map(({ status, error }) => `${status} ${error}`);
    const orders = (): unknown[] => shop.sent().map(({ orderId }) => orderId);
    const countMessages = async (): Promise<number> =>
      (await shop.database.query("SELECT 1 FROM outbox WHERE CONCAT(payload, '') <> '{}'")).length;

    it('loses its message with its mark, and keeps it until the relay has repeated it', async () => {
      await run('$publish(new OrderPlaced(1)); $publish(new OrderShipped(2));');
      expect(await countMessages()).toBe(1);

      await run('$leave(new OrderPlaced(3)); $this->store(new OrderPlaced(4), new StockChanged(5));');
      await shop.age('outbox', ['occurred_at'], 120);
      const drops = { OUTBOX_LOW_PRIORITY_TYPES: 'Acme\\Shop\\Message\\StockChanged', OUTBOX_LOW_PRIORITY_RATE: '0' };
      await shop.relay({ ...byDefault, ...drops });
      const notes = ['legacy publish: sent', null, 'recovered', null, 'dropped: low priority'];
      expect(await states()).toEqual(notes.map((note) => `sent ${note}`));
      expect([orders().sort(), await countMessages()]).toEqual([[1, 2, 2, 2, 2, 3, 4], 0]);
    });

    it('keeps its message with OUTBOX_CLEAR_SENT=off', async () => {
      const off = { ...byDefault, OUTBOX_CLEAR_SENT: 'off' };
      await run('$publish(new OrderPlaced(1)); $leave(new OrderPlaced(2)); $this->store(new OrderPlaced(3));', off);
      await shop.relay(off);

      expect([orders(), await countMessages()]).toEqual([[1, 2, 3], 3]);
    });

    it('is traced as deliverable although the mark of a dropped call has emptied it', async () => {
      mkdirSync(shop.file('trace'));
      writeFileSync(shop.file(`trace/${crashFile}`), '[]');
      const call = "$this->outbox->publishThrough(EventBus::class, 'publish', [new OrderPlaced(1)])";
      await run(`$this->outbox->scope()->dualPublish([], fn () => ${call});`, { OUTBOX_TRACE: shop.file('trace') });

      const files = readdirSync(shop.file('trace')).map((name) => readFileSync(shop.file(`trace/${name}`), 'utf8'));
      expect([
        files
          .join()
          .match(/(?<="row":")\w+/g)
          ?.at(-1),
        await countMessages(),
      ]).toEqual(['deliverable', 0]);
    });

    it('is refused by a retry, recovery and the relay once it is emptied', async () => {
      await run('$publish(new OrderPlaced(1)); $publish(new OrderPlaced(2));');
      await shop.database.run("UPDATE outbox SET status = 'failed'");
      expect(await shop.start(['app:outbox:retry-failed']).ended).toMatchObject({
        code: 1,
        stdout: expect.stringMatching(/^0 failed[^]*^2 rows are refused/m),
      });

      await shop.database.run(
        `UPDATE outbox SET status = 'pending', last_error = CASE aggregate_id WHEN '1' THEN '${unconfirmed}' END`,
      );
      await shop.start(['app:outbox:dispatch', '--once'], byDefault).ended;
      const reason = 'its message was removed when it was first sent';
      expect(await states()).toEqual([`failed ${unconfirmed}; ${reason}`, `failed ${reason}`]);
    });

    it('is not quoted by the error of its insert, or of its mark', async () => {
      const refuse = async (condition: string, code: string): Promise<string> => {
        await shop.database.run(`ALTER TABLE outbox ADD CONSTRAINT refuse CHECK (${condition})`);
        writeFileSync(shop.file('refused.php'), `<?php use Acme\\Shop\\Message\\OrderPlaced; ${PRELUDE} ${code}`);
        const { output } = await shop.start(['scenario', shop.file('refused.php'), '-v']).ended;
        await shop.database.run('ALTER TABLE outbox DROP CONSTRAINT refuse');
        return output;
      };
      const outputs = [
        await refuse('attempts < 0', '$this->store(new OrderPlaced(1));'),
        await refuse("status <> 'sent'", '$publish(new OrderPlaced(2));'),
      ];

      for (const output of outputs) expect(output).toMatch(/["'`]refuse["'`]/);
      expect(outputs.join()).not.toMatch(/storedAt|orderId|"message"/);
    });

    it.each(['none', 'aggregate'])('is relayed only to its own broker, with the order %s', async (order) => {
      await run('$this->store(new StockChanged(1));');
      const staging = { AMQP_DSN: 'file://staging', OUTBOX_ORDER: order };
      await run('$this->store(new StockChanged(2));', staging);
      const { output } = await shop.start(['app:outbox:dispatch', '--once', '-v'], staging).ended;
      expect(output.match(/OUTBOX_SAME_SERVERS=rabbit=staging/g)).toHaveLength(1);
      expect(await states()).toEqual(['pending null', 'sent null']);

      await shop.relay({ ...staging, OUTBOX_SAME_SERVERS: 'rabbit=staging' });
      expect(await states()).toEqual(['sent null', 'sent null']);
    });

    it('goes to a list of hosts that overlaps its own', async () => {
      const answers = await run(String.raw`
        $at = function (string $dsn) {
          ($servers = new Outboxify\Bundle\Messenger\Servers())->supports($dsn, ['transport_name' => 'async']);
          return $servers;
        };
        $meant = $at('redis://u:se,cret@b/stream,redis://a:6379')->describe(['async']);
        $own = ['redis://b', 'redis://c,b', 'redis:?host[c]&host[a:6379]', 'redis://c,redis://d', 'redis://u:1/x@c'];
        return [$meant, ...array_map(fn ($dsn) => $this->attempt(fn () => $at($dsn)->assertSame('async', $meant ?? '')), $own)];`);

      const other: unknown = expect.stringContaining('OUTBOX_SAME_SERVERS=a:6379=c:6379.');
      expect(answers).toEqual(['async=a:6379,b:6379', null, null, null, other, null]);
    });

    it('does not fail for its age if its error was hidden', async () => {
      writeFileSync(shop.file('async.refuses'), '');
      await run(`
        $this->em->wrapInTransaction(fn () => $publish(new OrderPlaced(1)));
        $leave(new OrderPlaced(2));`);
      rmSync(shop.file('async.refuses'));
      writeFileSync(shop.file('async.down'), '');
      await run('$publish(new OrderPlaced(3));');
      rmSync(shop.file('async.down'));
      expect((await states())[0]).toBe(`pending ${unconfirmed}; its error was only logged`);

      await shop.age('outbox', ['occurred_at', 'available_at'], 25 * 3600);
      await shop.relay(byDefault);
      expect(await states()).toEqual(['sent recovered', expect.stringMatching(/^failed .*24 hours/), 'sent recovered']);
    });

    it('is not stored at dual-publish by a user who cannot mark it', async () => {
      const url = new URL(shop.database.url);
      const name = `writer_${randomBytes(4).toString('hex')}`;
      const [user, login] =
        dialect === 'postgresql' ? [name, "PASSWORD 'none'"] : [`'${name}'@'127.0.0.1'`, "IDENTIFIED BY 'none'"];
      const grant = (table: string): string => `GRANT SELECT, INSERT, DELETE ON ${table} TO ${user}`;
      await shop.database.run(`CREATE USER ${user} ${login}; ${grant('outbox')}; ${grant('purchase')}`);
      onTestFinished(() =>
        shop.database.run(`${dialect === 'postgresql' ? `DROP OWNED BY ${user};` : ''} DROP USER ${user}`),
      );
      const driver = dialect === 'postgresql' ? 'pgsql' : 'pdo-mysql';
      const DATABASE_URL = `${driver}://${name}:none@${url.host}${url.pathname}`;
      await run('$publish(new OrderPlaced(1)); $this->store(new OrderPlaced(2));', { DATABASE_URL });

      expect([orders(), await shop.purchases(), await states()]).toEqual([[1], [1], ['pending null']]);
    });

    it('gets another id if its own is taken', async () => {
      await run('$id = (string) Uuid::v4(); $publish(new OrderPlaced(1, $id)); $publish(new OrderPlaced(2, $id));');

      expect([await shop.purchases(), await shop.rows()]).toMatchObject([
        [1, 2],
        [{ attempts: 0 }, { attempts: 0 }],
      ]);
    });
  });
});
