import { fork } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import amqp from 'amqplib';
import amqpWithCallbacks from 'amqplib/callback_api.js';
import Bull from 'bull';
import { DelayedError, Queue, Worker } from 'bullmq';
import { Kafka } from 'kafkajs';
import { connect } from 'nats';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { inboxProject } from '../../rewrite/typescript/inbox/inbox-kit.js';
import { joined, placeRuntime } from '../../drivers/runtime.js';
import { createDatabase } from '../../drivers/server.js';
import { linkPackages } from '../example-app.js';
import { service } from '../service.js';

const [postgres, redis, rabbitmq] = [await service('postgres'), await service('redis'), await service('rabbitmq')];
const [kafka, nats] = [await service('kafka'), await service('nats')];
const stacks = [
  { orm: 'pg', engine: 'postgresql', server: postgres },
  { orm: 'mysql2', engine: 'mariadb', server: await service('mariadb') },
  { orm: 'mongodb', engine: 'mongodb', server: await service('mongodb'), tool: 'mongodb-6' },
].filter(({ server }) => server.available);
const until = (read) => expect.poll(read, { timeout: 120_000, interval: 10 });

it.each(stacks)('on $engine, 20 copies in three processes run once, and a kill loses nothing', async (stack) => {
  const { folder } = placeRuntime(stack.orm, stack.engine, stack.tool);
  const database = await createDatabase(stack.engine, stack.server.url);
  const script = path.join(import.meta.dirname, 'claim-worker.cjs');
  const stdio = ['ignore', 'ignore', 'inherit', 'ipc'];
  const replicas = [0, 1, 2].map(() => fork(script, [folder, stack.engine, database.url], { stdio }));
  onTestFinished(async () => {
    for (const each of replicas) each.kill('SIGKILL');
    await database.drop();
    rmSync(folder, { recursive: true });
  });
  await Promise.all(replicas.map((each) => once(each, 'message')));
  let seen;
  for (const each of replicas) each.on('message', (word) => (seen[word] += 1));

  for (let round = 0; round < 5; round++) {
    seen = { started: 0, acknowledged: 0 };
    const eventId = randomUUID();
    replicas.forEach((each, at) => each.send({ eventId, copies: [7, 7, 6][at] }));
    await until(() => seen.acknowledged).toBe(20);
    expect(seen.started).toBe(1);
  }
  expect((await database.rows('inbox')).map((row) => row.duplicates)).toEqual([19, 19, 19, 19, 19]);

  await database.reset();
  seen = { started: 0, acknowledged: 0 };
  const [eventId, [holder, ...others]] = [randomUUID(), replicas];
  holder.send({ eventId, copies: 1, hangs: true });
  await until(() => seen.started).toBe(1);
  for (const each of others) each.send({ eventId, copies: 10 });
  const renewedAt = async () => Number((await database.rows('inbox'))[0].processed_at);
  await until(renewedAt).toBeGreaterThan((await renewedAt()) + 200);
  expect(seen).toEqual({ started: 1, acknowledged: 0 });
  holder.kill('SIGKILL');
  await once(holder, 'exit');
  // An hour passes. A renewal that was under way may still land, so this is repeated until the claim has a new holder.
  const [{ message_type: note }] = await database.rows('inbox');
  await until(async () => {
    await database
      .collection?.('inbox')
      .updateOne({ message_type: note }, { $set: { processed_at: new Date(Date.now() - 3_600_000) } });
    await database
      .query?.(`UPDATE inbox SET processed_at = processed_at - INTERVAL '1' HOUR WHERE message_type = '${note}'`)
      .catch(() => undefined);
    return seen.acknowledged;
  }).toBe(20);
  expect(seen.started).toBe(2);
});

describe.skipIf(![postgres, redis, rabbitmq].every((each) => each.available))('with real clients', () => {
  let runtime, database, pool;
  const newId = () => randomUUID().replace(/(?<=^.{14}).{12}/, '7000-b0c5-e1');
  const kinds = {
    claim: (message, work) => runtime.skipDuplicates('mail', message, work),
    transaction: (message, work) => runtime.withInbox({ consumer: 'mail', message, database: () => pool }, work),
  };

  beforeAll(async () => {
    runtime = joined(placeRuntime('pg', 'postgresql'));
    database = await createDatabase('postgresql', postgres.url);
    pool = runtime.join(new pg.Pool({ connectionString: database.url, max: 3 }));
    await pool.query('SELECT 1');
  });
  afterAll(async () => {
    await pool.end();
    await database.drop();
    rmSync(runtime.folder, { recursive: true });
  });

  it.each(Object.keys(kinds))(
    '%s: a job of BullMQ runs after it has put itself off, and after a retry by hand',
    async (kind) => {
      const [name, runs] = [randomUUID(), []];
      const connection = { host: new URL(redis.url).hostname, port: Number(new URL(redis.url).port) };
      const work = async (job, token) => {
        if (runs.push(job.id) <= 2) await job.moveToDelayed(Date.now() + 1, token);
        if (runs.length === 1) throw new DelayedError();
      };
      const queue = new Queue(name, { connection });
      const worker = new Worker(name, (job, token) => kinds[kind](job, () => work(job, token)), { connection });
      worker.on('error', () => undefined);
      onTestFinished(() => Promise.all([worker.close(), queue.close()]));
      const options = { eventId: newId(), eventFor: `${name}/greet` };
      const job = await queue.add('greet', {}, options);
      await until(() => job.getState()).toBe('completed');
      await queue.add('greet', {}, options);
      await job.retry('completed');
      await until(() => queue.getCompletedCount()).toBe(2);
      expect(runs).toEqual(['1', '1', '1', '1']);
    },
  );

  it.each(Object.keys(kinds))('%s: a job of Bull that stalls after its work is skipped', async (kind) => {
    const queue = new Bull(randomUUID(), redis.url, { settings: { stalledInterval: 50, maxStalledCount: 100 } });
    onTestFinished(() => queue.close(true));
    const counts = { deliveries: 0, runs: 0 };
    queue.process(2, async (job) => {
      await kinds[kind](job, async () => (counts.runs += 1));
      if ((counts.deliveries += 1) === 1) await job.releaseLock().then(() => new Promise(() => undefined));
    });
    await queue.add({});
    await until(() => queue.getCompletedCount()).toBe(1);
    expect(counts).toEqual({ deliveries: 2, runs: 1 });
  });

  it('runs a message of RabbitMQ that the work has requeued or sent again, and skips its copy', async () => {
    const connection = await amqp.connect(rabbitmq.url);
    onTestFinished(() => connection.close());
    const channel = await connection.createChannel();
    const { queue } = await channel.assertQueue('', { exclusive: true });
    const counts = { runs: 0, acks: 0 };
    await channel.consume(queue, (message) => {
      const acknowledge = () => [channel.ack(message), (counts.acks += 1)];
      runtime.skipDuplicates('mail', message, { ack: acknowledge }, (ack) => {
        if ((counts.runs += 1) === 1) return channel.nack(message);
        if (counts.runs === 2) channel.sendToQueue(queue, message.content, message.properties);
        return ack();
      });
    });
    const eventId = newId();
    const send = () => channel.sendToQueue(queue, Buffer.from('{}'), { messageId: eventId, headers: { eventId } });
    send();
    send();
    await until(() => counts.acks).toBe(3);
    expect(counts.runs).toBe(3);
  });

  it.each([{ error: new AggregateError([]) }, { error: new Error('late'), stackTraceLimit: 1 }])(
    'a transaction commits once although the queue retries its job: $error.name',
    async ({ error, stackTraceLimit }) => {
      const connection = { url: redis.url };
      const queue = new Queue(randomUUID(), { connection });
      let runs = 0;
      const work = async () => (runs += 1) === 1 && Promise.reject(error);
      const worker = new Worker(queue.name, (job) => kinds.transaction(job, work).then(() => Promise.reject(error)), {
        connection,
      });
      onTestFinished(() => Promise.all([worker.close(), queue.close()]));
      const job = await queue.add('greet', {}, { attempts: 4, stackTraceLimit });
      await until(() => job.getState()).toBe('failed');
      expect(runs).toBe(2);
      await job.retry();
      await until(() => job.getState()).toBe('failed');
      expect(runs).toBe(3);
    },
  );

  it.each(['before', 'after'])('does the work once if the acknowledgement %s it fails', async (place) => {
    const connection = await amqp.connect(rabbitmq.url);
    const channel = await connection.createChannel();
    await connection.close();
    const message = { content: Buffer.from('{}'), fields: { deliveryTag: 1 }, properties: { messageId: randomUUID() } };
    let runs = 0;
    const work = (ack) => (place === 'before' ? [ack(), (runs += 1)] : [(runs += 1), ack()]);
    await runtime.skipDuplicates('mail', message, { ack: () => channel.ack(message) }, work);
    await runtime.skipDuplicates('mail', message, { ack: () => undefined }, work);
    expect(runs).toBe(1);
  });

  /** Each starts a consumer of `count` messages, and returns the first and the last step of its shutdown. */
  const consumers = {
    async amqplib(count, subscriber) {
      const connection = await amqp.connect(rabbitmq.url);
      const channel = await connection.createConfirmChannel();
      const { queue } = await channel.assertQueue('', { exclusive: true });
      const { consumerTag } = await channel.consume(queue, (message) =>
        subscriber(message, () => channel.ack(message)),
      );
      for (let at = 0; at < count; at++)
        channel.sendToQueue(queue, Buffer.from('{}'), { headers: { eventId: newId() } });
      return [() => channel.cancel(consumerTag), () => connection.close()];
    },
    async nats(count, subscriber) {
      const [client, subject] = [await connect({ servers: nats.url }), randomUUID()];
      const subscription = client.subscribe(subject, { queue: 'mail', callback: (_, message) => subscriber(message) });
      for (let at = 0; at < count; at++) client.publish(subject, JSON.stringify({ eventId: newId() }));
      return [() => subscription.drain(), () => client.close()];
    },
  };

  it
    .skipIf(!nats.available)
    .each(Object.keys(kinds).flatMap((kind) => Object.keys(consumers).map((client) => [kind, client])))(
    '%s on %s: a shutdown that tracks the work inside the inbox misses no delivery',
    async (kind, client) => {
      const [deliveries, tracked] = [[], []];
      const work = () => tracked[tracked.push(sleep(5)) - 1];
      await database.query('BEGIN; LOCK TABLE inbox');
      const [stop, close] = await consumers[client](6, (message, ack) =>
        deliveries.push(kinds[kind](message, work).then(ack)),
      );
      await until(() => deliveries.length).toBe(6);
      await Promise.all([stop(), database.query('COMMIT')]);
      expect(await Promise.all(tracked)).toHaveLength(6);
      await close();
      // An acknowledgement after the close would reject.
      await Promise.all(deliveries);
    },
  );

  it('while a record hangs, another channel closes, and a closed one throws at once', async () => {
    const connection = await promisify(amqpWithCallbacks.connect)(rabbitmq.url, {});
    const call = (owner, method, ...args) => promisify(owner[method]).call(owner, ...args);
    const [own, other] = [await call(connection, 'createChannel'), await call(connection, 'createChannel')];
    const declare = async (channel) => (await call(channel, 'assertQueue', '', { exclusive: true })).queue;
    await call(other, 'consume', await declare(other), () => undefined, {});
    const queue = await declare(own);
    own.sendToQueue(queue, Buffer.from('{}'), { headers: { eventId: newId() } });
    const message = await new Promise((resolve) => own.consume(queue, resolve));
    let delivery;
    await new Promise((resolve) => {
      delivery = kinds.claim(message, () => database.query('BEGIN; LOCK TABLE inbox').then(resolve));
    });
    onTestFinished(() =>
      database
        .query('COMMIT')
        .then(() => delivery)
        .then(() => call(connection, 'close')),
    );

    const closing = call(other, 'close');

    expect(() => other.close(() => undefined)).toThrow('Channel closing');
    await closing;
  });

  it.skipIf(!kafka.available)('each group of Kafka runs a message, and a waiting copy sends heartbeats', async () => {
    const client = new Kafka({ brokers: [kafka.url.replace(/^.*\/\//, '')], logLevel: 0 });
    const [topic, admin, producer] = [randomUUID(), client.admin(), client.producer()];
    const consumers = ['a', 'b'].map((group) =>
      client.consumer({ groupId: topic + group, heartbeatInterval: 100, maxWaitTimeInMs: 100 }),
    );
    onTestFinished(() => Promise.all([admin, producer, ...consumers].map((each) => each.disconnect())));
    await Promise.all([admin.createTopics({ topics: [{ topic }] }), producer.connect()]);
    await producer.send({ topic, messages: [{ value: '{}', headers: { eventId: newId() } }] });
    const results = [];
    for (const consumer of consumers) {
      const nextBeat = () => new Promise((resolve) => consumer.on(consumer.events.HEARTBEAT, () => resolve('ran')));
      const eachMessage = async ({ message }) =>
        results.push(...(await Promise.all([1, 2].map(() => kinds.claim({ ...message }, nextBeat)))));
      await consumer.subscribe({ topic, fromBeginning: true });
      await consumer.run({ eachMessage });
    }
    await until(() => results.toSorted()).toEqual(['ran', 'ran', undefined, undefined]);
  });

  it('records a flood of deliveries without queueing in the pool', async () => {
    const waiting = await Promise.all(
      Array.from({ length: 100 }, () => runtime.skipDuplicates('flood', { eventId: newId() }, () => pool.waitingCount)),
    );
    // The claims' own connections, and one for a renewal.
    expect(Math.max(...waiting)).toBeLessThanOrEqual(4);
    expect(await database.query("SELECT 1 FROM inbox WHERE consumer = 'flood' AND duplicates = 0")).toHaveLength(100);
  });

  it('starts the work in the order of arrival, also for a message without an id', async () => {
    const order = [...Array(30).keys()];
    const started = [];
    await Promise.all(order.map((at) => kinds.claim(at % 7 === 1 ? {} : { eventId: newId() }, () => started.push(at))));
    expect(started).toEqual(order);
  });

  /** Leaves the claim that another process would have, and returns a function that sets its age. */
  async function claimElsewhere({ eventId }) {
    const set = (age) => `UPDATE inbox SET processed_at = now() + interval '${age}' WHERE event_id = '${eventId}'`;
    await database.query(`INSERT INTO inbox (event_id, consumer, message_type, duplicates)
      VALUES ('${eventId}', 'mail', 'claimed by another/1', -1); ${set('1 hour')}`);
    return (age) => database.query(set(age));
  }
  const isClaimed = async ({ eventId }) =>
    (await database.query(`SELECT 1 FROM inbox WHERE event_id = '${eventId}'`)).length > 0;

  it('lets nothing overtake a message that waits for the claim of a dead process', async () => {
    const [first, second, started] = [{ eventId: newId() }, { eventId: newId() }, []];
    const setAge = await claimElsewhere(first);
    const deliveries = [first, second, {}, { ...first }].map((each, at) => kinds.claim(each, () => started.push(at)));
    await until(() => isClaimed(second)).toBe(true);
    await setAge('-1 hour');
    await Promise.all(deliveries);
    expect(started).toEqual([0, 1, 2]);
  });

  it('lets others pass a copy whose first delivery is still running', async () => {
    const [copy, started] = [{ eventId: newId() }, []];
    const setAge = await claimElsewhere(copy);
    const deliveries = [copy, { eventId: newId() }].map((each, at) => kinds.claim(each, () => started.push(at)));
    let renewals = 0;
    await until(() => setAge(`${60 + (renewals += 1)} minutes`).then(() => started)).toEqual([1]);
    await setAge('-1 hour');
    await Promise.all(deliveries);
  });

  it('lets others pass a copy at once if the broker delivers it for the first time', async () => {
    const headers = { eventId: newId() };
    const setAge = await claimElsewhere(headers);
    const copy = kinds.claim({ fields: { redelivered: false }, properties: { headers }, content: '{}' }, () => 'ran');
    expect(await kinds.claim({ eventId: newId() }, () => 'ran')).toBe('ran');
    await setAge('-1 hour');
    await copy;
  });

  it('runs work that calls its own subscriber again', async () => {
    const message = { eventId: newId() };
    const handle = (attempt) => kinds.claim(message, () => (attempt < 3 ? handle(attempt + 1) : attempt));
    expect([await handle(1), await handle(1)]).toEqual([3, undefined]);
  });

  it('runs the work, and counts it, while the table does not answer', async () => {
    const { claimLimits } = runtime.load('./inbox/claim-database.js');
    const usual = { ...claimLimits };
    onTestFinished(() => Object.assign(claimLimits, usual));
    claimLimits.patienceMs = 50;
    await database.query('BEGIN; LOCK TABLE inbox');
    const result = await kinds
      .claim({ eventId: newId() }, () => sleep(1, 'ran'))
      .finally(() => database.query('COMMIT'));
    expect(result).toBe('ran');
    expect(runtime.load('./inbox-metrics.js').inboxMetrics()).toContain('inbox_unrecorded_total{consumer="mail"} 1');
  });

  it("tells the transaction's own errors from those of its work", async () => {
    const swallow = (message, work) => kinds.transaction(message, work).catch(runtime.rethrowInboxError);
    await swallow({ eventId: newId() }, () => pool.query('SELECT nothing'));
    await database.query('ALTER TABLE inbox ADD CONSTRAINT refuse CHECK (false) NOT VALID');
    onTestFinished(() => database.query('ALTER TABLE inbox DROP CONSTRAINT refuse'));
    await expect(swallow({ eventId: newId() }, async () => undefined)).rejects.toThrow('inbox');
  });

  it.each(Object.keys(kinds))('%s: runs the work before the migration of the inbox has run', async (kind) => {
    await database.query('ALTER TABLE inbox RENAME TO away');
    onTestFinished(() => database.query('ALTER TABLE away RENAME TO inbox'));
    const id = newId();
    await kinds[kind]({ eventId: id }, () => pool.query('INSERT INTO items (id) VALUES ($1)', [id]));
    expect(await database.query(`SELECT 1 FROM items WHERE id = '${id}'`)).toHaveLength(1);
  });

  it.each(['bull', 'bullmq'])(
    'a processor that %s loads by its path skips a copy in its own process',
    async (client) => {
      const name = randomUUID();
      const { hostname: host, port } = new URL(redis.url);
      const connection = JSON.stringify({ host, port: Number(port) });
      const start = {
        bull: `const Bull = require('bull');
const queue = new Bull('${name}', { redis: ${connection} });
queue.process('greet', __dirname + '/greet.js');
module.exports = { queue, worker: queue };`,
        bullmq: `const { Queue, Worker } = require('bullmq');
exports.queue = new Queue('${name}', { connection: ${connection} });
exports.worker = new Worker('${name}', require.resolve('./greet'), { connection: ${connection} });`,
      };
      const greet = `module.exports = async function greet(job) {
  require('fs').appendFileSync(__dirname + '/greeted', job.data.to);
};
`;
      const files = {
        'src/main.js': `exports.loadDatabase = () => require('./db');\n${start[client]}`,
        'src/greet.js': greet,
      };
      const { cwd, run, read } = await inboxProject(files, { url: database.url });
      await run('inbox', name, '--write');
      linkPackages(cwd, []);
      const { queue, worker } = createRequire(import.meta.url)(path.join(cwd, 'src/main.js'));
      onTestFinished(() => Promise.all([worker.close(), queue.close()]));
      const ids = { a: newId(), b: newId() };
      for (const to of 'aab') await queue.add('greet', { to }, { eventId: ids[to], eventFor: `${name}/greet` });
      await until(() => queue.getCompletedCount()).toBe(3);
      expect(read('src/greeted')).toBe('ab');
    },
  );
});
