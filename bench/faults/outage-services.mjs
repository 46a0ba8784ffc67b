// A legacy service that changes prices, on each client, and its rewrite by the real command line.
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { promisify } from 'node:util';
import { installInRepository, installRuntime } from '../../scripts/installed-runtime.mjs';

const repository = path.resolve(import.meta.dirname, '../..');
const tools = createRequire(path.join(repository, 'test/tools/mongodb-7/package.json'));

const bullmq = (options) => `const { Queue } = require('bullmq');

const queue = new Queue(process.env.DESTINATION, { connection: { url: process.env.BROKER_URL${options} } });
queue.on('error', () => {});

async function announce(change) {
  await queue.add('price.changed', change);
}
`;

/** The file that talks to the broker. A replica takes requests whether it is connected or not. */
const clients = {
  amqplib: `const amqp = require('amqplib');

let channel;

async function connect() {
  try {
    const connection = await amqp.connect(process.env.BROKER_URL, { timeout: 5000 });
    connection.on('error', () => {});
    channel = await connection.createChannel();
    connection.on('close', () => setTimeout(connect, 1000));
  } catch {
    setTimeout(connect, 1000);
  }
}
connect();

async function announce(change) {
  channel.sendToQueue(process.env.DESTINATION, Buffer.from(JSON.stringify(change)), { persistent: true });
}
`,
  kafkajs: `const { Kafka, logLevel } = require('kafkajs');

const producer = new Kafka({ brokers: [process.env.BROKER_URL], logLevel: logLevel.NOTHING }).producer();

function connect() {
  producer.connect().catch(() => setTimeout(connect, 1000));
}
connect();

async function announce(change) {
  await producer.send({ topic: process.env.DESTINATION, messages: [{ key: change.sku, value: JSON.stringify(change) }] });
}
`,
  bullmq: bullmq(''),
  'bullmq-failing': bullmq(', enableOfflineQueue: false'),
};

/** Each database's package, the file that connects, and the handler's write. */
const stores = {
  postgresql: {
    driver: 'pg',
    connect: "const { Pool } = require('pg');\n\nconst db = new Pool({ connectionString: process.env.DATABASE_URL });",
    write: "db.query('INSERT INTO prices (sku, version) VALUES ($1, $2)', [sku, version])",
  },
  mariadb: {
    driver: 'mysql2',
    connect: "const mysql = require('mysql2/promise');\n\nconst db = mysql.createPool(process.env.DATABASE_URL);",
    write: "db.query('INSERT INTO prices (sku, version) VALUES (?, ?)', [sku, version])",
  },
  mongodb: {
    driver: 'mongodb',
    connect: "const { MongoClient } = require('mongodb');\n\nconst client = new MongoClient(process.env.DATABASE_URL);\nconst db = client.db();",
    write: "db.collection('prices').insertOne({ sku, version })",
  },
};

const toSources = ({ connect, write }) => ({
  'src/db.js': `${connect}

module.exports = { db };
`,
  'src/prices.js': `const { announce } = require('./bus');
const { db } = require('./db');

async function changePrice(sku, version) {
  await ${write};
  await announce({ sku, version });
}

module.exports = { changePrice };
`,
  'src/main.js': `const { createServer } = require('node:http');
const { changePrice } = require('./prices');

const server = createServer((request, response) => {
  const [, sku, version] = request.url.split('/');
  changePrice(sku, Number(version)).then(
    () => response.end(),
    (error) => response.writeHead(500).end(String(error)),
  );
});
// On a busy machine, the usual timeout would close a connection that the load is about to use.
server.keepAliveTimeout = 0;
server.listen(0, '127.0.0.1', () => process.send(server.address().port));
process.on('disconnect', () => process.exit());
`,
});

/** Writes the service into a folder. */
export function writeService(folder, client, dialect) {
  const packages = [stores[dialect].driver, client.replace('-failing', '')];
  const dependencies = {};
  for (const name of ['src', 'node_modules']) mkdirSync(path.join(folder, name), { recursive: true });
  for (const name of packages) {
    const home = tools.resolve(name).replace(new RegExp(`(?<=node_modules/${name})/.*`), '');
    dependencies[name] = JSON.parse(readFileSync(path.join(home, 'package.json'), 'utf8')).version;
    symlinkSync(home, path.join(folder, 'node_modules', name), 'junction');
  }
  const files = { ...toSources(stores[dialect]), 'src/bus.js': `${clients[client]}\nmodule.exports = { announce };\n`, 'package.json': JSON.stringify({ name: 'prices', dependencies }) };
  for (const [file, text] of Object.entries(files)) writeFileSync(path.join(folder, file), text);
}

export async function rewriteService(folder, dialect) {
  const tool = dialect === 'mongodb' ? '' : ` --tool sql --database ${dialect}`;
  for (const command of ['init', `migration outbox --write${tool}`, 'rewrite changePrice --to dual-publish --write']) await outboxify(folder, command);
  await installInRepository();
  installRuntime(folder);
}

export function outboxify(cwd, command) {
  return promisify(execFile)(process.execPath, [path.join(repository, 'bin/outboxify.js'), ...command.split(' ')], { cwd });
}
