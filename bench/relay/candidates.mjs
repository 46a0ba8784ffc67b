// The relays that are compared. Each makes its tables, stores `count` messages, and starts: `publish` takes a message
// and resolves when RabbitMQ has confirmed it. Settings are those that its own documentation recommends for throughput,
// and also the generated relay's batch size.
import { randomUUID } from 'node:crypto';
import { createRequire } from 'node:module';
import path from 'node:path';
import { createStatements } from '../../dist/src/sql/create.js';
import { defaultTables, specOf } from '../../dist/src/sql/tables.js';
import { execute } from './database.mjs';

export const loaderOf = (folder) => (file) => createRequire(import.meta.url)(path.join(folder, file));
const routeTo = (queue) => ({ type: 'order.placed', transport: 'amqp', destinations: [queue] });
const payload = (number, id) => `jsonb_build_object('eventId', ${id}, 'order', ${number}, 'note', repeat('x', 200))`;

/** Stores one row as a rewritten handler does. */
async function storeInScope(url, { generated, queue }) {
  const { database, close } = await generated('relay/open-database').openDatabase(url);
  const call = { method: 'sendToQueue', args: [queue, Buffer.from(JSON.stringify({ order: 10_000, note: 'x'.repeat(200) })), { persistent: true }] };
  await generated('scope').withOutbox({ stage: 'outbox-only', events: [routeTo(queue)] }, async () => {
    await generated('enlist').enlist(database).query('DELETE FROM outbox');
    await generated('capture').captureCall(generated('buses/amqplib').amqpBus, call, () => undefined);
  });
  await close();
}

/** Copies that row, because a scope for each would take longer than the benchmark. Ids grow with time, as generated ones do. */
const copies = {
  postgresql: (count) => `SELECT copy::uuid, aggregate_type, (i % 1000)::text, message_type, replace(payload::text, id::text, copy)::jsonb, replace(delivery::text, id::text, copy)::jsonb, now() - interval '1 hour' + i * interval '2 milliseconds', now()
    FROM outbox, generate_series(1, ${count}) AS i, concat(lpad(to_hex(i), 8, '0'), substr(id::text, 9)) AS copy`,
  mariadb: (count) => `SELECT CONCAT(UNHEX(LPAD(HEX(seq), 8, '0')), SUBSTR(id, 5)), aggregate_type, seq % 1000, message_type, payload, delivery, NOW(6) - INTERVAL 1 HOUR + INTERVAL 2000 * seq MICROSECOND, NOW(6)
    FROM outbox, seq_1_to_${count}`,
};

/** The generated relay as it is, on captured rows. `ahead`: so many messages are published before the measured ones, while a snapshot keeps the versions of their rows. */
function outboxify(settings, database = 'postgresql', { ahead = 0, count, isExplicit = false } = {}) {
  return {
    database, ahead, count,
    async prepare(url, count, context) {
      await execute(url, ...createStatements(specOf(defaultTables, 'outbox'), { schema: null, name: 'outbox', dialect: database }));
      await storeInScope(url, context);
      if (isExplicit) await execute(url, 'UPDATE outbox SET delivery = NULL');
      await execute(url, `INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload, delivery, occurred_at, available_at) ${copies[database](count - 1)}`);
    },
    async start(url, _, { generated, queue, publisher }) {
      const part = (name) => generated(`relay/${name}`);
      const opened = await part('open-database').openDatabase(url);
      const routes = isExplicit ? { routes: { 'order.placed': { transport: 'amqp', queue } } } : { routes: {}, capturedRoutes: [routeTo(queue)] };
      const options = part('options').readRelayOptions({ OUTBOX_CUT_OVER_AT: '2020-01-01T00:00:00Z', ...settings });
      const metrics = new (part('metrics').RelayMetrics)();
      const log = (level, event, fields) => { if (level !== 'info') console.error(event, fields); };
      const relay = new (part('relay').Relay)({ database: opened.database, ...routes, publishers: [publisher], options, metrics, log });
      void relay.start();
    },
  };
}

/** Takes five messages at a time in its documentation; more at a time are measured, too. */
function pgTransactionalOutbox(batchSize) {
  return {
    database: 'postgresql',
    async prepare(url, count) {
      const { DatabaseSetup } = await import('pg-transactional-outbox');
      const config = { outboxOrInbox: 'outbox', database: '', schema: 'public', table: 'outbox', listenerRole: '', nextMessagesSchema: 'public', nextMessagesName: 'next_outbox_messages' };
      await execute(url, DatabaseSetup.dropAndCreateTable(config), DatabaseSetup.createPollingFunction(config), DatabaseSetup.setupPollingIndexes(config), `INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, concurrency, payload)
        SELECT id, 'Order', (i % 1000)::text, 'order.placed', 'parallel', ${payload('i', 'id')} FROM (SELECT i, gen_random_uuid() AS id FROM generate_series(1, ${count}) AS i) AS message`);
    },
    async start(url, publish) {
      const { getDisabledLogger, initializePollingMessageListener } = await import('pg-transactional-outbox');
      const settings = {
        dbSchema: 'public', dbTable: 'outbox', enableMaxAttemptsProtection: false, enablePoisonousMessageProtection: false, nextMessagesBatchSize: batchSize, nextMessagesFunctionName: 'next_outbox_messages', nextMessagesPollingIntervalInMs: 250,
      };
      initializePollingMessageListener({ outboxOrInbox: 'outbox', dbListenerConfig: { connectionString: url }, settings }, { handle: (message) => publish(message.payload) }, getDisabledLogger());
    },
  };
}

const graphileWorker = (concurrentJobs) => ({
  database: 'postgresql',
  async prepare(url, count) {
    const { runMigrations } = await import('graphile-worker');
    await runMigrations({ connectionString: url });
    await execute(url, `SELECT graphile_worker.add_jobs(array_agg(json_populate_record(NULL::graphile_worker.job_spec, json_build_object('identifier', 'publish', 'payload', ${payload('i', 'gen_random_uuid()')})))) FROM generate_series(1, ${count}) AS i`);
  },
  async start(url, publish) {
    const { run, Logger } = await import('graphile-worker');
    const preset = { worker: { connectionString: url, concurrentJobs, maxPoolSize: 25, localQueue: { size: 500 }, completeJobBatchDelay: 0, failJobBatchDelay: 0 } };
    await run({ preset, logger: new Logger(() => () => undefined), taskList: { publish: (message) => publish(message) }, noHandleSignals: true });
  },
});

const pgBoss = (batchSize) => ({
  database: 'postgresql',
  async prepare(url, count) {
    const boss = await openBoss(url);
    await boss.createQueue('publish');
    const jobs = Array.from({ length: count }, (_, order) => ({ data: { eventId: randomUUID(), order, note: 'x'.repeat(200) } }));
    for (let from = 0; from < count; from += 1_000) await boss.insert('publish', jobs.slice(from, from + 1_000));
    await boss.stop();
  },
  async start(url, publish) {
    const boss = await openBoss(url);
    await boss.work('publish', { batchSize, burstWhenBatchFull: true, pollingIntervalSeconds: 0.5 }, (jobs) => Promise.all(jobs.map(({ data }) => publish(data))));
  },
});

async function openBoss(url) {
  const { PgBoss } = await import('pg-boss');
  const boss = new PgBoss(url);
  boss.on('error', () => undefined);
  await boss.start();
  return boss;
}

/** No relay, but the limit for one that waits for each batch: the messages come from memory. */
const publisherAlone = {
  database: 'postgresql',
  prepare: () => undefined,
  start(_, publish) {
    const next = () => void Promise.all(Array.from({ length: 500 }, (_, order) => publish({ eventId: randomUUID(), order, note: 'x'.repeat(200) }))).then(() => setImmediate(next), () => undefined);
    next();
  },
};

export const usualCandidates = {
  outboxify: outboxify({}),
  'graphile-worker': graphileWorker(24),
  'graphile-worker, 500 at a time': graphileWorker(500),
  'pg-boss': pgBoss(100),
  'pg-boss, 500 at a time': pgBoss(500),
  'pg-transactional-outbox, 100 at a time': pgTransactionalOutbox(100),
  'the publisher alone, without a database': publisherAlone,
};

export const candidates = {
  ...usualCandidates,
  'outboxify, explicit rows': outboxify({}, 'postgresql', { isExplicit: true }),
  'outboxify, on MariaDB': outboxify({}, 'mariadb'),
  'outboxify, OUTBOX_HOLD=lease': outboxify({ OUTBOX_HOLD: 'lease' }),
  'outboxify, OUTBOX_ORDER=aggregate': outboxify({ OUTBOX_ORDER: 'aggregate' }),
  'outboxify, 1,000,000 messages waiting': outboxify({}, 'postgresql', { count: 1_000_000 }),
  'outboxify, behind 300,000 under a snapshot': outboxify({}, 'postgresql', { ahead: 300_000 }),
  'pg-transactional-outbox': pgTransactionalOutbox(5),
};
