import { randomBytes } from 'node:crypto';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { temporaryProject } from '../../project.js';
import { editFile } from '../../files.js';
import { SymfonyApp } from '../../symfony/symfony-app.js';
import { eventually } from '../relay/relay-kit.js';
import { service } from '../service.js';
import { postgres, target } from '../target.js';
import { pausingProxy } from './runtime/pausing-proxy.js';

const [php, rabbitmq] = await Promise.all([service('php'), service('rabbitmq')]);

/** Longer than the wait for a confirm in any release, and than the time between two polls of recovery. */
const PAUSE_MS = 6000;

/** Saves and dispatches. Files in `SIGNS` make it fail or wait. */
const handler = String.raw`<?php
namespace App\MessageHandler;

#[\Symfony\Component\Messenger\Attribute\AsMessageHandler(bus: 'event.bus')]
final class GreetGuest
{
    public function __construct(private \Doctrine\ORM\EntityManagerInterface $em, private \Symfony\Component\Messenger\MessageBusInterface $eventBus) {}

    public function __invoke(\App\Message\GuestRegistered $event): void
    {
        $sign = getenv('SIGNS').'/';
        clearstatcache();
        if (file_exists($sign.'fails-'.$event->getGuestId())) throw new \RuntimeException('Not now.');
        if (file_exists($sign.'waits')) touch($sign.'is-waiting');
        for (; file_exists($sign.'waits'); clearstatcache()) usleep(10000);
        $this->em->persist(new \App\Entity\Notification($event->getGuestId(), 'greeting'));
        $this->em->flush();
        $this->eventBus->dispatch(new \App\Message\GuestEmailChanged($event->getGuestId()));
    }
}
`;

function createHotel(serializer: string, env: Record<string, string>): SymfonyApp {
  const app = new SymfonyApp('hotel', php.url, env);
  writeFileSync(path.join(app.root, 'src/MessageHandler/GreetGuest.php'), handler);
  editFile(app.root, 'config/packages/messenger.yaml', (text) =>
    text
      .replace(/options:\s+confirm_timeout: 5/, 'retry_strategy: { max_retries: 1, delay: 0 }')
      .replace(
        '        transports:\n',
        `        failure_transport: failed
        serializer: { default_serializer: messenger.transport.${serializer}_serializer }
        transports:
            failed: 'doctrine://default?queue_name=failed'\n`,
      )
      .replace('framework:\n', 'framework:\n    serializer: true\n    property_access: true\n'),
  );
  return app;
}

describe.skipIf(!php.available || !postgres.available || !rabbitmq.available)("Symfony's set-up alone", () => {
  it.each([
    ['amqp', 'native_php'],
    ['amqp', 'symfony'],
    ['doctrine', 'native_php'],
    ['doctrine', 'symfony'],
  ])('lets old and new processes handle each message once, on %s with the %s serializer', async (kind, serializer) => {
    const database = await target('postgresql');
    const [toDatabase, toBroker] = await Promise.all([pausingProxy(database.url), pausingProxy(rabbitmq.url)]);
    const signs = temporaryProject({});
    const exchange = `${toBroker.url.replace(/\/$/, '')}/%2f/hotel_${randomBytes(4).toString('hex')}`;
    const env = {
      DATABASE_URL: toDatabase.url,
      MESSENGER_TRANSPORT_DSN: kind === 'amqp' ? exchange : 'doctrine://default',
      SIGNS: signs,
    };
    const [old, current] = [createHotel(serializer, env), createHotel(serializer, env)];
    await current.outboxify('init');
    await current.outboxify('migration', 'outbox', '--write');
    await current.deploy();
    await old.console('messenger:setup-transports');
    const [oldWeb, newWeb] = await Promise.all([old.serve(), current.serve()]);
    const work = (app: SymfonyApp, transport = 'async') =>
      app.start(['bin/console', 'messenger:consume', transport, '--sleep=0.05']);
    let guests = 0;
    const register = async (web: typeof oldWeb): Promise<void> => {
      const response = await web.post('/guests', { name: 'Zoë', email: `${(guests += 1)}@example.com` });
      expect(response.status, web.output()).toBe(201);
    };
    const effects = async (): Promise<string[]> =>
      (await database.query("SELECT guest_id || ' ' || template AS effect FROM notification ORDER BY 1")).map(
        ({ effect }) => String(effect),
      );
    const all = (): string[] =>
      Array.from({ length: guests }, (_, at) =>
        ['confirm_email', 'greeting', 'welcome'].map((template) => `${at + 1} ${template}`),
      ).flat();
    const untilDone = (missing = 0) => eventually(effects, ({ length }) => length >= all().length - missing, 90_000);
    const queued = () => database.query('SELECT body || headers AS text FROM messenger_messages');

    // The old worker retries the first message, and puts it into the failure transport with its id.
    writeFileSync(path.join(signs, 'fails-1'), '');
    await register(newWeb);
    await register(newWeb);
    const oldWorker = work(old);
    await untilDone(2);
    const [failed] = await eventually(
      queued,
      (rows) => rows.length === 1 && /SentToFailure/.test(String(rows[0].text)),
    );
    expect(failed.text).toMatch(/outbox_event_id[^-]{1,30}-\w{4}-7\w{3}-/);
    expect(failed.text).not.toMatch(/Outbox/);
    await oldWorker.stop('SIGTERM');
    rmSync(path.join(signs, 'fails-1'));

    const newWorkers = [work(current), work(current, 'failed')];
    await register(oldWeb);
    await untilDone();

    for (const proxy of kind === 'amqp' ? [toBroker, toDatabase] : [toDatabase]) {
      writeFileSync(path.join(signs, 'waits'), '');
      await register(newWeb);
      await eventually(() => existsSync(path.join(signs, 'is-waiting')), Boolean, 90_000);
      proxy.pause();
      for (const name of ['waits', 'is-waiting']) rmSync(path.join(signs, name));
      await sleep(PAUSE_MS);
      proxy.resume();
      await untilDone();
    }

    // After a rollback, the old worker gets whatever is left, before this last message.
    await Promise.all(newWorkers.map((worker) => worker.stop('SIGTERM')));
    await register(newWeb);
    work(old);
    await untilDone();
    await eventually(queued, ({ length }) => length === 0);
    expect(await effects()).toEqual(all());
  });
});
