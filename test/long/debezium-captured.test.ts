import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { readFileSync, rmSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { Kafka, logLevel, type KafkaMessage } from 'kafkajs';
import { DataSource } from 'typeorm';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createStatements } from '../../src/sql/create.js';
import { defaultTables, specOf } from '../../src/sql/tables.js';
import { temporaryProject } from '../project.js';
import { run, runOk } from '../command-line.js';
import { editFile } from '../files.js';
import { eventually } from '../services/relay/relay-kit.js';
import { kafkaConnect, service } from '../services/service.js';
import { createConnector, statementsOf } from './connector.js';

const [kafka, connectors] = [await service('kafka'), await service('connect')];
const databases = [
  { dialect: 'postgresql', name: 'shop', server: await service('postgres-logical') },
  { dialect: 'mysql', name: 'kiosk', server: await service('mysql') },
  { dialect: 'mariadb', name: 'market', server: await service('mariadb-binlog') },
] as const;

function projectOf(name: string, dialect: string): string {
  const driver = dialect === 'postgresql' ? 'pg' : 'mysql2';
  const root = temporaryProject({
    'package.json': JSON.stringify({ name, dependencies: { knex: '^3', [driver]: '*', kafkajs: '^2' } }),
    'outboxify.json': JSON.stringify({ schemaVersion: 1, services: [{ name, root: '.', database: dialect }] }),
    'src/db.js': `const knex = require('knex');
const db = knex({ client: '${driver}', connection: process.env.DATABASE_URL });
module.exports = { db };
`,
    'src/orders.js': `const { Kafka, logLevel } = require('kafkajs');
const { db } = require('./db');

const producer = new Kafka({ brokers: [process.env.KAFKA_BROKERS], logLevel: logLevel.NOTHING }).producer();

async function placeOrder(id) {
  await db('orders').insert({ id });
  await producer.send({
    topic: '${name}.orders',
    messages: [
      { key: 'kü-1', value: JSON.stringify({ id, name: 'Zoë "Z"' }), headers: { 'x-tenant': 'ä\\\\b', id: '7' } },
      { key: Buffer.from([0, 255]), value: Buffer.from([255, 0]), headers: { 'x-tenant': Buffer.from([254]) } },
      { value: 'no "key"\\n' },
      { key: 'k'.repeat(300), value: null },
      { key: '', value: '' },
    ],
  });
}

async function payOrder(id) {
  await db('orders').insert({ id });
  await producer.send({ topic: '${name}.paid', messages: [{ key: '1', value: '[1]', headers: { 'X-Tenant': 'b' } }] });
}

module.exports = { placeOrder, payOrder, producer };
`,
  });
  symlinkSync(path.resolve('node_modules'), path.join(root, 'node_modules'));
  return root;
}

/** A JSON column changes the spacing and the order of keys. */
function toComparable(topic: string, partition: number, { key, value, headers }: KafkaMessage) {
  const body: unknown = /^[{[]/.test(String(value)) ? JSON.parse(String(value)) : value;
  return { topic, partition: key === null ? null : partition, key, body, headers };
}

describe.each(databases.filter(({ server }) => server.available && kafka.available && connectors.available))(
  'Debezium on $dialect, with the default rewrite',
  ({ dialect, name, server }) => {
    it("repeats the handler's messages, also those of a handler that is rewritten later", async () => {
      const isPostgres = dialect === 'postgresql';
      const connect = async (url: string): Promise<DataSource> => {
        const source = await new DataSource({ type: isPostgres ? 'postgres' : dialect, url }).initialize();
        onTestFinished(() => source.destroy());
        return source;
      };
      await (await connect(server.url)).query(`CREATE DATABASE ${name}`);
      const url = new URL(`/${name}`, server.url);
      const database = await connect(url.href);
      const table = createStatements(specOf(defaultTables, 'outbox'), { schema: null, name: 'outbox', dialect });
      for (const statement of [...table, 'CREATE TABLE orders (id integer PRIMARY KEY)'])
        await database.query(statement);

      const root = projectOf(name, dialect);
      const file = (suffix: string): string => path.join(root, 'deploy', `outbox-connector.${suffix}`);
      const read = (suffix: string): string => readFileSync(file(suffix), 'utf8');
      const applied = new Set<string>();
      const runSql = async (suffix: string): Promise<void> => {
        const statements = isPostgres ? [read(suffix)] : statementsOf(read(suffix));
        for (const statement of statements.filter((each) => !applied.has(each))) await database.query(statement);
        for (const statement of statements) applied.add(statement);
      };
      const call = (handler: string): Promise<unknown> =>
        promisify(execFile)(
          process.execPath,
          [
            // KafkaJS sets such a timer itself.
            '--disable-warning=TimeoutNegativeWarning',
            '-e',
            `const m = require('./src/orders'); m.producer.connect().then(() => m.${handler}).then(() => process.exit())`,
          ],
          { cwd: root, env: { DATABASE_URL: url.href, KAFKA_BROKERS: kafka.url, KAFKAJS_NO_PARTITIONER_WARNING: '1' } },
        );
      await runOk(root, ['migration', 'outbox', '--manual', '--write']);
      await runOk(root, ['rewrite', 'placeOrder', '--to', 'dual-publish', '--write']);
      const explicit = `routes = { noted: { transport: 'kafka', topic: '${name}.paid' },`;
      editFile(root, 'src/outbox/routes.js', (text) => text.replace('routes = {', explicit));
      await runOk(root, ['relay', '--cdc', 'debezium', '--force', 'the test subscribes', '--write']);
      await runSql('sql');
      await runSql('captured.sql');
      await database.query(
        isPostgres
          ? `ALTER ROLE ${name}_outbox PASSWORD 'secret'`
          : `ALTER USER '${name}_outbox'@'%' IDENTIFIED BY 'secret' ACCOUNT UNLOCK`,
      );

      const client = new Kafka({ brokers: [kafka.url], logLevel: logLevel.NOTHING });
      const topics = [`${name}.orders`, `${name}.paid`];
      const [admin, consumer] = [client.admin(), client.consumer({ groupId: name, maxWaitTimeInMs: 100 })];
      onTestFinished(() => consumer.disconnect());
      await admin.createTopics({ topics: topics.map((topic) => ({ topic, numPartitions: 3 })), waitForLeaders: true });
      await admin.disconnect();
      const received: ReturnType<typeof toComparable>[] = [];
      await consumer.subscribe({ topics, fromBeginning: true });
      await consumer.run({
        eachMessage: async ({ topic, partition, message }) =>
          void received.push(toComparable(topic, partition, message)),
      });
      const take = async (count: number): Promise<typeof received> => {
        await eventually(
          () => received,
          ({ length }) => length >= count,
          90_000,
        );
        return received.splice(0);
      };
      const expectPairs = (messages: typeof received, count: number): void => {
        const idOf = ({ headers }: (typeof received)[number]): string => String(headers?.['eventId']);
        const ids = [...new Set(messages.map(idOf))];
        expect(ids).toHaveLength(count);
        for (const [first, ...copies] of ids.map((id) => messages.filter((each) => idOf(each) === id)))
          expect(copies).toEqual([first]);
      };

      const settings = { HOST: url.hostname, PORT: url.port, NAME: name, USER: `${name}_outbox`, PASSWORD: 'secret' };
      const variables = Object.entries({ ...settings, SERVER_ID: '5402', KAFKA: kafka.url });
      const worker = await kafkaConnect(
        Object.fromEntries(variables.map(([key, value]) => [`${name.toUpperCase()}_OUTBOX_DB_${key}`, value])),
      );
      onTestFinished(() => worker.remove());
      await createConnector(worker.url, read('json').replace('"10000"', '"500"'));
      const readers = isPostgres
        ? `SELECT 1 FROM pg_replication_slots WHERE slot_name = '${name}_outbox' AND active`
        : `SELECT 1 FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%' AND user = '${name}_outbox'`;
      await eventually(
        () => database.query<readonly object[]>(readers),
        ({ length }) => length > 0,
        60_000,
      );

      expect(await call('placeOrder(1)')).toMatchObject({ stderr: '' });
      expectPairs(await take(10), 5);

      const id = randomUUID();
      await database.query("UPDATE outbox SET status = 'sent'");
      await database.query('DELETE FROM outbox');
      await database.query(
        `INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload)
          VALUES (${isPostgres ? `'${id}'` : `X'${id.replaceAll('-', '')}'`}, 'Order', '7', 'noted', '{"a":1}')`,
      );
      const [row, ...others] = await take(1);
      expect([row, others]).toMatchObject([{ topic: `${name}.paid`, key: Buffer.from('7'), body: { a: 1 } }, []]);
      expect(row?.headers).toEqual({ id: Buffer.from(id), eventId: Buffer.from(id), eventType: Buffer.from('noted') });

      await runOk(root, ['rewrite', 'payOrder', '--to', 'dual-publish', '--force', 'the test subscribes', '--write']);
      expect((await run(root, ['check'])).stdout).toContain("The connector lacks the header 'X-Tenant'");
      for (const suffix of ['json', 'strimzi.yaml', 'captured.sql']) rmSync(file(suffix));
      await runOk(root, ['relay', '--cdc', 'debezium', '--force', 'the test subscribes', '--write']);
      await runSql('captured.sql');
      const { config } = JSON.parse(read('json')) as { readonly config: object };
      const updated = await fetch(`${worker.url}/connectors/${name}-outbox/config`, {
        method: 'PUT',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(config),
      });
      expect(updated.status).toBe(200);
      expect(await call('payOrder(2)')).toMatchObject({ stderr: '' });
      // A connector that restarts may repeat what it had sent.
      const isNew = ({ headers }: (typeof received)[number]): boolean => headers?.['X-Tenant'] !== undefined;
      expectPairs(
        await eventually(
          () => received.filter(isNew),
          ({ length }) => length > 1,
          90_000,
        ),
        1,
      );
      const { stdout } = await run(root, ['check', '--db', url.href]);
      expect(JSON.parse(stdout)).toMatchObject({ problems: [] });
    });
  },
);
