// An application with today's bundle takes over the rows and the queued messages that each release left.
import { cpSync } from 'node:fs';
import path from 'node:path';
import amqp from 'amqplib';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { run, runOk } from '../../command-line.js';
import { readJson, readText } from '../../files.js';
import { copyOfProject } from '../../project.js';
import { query } from '../../query.js';
import { copyApplication, getStored, hasFile, restoreDatabase, storedProjects } from '../../release/fixture.js';
import { SymfonyApp } from '../../symfony/symfony-app.js';
import { eventually } from '../relay/relay-kit.js';
import { freshDatabase, ownBroker, service, type OwnBroker } from '../service.js';

const [php, { available: hasRabbitmq }, database] = await Promise.all([
  service('php'),
  service('rabbitmq'),
  freshDatabase(),
]);
/** The fingerprints in the inbox have this name in them, so the tests need a broker of their own. */
const queue = 'hotel_events';
let rabbitmq: OwnBroker;
const hotels = storedProjects.filter(({ name }) => name === 'hotel');
const dumped = hotels.filter((stored) => hasFile(stored, 'database.sql'));

/** The effects of the two pending rows that the direct publish missed. It has delivered the others. */
const missed = ['guest 4 welcome', 'room 4'];

async function countRows(condition: string): Promise<number> {
  return (await query(database.url, `SELECT 1 FROM outbox WHERE ${condition}`)).length;
}

async function readEffects(): Promise<string[]> {
  const rows = await query<{ effect: string }>(
    database.url,
    `SELECT 'guest ' || guest_id || ' ' || template AS effect FROM notification
     UNION ALL SELECT 'room ' || room_number FROM housekeeping_task`,
  );
  return rows.map(({ effect }) => effect).sort();
}

async function withChannel<Result>(use: (channel: amqp.ConfirmChannel) => Promise<Result>): Promise<Result> {
  const connection = await amqp.connect(rabbitmq.url);
  try {
    return await use(await connection.createConfirmChannel());
  } finally {
    await connection.close();
  }
}

function openApp(project: string): SymfonyApp {
  // The rows name the servers that they were stored for.
  const dumps = dumped.map(({ folder }) => readText(folder, 'database.sql'));
  dumps.push(readText(getStored('0.6.0', 'hotel').folder, 'database-backlog.sql'));
  const servers = new Set(dumps.join().match(/(?<=async=)127\.0\.0\.1:\d+/g));
  return new SymfonyApp(project, php.url, {
    DATABASE_URL: database.url,
    MESSENGER_TRANSPORT_DSN: `${rabbitmq.url.replace(/\/$/, '')}/%2f/${queue}`,
    OUTBOX_SAME_SERVERS: [...servers].map((server) => `${server}=${new URL(rabbitmq.url).host}`).join(),
  });
}

function removeQueueAfterTest(): void {
  onTestFinished(async () => {
    await withChannel((channel) => Promise.all([channel.deleteQueue(queue), channel.deleteExchange(queue)]));
  });
}

/** Lets a worker empty the queue. */
async function consume(app: SymfonyApp): Promise<void> {
  const { messageCount } = await withChannel((channel) => channel.checkQueue(queue));
  await app.console('messenger:consume', 'async', `--limit=${messageCount}`, '--sleep=0.05');
}

async function relayAll(app: SymfonyApp): Promise<void> {
  const relay = app.start(['bin/console', 'app:outbox:dispatch'], { OUTBOX_CUT_OVER_AT: '2020-01-01T00:00:00Z' });
  await eventually(
    () => countRows("status = 'pending'"),
    (count) => count === 0,
  );
  await relay.stop('SIGTERM');
}

describe.skipIf(!php.available || !hasRabbitmq || !database.available)("today's bundle", () => {
  let recovering: SymfonyApp;
  let relaying: SymfonyApp;

  beforeAll(async () => {
    rabbitmq = await ownBroker();
    const project = copyApplication('hotel');
    // An application that generates its folder again keeps the stamp that its queued messages carry.
    const stamp = 'src/Outbox/EventIdStamp.php';
    cpSync(path.join(getStored('0.2.0', 'hotel').folder, 'project', stamp), path.join(project, stamp));
    for (const command of [
      'init',
      'migration outbox --database postgresql --write',
      'migration inbox --write',
      'rewrite GuestController.register --to dual-publish --write',
      'rewrite RoomService.close --to dual-publish --write',
      'inbox NotifyGuest.__invoke --write',
      'inbox PlanHousekeeping.__invoke --write',
      'check --update-baseline',
    ])
      await runOk(project, command.split(' '));
    recovering = openApp(project);
    const withRelay = copyOfProject(project);
    await runOk(withRelay, ['relay', '--write']);
    relaying = openApp(withRelay);
    return () => rabbitmq.remove();
  });

  it.each(dumped)('relays the pending rows of $version, and each event has its effect once', async (stored) => {
    removeQueueAfterTest();
    await restoreDatabase(database.url, stored);
    const before = await readEffects();
    await relaying.outboxify('check', '--db', database.url);
    await relayAll(relaying);
    await consume(relaying);
    expect(await readEffects()).toEqual([...before, ...missed].sort());
  });

  it.each(hotels)('handles the queued messages of $version once, unless that release has', async ({ folder }) => {
    removeQueueAfterTest();
    await restoreDatabase(database.url, getStored('0.12.0', 'hotel'));
    await query(database.url, `DELETE FROM outbox; ${readText(folder, 'handled.sql')}`);
    const before = await readEffects();
    await recovering.console('messenger:setup-transports', 'async');
    const queued = readJson<{ body: string; properties: object }[]>(folder, 'queued.json');
    await withChannel((channel) => {
      for (const { body, properties } of [...queued, ...queued])
        channel.sendToQueue(queue, Buffer.from(body), properties);
      return channel.waitForConfirms();
    });
    await consume(recovering);
    expect(await readEffects()).toEqual([...before, 'room 5'].sort());
    const welcome = await query(
      database.url,
      "SELECT duplicates FROM inbox WHERE consumer = 'hotel.NotifyGuest' AND duplicates > 0",
    );
    expect(welcome).toEqual([{ duplicates: 2 }]);
  });

  it('sends the backlog of 0.6.0 in a worker', async () => {
    removeQueueAfterTest();
    await restoreDatabase(database.url, getStored('0.6.0', 'hotel'), 'database-backlog.sql');
    expect(await countRows("last_error LIKE '%; waits for %'")).toBe(2);
    await recovering.console('messenger:consume', 'async', '--limit=2', '--time-limit=120', '--sleep=0.05');
    expect(await readEffects()).toEqual(['guest 1 welcome', 'room 1']);
    expect(await countRows("status = 'sent' AND last_error = 'recovered'")).toBe(2);
  });

  it('keeps rows of 0.2.0 that have no note pending at the cut-over, and sends them after --unnoted deliver', async () => {
    removeQueueAfterTest();
    await restoreDatabase(database.url, getStored('0.2.0', 'hotel'), 'database-before-cut-over.sql');
    await run(relaying.root, ['ops', 'cut-over', '--db', database.url, '--write']);
    expect(await countRows("status = 'pending'")).toBe(2);
    await relaying.outboxify('ops', 'cut-over', '--db', database.url, '--unnoted', 'deliver', '--write');
    const before = await readEffects();
    await relayAll(relaying);
    await consume(relaying);
    expect(await readEffects()).toEqual(before);
  });
});
