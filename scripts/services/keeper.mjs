// The keeper: one process that owns the services of one test run. It starts them when they are first asked for, and it stops
// them and removes their data when it is told to, or when the process that started it is gone, however that one ended.
import { mkdtempSync, rmSync, chmodSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { scratchFolder } from '../scratch-folder.mjs';
import { startAws } from './aws.mjs';
import { findConnect, startConnect } from './connect.mjs';
import { findDataLayers } from './data-layers.mjs';
import { startEtcd } from './etcd.mjs';
import { findJest } from './jest.mjs';
import { findMongoose5 } from './mongoose-5.mjs';
import { sharedKafka, startKafka, startKafkaCluster } from './kafka.mjs';
import { findKafkaJavascript } from './kafka-javascript.mjs';
import { startMongodb } from './mongodb.mjs';
import { startMysql, startMysql57, startNewestMysql, startRollbackMysql } from './mysql.mjs';
import { sharedNats, startNats } from './nats.mjs';
import { findNewestLibraries } from './newest-libraries.mjs';
import { startBinlogMariadb, startMariadb, startSnapshotMariadb } from './mariadb.mjs';
import { startPgbouncer } from './pgbouncer.mjs';
import { findNode, findOldestNode } from './node.mjs';
import { findChromium } from './chromium.mjs';
import { findPhp } from './php.mjs';
import { startEmbeddedPostgres, startLogicalPostgres, startPostgres } from './postgres.mjs';
import { findPrisma } from './prisma.mjs';
import { findPromtool, startPrometheus } from './prometheus.mjs';
import { sharedBroker, startBroker } from './rabbitmq.mjs';
import { sharedRedis, startRedis } from './redis.mjs';

/** Runs until the end; `attached`: standard input is the life line to the parent. */
export async function keep({ attached, onAddress }) {
  // MySQL and MariaDB flush to the disk for each table that they create.
  const folders = [tmpdir(), scratchFolder()].map((parent) => mkdtempSync(path.join(parent, 'outboxify-services-')));
  const [directory, scratch] = folders;
  for (const folder of folders) chmodSync(folder, 0o755);
  const shared = new Map();
  const brokers = new Map();
  let ending = null;
  const once = (name, start) => {
    if (ending !== null) throw new Error('the services are being stopped');
    if (!shared.has(name)) shared.set(name, start(directory));
    return shared.get(name);
  };
  const own = async (start) => {
    if (ending !== null) throw new Error('the services are being stopped');
    // Registered before it has started, so that an end in the meantime waits for it and stops it.
    const id = String(brokers.size + 1);
    brokers.set(id, start(directory));
    return { id, url: (await brokers.get(id)).url };
  };
  const finish = () => (ending ??= stopAll({ folders, shared, brokers, server }));

  const routes = {
    'POST /postgres': async () => ({ url: (await once('postgres', startPostgres)).url }),
    'POST /pgbouncer': async () => ({
      url: (await once('pgbouncer', async () => startPgbouncer(directory, (await once('postgres', startPostgres)).url)))
        .url,
    }),
    'POST /postgres-embedded': async () => ({ url: (await once('postgres-embedded', startEmbeddedPostgres)).url }),
    'POST /postgres-logical': async () => ({ url: (await once('postgres-logical', startLogicalPostgres)).url }),
    'POST /mariadb-binlog': async () => ({ url: (await once('mariadb-binlog', startBinlogMariadb)).url }),
    'POST /mariadb-snapshot': async () => ({
      url: (await once('mariadb-snapshot', () => startSnapshotMariadb(scratch))).url,
    }),
    'POST /mariadb': async () => ({ url: (await once('mariadb', () => startMariadb(scratch))).url }),
    'POST /mysql': async () => ({ url: (await once('mysql', () => startMysql(scratch))).url }),
    'POST /mysql-5.7': async () => ({ url: (await once('mysql-5.7', () => startMysql57(scratch))).url }),
    'POST /mysql-newest': async () => ({ url: (await once('mysql-newest', () => startNewestMysql(scratch))).url }),
    'POST /mysql-rollback': async () => ({
      url: (await once('mysql-rollback', () => startRollbackMysql(scratch))).url,
    }),
    'POST /mongodb': async () => ({ url: (await once('mongodb', startMongodb)).url }),
    'POST /kafka-javascript': async () => ({ url: (await once('kafka-javascript', findKafkaJavascript)).url }),
    'POST /data-layers': async () => ({ url: (await once('data-layers', findDataLayers)).url }),
    'POST /newest-libraries': async () => ({ url: (await once('newest-libraries', findNewestLibraries)).url }),
    'POST /prisma': async () => ({ url: (await once('prisma', findPrisma)).url }),
    'POST /node-12': async () => ({ url: (await once('node-12', () => findNode('12.22'))).url }),
    'POST /node-12.18': async () => ({ url: (await once('node-12.18', () => findNode('12.18'))).url }),
    'POST /node-12.17': async () => ({ url: (await once('node-12.17', findOldestNode)).url }),
    'POST /node-20': async () => ({ url: (await once('node-20', () => findNode('20'))).url }),
    'POST /mongoose-5': async () => ({ url: (await once('mongoose-5', findMongoose5)).url }),
    'POST /jest': async () => ({ url: (await once('jest', findJest)).url }),
    'POST /chromium': async () => ({ url: (await once('chromium', findChromium)).url }),
    'POST /symfony-5.4': async () => ({ url: (await once('symfony-5.4', () => findPhp('5.4'))).url }),
    'POST /symfony-6.4': async () => ({ url: (await once('symfony-6.4', () => findPhp('6.4'))).url }),
    'POST /symfony-7.4': async () => ({ url: (await once('symfony-7.4', () => findPhp('7.4'))).url }),
    'POST /symfony-8.1': async () => ({ url: (await once('symfony-8.1', () => findPhp('8.1'))).url }),
    'POST /promtool': async () => ({ url: (await once('promtool', findPromtool)).url }),
    'POST /rabbitmq': async () => ({ url: (await once('rabbitmq', sharedBroker)).url }),
    'POST /kafka': async () => ({ url: (await once('kafka', sharedKafka)).url }),
    'POST /aws': async () => ({ url: (await once('aws', startAws)).url }),
    'POST /redis': async () => ({ url: (await once('redis', sharedRedis)).url }),
    'POST /nats': async () => ({ url: (await once('nats', sharedNats)).url }),
    'POST /brokers': () => own(startBroker),
    'POST /brokers/kafka': () => own(startKafka),
    'POST /brokers/kafka-cluster': () => own(startKafkaCluster),
    'POST /brokers/aws': () => own(startAws),
    'POST /brokers/redis': () => own(startRedis),
    'POST /brokers/nats': () => own(startNats),
    'POST /brokers/etcd': () => own(startEtcd),
    'POST /etcd': async () => ({ url: (await once('etcd', startEtcd)).url }),
    'POST /connect': async () => ({ url: (await once('connect', findConnect)).url }),
    'POST /brokers/connect': (environment) =>
      own(async () =>
        startConnect(directory, {
          classPath: (await once('connect', findConnect)).url,
          kafka: (await once('kafka', sharedKafka)).url,
          environment,
        }),
      ),
    'POST /brokers/prometheus': (jobs) => own(() => startPrometheus(directory, jobs)),
    'POST /end': async () => {
      setImmediate(() => void finish());
      return {};
    },
  };
  const server = createServer((request, response) => {
    const [, id, action] = /^\/brokers\/(\d+)\/(start|stop|kill|raiseAlarm|remove)$/.exec(request.url ?? '') ?? [];
    const route =
      id === undefined
        ? routes[`${request.method} ${request.url}`]
        : async () => {
            await (await brokers.get(id))[action]();
            return {};
          };
    const answer = (status, body) =>
      response.writeHead(status, { 'content-type': 'application/json', connection: 'close' }).end(JSON.stringify(body));
    if (route === undefined) return answer(404, { error: 'unknown request' });
    json(request)
      .then(route)
      .then(
        (body) => answer(200, body),
        (error) => answer(500, { error: String(error?.message ?? error) }),
      );
  });
  server.listen(0, '127.0.0.1', () => onAddress(`http://127.0.0.1:${server.address().port}`));
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => void finish());
  if (attached)
    process.stdin
      .resume()
      .once('end', () => void finish())
      .once('error', () => void finish());
}

/** Body of a request; most have none. */
async function json(request) {
  const chunks = await request.toArray();
  return chunks.length === 0 ? {} : JSON.parse(Buffer.concat(chunks).toString());
}

async function stopAll({ folders, shared, brokers, server }) {
  server.close();
  const started = await Promise.allSettled([...shared.values(), ...brokers.values()]);
  const services = started.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
  await Promise.allSettled(services.map((service) => (service.remove ?? service.stop)()));
  for (const folder of folders) rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  process.exit(0);
}
