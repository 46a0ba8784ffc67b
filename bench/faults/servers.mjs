// Databases and brokers that can be stopped, killed and started again with their data.
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { startKafka, startKafkaCluster } from '../../scripts/services/kafka.mjs';
import { startMariadb } from '../../scripts/services/mariadb.mjs';
import { startMongodb } from '../../scripts/services/mongodb.mjs';
import { startPostgres } from '../../scripts/services/postgres.mjs';
import { startBroker } from '../../scripts/services/rabbitmq.mjs';
import { startRedis } from '../../scripts/services/redis.mjs';
import { createStatements } from '../../dist/src/sql/create.js';
import { defaultTables, specOf } from '../../dist/src/sql/tables.js';
import { withConnection } from '../../dist/src/check/schema/connection.js';

/** What is committed outlives a crash of the server, as in production; of the machine it need not. */
const durable = { postgresql: (name) => `ALTER DATABASE ${name} SET synchronous_commit = on`, mariadb: () => 'SET GLOBAL innodb_flush_log_at_trx_commit = 2' };
const business = ['CREATE TABLE orders (id int PRIMARY KEY)', 'CREATE TABLE effects (consumer varchar(20) NOT NULL, order_id int NOT NULL)'];

/** Starts what is asked for first, with these settings; with `shared`, takes the servers of a test run, which no fault may touch. */
export function createServers(shared, settings = {}) {
  const directory = mkdtempSync(path.join(tmpdir(), 'outboxify-faults-'));
  chmodSync(directory, 0o755);
  const started = new Map();
  const once = (name, start) => {
    if (!started.has(name)) started.set(name, shared[name] ? Promise.resolve({ url: shared[name], stop: () => undefined }) : start(directory, settings[name]));
    return started.get(name);
  };
  const servers = {
    postgresql: () => once('postgresql', startPostgres),
    mariadb: () => once('mariadb', startMariadb),
    mongodb: () => once('mongodb', startMongodb),
    rabbitmq: () => once('rabbitmq', startBroker),
    redis: () => once('redis', startRedis),
    kafka: () => once('kafka', startKafka),
    /** A Kafka that sends its clients to this port. */
    kafkaBehind: (port) => once(`kafka:${port}`, (home) => startKafka(home, { 'advertised.listeners': `PLAINTEXT://127.0.0.1:${port}` })),
    'kafka-cluster': () => once('kafka-cluster', startKafkaCluster),
    /** A database with the generated tables and those of the business. */
    async createDatabase(dialect, name) {
      const server = (await servers[dialect]()).url;
      await execute(server, `CREATE DATABASE ${name}`, ...(shared[dialect] ? [] : [durable[dialect](name)]));
      const url = new URL(server);
      url.pathname = `/${name}`;
      const tables = ['outbox', 'inbox'].flatMap((role) => createStatements(specOf(defaultTables, role), { schema: null, name: role, dialect }));
      await execute(url.href, ...tables, ...business);
      return { url: url.href, drop: () => execute(server, `DROP DATABASE ${name}${dialect === 'postgresql' ? ' WITH (FORCE)' : ''}`) };
    },
    /** Down for a while, then back with its data. */
    async interrupt(name, { how = 'kill', downMs }) {
      const server = await servers[name]();
      await server[how]();
      await new Promise((resolve) => { setTimeout(resolve, downMs); });
      await server.start();
      if (name === 'mariadb') await execute(server.url, durable.mariadb());
    },
    async end() {
      await Promise.allSettled([...started.values()].map(async (server) => { const { stop, remove = stop } = await server; await remove(); }));
      rmSync(directory, { recursive: true, force: true });
    },
  };
  return servers;
}

function execute(url, ...statements) {
  return withConnection(url, async (connection) => { for (const statement of statements) await connection.execute(statement); }, { isWriting: true });
}
