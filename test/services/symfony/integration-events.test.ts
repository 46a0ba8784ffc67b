import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import amqp from 'amqplib';
import { afterAll, describe, expect, it } from 'vitest';
import { run } from '../../command-line.js';
import { query } from '../../query.js';
import { effectsIn } from '../../symfony/hotel.js';
import { runPhpunit } from '../../symfony/phpunit.js';
import { SymfonyApp } from '../../symfony/symfony-app.js';
import { freshDatabase, service } from '../service.js';

const [php, rabbitmq, database] = await Promise.all([service('php'), service('rabbitmq'), freshDatabase()]);

// The tests are the stages of one migration, in order. `NotifyGuest` takes an interface, and `PrepareGift` the class.
describe.skipIf(!php.available || !rabbitmq.available || !database.available)('integration events', () => {
  const queue = `events_${database.name}`;
  const app = new SymfonyApp('hotel', php.url, {
    DATABASE_URL: database.url,
    MESSENGER_TRANSPORT_DSN: `${rabbitmq.url.replace(/\/$/, '')}/%2f/${queue}`,
    OUTBOX_CUT_OVER_AT: '2020-01-01T00:00:00Z',
  });
  cpSync('fixtures/symfony-rewrites/integration', app.root, { recursive: true });
  const handler = 'GuestController.register';
  const expected: string[] = [];
  const write = (...args: string[]): Promise<unknown> => app.outboxify(...args, '--write');
  const read = (file: string): string => readFileSync(path.join(app.root, file), 'utf8');
  const relay = (): Promise<string> => app.console('app:outbox:dispatch', '--once');

  async function withChannel<T>(work: (channel: amqp.Channel) => Promise<T>): Promise<T> {
    const connection = await amqp.connect(rabbitmq.url);
    return work(await connection.createChannel()).finally(() => connection.close());
  }

  afterAll(() => withChannel((channel) => Promise.all([channel.deleteQueue(queue), channel.deleteExchange(queue)])));

  async function register(): Promise<void> {
    const server = await app.serve();
    const { body, status } = await server.post('/guests', { name: 'Zoë', email: 'zoe@example.com' });
    expect(status, server.output()).toBe(201);
    expected.push(...['welcome', 'gift'].map((template) => `guest ${(body as { id: number }).id} ${template}`));
  }

  async function consume(messages: number, duplicates: number): Promise<void> {
    await app.console('messenger:consume', 'async', `--limit=${messages}`, '--time-limit=20');
    expect(await effectsIn(database.url)).toEqual(expected.toSorted());
    expect(await query(database.url, 'SELECT sum(duplicates)::int AS duplicates FROM inbox')).toEqual([{ duplicates }]);
  }

  it('reach a moved and an unmoved subscriber once, beside old messages and rows', async () => {
    await app.deploy();
    await register();
    await app.outboxify('init');
    for (const table of ['outbox', 'inbox']) await write('migration', table);
    await write('rewrite', handler, '--to', 'dual-publish');
    await write('inbox', 'NotifyGuest.__invoke');
    await app.deploy();
    await register();

    await write('rewrite', handler, '--to', 'dual-publish', '--integration-event');
    await app.deploy();
    await write('rewrite', handler, '--to', 'dual-publish', '--integration-event');
    await write('inbox', 'PrepareGift.__invoke');
    expect(read('src/MessageHandler/PrepareGift.php')).toContain('(GuestRegisteredIntegrationEvent $event)');
    await write('relay', '--repeat');
    // The relay is also to meet a row of the old format, which its send has closed.
    await query(database.url, "UPDATE outbox SET status = 'pending', last_error = last_error || '; to be repeated'");
    await app.deploy();
    await register();
    await relay();
    await consume(5, 4);
  });

  it('are the only copy at outbox-only, with the id in the body', async () => {
    await write('inbox', 'NotifyGuest.__invoke');
    await write('rewrite', handler, '--to', 'outbox-only', '--force', 'the gate has its own test');
    await app.deploy();
    await register();
    await relay();

    const sent = await withChannel((channel) => channel.get(queue));
    const [row] = (await query(database.url, 'SELECT id FROM outbox ORDER BY id DESC')) as { id: string }[];
    const body = sent === false ? '' : String(sent.content);
    expect(body).toMatch(new RegExp(`GuestRegisteredIntegrationEvent.*${row?.id}.*2031-05-01T10:00:00.000123`));
    const classes = [...body.matchAll(/\b[OCE]:\d+:\\"[\w\\]*\\(\w+)\\"/g)].map(([, name]) => name);
    expect(classes).toEqual(['Envelope', 'BusNameStamp', 'GuestRegisteredIntegrationEvent']);
    // Messenger sends a redelivered message through its retry, so the look at it costs one more delivery.
    await consume(2, 4);
    expect(await runPhpunit(php.url, app.root)).toMatch(/^OK/);
  });

  it('fail the check when the message has outgrown its mapping', async () => {
    const file = 'src/Message/GuestRegistered.php';
    const text = read(file);
    writeFileSync(path.join(app.root, file), text.replace('    public function', '    public int $floor = 0;\n$&'));
    expect((await run(app.root, ['check'], database.url)).stdout).toContain("does not map 'GuestRegistered::$floor'");
    writeFileSync(path.join(app.root, file), text);
  });

  it('are still delivered after the undo, which stores the message again', async () => {
    await register();
    await write('inbox', 'NotifyGuest.__invoke', '--undo');
    await write('rewrite', handler, '--undo');
    await write('rewrite', handler, '--undo');
    await app.deploy();
    await register();
    await relay();
    await consume(3, 6);
    const rows = await query(
      database.url,
      "SELECT payload::text LIKE '%IntegrationEvent%' AS mapped FROM outbox ORDER BY id",
    );
    expect(rows).toEqual([false, true, true, true, false].map((mapped) => ({ mapped })));
  });
});
