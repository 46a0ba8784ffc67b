import { randomBytes } from 'node:crypto';
import { request, type IncomingMessage } from 'node:http';
import { json } from 'node:stream/consumers';
import pg from 'pg';
import { afterAll, inject } from 'vitest';

/** A real database, broker or language for tests. */
export interface Service {
  /** False only on a machine that has no way to run it, and never in CI, where that is an error. Use `describe.skipIf(!postgres.available)`. */
  readonly available: boolean;
  /** Its address (of Kafka, `host:port`); of a language or a tool, the path of its program. */
  readonly url: string;
}

/** A broker that one test file has for itself. */
export interface OwnBroker {
  readonly url: string;
  /** Stops the node as an operator would. Its data stays. */
  stop(): Promise<void>;
  /** `kill -9`. Its data stays. */
  kill(): Promise<void>;
  /** Of RabbitMQ: a memory alarm, which lasts until the node is started again. */
  raiseAlarm(): Promise<void>;
  /** Starts the same node again, on the same port and with its data. */
  start(): Promise<void>;
  /** Ends it for good. */
  remove(): Promise<void>;
}

/** The service that all tests share; started when it is first asked for. Call it at the top of a test file. */
export async function service(
  name:
    | 'postgres'
    | 'postgres-embedded'
    | 'pgbouncer'
    | 'mariadb'
    | 'mysql'
    | 'mysql-5.7'
    | 'mysql-newest'
    | 'mysql-rollback'
    | 'mongodb'
    | 'rabbitmq'
    | 'kafka'
    | 'kafka-javascript'
    | 'prisma'
    | 'data-layers'
    | 'newest-libraries'
    | 'redis'
    | 'nats'
    | 'aws'
    | 'php'
    | 'symfony-5.4'
    | 'chromium'
    | 'postgres-logical'
    | 'mariadb-binlog'
    | 'mariadb-snapshot'
    | 'promtool'
    | 'connect'
    | 'etcd'
    | 'node-12'
    | 'node-12.17'
    | 'node-12.18'
    | 'node-20'
    | 'mongoose-5'
    | 'jest',
): Promise<Service> {
  try {
    return { available: true, url: (await askPatiently(`/${resolveVariant(name)}`)).url };
  } catch (error) {
    if (process.env['CI'] === 'true') throw error;
    console.warn(`\nSKIPPED: these tests need ${name}. ${error instanceof Error ? error.message : String(error)}\n`);
    return { available: false, url: '' };
  }
}

/** The suite decides which PostgreSQL and which Symfony its tests get. */
function resolveVariant(name: string): string {
  if (name === 'php') return `symfony-${inject('symfony')}`;
  return name === 'postgres' ? inject('postgres') : name;
}

/** An empty database, dropped when the file's tests are done. Call it at the top of a test file, one per file. */
export async function freshDatabase(): Promise<{
  readonly url: string;
  readonly name: string;
  readonly available: boolean;
  drop(): Promise<void>;
}> {
  const postgres = await service('postgres');
  const name = `test_${randomBytes(6).toString('hex')}`;
  if (!postgres.available) return { url: '', name, available: false, drop: async () => undefined };
  await administer(postgres.url, `CREATE DATABASE ${name}`);
  const url = new URL(postgres.url);
  url.pathname = `/${name}`;
  const drop = (): Promise<void> => administer(postgres.url, `DROP DATABASE IF EXISTS ${name} WITH (FORCE)`);
  afterAll(drop);
  return { url: url.href, name, available: true, drop };
}

/** A node of its own, for a test that stops the broker. Takes some seconds. */
export async function ownBroker(
  kind: 'rabbitmq' | 'kafka' | 'kafka-cluster' | 'redis' | 'nats' | 'aws' | 'etcd' = 'rabbitmq',
): Promise<OwnBroker> {
  const { id, url } = await ask(kind === 'rabbitmq' ? '/brokers' : `/brokers/${kind}`);
  const act = (action: string) => async (): Promise<void> => {
    await ask(`/brokers/${id}/${action}`);
  };
  return {
    url,
    stop: act('stop'),
    kill: act('kill'),
    raiseAlarm: act('raiseAlarm'),
    start: act('start'),
    remove: act('remove'),
  };
}

/** A worker of Kafka Connect, where `service('connect')` is available, with Debezium's connectors, on the shared Kafka. `environment`: what its config provider `env` answers. */
export async function kafkaConnect(
  environment: Readonly<Record<string, string>>,
): Promise<{ readonly url: string; remove(): Promise<void> }> {
  const { id, url } = await ask('/brokers/connect', environment);
  return {
    url,
    remove: async () => {
      await ask(`/brokers/${id}/remove`);
    },
  };
}

/** A Prometheus that asks for metrics every second. `jobs`: the address of each, `host:port`, by its name. */
export async function prometheusOf(
  jobs: Readonly<Record<string, string>>,
): Promise<{ readonly url: string; remove(): Promise<void> }> {
  const { id, url } = await ask('/brokers/prometheus', jobs);
  return {
    url,
    remove: async () => {
      await ask(`/brokers/${id}/remove`);
    },
  };
}

async function administer(url: string, statement: string): Promise<void> {
  const client = new pg.Client({ connectionString: url });
  await client.connect();
  try {
    await client.query(statement);
  } finally {
    await client.end();
  }
}

interface KeeperAnswer {
  readonly url: string;
  readonly id: string;
  readonly error?: string;
}

/** What is built first can take longer than fetch waits for an answer. To ask again is to wait on: it is started once. */
async function askPatiently(route: string): Promise<KeeperAnswer> {
  try {
    return await ask(route);
  } catch (error) {
    const { cause } = error as { readonly cause?: { readonly code?: unknown } };
    if (cause?.code === 'UND_ERR_HEADERS_TIMEOUT') return askPatiently(route);
    throw error;
  }
}

async function ask(route: string, body: object = {}): Promise<KeeperAnswer> {
  // `fetch` gives up after five minutes, and the first request for a service may have to compile it.
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(inject('keeper') + route, { method: 'POST' }, resolve)
      .once('error', reject)
      .end(JSON.stringify(body));
  });
  // The keeper is ours: its answers have this shape.
  const answer = (await json(response)) as KeeperAnswer;
  if (response.statusCode !== 200) throw new Error(answer.error ?? `the keeper answered ${response.statusCode}`);
  return answer;
}
