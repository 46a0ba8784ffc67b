import { spawn, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { connect, createServer } from 'node:net';
import { SendMessageCommand, SQSClient } from '@aws-sdk/client-sqs';
import { ClientKafka, ClientRedis } from '@nestjs/microservices';
import amqp from 'amqplib';
import Bull from 'bull';
import { Queue } from 'bullmq';
import { Redis } from 'ioredis';
import { createCluster } from 'redis';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { systemClock } from '../../../packages/runtime/src/common/clock.js';
import { watchSend } from '../../../packages/runtime/src/brokers/direct-publish.js';
import { recoverWith } from '../../../packages/runtime/src/dispatch/recovery/recover-with.js';
import { ClientPublisher } from '../../../packages/runtime/src/dispatch/recovery/clients.js';
import { sqsResender } from '../../../packages/runtime/src/brokers/aws/resend.js';
import { jobResender } from '../../../packages/runtime/src/brokers/bull/resend.js';
import { kafkaResender } from '../../../packages/runtime/src/brokers/kafka/resend.js';
import { nestResender } from '../../../packages/runtime/src/brokers/nest/resend.js';
import { redisResender } from '../../../packages/runtime/src/brokers/redis/resend.js';
import { idForWindow } from '../../../packages/runtime/src/brokers/shared/deduplication-ids.js';
import { BrokerFault } from '../../../packages/runtime/src/brokers/shared/publisher.js';
import { createFolder, placeRuntime } from '../../drivers/runtime.js';
import { createDatabase } from '../../drivers/server.js';
import { ownBroker, service } from '../service.js';

const [redis, rabbitmq, postgres] = await Promise.all([service('redis'), service('rabbitmq'), service('postgres')]);
const ignore = () => undefined;
const note = 'legacy publish: not confirmed';

/** Lets recovery send one row through a client. Returns 'sent', or why it was rejected or waits. */
async function recover(transport, resender, client, delivery) {
  const [id, name] = [randomUUID(), randomUUID()];
  const message = {
    id,
    type: 'lent',
    aggregateId: id,
    payload: '{}',
    lastError: note,
    occurredAt: Date.now() - 31_000,
  };
  const route = { type: 'lent', transport, destinations: [delivery.destination] };
  recoverWith(name, (send) => send(client));
  const publisher = new ClientPublisher(
    new Map([['lent', { route, way: { client: name, resender } }]]),
    systemClock,
    name,
  );
  return publisher.publishCaptured(route, { ...message, delivery: { encoding: 'json', ...delivery } }).then(
    () => 'sent',
    (error) => `${error instanceof BrokerFault ? 'waits' : 'rejected'}: ${error.message}`,
  );
}

/** Makes a call as a scope does. Its `note` becomes 'sent' or 'failed'. */
function watch(client, method, ...args) {
  const send = { note: 'open', result: undefined };
  const onSent = Object.assign(() => (send.note = 'sent'), { fail: () => (send.note = 'failed') });
  send.result = watchSend(client, method, args, onSent);
  return send;
}

async function listen(server) {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return server.address().port;
}

/** A way to a server that can hang and break. */
async function openLink(url) {
  const target = new URL(url);
  const sockets = new Set();
  const link = { isHanging: false, isDown: false, url: '', cut: () => sockets.forEach((socket) => socket.destroy()) };
  const server = createServer((near) => {
    if (link.isDown) return void near.destroy();
    const far = connect(Number(target.port), target.hostname);
    for (const socket of [near, far]) sockets.add(socket.on('error', ignore));
    near.on('data', (chunk) => link.isHanging || far.write(chunk));
    far.pipe(near);
  });
  link.url = Object.assign(new URL(url), { port: await listen(server) }).href;
  onTestFinished(link.cut);
  return link;
}

describe.skipIf(!redis.available)('on Redis', () => {
  const open = (url, options = {}) => {
    const client = new Redis(url, { maxRetriesPerRequest: null, ...options }).on('error', ignore);
    onTestFinished(() => client.disconnect());
    return client;
  };
  const job = (queue, more = {}) => ({ destination: queue.name, name: 'lent', prefix: 'bull', options: {}, ...more });

  it('a server that takes no writes closes no row, and rejects none', async () => {
    const server = await ownBroker('redis');
    onTestFinished(() => server.remove());
    const connection = open(server.url);
    const [queue, old] = [new Queue('loans', { connection }), new Bull('loans', server.url)];
    await connection.config('SET', 'min-replicas-to-write', '1');
    const bulk = watch(old, 'addBulk', [{ data: {} }]);
    await bulk.result;
    expect(bulk.note).toBe('failed');
    expect(await recover('bullmq', jobResender, queue, job(queue))).toMatch(/^waits: .*NOREPLICAS/);
    await connection.config('SET', 'min-replicas-to-write', '0');
    const later = watch(old, 'addBulk', [{ data: {} }]);
    await later.result;
    expect(later.note).toBe('sent');
    await old.close();
  });

  it('a row for another server waits, unless both are declared to be one', async () => {
    const queue = new Queue(randomUUID(), { connection: open(redis.url) });
    const delivery = job(queue, { server: { address: 'production:6379', database: 0 } });
    const outcome = await recover('bullmq', jobResender, queue, delivery);
    expect([outcome, await queue.count()]).toEqual([expect.stringMatching(/^waits: .*production:6379/), 0]);
    vi.stubEnv('OUTBOX_SAME_SERVERS', /OUTBOX_SAME_SERVERS=(.*)\.$/.exec(outcome)[1]);
    onTestFinished(() => void vi.unstubAllEnvs());
    expect([await recover('bullmq', jobResender, queue, delivery), await queue.count()]).toEqual(['sent', 1]);
  });

  it("a job that the queue drops for its id is logged, but not on the service's standard output", async () => {
    const queue = new Queue(randomUUID(), { connection: open(redis.url) });
    await queue.add('lent', {}, { jobId: 'mine' });
    const [output, warn] = [vi.spyOn(process.stdout, 'write'), vi.spyOn(console, 'warn').mockImplementation(ignore)];
    onTestFinished(() => void vi.restoreAllMocks());
    expect(await recover('bullmq', jobResender, queue, job(queue, { options: { jobId: 'mine' } }))).toBe('sent');
    expect(output).not.toHaveBeenCalled();
    expect([warn.mock.calls.join(), await queue.count()]).toEqual([expect.stringContaining('deduplicated'), 1]);
  });

  it('attempts do not pile up in the offline queue of a client with a timeout', async () => {
    const link = await openLink(redis.url);
    const connection = open(link.url, { commandTimeout: 5_000, retryStrategy: () => 20 });
    const queue = new Queue(randomUUID(), { connection }).on('error', ignore);
    await queue.count();
    link.isDown = true;
    link.cut();
    await new Promise((resolve) => connection.once('reconnecting', resolve));
    expect(await recover('bullmq', jobResender, queue, job(queue))).toMatch(/^waits/);
    link.isDown = false;
    await new Promise((resolve) => connection.once('ready', resolve));
    expect(await queue.count()).toBe(0);
  });

  it("an entry reaches its stream through node-redis's cluster", async () => {
    const [port, busPort] = await Promise.all([1, 2].map(findFreePort));
    const cluster = ['--cluster-enabled', 'yes', '--cluster-port', busPort, '--cluster-announce-ip', '127.0.0.1'];
    const folder = createFolder();
    const server = spawn('redis-server', ['--bind', '127.0.0.1', '--port', port, '--save', '', ...cluster], {
      cwd: folder,
      stdio: 'ignore',
    });
    onTestFinished(async () => {
      await once(server.kill('SIGKILL') && server, 'close');
      rmSync(folder, { recursive: true });
    });
    const node = open(`redis://127.0.0.1:${port}`);
    await node.cluster('ADDSLOTSRANGE', 0, 16_383);
    await vi.waitFor(async () => expect(await node.cluster('INFO')).toContain('cluster_state:ok'), 60_000);
    const client = await createCluster({ rootNodes: [{ url: `redis://127.0.0.1:${port}` }] }).connect();
    const delivery = { destination: 'loans', options: { fields: [['body', null]] } };
    const outcome = await recover('redis-stream', redisResender, client, delivery);
    client.destroy();
    expect([outcome, await node.xlen('loans')]).toEqual(['sent', 1]);
  });
});

async function findFreePort() {
  const server = createServer();
  const port = await listen(server);
  await once(server.close(), 'close');
  return String(port);
}

describe.skipIf(!rabbitmq.available)('a send on a channel of RabbitMQ without confirms', () => {
  const open = async () => {
    const link = await openLink(rabbitmq.url);
    const connection = (await amqp.connect(link.url)).on('error', ignore);
    const channel = await connection.createChannel();
    const { queue } = await channel.assertQueue('', { exclusive: true });
    return { link, connection, channel, send: () => watch(channel, 'sendToQueue', queue, Buffer.from('{}')) };
  };
  const settled = (sends) =>
    vi.waitUntil(() => sends.every(({ note }) => note !== 'open') && sends.map(({ note }) => note), 30_000);

  it('counts once the broker has answered, and not if that hangs and dies', async () => {
    const { link, send } = await open();
    expect(await settled([send(), send()])).toEqual(['sent', 'sent']);
    link.isHanging = true;
    const lost = [send(), send()];
    setImmediate(link.cut);
    expect(await settled(lost)).toEqual(['failed', 'failed']);
  });

  it.each(['channel', 'connection'])('counts if the code closes its %s at once', async (closed) => {
    const opened = await open();
    const sends = [opened.send()];
    await opened[closed].close();
    expect(await settled(sends)).toEqual(['sent']);
  });

  it('does not count if its exchange is missing', async () => {
    const { channel } = await open();
    channel.on('error', ignore);
    expect(await settled([watch(channel, 'publish', randomUUID(), '', Buffer.from('{}'))])).toEqual(['failed']);
  });
});

it.each([
  ['ThrottlingException', 'waits'],
  ['ExpiredToken', 'waits'],
  ['InvalidMessageContents', 'rejected'],
])('after the error %s of SQS, a row %s', async (type, outcome) => {
  const answer = (_, response) =>
    response.writeHead(400, { connection: 'close' }).end(JSON.stringify({ __type: type, message: 'no' }));
  const endpoint = `http://127.0.0.1:${await listen(createHttpServer(answer))}`;
  const credentials = { accessKeyId: 'test', secretAccessKey: 'test' };
  const client = new SQSClient({ endpoint, region: 'eu-west-1', credentials, maxAttempts: 1 });
  const delivery = { destination: `${endpoint}/1/loans` };
  expect(await recover('sqs', sqsResender(SendMessageCommand), client, delivery)).toBe(`${outcome}: no`);
});

it.each([
  [19, 'waits'],
  [5, 'waits'],
  [10, 'rejected'],
  [3, 'rejected'],
])('after the error %i of Kafka, a row %s', async (code, outcome) => {
  const { createErrorFromCode } = await import('kafkajs/src/protocol/error.js');
  const { KafkaJSNumberOfRetriesExceeded } = await import('kafkajs/src/errors.js');
  const error = new KafkaJSNumberOfRetriesExceeded(createErrorFromCode(code), { retryCount: 5, retryTime: 1 });
  const producer = { send: () => Promise.reject(error) };
  expect(await recover('kafka', kafkaResender, producer, { destination: 'loans' })).toMatch(RegExp(`^${outcome}`));
});

it("a failed first use of Nest's Kafka client leaves it able to connect", async () => {
  let connections = 0;
  const port = await listen(createServer((socket) => void ((connections += 1), socket.destroy())));
  const options = { brokers: [`127.0.0.1:${port}`], retry: { retries: 0 }, logLevel: 0 };
  const client = new ClientKafka({ client: options, producerOnlyMode: true });
  expect(await recover('nest', nestResender, client, { destination: 'loans' })).toMatch(/^waits/);
  const before = connections;
  await client.connect().catch(ignore);
  expect(connections).toBeGreaterThan(before);
});

it.skipIf(!redis.available)("a failed first use of Nest's Redis client leaves it able to connect", async () => {
  const server = await ownBroker('redis');
  onTestFinished(() => server.remove());
  await server.stop();
  const client = new ClientRedis({ host: '127.0.0.1', port: Number(new URL(server.url).port), retryAttempts: 1 });
  expect(await recover('nest', nestResender, client, { destination: 'loans' })).toMatch(/^waits/);
  await server.start();
  await client.connect();
  expect(await recover('nest', nestResender, client, { destination: 'loans' })).toBe('sent');
  await client.close();
});

it("a message that may have been sent keeps the caller's id while the broker remembers that", () => {
  const idAfter = (ageMs) => idForWindow('order-1', { occurredAt: Date.now() - ageMs, lastError: note }, 3_600_000);
  expect([idAfter(1_800_000), idAfter(7_200_000)]).toEqual(['order-1', expect.stringMatching(/^order-1-\d+$/)]);
});

it('SIGTERM ends a process in a long computation, also while it has a row to mark', async () => {
  const { folder } = placeRuntime('pg', 'postgresql');
  const script = `require('./recovery/start.js').startRecovery({ relay: 'none' });
require('./under-way.js').holdRows([{ id: 'sent' }]);
require('fs').writeSync(1, 'computing');
for (;;);`;
  const options = { cwd: folder, env: {}, timeout: 60_000, killSignal: 'SIGKILL' } as const;
  const child = spawn(process.execPath, ['-e', script], options);
  onTestFinished(() => rmSync(folder, { recursive: true }));
  child.stdout.once('data', () => child.kill('SIGTERM'));
  expect(await once(child, 'close')).toEqual([null, 'SIGTERM']);
});

describe.skipIf(!postgres.available || !redis.available)('beside a row that is due', () => {
  const ready = "const client = connect();\nrecoverWith('own', (send) => send(client));";
  const lazy = "let client;\nrecoverWith('own', (send) => send((client ??= connect())));";
  const serve = "require('http').createServer().listen(0, '127.0.0.1');";
  /** Ten polls, and then a wait for any that has begun. */
  const work = "new Promise((resolve) => setTimeout(resolve, 200)).then(() => pool.query('SELECT pg_sleep(0.3)'))";

  /** Starts a process whose route prints `sent` for each row. */
  async function start(code, way = "{ client: 'own', resender: { send: async () => console.log('sent') } }") {
    const { folder } = placeRuntime('pg', 'postgresql');
    const database = await createDatabase('postgresql', postgres.url);
    await database.query(`INSERT INTO outbox (id, message_type, aggregate_type, aggregate_id, payload, delivery, last_error)
      VALUES ('${randomUUID()}', 'lent', 'loan', '1', '{}', '{"destination":"loans","encoding":"json"}', '${note}')`);
    const script = `const { recoverWith } = require('./recover-with.js');
const connect = () => require('net').connect(${new URL(redis.url).port}, '127.0.0.1');
require('./recovery/start.js').startRecovery({ relay: 'none' });
require('./recovery/routes.js').recoverRoute({ type: 'lent', transport: 'test', destinations: ['loans'] }, ${way});
const pool = new (require('pg').Pool)({ connectionString: '${database.url}', idleTimeoutMillis: 1 });
require('./join.js').joinPool(pool);
${code}`;
    const child = spawn(process.execPath, ['-e', script], { cwd: folder, env: { OUTBOX_RECOVERY_GRACE_MS: '120' } });
    const run = { output: '', ended: once(child, 'close'), database };
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (run.output += text));
    onTestFinished(async () => {
      child.kill('SIGKILL');
      await run.ended;
      await database.drop();
      rmSync(folder, { recursive: true });
    });
    return run;
  }
  const printed = (run, text) => vi.waitFor(() => expect(run.output).toContain(text), 30_000);

  it.each([
    ['has a cache, and would make its client on first use', `${lazy}\nconst cache = connect();`, 'cache.destroy()'],
    ['has a client without a connection', "recoverWith('own', (send) => send({}));", ''],
  ])('a script that only reads and %s sends nothing, and ends', async (_, code, close) => {
    const run = await start(
      `${code}\npool.query('SELECT pg_sleep(0.3)').then(() => ${work}).then(() => { ${close} });`,
    );
    expect(await run.ended).toEqual([0, null]);
    expect(run.output).toBe('');
  });

  it.each([
    ['a worker with only a connection to its broker', ready],
    ['a server that makes its client on first use', `${lazy}\n${serve}`],
  ])('%s polls at the usual pace', async (_, code) => {
    const run = await start(code);
    await printed(run, 'sent');
    const reopen = `UPDATE outbox SET status = 'pending', last_error = '${note}'`;
    await vi.waitFor(async () => expect((await run.database.rows('outbox'))[0].status).toBe('sent'), 30_000);
    run.output = '';
    await run.database.query(reopen);
    await printed(run, 'sent');
  });

  it('a script ends with 1 if it leaves its message behind, and the next run sends that first', async () => {
    const { folder } = placeRuntime('pg', 'postgresql');
    const database = await createDatabase('postgresql', postgres.url);
    onTestFinished(() => database.drop().then(() => rmSync(folder, { recursive: true })));
    const script = `const [name, exit] = process.argv.slice(1);
const send = async (text) => {
  if (name === 'down') throw Object.assign(new Error('refused'), { code: 'ECONNREFUSED', args: [text] });
  console.log(JSON.parse(text).name);
};
const route = { type: 'lent', transport: 'test', destinations: ['loans'] };
const delivery = { destination: 'loans', encoding: 'json' };
const bus = { transport: 'test', read: ({ args }, id) => ({ messages: [{ id: id(), payload: args[0], delivery }], args, result: Promise.resolve() }) };
require('./recovery/start.js').startRecovery({ relay: 'none' });
require('./recovery/routes.js').recoverRoute(route, { client: 'own', resender: { send: (_, { payload }) => send(payload) } });
require('./recover-with.js').recoverWith('own', (use) => use({}));
const pool = require('./join.js').joinPool(new (require('pg').Pool)({ connectionString: '${database.url}' }));
require('./scope.js')
  .withOutbox({ stage: 'dual-publish', events: [route], quiet: true, recover: true }, () =>
    require('./capture.js').capture(bus, { send }).send(JSON.stringify({ name, code: 'secret' })),
  )
  .then(() => pool.end())
  .then(() => exit && process.exit(0));`;
    const run = (...args) =>
      spawnSync(process.execPath, ['-e', script, ...args], { cwd: folder, env: {}, encoding: 'utf8' });
    const [down, up] = [run('down'), run('up')];
    expect([down.status, down.stderr]).toEqual([1, expect.stringContaining('ends with messages that are not sent')]);
    expect(down.stderr).not.toContain('secret');
    // On a busy machine, a run may stop waiting for the backlog. It then fails too, and leaves its rows to a further one.
    const runs = [up];
    while (runs.at(-1).status === 1 && runs.length < 20) runs.push(run('up'));
    expect([runs.at(-1).status, runs.map(({ stdout }) => stdout).join('')]).toEqual([
      0,
      `down\n${'up\n'.repeat(runs.length)}`,
    ]);
    expect(run('down', 'exit')).toMatchObject({ status: 0, stderr: expect.stringContaining('not sent') });
  });

  const resender = '{ send: async (client) => console.log(`sent by ${client.name}`) }';

  it.each([
    `{ client: 'own', resender: ${resender}, takesNewestClient: true }`,
    `{ publisher() { throw new Error('not set'); }, fallback: ${resender} }`,
  ])('takes the client that has last published to the destination of a row (%#)', async (way) => {
    const code = `${serve}
const read = ({ args }, id) => ({ messages: [{ id: id(), payload: '{}', delivery: { destination: args[0], encoding: 'json' } }], args, result: Promise.resolve() });
for (const [name, to] of [['old', 'loans'], ['new', 'loans'], ['other', 'fees']])
  require('./scope.js').dualPublish({ type: 'lent', transport: 'test', destinations: ['*'] }, () =>
    require('./capture.js').capture({ transport: 'test', read }, { name, send: async () => {} }).send(to));
require('./recovery/routes.js').recoverRoute({ type: 'unused', transport: 'sqs' }, { client: 'sqs', resender: {} });`;
    const run = await start(code, way);
    await printed(run, 'sent by');
    expect(run.output).toContain('sent by new');
    expect(run.output).not.toMatch(/sent by o|does not recover/);
  });

  it.each([
    ['client', undefined, "it has not called recoverWith('own')."],
    ['variable', "{ publisher() { throw new Error('AMQP_URL is not set.'); } }", 'AMQP_URL is not set.'],
  ])('a server names the %s that a route lacks, and claims no row', async (_, way, lack) => {
    const run = await start(`${serve}\n${work}.then(() => console.log('done'));`, way);
    await printed(run, 'done');
    expect(run.output).toBe(`outbox: this process does not recover 'lent': ${lack}\ndone\n`);
    expect(await run.database.rows('outbox')).toMatchObject([{ status: 'pending', attempts: 0 }]);
  });
});
