import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import amqp from 'amqplib';
import { Worker } from 'bullmq';
import { Kafka, logLevel } from 'kafkajs';
import { expect, it, onTestFinished } from 'vitest';
import { query } from '../release/fixture.js';
import { ExampleApp } from './example-app.js';
import { eventually } from './relay-kit.js';
import { freshDatabase, service } from './service.js';

const [rabbitmq, redis, kafka, prisma] = await Promise.all([
  service('rabbitmq'),
  service('redis'),
  service('kafka'),
  service('prisma'),
]);

interface Event {
  readonly eventId?: string;
  readonly data: { readonly title: string };
}

interface Example {
  readonly name: string;
  readonly handler: string;
  /** Also the path of its HTTP route. */
  readonly table: string;
  readonly isAvailable: boolean;
  readonly env: Readonly<Record<string, string>>;
  /** The folder of the JavaScript that runs. */
  readonly code: string;
  /** An expression for the object whose `sendMethod` hands a message to the broker. */
  readonly sender: string;
  readonly sendMethod: string;
  build?(app: ExampleApp): Promise<unknown>;
  migrate(app: ExampleApp, url: string): Promise<unknown>;
  subscribe(onEvent: (event: Event) => void): Promise<void>;
}

const examples: readonly Example[] = [
  {
    name: 'tickets',
    handler: 'TicketService.open',
    table: 'tickets',
    isAvailable: redis.available && prisma.available,
    env: { REDIS_URL: redis.url, CHECKPOINT_DISABLE: '1' },
    code: 'dist',
    sender: "require('bullmq').Queue.prototype",
    sendMethod: 'add',
    async build(app) {
      await app.node('node_modules/prisma/build/index.js', 'generate');
      await app.node('node_modules/typescript/bin/tsc');
    },
    // `prisma migrate deploy` downloads its engine, so the test runs the same SQL files itself.
    async migrate(app, url) {
      const folder = path.join(app.root, 'prisma/migrations');
      await query(url, 'CREATE TABLE IF NOT EXISTS applied (name text PRIMARY KEY)');
      for (const name of readdirSync(folder)
        .filter((each) => /^\d/.test(each))
        .sort()) {
        const added = await query(url, `INSERT INTO applied VALUES ('${name}') ON CONFLICT DO NOTHING RETURNING name`);
        if (added.length > 0) await query(url, readFileSync(path.join(folder, name, 'migration.sql'), 'utf8'));
      }
    },
    async subscribe(onEvent) {
      const worker = new Worker<Event>('tickets', async ({ data }) => onEvent(data), {
        connection: { url: redis.url },
      });
      onTestFinished(() => worker.close());
    },
  },
  {
    name: 'library',
    handler: 'lendBook',
    table: 'loans',
    isAvailable: rabbitmq.available,
    env: { AMQP_URL: rabbitmq.url },
    code: 'src',
    sender: "require('./node_modules/amqplib/lib/channel_model.js').Channel.prototype",
    sendMethod: 'publish',
    migrate: (app) => app.node('migrate.js'),
    async subscribe(onEvent) {
      const connection = await amqp.connect(rabbitmq.url);
      onTestFinished(() => connection.close());
      const channel = await connection.createChannel();
      await channel.assertExchange('library', 'topic');
      const { queue } = await channel.assertQueue('', { exclusive: true });
      await channel.bindQueue(queue, 'library', 'loan.created');
      await channel.consume(queue, (message) => onEvent(JSON.parse(String(message?.content)) as Event), {
        noAck: true,
      });
    },
  },
  {
    name: 'parcels',
    handler: 'registerParcel',
    table: 'parcels',
    isAvailable: kafka.available,
    env: { KAFKA_BROKERS: kafka.url },
    code: 'src',
    sender: "require('kafkajs/src/broker').prototype",
    sendMethod: 'produce',
    migrate: (app) => app.node('node_modules/knex/bin/cli.js', 'migrate:latest'),
    async subscribe(onEvent) {
      const client = new Kafka({ brokers: [kafka.url], logLevel: logLevel.NOTHING });
      const [admin, consumer] = [client.admin(), client.consumer({ groupId: 'parcels', maxWaitTimeInMs: 100 })];
      onTestFinished(() => consumer.disconnect());
      await admin.createTopics({ waitForLeaders: true, topics: [{ topic: 'parcels' }] });
      await admin.disconnect();
      await consumer.subscribe({ topics: ['parcels'], fromBeginning: true });
      await consumer.run({ eachMessage: async ({ message }) => onEvent(JSON.parse(String(message.value)) as Event) });
    },
  },
];

/** Sends one request that succeeds, and one during which the service is killed just before it publishes. */
async function postAndCrash(app: ExampleApp, example: Example, stage: string, events: readonly Event[]): Promise<void> {
  const { sender, sendMethod, code, table } = example;
  const crash = `const sender = ${sender};
const send = sender.${sendMethod};
let sends = 0;
sender.${sendMethod} = function (...args) {
  if (++sends === 2) process.kill(process.pid, 'SIGKILL');
  return send.apply(this, args);
};
`;
  writeFileSync(path.join(app.root, 'crash.cjs'), crash);
  const server = await app.serve(['--require', './crash.cjs', `${code}/server.js`], `/${table}`);
  expect(await server.post(`${stage}, undisturbed`), server.output()).toBe(201);
  await eventually(
    () => titlesOf(events),
    (titles) => titles.includes(`${stage}, undisturbed`),
  );
  expect(await server.post(`${stage}, killed`)).toBeNull();
  expect(await server.ended).toBe('SIGKILL');
}

function titlesOf(events: readonly Event[]): string[] {
  return [...new Set(events.map(({ data }) => data.title))].sort();
}

for (const example of examples) {
  const database = await freshDatabase();
  const savedTitles = async (): Promise<unknown[]> =>
    (await query(database.url, `SELECT title FROM ${example.table}`))
      .map((row) => (row as { title: string }).title)
      .sort();

  it.skipIf(!example.isAvailable || !database.available)(
    `${example.name} loses an event when it is killed after its commit, and none after the rewrite`,
    { timeout: 300_000 },
    async () => {
      const app = new ExampleApp(
        example.name,
        { ...example.env, DATABASE_URL: database.url },
        example.name === 'tickets' ? prisma.url : '.',
      );
      const events: Event[] = [];
      await example.subscribe((event) => events.push(event));
      await example.build?.(app);
      await example.migrate(app, database.url);
      await postAndCrash(app, example, 'legacy', events);

      await app.outboxify('init');
      await app.outboxify('migration', 'outbox', '--write');
      await example.migrate(app, database.url);
      await app.outboxify('rewrite', example.handler, '--to', 'dual-publish', '--write');
      await app.outboxify('relay', '--write');
      const cutOver = await app.outboxify('ops', 'cut-over', '--db', database.url, '--write');
      const [, instant = ''] = /OUTBOX_CUT_OVER_AT=(\S+Z)/.exec(cutOver) ?? expect.unreachable(cutOver);
      await example.build?.(app);
      await postAndCrash(app, example, 'rewritten', events);
      expect(await savedTitles()).toEqual([
        'legacy, killed',
        'legacy, undisturbed',
        'rewritten, killed',
        'rewritten, undisturbed',
      ]);
      expect(titlesOf(events)).toEqual(['legacy, undisturbed', 'rewritten, undisturbed']);

      const relay = app.start([`${example.code}/outbox/relay/main.js`], {
        OUTBOX_CUT_OVER_AT: instant,
        OUTBOX_MONITORING_PORT: '0',
      });
      const look = async () => ({
        titles: titlesOf(events),
        unsent: await query(database.url, "SELECT * FROM outbox WHERE status <> 'sent'"),
        log: relay.output(),
      });
      const { titles } = await eventually(look, (seen) => seen.titles.length === 3 && seen.unsent.length === 0, 60_000);

      expect(titles).toEqual(['legacy, undisturbed', 'rewritten, killed', 'rewritten, undisturbed']);
      const ids = (await query(database.url, 'SELECT id FROM outbox')).map((row) => (row as { id: string }).id);
      expect(new Set(events.slice(1).map(({ eventId }) => eventId))).toEqual(new Set(ids));
    },
  );
}
