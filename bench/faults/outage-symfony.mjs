// An outage of RabbitMQ under load that goes on, in the Symfony hotel as the command line has rewritten it.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { loadavg, tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import amqp from 'amqplib';
import { withConnection } from '../../dist/src/check/schema/connection.js';
import { findPhp } from '../../scripts/services/php.mjs';

const [perSecond, keys, roundTripMs] = [30, 90, 25];
const [beforeMs, outageMs, afterMs, allowedMs] = [5_000, 60_000, 40_000, 30_000];
const run = promisify(execFile);
const inRepository = (file) => path.resolve(import.meta.dirname, '../..', file);

/** Prints the figures, and returns whether they are right. */
export async function runSymfonyOutage(servers) {
  const name = `hotel_${process.pid}`;
  const cleanUps = [];
  try {
    const [postgresql, rabbitmq] = await Promise.all([servers.postgresql(), servers.rabbitmq()]);
    const execute = (statement) => withConnection(postgresql.url, (connection) => connection.execute(statement), { isWriting: true });
    await execute(`CREATE DATABASE ${name}`);
    cleanUps.push(() => execute(`DROP DATABASE ${name} WITH (FORCE)`));
    const databaseUrl = new URL(`/${name}`, postgresql.url).href;
    const proxy = await startProxy(new URL(rabbitmq.url));
    cleanUps.push(proxy.close);
    const arrived = await observe(rabbitmq.url, name, cleanUps);
    const address = await startHotel({ DATABASE_URL: databaseUrl, MESSENGER_TRANSPORT_DSN: `${proxy.url}/%2f/${name}` }, cleanUps);

    const load = keepLoad(address, beforeMs + outageMs + afterMs);
    await sleep(beforeMs);
    proxy.setDown(true);
    await sleep(outageMs);
    proxy.setDown(false);
    const backAt = Date.now();
    const requests = await load;
    const seconds = (beforeMs + outageMs + Date.now() - backAt) / 1_000;
    const isLost = ({ id }) => id !== null && !arrived.includes(id);
    for (let waits = 0; waits < 60 && requests.some(isLost); waits += 1) await sleep(1_000);

    const statement = `SELECT count(*)::int AS recovered, max((payload::json ->> 'storedAt')::float8) / 1000 AS "lastStoredAt",
      extract(epoch FROM max(sent_at))::float8 * 1000 + 1000 AS "lastSentAt" FROM outbox WHERE last_error = 'recovered'`;
    const [{ recovered, lastStoredAt, lastSentAt }] = await withConnection(databaseUrl, (connection) => connection.query(statement));
    const catchUpMs = Math.max(lastStoredAt, lastSentAt) - backAt;
    const [failed, lost, overtaken] = [requests.filter(({ id }) => id === null).length, requests.filter(isLost).length, countOvertaken(requests, arrived)];
    const rate = requests.length / seconds;
    console.log(
      `Symfony: ${requests.length} requests (${rate.toFixed(1)} a second), ${failed} failed; ${recovered} recovered, ${lost} lost, ${overtaken} overtaken, ${arrived.length - new Set(arrived).size} twice; ` +
        `handlers send by themselves after ${(catchUpMs / 1_000).toFixed(1)} s; load average ${loadavg()[0].toFixed(1)}`,
    );
    return failed + lost + overtaken === 0 && recovered > 0 && catchUpMs <= allowedMs && rate >= perSecond * 0.95;
  } finally {
    for (const cleanUp of cleanUps.reverse()) await cleanUp();
  }
}

/** Delays each direction by half a round trip. While it is down, it drops all connections. */
async function startProxy(broker) {
  const sockets = new Set();
  let isDown = false;
  const server = createServer({ noDelay: true }, (client) => {
    if (isDown) return void client.destroy();
    const upstream = connect({ port: Number(broker.port), host: broker.hostname, noDelay: true });
    for (const [from, to, delayMs] of [[client, upstream, Math.floor(roundTripMs / 2)], [upstream, client, Math.ceil(roundTripMs / 2)]]) {
      sockets.add(from);
      from.on('data', (chunk) => setTimeout(() => to.write(chunk), delayMs)).on('error', () => undefined);
      from.on('close', () => {
        sockets.delete(from);
        setTimeout(() => to.destroy(), delayMs);
      });
    }
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const setDown = (value) => {
    isDown = value;
    if (isDown) for (const socket of sockets) socket.destroy();
  };
  return {
    url: `amqp://${broker.username}:${broker.password}@127.0.0.1:${server.address().port}`,
    setDown,
    close() {
      setDown(true);
      server.close();
    },
  };
}

/** Returns the growing list of the guests whose events have reached the exchange. */
async function observe(url, exchange, cleanUps) {
  const connection = await amqp.connect(url);
  const channel = await connection.createChannel();
  cleanUps.push(async () => {
    await channel.deleteQueue(exchange);
    await channel.deleteExchange(exchange);
    await connection.close();
  });
  await channel.assertExchange(exchange, 'fanout');
  const { queue } = await channel.assertQueue('', { exclusive: true });
  await channel.bindQueue(queue, exchange, '');
  const arrived = [];
  await channel.consume(queue, ({ content }) => arrived.push(Number(/guestId\W+i:(\d+)/.exec(content.toString())?.[1])), { noAck: true });
  return arrived;
}

/** Starts a web server, and a worker that is started again a second after each exit, as by a supervisor. */
async function startHotel(variables, cleanUps) {
  const php = (await findPhp('5.4')).url;
  const root = mkdtempSync(path.join(tmpdir(), 'outboxify-hotel-'));
  cleanUps.push(() => rmSync(root, { recursive: true, force: true }));
  const options = { cwd: root, env: { ...process.env, ...variables, APP_ENV: 'prod', PACKAGES: inRepository('test/symfony/packages/autoload.php'), PHP_CLI_SERVER_WORKERS: '40' } };
  cpSync(inRepository('fixtures/apps/hotel'), root, { recursive: true });
  mkdirSync(path.join(root, 'vendor'));
  writeFileSync(path.join(root, 'vendor/autoload.php'), "<?php (require getenv('PACKAGES'))(dirname(__DIR__));");
  for (const args of [['migration', 'outbox'], ['rewrite', 'GuestController.register', '--to', 'dual-publish']]) await run(process.execPath, [inRepository('bin/outboxify.js'), ...args, '--write', '--no-cache'], options);
  await run(php, ['bin/console', 'doctrine:migrations:migrate', '--no-interaction'], options);

  const groups = new Set();
  let isOver = false;
  const start = (...args) => {
    // The web server's workers are in its process group.
    const child = spawn(php, args, { ...options, detached: true, stdio: ['ignore', 'ignore', 'pipe'] });
    child.stderr.on('data', (chunk) => String(chunk).match(/.*outbox backlog.*/g)?.forEach((line) => console.log(`  ${line}`)));
    groups.add(child.pid);
    return once(child, 'exit').then(() => groups.delete(child.pid));
  };
  const stop = () => {
    isOver = true;
    for (const group of groups) process.kill(-group, 'SIGKILL');
    groups.clear();
  };
  process.once('exit', stop);
  cleanUps.push(stop);
  const supervise = () => isOver || start('bin/console', 'messenger:consume', 'async', '-v').then(() => sleep(1_000)).then(supervise);
  void supervise();
  const address = `127.0.0.1:${await findFreePort()}`;
  void start('-d', 'variables_order=EGPCS', '-d', 'opcache.enable_cli=1', '-q', '-S', address, '-t', 'public');
  for (let tries = 0; (await register(address)) === null; tries += 1) {
    if (tries === 50) throw new Error('The hotel does not answer.');
    await sleep(200);
  }
  return address;
}

async function findFreePort() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address();
  await once(server.close(), 'close');
  return port;
}

/** Returns the id of the new guest, or null if the request failed. */
function register(address) {
  return fetch(`http://${address}/guests`, { method: 'POST', body: JSON.stringify({ name: 'Ada', email: 'ada@example.com' }) })
    .then(async (response) => (response.status === 201 ? (await response.json()).id : null))
    .catch(() => null);
}

/** Each key has one request at a time. One that is late does not shift those after it. */
async function keepLoad(address, durationMs) {
  const [requests, start] = [[], Date.now()];
  const keepKey = async (key) => {
    for (let at = (key * 1_000) / perSecond; at < durationMs && Date.now() < start + durationMs; at += (keys * 1_000) / perSecond) {
      await sleep(Math.max(0, start + at - Date.now()));
      requests.push({ key, id: await register(address) });
    }
  };
  await Promise.all(Array.from({ length: keys }, (_, key) => keepKey(key)));
  return requests;
}

/** An event is overtaken if it first arrives after a later one of its key, which has a higher id. */
function countOvertaken(requests, arrived) {
  const keyById = new Map(requests.map(({ key, id }) => [id, key]));
  const latest = new Map();
  return [...new Set(arrived)].filter((id) => {
    const key = keyById.get(id);
    latest.set(key, Math.max(id, latest.get(key) ?? 0));
    return id < latest.get(key);
  }).length;
}
