import { setTimeout as sleep } from 'node:timers/promises';
import amqp from 'amqplib';
import { afterAll, describe, expect, it } from 'vitest';
import { query } from '../release/fixture.js';
import { effectsIn, useEveryHandler } from '../symfony/hotel.js';
import { SymfonyApp } from '../symfony/symfony-app.js';
import type { Started } from './example-app.js';
import { eventually } from './relay-kit.js';
import { freshDatabase, service } from './service.js';

const [php, rabbitmq, database] = await Promise.all([service('php'), service('rabbitmq'), freshDatabase()]);

const commit = /^COMMIT/;

describe.skipIf(!php.available || !rabbitmq.available || !database.available)('the Symfony hotel', () => {
  const exchange = `hotel_${database.name}`;
  const app = new SymfonyApp('hotel', php.url, {
    DATABASE_URL: database.url,
    MESSENGER_TRANSPORT_DSN: `${rabbitmq.url.replace(/\/$/, '')}/%2f/${exchange}`,
    REVIEW_DELAY_MS: '300',
  });
  /** Every effect that has to exist by now, once. */
  const expected: string[] = [];

  afterAll(async () => {
    const connection = await amqp.connect(rabbitmq.url);
    const channel = await connection.createChannel();
    await channel.deleteQueue(exchange);
    await channel.deleteExchange(exchange);
    await connection.close();
  });

  async function column(statement: string): Promise<unknown[]> {
    return (await query(database.url, statement)).map((row) => Object.values(row as object)[0] as unknown);
  }

  async function deploy(): Promise<void> {
    await app.deploy();
    await Promise.all([app.console('doctrine:schema:validate'), app.console('lint:container')]);
  }

  function startWorker(flags: readonly string[] = []): Started {
    return app.start([...flags, 'bin/console', 'messenger:consume', 'async', '--sleep=0.05']);
  }

  async function expectKilled({ ended, output }: Started): Promise<void> {
    expect(await Promise.race([ended, sleep(30_000, 'still running', { ref: false })]), output()).toBe('SIGKILL');
  }

  /** Registers a guest on a server that is killed, and returns the guest's id if the row was committed. */
  async function registerAndCrash(moment: 'before' | 'after'): Promise<unknown> {
    const name = `killed ${expected.length} ${moment}`;
    const server = await app.serve(app.killedAt(moment, commit));
    expect((await server.post('/guests', { name, email: 'ada@example.com' })).status).toBeNull();
    await expectKilled(server);
    return (await column(`SELECT id FROM guest WHERE name = '${name}'`))[0];
  }

  async function expectEffects(...processes: Started[]): Promise<void> {
    const look = async () => ({ logs: processes.map((each) => each.output()), effects: await effectsIn(database.url) });
    const { effects } = await eventually(look, (seen) => seen.effects.length >= expected.length, 30_000);
    expect(effects).toEqual(expected.toSorted());
  }

  it('loses an event as it is', async () => {
    await deploy();
    expect(await registerAndCrash('after')).toBeDefined();
    expected.push(...(await useEveryHandler(app, await app.serve(), 100)));
    const worker = startWorker();
    await expectEffects(worker);
    await worker.stop('SIGTERM');
  });
});
