import { appendFileSync, cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { run } from '../command-line.js';
import { query } from '../query.js';
import { eventually } from '../services/relay/relay-kit.js';
import { kafkaConnect, service } from '../services/service.js';
import { effectsIn, EVENTS_PER_ROUND, useEveryHandler } from '../symfony/hotel.js';
import { SymfonyApp } from '../symfony/symfony-app.js';
import { createConnector, statementsOf, subscribe } from './connector.js';

const [php, postgres, kafka, connectors] = [
  await service('php'),
  await service('postgres-logical'),
  await service('kafka'),
  await service('connect'),
];

it.skipIf([php, postgres, kafka, connectors].some(({ available }) => !available))(
  'Debezium takes the Symfony hotel to outbox-only, without a relay',
  async () => {
    await query(postgres.url, 'CREATE DATABASE hotel');
    const address = new URL('/hotel', postgres.url);
    const url = address.href;
    const app = new SymfonyApp('hotel', php.url, { DATABASE_URL: url });
    const at = (file: string): string => path.join(app.root, file);
    const read = (file: string): string => readFileSync(at(file), 'utf8');
    const messenger = 'config/packages/messenger.yaml';
    const configure = (from: string, to: string): void =>
      writeFileSync(at(messenger), read(messenger).replace(from, to));
    cpSync('test/long/TopicTransport.php', at('src/TopicTransport.php'));
    configure('%env(MESSENGER_TRANSPORT_DSN)%', `kafka://${kafka.url}`);
    configure('confirm_timeout: 5', 'topic: { name: hotel-events }');

    await app.outboxify('init');
    for (const table of ['outbox', 'inbox']) await app.outboxify('migration', table, '--write');
    const { handlers } = (await app.outboxify('status')) as { handlers: { name: string }[] };
    for (const { name } of handlers) await app.outboxify('rewrite', name, '--to', 'dual-publish', '--write');
    for (const name of ['NotifyGuest', 'PlanHousekeeping', 'PostToLedger', 'TrackOccupancy'])
      await app.outboxify('inbox', `${name}.__invoke`, '--write');
    await app.outboxify('relay', '--cdc', 'debezium', '--write');
    configure('options:', 'serializer: Outboxify\\Bundle\\Messenger\\DebeziumSerializer\n                options:');
    await app.deploy();
    await app.console('lint:container');
    for (const statement of statementsOf(read('deploy/outbox-connector.sql'))) await query(url, statement);
    await query(url, "ALTER ROLE hotel_outbox PASSWORD 'of the connector'");

    await app.outboxify('status', '--db', url, '--record');
    const early = await run(app.root, ['rewrite', 'GuestController.register', '--to', 'outbox-only', '--db', url], url);
    expect(early).toMatchObject({ exitCode: 1, stdout: expect.stringContaining('connector-not-delivering') });

    const worker = await kafkaConnect({
      HOTEL_OUTBOX_DB_HOST: address.hostname,
      HOTEL_OUTBOX_DB_PORT: address.port,
      HOTEL_OUTBOX_DB_NAME: 'hotel',
      HOTEL_OUTBOX_DB_USER: 'hotel_outbox',
      HOTEL_OUTBOX_DB_PASSWORD: 'of the connector',
    });
    onTestFinished(() => worker.remove());
    const subscriber = await subscribe(kafka.url, ['hotel-events', 'hotel-outbox.unrouted']);
    onTestFinished(() => subscriber.close());
    const arrived = (topic: string, count: number) =>
      eventually(
        () => subscriber.received.filter((record) => record.topic === topic),
        ({ length }) => length >= count,
        60_000,
      );
    await createConnector(worker.url, read('deploy/outbox-connector.json'));
    await eventually(
      () => query(url, "SELECT 1 FROM pg_replication_slots WHERE slot_name = 'hotel_outbox' AND active"),
      ({ length }) => length === 1,
      60_000,
    );
    expect(await app.outboxify('relay', '--switch', 'cdc', '--db', url)).toMatchObject({ outcome: 'ready' });

    const expected: string[] = [];
    const useHotel = async (round: number, copies: number): Promise<void> => {
      expected.push(...(await useEveryHandler(app, await app.serve(), round * 100)));
      for (const { value, headers } of (await arrived('hotel-events', round * EVENTS_PER_ROUND)).slice(
        -EVENTS_PER_ROUND,
      ))
        appendFileSync(at('topic.jsonl'), `${JSON.stringify({ body: value, headers })}\n`);
      expect(read('topic.jsonl').trim().split('\n')).toHaveLength(copies * EVENTS_PER_ROUND);
      await app.console('messenger:consume', 'async', `--limit=${copies * EVENTS_PER_ROUND}`);
      rmSync(at('topic.jsonl'));
      expect(await effectsIn(url)).toEqual(expected.toSorted());
      expect(await query(url, 'SELECT sum(duplicates)::int FROM inbox')).toEqual([{ sum: EVENTS_PER_ROUND }]);
    };
    await useHotel(1, 2);

    await app.outboxify('status', '--db', url, '--record');
    for (const { name } of handlers)
      await app.outboxify('rewrite', name, '--to', 'outbox-only', '--db', url, '--write');
    await app.deploy();
    // Like MySQL's json, it changes the order of keys and the spacing.
    await query(url, 'ALTER TABLE outbox ALTER payload TYPE jsonb');
    await useHotel(2, 1);

    const strays = ['{}', '{"transports":["async","audit"]}', '{"message":{"transports":["async"]},"port":"Bus"}'];
    for (const payload of strays)
      await query(
        url,
        `INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload) VALUES (gen_random_uuid(), 'a', '1', 'Stray', '${payload}')`,
      );
    expect(await arrived('hotel-outbox.unrouted', strays.length)).toHaveLength(strays.length);
  },
  900_000,
);
