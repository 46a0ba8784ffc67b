import { setTimeout as sleep } from 'node:timers/promises';
import amqp from 'amqplib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { editFile } from '../../files.js';
import { query } from '../../query.js';
import { effectsIn } from '../../symfony/hotel.js';
import { SymfonyApp, type Server } from '../../symfony/symfony-app.js';
import { eventually, freePort } from '../relay/relay-kit.js';
import { freshDatabase, service } from '../service.js';

const [php, rabbitmq, database] = await Promise.all([service('php'), service('rabbitmq'), freshDatabase()]);

describe.skipIf(!php.available || !rabbitmq.available || !database.available)('the Symfony hotel', () => {
  const exchange = `hotel_${database.name}`;
  const app = new SymfonyApp('hotel', php.url, {
    DATABASE_URL: database.url,
    MESSENGER_TRANSPORT_DSN: `${rabbitmq.url.replace(/\/$/, '')}/%2f/${exchange}`,
  });
  let round = 0;

  /** Calls a handler of the explicit form and a scoped one under `doctrine_transaction`, and returns their effects. */
  async function useHandlers(start: () => Promise<Server>): Promise<string[]> {
    round += 1;
    const requests = [
      ['/guests', { name: 'Ada', email: 'ada@example.com' }],
      [`/rooms/${round}/damage`, { description: 'a broken lamp' }],
    ] as const;
    for (const [route, body] of requests) await (await start()).post(route, body);
    return [`guest ${round} welcome`, `room ${round} inspect`];
  }

  async function rowsWith(condition: string): Promise<number> {
    return (await query(database.url, `SELECT 1 FROM outbox WHERE ${condition}`)).length;
  }

  /** Lets a worker take every message of the queue. */
  async function consume(channel: amqp.Channel): Promise<void> {
    const { messageCount } = await channel.checkQueue(exchange);
    if (messageCount > 0) await app.console('messenger:consume', 'async', `--limit=${messageCount}`, '--sleep=0.05');
  }

  it('broker down at dual-publish, then cut-over: no event is lost or repeated, unless its row has no note', async () => {
    const connection = await amqp.connect(rabbitmq.url);
    const channel = await connection.createChannel();
    onTestFinished(async () => {
      await Promise.all([channel.deleteQueue(exchange), channel.deleteExchange(exchange)]);
      await connection.close();
    });
    await app.outboxify('init');
    for (const table of ['outbox', 'inbox']) await app.outboxify('migration', table, '--write');
    // Only a project without recovery has a cut-over.
    editFile(app.root, 'config/packages/outbox.yaml', (text) => text.replace("mode: 'recover'", 'mode: ~'));
    for (const handler of ['GuestController.register', 'RoomService.close'])
      await app.outboxify('rewrite', handler, '--to', 'dual-publish', '--write');
    await app.deploy();
    const up = await app.serve();
    const down = await app.serve([], { MESSENGER_TRANSPORT_DSN: `amqp://127.0.0.1:${await freePort()}/%2f/none` });

    // Code without the notes stores such rows.
    const unnoted = await useHandlers(() => Promise.resolve(down));
    await down.post('/none'); // the server has finished the last request when it answers another
    await query(database.url, 'UPDATE outbox SET last_error = NULL');
    // No subscriber has an inbox yet, so a second copy of these would have its effect again.
    const delivered = await useHandlers(() => Promise.resolve(up));
    await consume(channel);
    const duringOutage = await useHandlers(() => Promise.resolve(down));
    const crashed = await useHandlers(() => app.serve(app.killedAt('after', /^COMMIT/)));
    await eventually(
      () => rowsWith("last_error = 'legacy publish: sent'"),
      (count) => count === 2,
    );
    expect([await rowsWith('true'), await effectsIn(database.url)]).toEqual([8, delivered]);

    for (const subscriber of ['NotifyGuest', 'PlanHousekeeping'])
      await app.outboxify('inbox', `${subscriber}.__invoke`, '--write');
    await app.outboxify('relay', '--write');
    await app.deploy();
    await sleep(1000); // Doctrine's times are whole seconds
    const cutOver = await app.outboxify('ops', 'cut-over', '--db', database.url, '--unnoted', 'close', '--write');
    const env = { OUTBOX_CUT_OVER_AT: (cutOver as { instant: string }).instant, OUTBOX_MONITORING_PORT: '0' };
    // The outage was another port of the same broker.
    const OUTBOX_SAME_SERVERS = `*=${new URL(rabbitmq.url).host}`;
    const relay = app.start(['bin/console', 'app:outbox:dispatch'], { ...env, OUTBOX_SAME_SERVERS });
    await eventually(
      () => rowsWith("status <> 'sent'"),
      (count) => count === 0,
    );
    await relay.stop('SIGTERM');
    await consume(channel);

    const effects = await effectsIn(database.url);
    const lost = [...unnoted, ...delivered, ...duringOutage, ...crashed].filter((each) => !effects.includes(each));
    expect(lost).toEqual(unnoted);
    expect(effects).toEqual([...delivered, ...duringOutage, ...crashed].sort());
  }, 120_000);
});
