// The broker is down for a minute, under a load that goes on. Two replicas run from the start, and a third starts during the outage.
// Afterwards the relay sends the same backlog under the same load, for comparison.
import { fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort } from '../../scripts/services/system.mjs';
import { openLink } from './link.mjs';
import { createDatabase } from './outage-databases.mjs';
import { destinations } from './outage-destinations.mjs';
import { startLoad } from './outage-load.mjs';
import { outboxify, rewriteService, writeService } from './outage-services.mjs';

const [roundTripMs, warmUpMs, catchUpMs] = [25, 3_000, 45_000];
/** A send on a plain channel is still under way when its request has ended. */
const answerMs = 1_000;
/** The backlog has ended if recovery has sent nothing for this long, and less than a second's requests are unsent. */
const [quietMs, fewRows] = [3_000, 200];

/**
 * `how`: RabbitMQ stops cleanly, since a kill loses the messages that it has read on a channel without confirms and not yet written.
 * `holds`: the client keeps its sends, so the requests wait, and there is no backlog.
 * `isLegacy`: the service is not rewritten, which shows that the run would notice.
 */
export const outages = [
  { title: 'amqplib, plain channel; RabbitMQ stops cleanly', client: 'amqplib', broker: 'rabbitmq', how: 'stop' },
  { title: 'KafkaJS', client: 'kafkajs', broker: 'kafka' },
  { title: 'BullMQ without its offline queue', client: 'bullmq-failing', broker: 'redis' },
  { title: 'MariaDB, BullMQ without its offline queue', client: 'bullmq-failing', broker: 'redis', dialect: 'mariadb' },
  { title: 'MongoDB, amqplib, plain channel; RabbitMQ stops cleanly', client: 'amqplib', broker: 'rabbitmq', dialect: 'mongodb', how: 'stop' },
  { title: 'BullMQ, which holds its sends; 3 s', client: 'bullmq', broker: 'redis', downMs: 3_000, holds: true },
  { title: 'for comparison, BullMQ before the rewrite; 3 s', client: 'bullmq-failing', broker: 'redis', downMs: 3_000, isLegacy: true },
].map((outage) => ({ ...outage, point: `outage: ${outage.title}` }));

export async function runOutage({ servers, outage }) {
  const { client, broker, dialect = 'postgresql', isLegacy = false, holds = false } = outage;
  const name = `outage_${randomBytes(4).toString('hex')}`;
  const root = mkdtempSync(path.join(tmpdir(), 'outboxify-outage-'));
  const folder = path.join(root, 'service');
  /** What to undo, last first. */
  const ends = [() => rmSync(root, { recursive: true })];
  const keep = (value, method) => (ends.unshift(() => value[method]()), value);
  try {
    writeService(folder, client, dialect);
    const [far] = await Promise.all([reachBroker(servers, broker), servers[dialect](), isLegacy || rewriteService(folder, dialect)]);
    keep(far.link, 'cut');
    await destinations[broker].create(far.url, name);
    const startService = async (suffix) => {
      const database = keep(await createDatabase(servers, dialect, name + suffix, folder), 'drop');
      const replicas = [];
      const env = { DATABASE_URL: database.url, BROKER_URL: far.url, DESTINATION: name };
      const addReplica = async () => replicas.push(keep(await startReplica(folder, env), 'kill'));
      await Promise.all([addReplica(), addReplica()]);
      await sleep(1_500);
      return { database, replicas, addReplica, startLoad: () => keep(startLoad(replicas), 'end') };
    };
    const service = await startService('');
    const result = await sitOut(service, far, outage, () => destinations[broker].read(far.url, name));
    if (isLegacy || holds || result.stuck > 0) return result;
    await Promise.all(service.replicas.map((replica) => replica.kill()));
    const [other, relayFolder] = await Promise.all([startService('_load'), writeRelay(folder), service.database.reopen()]);
    await other.addReplica();
    other.startLoad();
    await sleep(warmUpMs / 2);
    const addresses = { BROKER_URL: far.url, AMQP_URL: far.url, KAFKA_BROKERS: far.url, REDIS_URL: far.url };
    const env = { ...addresses, DATABASE_URL: service.database.url, DESTINATION: name, OUTBOX_CUT_OVER_AT: '2020-01-01T00:00:00Z', OUTBOX_MONITORING_PORT: '0' };
    keep(startProcess('src/outbox/relay/main.js', relayFolder, env), 'kill');
    await waitUntilSent(service.database);
    return { ...result, relayRate: toRate(await service.database.listSent()) };
  } finally {
    for (const end of ends) await end();
  }
}

/** The broker behind a link. A client of Kafka goes where the broker tells it to, so that has to name the link. */
async function reachBroker(servers, broker) {
  const port = await freePort();
  let target = 0;
  const link = await openLink(port, () => target, roundTripMs);
  const server = await (broker === 'kafka' ? servers.kafkaBehind(port) : servers[broker]());
  target = Number(/:(\d+)\/?$/.exec(server.url)[1]);
  return { server, link, url: server.url.replace(`:${target}`, `:${port}`) };
}

async function sitOut({ database, addReplica, startLoad }, { server, link }, { how = 'kill', downMs = 60_000 }, readArrived) {
  const load = startLoad();
  await sleep(warmUpMs);
  const killing = Date.now();
  await server[how]();
  link.cut();
  const killed = Date.now();
  // The broker starts behind the cut link, so that its start does not lengthen the outage.
  await Promise.all([sleep(downMs), sleep(downMs / 2).then(server.start), addReplica()]);
  await link.mend();
  const back = Date.now();
  let [recovered, changedAt, hasCaughtUp] = [0, back, false];
  while (!hasCaughtUp && Date.now() - back < catchUpMs) {
    await sleep(1_000);
    const [count, unsent] = [await database.countRecovered(), await database.countUnsent()];
    if (process.env.BENCH_DEBUG) console.log(`${Date.now() - back} ms after the outage: ${count} recovered, ${unsent} unsent`);
    if (count !== recovered || unsent > fewRows) [recovered, changedAt] = [count, Date.now()];
    hasCaughtUp = Date.now() - changedAt >= quietMs;
  }
  const pace = await load.end();
  await waitUntilSent(database);
  const times = (await database.listRecovered()).filter((at) => at >= back);
  const wasUnderWay = ({ began, ended }) => began <= killed && ended >= killing - answerMs;
  return {
    ...pace,
    ...judge(load.requests, await database.listPrices(), await readArrived(), wasUnderWay),
    recovered: await database.countRecovered(),
    stuck: await database.countUnsent(),
    hasCaughtUp,
    catchUpSeconds: Math.round(((times.at(-1) ?? back) - back) / 100) / 10,
    recoveryRate: toRate(times),
  };
}

async function waitUntilSent(database) {
  for (let waited = 0; waited < catchUpMs && (await database.countUnsent()) > 0; waited += 500) await sleep(500);
}

/** Rows a second, between the first tenth and the last: a sender's start and a backlog's last rows say nothing about its speed. */
function toRate(times) {
  const [from, to] = [0.1, 0.9].map((share) => times[Math.floor(share * times.length)]);
  const count = times.filter((at) => at > from && at <= to).length;
  return count === 0 ? 0 : Math.round((1_000 * count) / (to - from));
}

/** In a copy, since a service that has a relay recovers differently. */
async function writeRelay(folder) {
  const copy = `${folder}-relay`;
  cpSync(folder, copy, { recursive: true });
  await outboxify(copy, 'relay --write');
  return copy;
}

/** Order is judged by each event's first arrival. */
function judge(requests, written, arrived, wasUnderWay) {
  const idOf = ({ sku, version }) => `${sku}/${version}`;
  const [seen, newest, copies] = [new Set(), new Map(), []];
  const overtaken = [];
  for (const event of arrived) {
    if (seen.has(idOf(event))) copies.push(requests.get(idOf(event)));
    else if (event.version < newest.get(event.sku)) overtaken.push(idOf(event));
    else newest.set(event.sku, event.version);
    seen.add(idOf(event));
  }
  if (process.env.BENCH_DEBUG) for (const id of overtaken.slice(0, 20)) console.log(`${id} was overtaken: ${JSON.stringify(requests.get(id))}`);
  const lost = written.map(idOf).filter((id) => !seen.has(id));
  return {
    requests: requests.size,
    failed: [...requests.values()].filter(({ isOk }) => !isOk).length,
    lost: lost.length,
    overtaken: overtaken.length,
    twice: copies.length,
    needlessly: copies.filter((each) => !wasUnderWay(each)).length,
  };
}

function startProcess(script, cwd, env) {
  const child = fork(script, { cwd, env, execArgv: [], stdio: process.env.BENCH_DEBUG ? 'inherit' : 'ignore' });
  const ended = once(child, 'exit');
  const kill = () => (child.kill('SIGKILL'), ended);
  // A relay does not notice that the bench has gone.
  process.once('exit', kill);
  void ended.then(() => process.removeListener('exit', kill));
  return { child, ended, kill };
}

async function startReplica(cwd, env) {
  const { child, ended, kill } = startProcess('src/main.js', cwd, env);
  const [port] = await Promise.race([once(child, 'message'), ended.then(() => Promise.reject(new Error('A replica did not start.')))]);
  return { port, kill };
}
