import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import amqp from 'amqplib';
import { Kafka, logLevel } from 'kafkajs';
import { expect, it, onTestFinished } from 'vitest';
import { query } from '../query.js';
import { ExampleApp, type Started } from '../services/example-app.js';
import { eventually } from '../services/relay/relay-kit.js';
import { freshDatabase, service } from '../services/service.js';
import { compile } from '../outbox-code/problems.js';

const [rabbitmq, redis, kafka, prisma] = await Promise.all([
  service('rabbitmq'),
  service('redis'),
  service('kafka'),
  service('prisma'),
]);

interface Example {
  readonly name: string;
  readonly handler: string;
  /** Adds a row to `notices` for each event. */
  readonly subscriber: string;
  /** Also the path of its HTTP route. */
  readonly table: string;
  readonly isAvailable: boolean;
  readonly env: Readonly<Record<string, string>>;
  /** The folder of the JavaScript that runs. */
  readonly code: string;
  /** An expression for the object whose `sendMethod` hands a message to the broker. */
  readonly sender: string;
  readonly sendMethod: string;
  /** The file with the handler's query, and a method there that takes SQL. */
  readonly repository: readonly [file: string, method: string];
  /** A script that runs the handler with a mocked repository and broker, and prints what it has published. */
  readonly unitTest: string;
  build?(app: ExampleApp): Promise<unknown>;
  migrate(app: ExampleApp, url: string): Promise<unknown>;
  prepareBroker?(): Promise<void>;
}

const examples: readonly Example[] = [
  {
    name: 'tickets',
    handler: 'TicketService.open',
    subscriber: 'noteTicket',
    table: 'tickets',
    isAvailable: redis.available && prisma.available,
    env: { REDIS_URL: redis.url, CHECKPOINT_DISABLE: '1' },
    code: 'dist',
    sender: "require('bullmq').Queue.prototype",
    sendMethod: 'add',
    repository: ['src/ticket.repository.ts', 'this.prisma.$executeRawUnsafe'],
    unitTest: `const { TicketService } = await import('./dist/ticket.service.js');
const { TicketEvents } = await import('./dist/ticket.events.js');
const queue = { name: 'tickets', add: async (_, { data }) => console.log(data.title) };
await new TicketService({ create: async (title) => ({ id: 1, title }) }, new TicketEvents(queue)).open('mocked');`,
    async build(app) {
      await app.node('node_modules/prisma/build/index.js', 'generate');
      compile(app.root);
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
  },
  {
    name: 'library',
    handler: 'lendBook',
    subscriber: 'noteLoan',
    table: 'loans',
    isAvailable: rabbitmq.available,
    env: { AMQP_URL: rabbitmq.url },
    code: 'src',
    sender: "require('./amqplib/lib/channel_model.js').Channel.prototype",
    sendMethod: 'publish',
    repository: ['src/loan-repository.js', 'Loan.sequelize.query'],
    unitTest: `const require = (await import('node:module')).createRequire(process.cwd() + '/');
const publish = (exchange, key, body) => console.log(JSON.parse(body).data.title);
require('amqplib').connect = async () => ({ createChannel: async () => ({ assertExchange() {}, publish }) });
require('./src/loan-repository').createLoan = async (title) => ({ id: 1, title });
await require('./src/events').connect();
await require('./src/loans').lendBook({ body: { title: 'mocked' } }, { status: () => ({ json() {} }) });`,
    migrate: (app) => app.node('migrate.js'),
    async prepareBroker() {
      const connection = await amqp.connect(rabbitmq.url);
      const channel = await connection.createChannel();
      onTestFinished(() => channel.deleteQueue('library.notices').then(() => connection.close()));
    },
  },
  {
    name: 'parcels',
    handler: 'registerParcel',
    subscriber: 'noteParcel',
    table: 'parcels',
    isAvailable: kafka.available,
    env: { KAFKA_BROKERS: kafka.url },
    code: 'src',
    sender: "require('kafkajs/src/broker').prototype",
    sendMethod: 'produce',
    repository: ['src/parcel-repository.js', 'db.raw'],
    unitTest: `const [{ db }, { producer }] = await Promise.all([import('./src/db.js'), import('./src/events.js')]);
db.client.runner = () => ({ run: async () => [{ id: 1, title: 'mocked' }] });
producer.send = async ({ messages }) => console.log(JSON.parse(messages[0].value).data.title);
await (await import('./src/parcels.js')).registerParcel('mocked');`,
    migrate: (app) => app.node('node_modules/knex/bin/cli.js', 'migrate:latest'),
    async prepareBroker() {
      const admin = new Kafka({ brokers: [kafka.url], logLevel: logLevel.NOTHING }).admin();
      await admin.createTopics({ waitForLeaders: true, topics: [{ topic: 'parcels' }] });
      await admin.disconnect();
    },
  },
];

const commit = /^COMMIT/i;
const markAsSent = /SET status = 'sent'/;

async function expectKilled({ ended, output }: Started): Promise<void> {
  const signal = await Promise.race([ended, sleep(60_000, 'still running', { ref: false })]);
  expect(signal, output()).toBe('SIGKILL');
}

/** An example service with its database. */
class Walk {
  readonly app: ExampleApp;
  private cutOverAt = '';

  constructor(
    private readonly example: Example,
    private readonly url: string,
  ) {
    const { name, env } = example;
    this.app = new ExampleApp(name, { ...env, DATABASE_URL: url }, name === 'tickets' ? prisma.url : '.');
  }

  async column(statement: string): Promise<unknown[]> {
    return (await query(this.url, statement)).map((row) => Object.values(row as object)[0] as unknown).sort();
  }

  /** Waits for the notice of a request, and returns the titles of all notices. */
  async noticesWith(title: string, ...processes: Started[]): Promise<unknown[]> {
    const look = async () => ({
      titles: await this.column('SELECT title FROM notices'),
      logs: processes.map((each) => each.output()),
    });
    return (await eventually(look, ({ titles }) => titles.includes(title), 60_000)).titles;
  }

  async startWorker(flags: readonly string[] = []): Promise<Started> {
    const worker = this.app.start([...flags, `${this.example.code}/worker.js`], {});
    await eventually(worker.output, (text) => text.includes('consuming'), 60_000);
    return worker;
  }

  startRelay(flags: readonly string[] = []): Started {
    const env = {
      OUTBOX_CUT_OVER_AT: this.cutOverAt,
      OUTBOX_MONITORING_PORT: '0',
      OUTBOX_IDLE_MAX_MS: '200',
      OUTBOX_RECOVERY_GRACE_MS: '100',
    };
    return this.app.start([...flags, `${this.example.code}/outbox/relay/main.js`], env);
  }

  serve(flags: readonly string[]): ReturnType<ExampleApp['serve']> {
    return this.app.serve([...flags, `${this.example.code}/server.js`], `/${this.example.table}`);
  }

  /** Sends one request that succeeds, and one during which the service is killed just before it publishes. */
  async postAndCrash(stage: string, worker: Started): Promise<void> {
    const { sender, sendMethod } = this.example;
    const server = await this.serve(
      this.app.preload(`const sender = ${sender};
const send = sender.${sendMethod};
let sends = 0;
sender.${sendMethod} = function (...args) {
  if (++sends === 2) die();
  return send.apply(this, args);
};`),
    );
    expect(await server.post(`${stage}, undisturbed`), server.output()).toBe(201);
    await this.noticesWith(`${stage}, undisturbed`, worker);
    expect(await server.post(`${stage}, killed`)).toBeNull();
    await expectKilled(server);
  }

  async runUnitTest(): Promise<void> {
    // Outside a test runner, a scope without a query stores its message through the joined pool.
    const script = `globalThis.describe = globalThis.it = () => {};\n${this.example.unitTest}`;
    expect(await this.app.node('--input-type=module', '--eval', script)).toBe('mocked\n');
  }

  /** Adds a last write to the repository, which no command has edited. */
  async addQuery(): Promise<void> {
    const [file, method] = this.example.repository;
    const text = readFileSync(path.join(this.app.root, file), 'utf8');
    expect(text).toBe(readFileSync(path.join('fixtures/apps', this.example.name, file), 'utf8'));
    await query(this.url, 'CREATE TABLE audits (id serial)');
    const added = `const saved = await $1;\nawait ${method.replace('$', '$$$$')}('INSERT INTO audits DEFAULT VALUES');\nreturn saved;`;
    writeFileSync(path.join(this.app.root, file), text.replace(/return (.*);/, added));
  }

  /** With one write, the first commit of a request has its event. */
  removeQuery(): void {
    const [file] = this.example.repository;
    writeFileSync(path.join(this.app.root, file), readFileSync(path.join('fixtures/apps', this.example.name, file)));
  }

  async toDualPublish(): Promise<void> {
    const { app, example, url } = this;
    await app.outboxify('init');
    for (const table of ['outbox', 'inbox']) await app.outboxify('migration', table, '--write');
    await example.migrate(app, url);
    await app.outboxify('rewrite', example.handler, '--to', 'dual-publish', '--form', 'captured', '--write');
    await app.outboxify('inbox', example.subscriber, '--transaction', '--write');
    await app.outboxify('relay', '--repeat', '--write');
    await this.addQuery();
    const output = await app.outboxify('ops', 'cut-over', '--db', url, '--write');
    this.cutOverAt = (output as { instant: string }).instant;
    await example.build?.(app);
  }

  async toOutboxOnly(): Promise<void> {
    const { app, example, url } = this;
    await app.outboxify('rewrite', example.handler, '--to', 'outbox-only', '--db', url, '--write');
    await example.build?.(app);
    await app.outboxify('check', '--db', url);
  }

  /** Waits until the relay has sent every row, and the inbox has turned some copies away. */
  async settle(duplicates: number, relay: Started): Promise<void> {
    const look = async () => ({
      unsent: await this.column("SELECT id FROM outbox WHERE status <> 'sent'"),
      copies: Number(await this.column('SELECT sum(duplicates) FROM inbox')),
      log: relay.output(),
    });
    await eventually(look, ({ unsent, copies }) => unsent.length === 0 && copies >= duplicates, 60_000);
  }
}

for (const example of examples) {
  const database = await freshDatabase();

  it.skipIf(!example.isAvailable || !database.available)(
    `${example.name} goes from legacy to outbox-only, and then no kill loses or repeats an effect`,
    { timeout: 600_000 },
    async () => {
      const walk = new Walk(example, database.url);
      const { app } = walk;
      await example.prepareBroker?.();
      await example.build?.(app);
      await example.migrate(app, database.url);
      await walk.runUnitTest();
      const legacy = await walk.startWorker();
      await walk.postAndCrash('legacy', legacy);
      await legacy.stop('SIGTERM');

      await walk.toDualPublish();
      const unacknowledging = await walk.startWorker(app.killedAt('after', commit));
      // Unlike `xmin`, this is the same under each savepoint.
      for (const table of ['audits', 'outbox'])
        await query(database.url, `ALTER TABLE ${table} ADD transaction_id bigint DEFAULT txid_current()`);
      await walk.postAndCrash('dual-publish', unacknowledging);
      expect(await walk.column('SELECT audits.id FROM audits JOIN outbox USING (transaction_id)')).toEqual([1, 2]);
      await query(database.url, 'ALTER TABLE outbox DROP transaction_id');
      await expectKilled(unacknowledging);
      const forgetful = walk.startRelay(app.killedAt('before', markAsSent));
      await expectKilled(forgetful);
      const relay = walk.startRelay();
      const worker = await walk.startWorker();
      await walk.noticesWith('dual-publish, killed', worker, relay);
      await walk.settle(1, relay);

      walk.removeQuery();
      await walk.toOutboxOnly();
      await walk.runUnitTest();
      await Promise.all([worker.stop('SIGTERM'), relay.stop('SIGTERM')]);
      const server = await walk.serve(app.killedAt('after', commit));
      expect(await server.post('outbox-only, killed')).toBeNull();
      const uncommitting = await walk.startWorker(app.killedAt('before', /^INSERT INTO \S*notices/i));
      const last = walk.startRelay();
      await expectKilled(uncommitting);
      const notices = await walk.noticesWith('outbox-only, killed', await walk.startWorker(), last);
      await walk.settle(1, last);

      const saved = await walk.column(`SELECT title FROM ${example.table}`);
      expect(saved).toHaveLength(5);
      expect(notices).toEqual(saved.filter((title) => title !== 'legacy, killed'));
      expect(await walk.column('SELECT title FROM notices')).toEqual(notices);
      expect(await walk.column('SELECT event_id FROM inbox')).toEqual(await walk.column('SELECT id FROM outbox'));
    },
  );
}
