// Finds or starts Kafka brokers: single nodes that are their own controller, or a cluster of two. Each has its own ports and data directory.
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, openSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import path from 'node:path';
import { composeService, hasCompose } from './compose.mjs';
import { classPathOf, findJava } from './maven.mjs';
import { end, findExecutable, freePort, killGroup, run, waitFor } from './system.mjs';

/** The second one writes what the broker logs. */
const artifacts = ['org.apache.kafka:kafka_2.13:4.4.0', 'org.slf4j:slf4j-simple:1.7.36'];

/** The broker that tests share; its address is `host:port`. */
export async function sharedKafka(directory) {
  const given = process.env.OUTBOXIFY_TEST_KAFKA;
  return given ? { url: given, stop: async () => {}, remove: async () => {} } : startKafka(directory);
}

/** A broker that one test has for itself: it may be stopped, killed and started again with its data. `overrides` are settings of Kafka. */
export async function startKafka(directory, overrides = {}) {
  const runtime = await findRuntime();
  if (runtime !== null) return startNode(runtime, directory, await newCluster(overrides));
  if (await hasCompose()) return startContainer();
  throw new Error('Kafka is not here: install Java 17 and Maven, or Docker Compose, or set OUTBOXIFY_TEST_KAFKA to host:port');
}

/**
 * A cluster of two brokers. `url` is the first, which is also the controller. `stop`, `kill` and `start` act on the second: its
 * partitions move to the first, and move back once it has caught up.
 */
export async function startKafkaCluster(directory) {
  const runtime = await findRuntime();
  if (runtime === null) throw new Error('A Kafka cluster needs Java 17 and Maven');
  const cluster = await newCluster({ 'default.replication.factor': 2, 'offsets.topic.replication.factor': 2, 'leader.imbalance.check.interval.seconds': 1 });
  const results = await Promise.allSettled([1, 2].map((id) => startNode(runtime, directory, cluster, id)));
  const [first, second] = results.map(({ value }) => value);
  const remove = () => Promise.all([first?.remove(), second?.remove()]);
  const failure = results.find(({ status }) => status === 'rejected');
  if (failure !== undefined) {
    await remove();
    throw failure.reason;
  }
  return { ...second, url: first.url, remove };
}

async function findRuntime() {
  const java = await findJava();
  const classPath = java === null ? null : (installedLibraries() ?? (await classPathOf(...artifacts)));
  return classPath === null ? null : { java, classPath };
}

/** What the nodes of one cluster share: its id, the controller's port and extra settings. */
async function newCluster(overrides = {}) {
  return { clusterId: randomBytes(16).toString('base64url'), controller: await freePort(), overrides };
}

/** Class path of an unpacked release: that of KAFKA_HOME, or the one whose scripts are in PATH. */
function installedLibraries() {
  const script = findExecutable('kafka-server-start.sh', '/opt/kafka/bin/kafka-server-start.sh');
  const home = process.env.KAFKA_HOME || (script === null ? null : path.join(path.dirname(realpathSync(script)), '..'));
  return home !== null && existsSync(path.join(home, 'libs')) ? path.join(home, 'libs', '*') : null;
}

async function startNode({ java, classPath }, directory, { clusterId, controller, overrides }, id = 1) {
  const home = path.join(directory, `kafka-${randomBytes(4).toString('hex')}`);
  const port = await freePort();
  const settings = path.join(home, 'server.properties');
  mkdirSync(home);
  writeFileSync(settings, Object.entries({ ...nodeSettings({ id, port, controller, data: path.join(home, 'data') }), ...overrides }).map(([name, value]) => `${name}=${value}\n`).join(''));
  const memory = ['-Xmx512m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1'];
  const program = (name, ...args) => [...memory, '-cp', classPath, name, ...args];
  // As an argument of its own, an id that begins with a dash would be taken for an option.
  await run(java, program('kafka.tools.StorageTool', 'format', `--cluster-id=${clusterId}`, '-c', settings), { cwd: home });
  const log = openSync(path.join(home, 'output.log'), 'a');
  let child = null;
  const isRunning = () => child !== null && child.exitCode === null && child.signalCode === null;
  const start = async () => {
    if (isRunning()) return;
    child = spawn(java, program('kafka.Kafka', settings), { cwd: home, detached: true, stdio: ['ignore', log, log] });
    child.once('error', () => {});
    try {
      await waitFor('Kafka', 120_000, () => greet(port), isRunning);
    } catch (error) {
      killGroup(child);
      throw new Error(`${error.message}: ${readFileSync(path.join(home, 'output.log'), 'utf8').slice(-1500)}`, { cause: error });
    }
  };
  const stop = async () => { if (isRunning()) await end(child, 'SIGTERM', 30_000); };
  const kill = async () => { if (isRunning()) await end(child, 'SIGKILL', 1000); };
  await start();
  return { url: `127.0.0.1:${port}`, start, stop, kill, remove: kill };
}

/** Node 1 is the controller. */
const nodeSettings = ({ id, port, controller, data }) => ({
  'process.roles': id === 1 ? 'broker,controller' : 'broker',
  'node.id': id,
  'controller.quorum.voters': `1@127.0.0.1:${controller}`,
  'controller.listener.names': 'CONTROLLER',
  'inter.broker.listener.name': 'PLAINTEXT',
  'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
  listeners: `PLAINTEXT://127.0.0.1:${port}${id === 1 ? `,CONTROLLER://127.0.0.1:${controller}` : ''}`,
  'advertised.listeners': `PLAINTEXT://127.0.0.1:${port}`,
  'log.dirs': data,
  'num.partitions': 1,
  'offsets.topic.replication.factor': 1,
  'offsets.topic.num.partitions': 1,
  'transaction.state.log.replication.factor': 1,
  'transaction.state.log.min.isr': 1,
  'transaction.state.log.num.partitions': 1,
  'share.coordinator.state.topic.replication.factor': 1,
  'share.coordinator.state.topic.min.isr': 1,
  'group.initial.rebalance.delay.ms': 0,
  // Everyone may do everything until a test forbids it.
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': true,
});

async function startContainer() {
  const port = await freePort();
  const service = await composeService('kafka', { KAFKA_PORT: String(port) });
  const ready = () => waitFor('Kafka', 180_000, () => greet(port));
  await ready();
  return { url: `127.0.0.1:${port}`, stop: service.stop, kill: service.kill, start: async () => { await service.start(); await ready(); }, remove: service.remove };
}

/** Asks for the versions of the protocol: a broker that has not joined its controller yet does not answer. */
function greet(port) {
  const request = Buffer.from('0000000a' + '0012' + '0000' + '00000001' + 'ffff', 'hex'); // length, ApiVersions, version 0, id 1, no client's name
  return new Promise((resolve, reject) => {
    const socket = connect(port, '127.0.0.1');
    const fail = (reason) => { socket.destroy(); reject(reason); };
    socket.setTimeout(2000, () => fail(new Error('no answer')));
    socket.once('error', fail);
    socket.once('close', () => reject(new Error('connection closed')));
    socket.once('connect', () => socket.write(request));
    socket.once('data', () => { resolve(); socket.destroy(); });
  });
}
