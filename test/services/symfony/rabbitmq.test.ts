import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { appendFileSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import path from 'node:path';
import amqp from 'amqplib';
import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { isLong } from '../../repetitions.js';
import { eventually } from '../relay/relay-kit.js';
import { ownBroker, service } from '../service.js';
import { pausingProxy } from './runtime/pausing-proxy.js';
import { php, Shop } from './runtime/shop.js';
import { postgres } from '../target.js';

const rabbitmq = await service('rabbitmq');

/** A DSN of Messenger for a new topic exchange, whose queue of the same name takes the key `stock.low`. */
function newQueue(broker = rabbitmq.url): { readonly queue: string; readonly env: { readonly AMQP_DSN: string } } {
  const queue = `stock_${randomBytes(4).toString('hex')}`;
  const url = new URL(broker);
  const options = `exchange[type]=topic&queues[${queue}][binding_keys][0]=stock.low`;
  const user = url.username === '' ? '' : `${url.username}:${url.password}@`;
  return { queue, env: { AMQP_DSN: `amqp://${user}${url.host}/%2f/${queue}?${options}` } };
}

async function take(queue: string, count: number, broker = rabbitmq.url): Promise<readonly amqp.GetMessage[]> {
  const connection = await amqp.connect(broker);
  onTestFinished(() => connection.close());
  const channel = await connection.createChannel();
  const messages: amqp.GetMessage[] = [];
  const next = async (): Promise<number> =>
    messages.push(...[await channel.get(queue, { noAck: true })].filter((each) => each !== false));
  await eventually(next, (length) => length === count);
  return messages;
}

/**
 * A proxy to the broker that, while `isLossy`, drops a connection in place of forwarding a message. With `lateMs`, it holds
 * back the broker's answer to the next message. It holds back all answers while `withholds` is true of the number of messages.
 */
async function lossyProxy(): Promise<{
  readonly url: string;
  isLossy: boolean;
  lateMs: number;
  withholds: ((count: number) => boolean) | null;
  /** Passes on what the latest connection has withheld. */
  release(): Promise<unknown>;
  /** Acts like an alarm, which stops reading each connection at its first publish. Returns the function that ends it. */
  block(): () => void;
}> {
  const basicPublish = Buffer.from([0, 60, 0, 40]);
  let blocked: Set<Socket> | null = null;
  let count = 0;
  let latest: Socket;
  const broker = new URL(rabbitmq.url);
  const server = createServer((client) => {
    const upstream = connect(Number(broker.port), broker.hostname);
    latest = upstream;
    upstream.on('data', (chunk) => client.write(chunk));
    client.on('data', (chunk) => {
      const isMessage = chunk.includes('StockChanged');
      if (isMessage && proxy.isLossy) return void client.destroy();
      if (isMessage && proxy.lateMs > 0) {
        upstream.pause();
        setTimeout(() => upstream.resume(), proxy.lateMs);
        proxy.lateMs = 0;
      }
      if (isMessage && proxy.withholds !== null) {
        count += chunk.toString().split('StockChanged').length - 1;
        upstream[proxy.withholds(count) ? 'pause' : 'resume']();
      }
      if (blocked?.has(upstream) === false && chunk.includes(basicPublish)) {
        blocked.add(upstream);
        upstream.cork();
      }
      upstream.write(chunk);
    });
    client.on('close', () => blocked?.has(upstream) === true || upstream.destroy());
    for (const socket of [client, upstream]) socket.on('error', () => client.destroy());
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const proxy = {
    url: rabbitmq.url.replace(broker.host, `127.0.0.1:${(server.address() as AddressInfo).port}`),
    isLossy: true,
    lateMs: 0,
    withholds: null as ((count: number) => boolean) | null,
    release: () => once(latest.resume(), 'data'),
    block: () => {
      const sockets = (blocked = new Set<Socket>());
      onTestFinished(() => sockets.forEach((socket) => socket.destroy()));
      return () => {
        blocked = null;
        for (const socket of sockets) socket.uncork();
      };
    },
  };
  return proxy;
}

const dispatch = (stage: string, stamps = ''): string =>
  `$this->outbox->${stage}([StockChanged::class], fn () => $this->send(new StockChanged(1), new AmqpStamp('stock.low', AMQP_NOPARAM, ['priority' => 3, 'headers' => ['tenant' => 'zoë']]), ${stamps}));`;

/** Options of a DSN for a queue that takes so many messages and refuses the rest. */
const limit = (queue: string, length: number): string =>
  `&queues[${queue}][arguments][x-max-length]=${length}&queues[${queue}][arguments][x-overflow]=reject-publish`;

/** Makes the installed AMQP connection act like that of Messenger 6.2, which has no `clear()` and ignores a refusal. */
function useOlderConnection(root: string): void {
  const file = path.join(root, 'bin/console');
  const load = String.raw`
$source = file_get_contents(stream_resolve_include_path('Symfony/Component/Messenger/Bridge/Amqp/Transport/Connection.php'));
$source = preg_replace('/\$channel->setConfirmCallback\(.*?\n {12}\);/s', '', $source);
eval('?>'.preg_replace(['/=> throw new TransportException\(.*nack.*/', '/throw new TransportException\(.*nack.*/', '/\bclear\(\)/'], ['=> false', 'return false;', 'forget()'], $source));`;
  writeFileSync(
    file,
    readFileSync(file, 'utf8').replace(/^require.*$/m, (line) => line + load),
  );
}

/** Puts a decorator around the transport `rabbit`. */
function decorateTransport(root: string): void {
  writeFileSync(
    path.join(root, 'src/Bus/Decorator.php'),
    String.raw`<?php
namespace Acme\Shop\Bus;
use Symfony\Component\Messenger\{Envelope, Transport\TransportInterface};
final class Decorator implements TransportInterface
{
    public function __construct(private TransportInterface $inner) {}
    public function send(Envelope $envelope): Envelope { return $this->inner->send($envelope); }
    public function get(): iterable { return []; }
    public function ack(Envelope $envelope): void {}
    public function reject(Envelope $envelope): void {}
}`,
  );
  appendFileSync(
    path.join(root, 'config/services.yaml'),
    String.raw`    Acme\Shop\Bus\Decorator: { decorates: messenger.transport.rabbit, arguments: ['@.inner'] }`,
  );
}

describe.skipIf(!php.available || !postgres.available || !rabbitmq.available)('the generated PHP with RabbitMQ', () => {
  let shop: Shop;
  beforeAll(async () => {
    shop = await Shop.create('postgresql');
  });
  beforeEach(() => shop.reset());

  it("the relay sends an expired message after 'ops retry'", async () => {
    const { queue, env } = newQueue();
    await shop.run(dispatch('storeOnly').replace("'priority' => 3", "'expiration' => '900000'"), env);
    await shop.age('outbox', ['occurred_at', 'available_at'], 1000);
    await shop.relay(env);
    expect(await shop.rows()).toMatchObject([{ status: 'failed' }]);
    await shop.outboxify('ops', 'retry', '--all', '--db', shop.database.url, '--write');
    // The column holds whole seconds, so the time of the retry may be rounded up.
    await shop.age('outbox', ['available_at'], 1);
    await shop.relay(env);
    expect(await shop.rows()).toMatchObject([{ status: 'sent' }]);
    expect(await take(queue, 1)).toMatchObject([{ properties: { expiration: '900000' } }]);
  });

  it('an outage fails no request, and recovery sends its backlog first', async () => {
    const [own, proxy] = await Promise.all([Shop.create('postgresql', { recovers: true }), lossyProxy()]);
    const { queue, env } = newQueue(proxy.url);
    const publish = (id: number): Promise<unknown> =>
      own.run(dispatch('quiet(recover: true)->dualPublish').replace('Changed(1)', `Changed(${id})`), env);
    await publish(1);
    proxy.isLossy = false;
    await own.whileHeld(() => publish(2));
    await own.relay(env);
    await publish(3);

    const bodies = (await take(queue, 3)).map(({ content }) => content.toString());
    expect(bodies.map((body) => /orderId\W+i:(\d)/.exec(body)?.[1])).toEqual(['1', '2', '3']);
    expect((await own.rows()).map(({ error }) => error)).toEqual(['recovered', 'recovered', 'legacy publish: sent']);
  });

  describe('a backlog', () => {
    let own: Shop;
    beforeAll(async () => {
      own = await Shop.create('postgresql', { recovers: true });
    });
    beforeEach(() => own.reset());
    const noGrace = { OUTBOX_RECOVERY_GRACE_MS: '0' };
    const publish = (id: number | string, stamp = "'stock.low'"): string =>
      `$this->outbox->quiet(recover: true)->dualPublish([StockChanged::class], fn () => $this->send(new StockChanged(${id}), new AmqpStamp(${stamp})));`;
    const ids = (messages: readonly amqp.GetMessage[]): number[] =>
      messages.map(({ content }) => Number(/orderId\W+i:(\d+)/.exec(content.toString())?.[1]));

    /** Runs the code during an outage. */
    async function fill(code: string, options = (_queue: string) => '') {
      const proxy = await lossyProxy();
      const { queue, env: plain } = newQueue(proxy.url);
      const env = { AMQP_DSN: `${plain.AMQP_DSN}&confirm_timeout=30${options(queue)}`, ...noGrace };
      await own.run(code, env);
      proxy.isLossy = false;
      return { proxy, queue, env };
    }

    it.runIf(isLong())("keeps each event of a memory alarm and a restart, with the recipe's transport", async () => {
      const broker = await ownBroker();
      onTestFinished(() => broker.remove());
      const { queue, env } = newQueue(broker.url);
      await own.run(publish(1), env);
      await broker.raiseAlarm();
      // The process ends only with the broker, because closing a blocked connection waits.
      const requests = own.run(
        `${[2, 3, 4].map((id) => publish(id)).join('')} touch(getenv('WORK_DIR').'/done');`,
        env,
      );
      await Promise.race([requests, eventually(() => existsSync(own.file('done')), Boolean)]);
      await broker.stop();
      await Promise.all([requests, broker.start()]);
      await own.relay({ ...env, ...noGrace });
      expect((await own.rows()).map(({ error }) => error)).toEqual([
        'legacy publish: sent',
        ...Array(3).fill('recovered'),
      ]);
      expect(ids(await take(queue, 4, broker.url))).toEqual([1, 2, 3, 4]);
    });

    const untilFile = (name: string): Promise<unknown> => eventually(() => existsSync(own.file(name)), Boolean, 60_000);
    /** PHP that tells the test of a step, and waits until the test has deleted that file. */
    const step = (name: string): string =>
      `touch($file = getenv('WORK_DIR').'/${name}'); for (; file_exists($file); clearstatcache()) usleep(10000);`;
    const plain = (id: number | string): string => `$this->send(new StockChanged(${id}), new AmqpStamp('stock.low'));`;

    it('does not begin with a pause of the broker, which costs no error, no order and no second copy', async () => {
      const proxy = await pausingProxy(rabbitmq.url);
      const { queue, env } = newQueue(proxy.url);
      const withdrawing = (id: number): string => publish(id).replace('recover: true', 'recover: true, withdraw: true');
      const sends = own.run(
        `${plain(1)} ${step('connected')} ${withdrawing(2)} ${plain(3)} ${publish(4)} ${plain(5)} ${step('sent')}`,
        env,
      );
      await untilFile('connected');
      proxy.pause();
      rmSync(own.file('connected'));
      await untilFile('sent');
      expect(await statuses(own)).toEqual(['pending 0', 'pending 0']);
      proxy.resume();
      rmSync(own.file('sent'));
      await sends;
      expect((await own.rows()).map(({ error }) => error)).toEqual(Array(2).fill('legacy publish: sent'));
      expect(ids(await take(queue, 5))).toEqual([1, 2, 3, 4, 5]);
    });

    it('is not needed for the order of messages with and without a row', async () => {
      const { queue, env } = newQueue();
      await own.run(
        `foreach (range(1, 600) as $id) { if (0 === $id % 150 || 1 === $id % 150) { ${publish('$id')} } else { ${plain('$id')} } }`,
        env,
      );
      const connection = await amqp.connect(rabbitmq.url);
      onTestFinished(() => connection.close());
      const messages: amqp.GetMessage[] = [];
      await (await connection.createChannel()).consume(queue, (each) => messages.push(each as never), { noAck: true });
      await eventually(
        () => messages.length,
        (count) => count === 600,
      );
      expect(ids(messages)).toEqual(Array.from({ length: 600 }, (_, at) => at + 1));
    });

    it('leaves a row unconfirmed whose message is lost or closes the channel, and goes on', async () => {
      const { queue, env } = newQueue();
      const poison = publish(2, "'stock.low', AMQP_NOPARAM, ['user_id' => 'nobody']");
      await own.run(publish(1) + poison + publish(3) + plain(4), env);
      expect(await statuses(own)).toEqual(['sent 0', 'pending 0', 'sent 0']);
      expect(ids(await take(queue, 3))).toEqual([1, 3, 4]);

      await own.reset();
      await own.run(publish(1), newQueue((await lossyProxy()).url).env);
      expect(await own.rows()).toMatchObject([{ error: "legacy publish: not confirmed; waits for 'rabbit'" }]);
    });

    it('is not repeated to a broker that blocks its publishers, by any process', async () => {
      const { proxy, queue, env } = await fill(publish(1));
      const endAlarm = proxy.block();
      const AMQP_DSN = `${env.AMQP_DSN.replace('confirm_timeout=30', 'confirm_timeout=0.2')}&rpc_timeout=2`;
      for (let run = 0; run < 2; run += 1)
        expect((await own.start(['app:outbox:dispatch', '--once'], { ...env, AMQP_DSN }).ended).code).toBe(1);
      endAlarm();
      await own.relay(env);
      await own.run(publish(2), env);
      expect(ids(await take(queue, 2))).toEqual([1, 2]);
    });

    it('is sent in order without a round trip for each message', async () => {
      const { proxy, queue, env } = await fill(`foreach (range(1, 30) as $id) ${publish('$id')}`);
      // Only a sender that does not wait for each confirm gets past the second message.
      proxy.withholds = (count) => count > 1 && count < 30;
      await own.relay(env);
      expect(ids(await take(queue, 30))).toEqual(Array.from({ length: 30 }, (_, at) => at + 1));
    });

    it('goes past a message that closes the channel', async () => {
      const poison = publish(2, "'stock.low', AMQP_NOPARAM, ['user_id' => 'nobody']");
      const { queue, env } = await fill(publish(1) + poison + publish(3) + publish(4));
      await own.relay({ ...env, OUTBOX_MAX_ATTEMPTS: '1' });
      expect(await statuses(own)).toEqual(['sent 0', 'failed 1', 'sent 0', 'sent 0']);
      expect(ids(await take(queue, 3))).toEqual([1, 3, 4]);
    });

    it('repeats a refused message once, and does not begin with a refusal', async () => {
      const full = (queue: string): string =>
        `&queues[${queue}][binding_keys][1]=both&queues[${queue}_full][binding_keys][0]=both${limit(`${queue}_full`, 0)}`;
      const { queue, env } = await fill(publish(1) + publish(2, "'both'") + publish(3), full);
      for (const _ of [1, 2, 3]) {
        await own.relay(env);
        await own.age('outbox', ['available_at'], 3600);
      }
      await own.run(`$this->attempt(function () { ${publish(4, "'both'")} }); ${publish(5)}`, env);
      expect(ids(await take(queue, 6))).toEqual([1, 2, 3, 2, 4, 5]);
      const rows = await statuses(own);
      expect([...rows.slice(0, 3), ...new Set(rows.slice(3))]).toEqual(['sent 0', 'failed 2', 'sent 0', 'sent 0']);
    });

    it('gives a message the rest of its lifetime, and a retried one all of it', async () => {
      const living = (id: number, ms: number): string =>
        publish(id, `'stock.low', AMQP_NOPARAM, ['expiration' => '${ms}']`);
      const { queue, env } = await fill(living(1, 900_000) + living(2, 3_600_000) + living(3, 900_000));
      await own.age('outbox', ['occurred_at'], 1000);
      await own.relay(env);
      const ended = {
        status: 'failed',
        error: expect.stringMatching(/^legacy publish: not confirmed; its lifetime has ended/) as unknown,
      };
      expect(await own.rows()).toMatchObject([ended, { status: 'sent' }, ended]);
      await own.console(['app:outbox:retry-failed', (await own.rows())[0]?.id ?? ''], env);
      await own.outboxify('ops', 'retry', '--all', '--db', own.database.url, '--write');
      await own.age('outbox', ['available_at'], 1);
      await own.relay(env);
      const rest: unknown = expect.toSatisfy((ms: number) => ms > 2_000_000 && ms <= 2_601_000);
      expect((await take(queue, 3)).map(({ properties }) => Number(properties.expiration))).toEqual([
        rest,
        900_000,
        900_000,
      ]);
    });
  });

  it('the relay sends the bytes, routing key and properties of the legacy dispatch', async () => {
    const { queue, env } = newQueue();
    await shop.run(dispatch('dualPublish'), env);
    await shop.relay(env);
    const [legacy, relayed] = (await take(queue, 2)).map(({ content, fields, properties }) => ({
      ...properties,
      timestamp: null,
      body: content.toString(),
      key: fields.routingKey,
    }));
    expect(legacy).toMatchObject({ key: 'stock.low', priority: 3, headers: { tenant: 'zoë' } });
    expect(relayed).toEqual(legacy);
  });

  it('a delayed message is not delivered early', async () => {
    const { queue, env } = newQueue();
    const start = Date.now();
    await shop.run(dispatch('storeOnly', 'new DelayStamp(1500)'), env);
    await shop.relay(env);
    await take(queue, 1);
    expect(Date.now() - start).toBeGreaterThanOrEqual(1500);
  });

  it('marks no row that the broker has not confirmed, although the transport has its confirms off', async () => {
    const proxy = await lossyProxy();
    const { queue, env: plain } = newQueue(proxy.url);
    const env = { AMQP_DSN: `${plain.AMQP_DSN}&confirm_timeout=` };
    expect(await shop.console(['app:outbox:test'], plain)).not.toContain('WARNING');
    expect(await shop.console(['app:outbox:test'], env)).toContain('confirms are off for "rabbit",');
    await shop.run(dispatch('storeOnly'), env);
    const relay = shop.start(['app:outbox:dispatch'], {
      ...env,
      OUTBOX_BROKER_WAIT_MS: '50',
      OUTBOX_BROKER_WAIT_MAX_MS: '150',
    });
    const waits = (): unknown[] => [...relay.output().matchAll(/waiting ([\d.]+) s/g)].map(([, seconds]) => seconds);
    await eventually(waits, ({ length }) => length >= 4);
    expect(waits().slice(0, 4)).toEqual(['0.05', '0.1', '0.15', '0.15']);
    expect(await shop.rows()).toMatchObject([{ status: 'pending', attempts: 0 }]);
    proxy.isLossy = false;
    await take(queue, 1);
    await eventually(
      () => shop.rows(),
      ([row]) => row?.status === 'sent',
    );
  });

  const statuses = async (of = shop): Promise<string[]> =>
    (await of.rows()).map(({ status, attempts }) => `${status} ${attempts}`);

  it('does not take a late confirm for that of the next message', async () => {
    const proxy = Object.assign(await lossyProxy(), { isLossy: false, lateMs: 700 });
    const { queue, env } = newQueue(proxy.url);
    // The first message arrives twice, and then the queue is full.
    const own = { AMQP_DSN: `${env.AMQP_DSN}${limit(queue, 2)}&confirm_timeout=0.5`, OUTBOX_BROKER_WAIT_MS: '400' };
    await shop.run(dispatch('storeOnly'), own);
    const relay = shop.start(['app:outbox:dispatch'], { ...own, OUTBOX_IDLE_MAX_MS: '20' });
    await eventually(statuses, ([first]) => first === 'sent 0');
    await shop.run(dispatch('storeOnly'), own);
    await eventually(statuses, ([, second]) => second === 'sent 0' || relay.output().includes('refused'));
    expect(await statuses()).toEqual(['sent 0', 'pending 0']);
  });

  it('marks no direct send for a late confirm, with a Messenger that does not count them', async () => {
    const older = shop.replicate();
    await older.reset();
    useOlderConnection(older.root);
    const proxy = Object.assign(await lossyProxy(), { isLossy: false, withholds: () => true });
    const env = { AMQP_DSN: `${newQueue(proxy.url).env.AMQP_DSN}&confirm_timeout=0.3&rpc_timeout=3` };
    const send = `$this->attempt(function () { ${dispatch('dualPublish')} });`;
    const wait =
      "touch($file = getenv('WORK_DIR').'/waits'); while (file_exists($file)) { usleep(10000); clearstatcache(); }";
    const sends = older.run(`${send} ${wait} ${send}`, env);
    await eventually(() => existsSync(older.file('waits')), Boolean);
    // The confirm of the first message arrives after its timeout, and that of the second never does.
    await proxy.release();
    rmSync(older.file('waits'));
    await sends;
    expect((await older.rows()).map(({ error }) => error)).toEqual(Array(2).fill('legacy publish: not confirmed'));
  });

  it('marks the row that the broker confirms, and names the refusal of the next', async () => {
    const { queue, env } = newQueue();
    const full = { AMQP_DSN: env.AMQP_DSN + limit(queue, 1) };
    await shop.run(dispatch('storeOnly').repeat(2), full);
    const { output } = await shop.start(['app:outbox:dispatch', '--once'], full).ended;
    expect(await statuses()).toEqual(['sent 0', 'pending 0']);
    expect(output).toContain('RabbitMQ refused the message');
  });

  it('marks no refused row with a Messenger that ignores refusals, behind a decorator', async () => {
    const own = await Shop.create('postgresql', {
      prepare: (root) => [useOlderConnection, decorateTransport].forEach((change) => change(root)),
    });
    const { queue, env } = newQueue();
    const full = { AMQP_DSN: env.AMQP_DSN + limit(queue, 1) };
    await own.run(dispatch('storeOnly').repeat(3), full);
    await own.start(['app:outbox:dispatch', '--once'], full).ended;
    expect(await statuses(own)).toEqual(['sent 0', 'pending 0', 'pending 0']);
  });

  it('goes past a message that RabbitMQ never takes, and past one whose queue is full', async () => {
    const { queue, env } = newQueue();
    const own = { AMQP_DSN: `${env.AMQP_DSN}&queues[${queue}_full][binding_keys][0]=full${limit(`${queue}_full`, 0)}` };
    const store = (stamp: string): string =>
      `$this->outbox->storeOnly([StockChanged::class], fn () => $this->send(new StockChanged(1), new AmqpStamp(${stamp})));`;
    const relay = (): Promise<string> => shop.relay({ ...own, OUTBOX_MAX_ATTEMPTS: '1' });
    await shop.run(store("'stock.low', AMQP_NOPARAM, ['user_id' => 'nobody']") + store("'stock.low'"), own);
    await relay();
    await shop.run(store("'full'") + store("'stock.low'"), own);
    await relay();
    expect(await statuses()).toEqual(['failed 1', 'sent 0', 'pending 0', 'sent 0']);
    await take(queue, 2);
  });

  it('a worker handles a redelivery once, although no scope stored the message', async () => {
    const { queue, env } = newQueue();
    await shop.run("$this->send(new StockChanged(1), new AmqpStamp('stock.low'));", env);
    const connection = await amqp.connect(rabbitmq.url);
    onTestFinished(() => connection.close());
    const channel = await connection.createChannel();
    for (const { content, properties } of await take(queue, 1))
      for (let copy = 0; copy < 2; copy += 1) channel.sendToQueue(queue, content, properties);
    await shop.console(['messenger:consume', 'rabbit', '--limit=2', '--time-limit=20', '--sleep=0.05'], env);
    expect(await shop.purchases()).toHaveLength(1);
  });

  it.each(['native_php', 'symfony'])(
    'a worker handles two copies and a retry once, with the %s serializer',
    async (serializer) => {
      const own = await Shop.create('postgresql', {
        prepare(root) {
          const file = path.join(root, 'config/packages/framework.yaml');
          const settings = `serializer: true\n    property_access: true\n    messenger:\n        serializer: { default_serializer: messenger.transport.${serializer}_serializer }`;
          writeFileSync(file, readFileSync(file, 'utf8').replace('messenger:', settings));
        },
      });
      const { env } = newQueue();
      await own.run(dispatch('dualPublish'), env);
      await own.relay(env);
      writeFileSync(own.file('fail-once'), '');
      await own.console(['messenger:consume', 'rabbit', '--limit=3', '--time-limit=20', '--sleep=0.05'], env);
      expect(await own.purchases()).toHaveLength(1);
      expect(await own.database.query('SELECT event_id AS id, duplicates FROM inbox')).toEqual([
        { id: (await own.rows())[0]?.id, duplicates: 1 },
      ]);
    },
  );
});
