import { randomBytes } from 'node:crypto';
import { createRequire } from 'node:module';
import path from 'node:path';
import { describe, it, onTestFinished } from 'vitest';
import {
  expectExplicitProtection,
  expectProtection,
  type OldService,
  type Surroundings,
} from '../services/outbox-code/floor-kit.js';
import { withBull } from '../services/outbox-code/floor-postgres.js';
import { service } from '../services/service.js';
import { buildWithRelay, expectOwnChecks } from './floor-checks.js';

const [node, server, redis] = await Promise.all([service('node-12'), service('mongodb'), service('redis')]);

interface Client {
  db(name?: string): {
    aggregate(stages: object[]): { toArray(): Promise<{ lsid: object }[]> };
    command(command: object): Promise<unknown>;
    collection(name: string): { find(): { toArray(): Promise<Record<string, unknown>[]> } };
    createCollection(name: string): Promise<unknown>;
    dropDatabase(): Promise<unknown>;
  };
  close(): Promise<void>;
}

/** A killed process leaves its transactions open for a minute or more, and dropping the database would wait for them. */
async function abortTransactions(client: Client, appName: string): Promise<void> {
  const admin = client.db('admin');
  const stages = [{ $currentOp: { idleSessions: true } }, { $match: { appName, transaction: { $exists: true } } }];
  for (const { lsid } of await admin.aggregate(stages).toArray()) await admin.command({ killSessions: [lsid] });
}

async function onMongodb(): Promise<Surroundings> {
  const { MongoClient } = createRequire(path.resolve('test/tools/mongodb-6/package.json'))('mongodb') as {
    readonly MongoClient: new (url: string) => Client;
  };
  const url = new URL(server.url);
  const appName = `apiary_${randomBytes(5).toString('hex')}`;
  url.pathname = appName;
  url.searchParams.set('appName', appName);
  const client = new MongoClient(url.href);
  onTestFinished(async () => {
    await abortTransactions(client, appName);
    await client.db().dropDatabase();
    await client.close();
  });
  await client.db().createCollection('hives');
  const column = async (table: string, name: string): Promise<unknown[]> =>
    (await client.db().collection(table).find().toArray()).map((document) => document[name]);
  const run = (): Promise<void> => Promise.reject(new Error('MongoDB takes no SQL'));
  return { node: node.url, database: { url: url.href, run, column }, env: { REDIS_URL: redis.url } };
}

const options = '{ useNewUrlParser: true, useUnifiedTopology: true }';
const setUp = ['init', 'migration outbox --write', 'migration inbox --write'];
const migrate = ['node_modules/migrate-mongo/bin/migrate-mongo.js', 'up'];
const common = { bull: '3.13.0', 'migrate-mongo': '8.1.4' };
const config = {
  'migrate-mongo-config.js': `module.exports = {
  mongodb: { url: process.env.DATABASE_URL, options: ${options} },
  migrationsDir: 'migrations',
  changelogCollectionName: 'changelog',
};
`,
};
const hives = (names: string, insert: string): string =>
  withBull(`connect, ${names}`, insert).replace('visits.isReady()', 'Promise.all([connect(), visits.isReady()])');

const mongoose = (promises = ''): OldService => ({
  dependencies: { mongoose: '5.10.0', bluebird: '3.7.2', ...common },
  files: {
    ...config,
    'src/db.js': `const mongoose = require('mongoose');
${promises}
const Hive = mongoose.model('Hive', new mongoose.Schema({ label: String }));

const connect = () => mongoose.connect(process.env.DATABASE_URL, ${options});

module.exports = { connect, Hive };
`,
    'src/hives.js': hives('Hive', 'Hive.create({ label })'),
  },
  setUp,
  migrate,
});

const driver = (promises = ''): OldService => ({
  dependencies: { mongodb: '3.6.0', bluebird: '3.5.3', ...common },
  files: {
    ...config,
    'src/db.js': `${promises}
const { MongoClient } = require('mongodb');

const client = new MongoClient(process.env.DATABASE_URL, ${options});

const connect = () => client.connect();

module.exports = { connect, client };
`,
    'src/hives.js': hives('client', "client.db().collection('hives').insertOne({ label })"),
  },
  setUp,
  migrate,
});

const typed: OldService = {
  dependencies: {
    mongoose: '5.10.0',
    typescript: '4.1.6',
    '@types/mongoose': '5.7.36',
    '@types/mongodb': '3.5.27',
    '@types/bson': '4.0.2',
    '@types/bull': '3.13.0',
    '@types/ioredis': '4.16.0',
    '@types/node': '14.14.22',
    ...common,
  },
  files: {
    ...config,
    'tsconfig.json': JSON.stringify({
      compilerOptions: {
        strict: true,
        target: 'es2019',
        module: 'commonjs',
        esModuleInterop: true,
        skipLibCheck: true,
        rootDir: 'src',
        outDir: 'dist',
      },
      include: ['src'],
    }),
    'src/hives.ts': `import Queue from 'bull';
import mongoose from 'mongoose';

const Hive = mongoose.model<mongoose.Document & { label: string }>('Hive', new mongoose.Schema({ label: String }));
const visits = new Queue(process.env.QUEUE!, process.env.REDIS_URL!);

export async function start(): Promise<void> {
  await mongoose.connect(process.env.DATABASE_URL!, ${options});
  await visits.isReady();
}

export async function addHive(label: string): Promise<void> {
  await new Hive({ label }).save();
  await visits.add({ label });
}

export async function addPlain(label: string): Promise<void> {
  await new Hive({ label }).save();
}

export const consume = (print: (label: string) => void) => visits.process(async (job) => print(job.data.label));
`,
  },
  setUp,
  migrate,
};

const globalBluebird = "global.Promise = require('bluebird');";

describe.skipIf(!node.available || !server.available || !redis.available)('on Node 12', () => {
  it.each([
    ['Mongoose 5.10 in TypeScript', typed],
    ['Mongoose 5.10', mongoose()],
    ['Mongoose 5.10 with its own Bluebird', mongoose("mongoose.Promise = require('bluebird');")],
    ['Mongoose 5.10 with a global Bluebird', mongoose(globalBluebird)],
    ['mongodb 3.6', driver()],
    ['mongodb 3.6 with a global Bluebird', driver(globalBluebird)],
  ])('MongoDB protects a handler of %s', async (_, old) => {
    const surroundings = await onMongodb();
    const built = await buildWithRelay(old, surroundings);
    await expectProtection(built, surroundings);
    await expectOwnChecks(built, surroundings);
    await expectExplicitProtection(old, await onMongodb());
  });
});
