// The broker is down for a minute, under load. Two replicas run from the start, and a third starts during the outage.
import { fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { withConnection } from '../../dist/src/check/schema/connection.js';
import { destinations } from './outage-destinations.mjs';
import { rewriteService, writeService } from './outage-services.mjs';

const [downMs, catchUpMs, keys, pauseMs] = [60_000, 180_000, 10, 1_000];
/** A send on a plain channel is still under way when its request has ended. */
const answerMs = 1_000;

/**
 * `mayLose`: without confirms, nothing tells whether RabbitMQ has written the messages that it read just before a kill.
 * `isLegacy`: the service is not rewritten, which shows that the run would notice.
 */
export const outages = [
  { title: 'amqplib, plain channel; RabbitMQ stops cleanly', client: 'amqplib', broker: 'rabbitmq', how: 'stop' },
  { title: 'amqplib, plain channel', client: 'amqplib', broker: 'rabbitmq', mayLose: true },
  { title: 'KafkaJS', client: 'kafkajs', broker: 'kafka' },
  { title: 'BullMQ, which holds its sends', client: 'bullmq', broker: 'redis' },
  { title: 'BullMQ without its offline queue', client: 'bullmq-failing', broker: 'redis' },
  { title: 'for comparison, amqplib before the rewrite', client: 'amqplib', broker: 'rabbitmq', isLegacy: true },
].map((outage) => ({ ...outage, point: `outage: ${outage.title}` }));

export async function runOutage({ servers, outage: { client, broker, how = 'kill', isLegacy = false } }) {
  const name = `outage_${randomBytes(4).toString('hex')}`;
  const folder = mkdtempSync(path.join(tmpdir(), 'outboxify-outage-'));
  const [database, server] = await Promise.all([servers.createDatabase('postgresql', name), servers[broker]()]);
  const select = (statement) => withConnection(database.url, (connection) => connection.query(statement));
  const count = async (condition) => Number((await select(`SELECT COUNT(*) AS n FROM outbox WHERE ${condition}`))[0].n);
  const replicas = [];
  const env = { DATABASE_URL: database.url, BROKER_URL: server.url, DESTINATION: name };
  const addReplica = async () => replicas.push(await startReplica(folder, env));
  const load = createLoad(replicas);
  try {
    writeService(folder, client);
    if (!isLegacy) await rewriteService(folder);
    await withConnection(database.url, (connection) => connection.execute('CREATE TABLE prices (sku text, version int)'), { isWriting: true });
    await destinations[broker].create(server.url, name);
    await Promise.all([addReplica(), addReplica()]);
    await sleep(3_000);
    load.start();
    await sleep(5_000);
    const killing = performance.now();
    await server[how]();
    const killed = performance.now();
    await Promise.all([sleep(downMs), sleep(downMs / 3).then(addReplica)]);
    await server.start();
    const back = performance.now();
    const isBehind = async () => load.oldestOpen() < back || (await count("status <> 'sent' AND occurred_at < now() - interval '1 second'")) > 0;
    while (performance.now() - back < catchUpMs && (await isBehind())) await sleep(500);
    const catchUpSeconds = Math.round((performance.now() - back) / 1_000);
    await sleep(5_000);
    await load.end();
    for (let waited = 0; waited < 60_000 && (await count("status <> 'sent'")) > 0; waited += 500) await sleep(500);
    const wasUnderWay = ({ began, ended }) => began <= killed && ended >= killing - answerMs;
    return {
      ...judge(load.requests, await select('SELECT sku, version FROM prices'), await destinations[broker].read(server.url, name), wasUnderWay),
      recovered: await count("last_error = 'recovered'"),
      stuck: await count("status <> 'sent'"),
      catchUpSeconds,
      hasCaughtUp: catchUpSeconds * 1_000 < catchUpMs,
    };
  } finally {
    await Promise.all([load.end(), ...replicas.map((replica) => replica.kill())]);
    await database.drop();
    rmSync(folder, { recursive: true });
  }
}

/** Order is judged by each event's first arrival. */
function judge(requests, written, arrived, wasUnderWay) {
  const idOf = ({ sku, version }) => `${sku}/${version}`;
  const [seen, newest, copies] = [new Set(), new Map(), []];
  let overtaken = 0;
  for (const event of arrived) {
    if (seen.has(idOf(event))) copies.push(requests.get(idOf(event)));
    else if (event.version < newest.get(event.sku)) overtaken += 1;
    else newest.set(event.sku, event.version);
    seen.add(idOf(event));
  }
  const lost = written.map(idOf).filter((id) => !seen.has(id));
  return {
    requests: requests.size,
    failed: [...requests.values()].filter(({ isOk }) => !isOk).length,
    lost: lost.length,
    lostOtherwise: lost.filter((id) => !wasUnderWay(requests.get(id))).length,
    overtaken,
    twice: copies.length,
    needlessly: copies.filter((each) => !wasUnderWay(each)).length,
  };
}

async function startReplica(cwd, env) {
  const child = fork('src/main.js', { cwd, env, execArgv: [], stdio: 'ignore' });
  const ended = once(child, 'exit');
  const [port] = await Promise.race([once(child, 'message'), ended.then(() => Promise.reject(new Error('A replica did not start.')))]);
  return { port, kill: () => (child.kill('SIGKILL'), ended) };
}

/** Each key has one request at a time, and takes the replicas in turn. */
function createLoad(replicas) {
  const requests = new Map();
  let isOver = false;
  let running = [];
  const changeAgainAndAgain = async (key) => {
    await sleep((key * pauseMs) / keys);
    for (let version = 1; !isOver; version += 1) {
      const [id, sent] = [`sku-${key}/${version}`, { began: performance.now() }];
      requests.set(id, sent);
      sent.isOk = await post(replicas[(key + version) % replicas.length].port, id);
      sent.ended = performance.now();
      await sleep(pauseMs);
    }
  };
  return {
    requests,
    start: () => (running = Array.from({ length: keys }, (_, key) => changeAgainAndAgain(key))),
    oldestOpen: () => [...requests.values()].find(({ ended }) => ended === undefined)?.began ?? Infinity,
    end: () => ((isOver = true), Promise.all(running)),
  };
}

function post(port, id) {
  const options = { host: '127.0.0.1', port, path: `/${id}`, method: 'POST', agent: false, signal: globalThis.AbortSignal.timeout(downMs + catchUpMs) };
  return new Promise((resolve) => {
    request(options, (response) => resolve(response.resume().statusCode === 200)).on('error', () => resolve(false)).end();
  });
}
