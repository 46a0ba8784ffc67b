// One run at dual-publish: the broker is down for the middle third of the orders, and the subscribers have no inbox yet. Then they
// get one, `ops cut-over` runs and the relay starts.
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { withConnection } from '../../dist/src/check/schema/connection.js';
import { brokers } from './brokers.mjs';
import { keepRunning } from './processes.mjs';
import { untilDone } from './run.mjs';
import { consumers, count } from './verdict.mjs';

const script = (name) => path.join(import.meta.dirname, `${name}.mjs`);
const cli = path.resolve(import.meta.dirname, '../../bin/outboxify.js');

/** Without `hasNotes`, the rows are as release 0.2.0 stored them, and all are closed as it closed them. */
export async function runCutOver({ servers, code, dialect, events, hasNotes }) {
  const name = `faults_${randomBytes(5).toString('hex')}`;
  const database = await servers.createDatabase(dialect, name);
  const { prepare, countWaiting, remove } = brokers.rabbitmq;
  const { url } = await servers.rabbitmq();
  await prepare(url, name);
  const gate = await openGate(url);
  const project = mkdtempSync(path.join(tmpdir(), 'outboxify-cut-over-'));
  writeFileSync(path.join(project, 'package.json'), JSON.stringify({ name: 'orders', dependencies: { pg: '*', amqplib: '*' } }));
  mkdirSync(path.join(project, 'src/outbox'), { recursive: true });
  writeFileSync(path.join(project, 'src/outbox/routes.js'), "export const routes = { 'order.placed': {}, 'order.captured': {} };");
  const outboxify = async (...args) => JSON.parse((await promisify(execFile)(process.execPath, [cli, ...args, '--cwd', project, '--db', database.url, '--format', 'json'])).stdout);
  const folder = code.folder(dialect, 'rabbitmq');
  const env = { DATABASE_URL: database.url, AMQP_URL: url, BROKER: 'rabbitmq', BROKER_URL: url, EXCHANGE: name, OUTBOX: folder };
  const running = [];
  const start = (file, more) => running[running.push(keepRunning(file, { ...env, ...more })) - 1];
  const stopAll = (signal) => Promise.all(running.splice(0).map((one) => one.stop(signal)));
  const settle = (isNaive) => untilDone({ url: database.url, inBroker: () => countWaiting(url, name), isNaive });
  const startedAt = Date.now();
  try {
    for (const consumer of consumers) start(script('consumer'), { CONSUMER: consumer, NAIVE: '1' });
    const third = Math.floor(events / 3);
    for (const [from, to, isDown] of [[1, third, false], [third + 1, 2 * third, true], [2 * third + 1, events, false]]) {
      gate.isDown = isDown;
      await start(script('dual-producer'), { FROM: String(from), TO: String(to), BROKER_URL: gate.url }).ended;
    }
    await settle(true);
    await stopAll();
    if (!hasNotes) await withConnection(database.url, (connection) => connection.execute('UPDATE outbox SET last_error = NULL'), { isWriting: true });
    const missed = (await outboxify('ops', 'lag')).outbox.missed.count;
    const { instant } = await outboxify('ops', 'cut-over', '--write', ...(hasNotes ? [] : ['--unnoted', 'close']));
    for (const consumer of consumers) start(script('consumer'), { CONSUMER: consumer });
    start(path.join(folder, 'relay/main.js'), { OUTBOX_CUT_OVER_AT: instant, OUTBOX_MONITORING_PORT: '0' });
    await settle(false);
    const { waiting, ...found } = await count(database.url, 'orders', 'lost', 'twice', 'phantom', 'waiting', 'copies');
    return { ...found, missed, stuck: waiting + (await countWaiting(url, name)), faults: 1, seconds: (Date.now() - startedAt) / 1_000 };
  } finally {
    await stopAll('SIGKILL');
    gate.close();
    rmSync(project, { recursive: true, force: true });
    await remove(url, name);
    await database.drop();
  }
}

/** The producers' way to the broker, which other runs may be using. While it is down, it drops each connection. */
async function openGate(brokerUrl) {
  const url = new URL(brokerUrl);
  const { hostname, port } = url;
  const server = createServer((client) => {
    if (gate.isDown) return client.destroy();
    const broker = connect(Number(port), hostname);
    client.on('error', () => broker.destroy()).pipe(broker);
    broker.on('error', () => client.destroy()).pipe(client);
  });
  await new Promise((resolve) => { server.listen(0, '127.0.0.1', resolve); });
  url.host = `127.0.0.1:${server.address().port}`;
  const gate = { url: url.href, isDown: false, close: () => server.close() };
  return gate;
}
