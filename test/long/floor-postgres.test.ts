import { randomBytes } from 'node:crypto';
import { appendFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { runOk } from '../command-line.js';
import {
  buildOldService,
  expectExplicitProtection,
  expectProtection,
  waitForLines,
  type OldService,
} from '../services/outbox-code/floor-kit.js';
import { hasServers, onPostgres, withBull } from '../services/outbox-code/floor-postgres.js';
import { service } from '../services/service.js';

const [node, oldestNode, rabbitmq, aws] = await Promise.all([
  service('node-12'),
  service('node-12.18'),
  service('rabbitmq'),
  service('aws'),
]);

const asSql = ['init', 'migration outbox --tool sql --write'];

const onSequelize = (version: string, cli: string, head = ''): OldService => ({
  dependencies: { sequelize: version, 'sequelize-cli': cli, pg: '7.18.2', bull: '3.22.0', bluebird: '3.7.2' },
  files: {
    '.sequelizerc': "module.exports = { 'migrations-path': 'migrations' };\n",
    'config/config.json': '{ "development": { "use_env_variable": "DATABASE_URL", "dialect": "postgres" } }\n',
    'src/db.js': `${head}const Sequelize = require('sequelize');

const options = { dialect: 'postgres', logging: false, pool: { max: 10 } };
const sequelize = new Sequelize(process.env.DATABASE_URL, options);
const Hive = sequelize.define('hive', { label: Sequelize.STRING }, { timestamps: false });

module.exports = { sequelize, Hive };
`,
    'src/hives.js': withBull('Hive', 'Hive.create({ label })'),
  },
  migrate: ['node_modules/sequelize-cli/lib/sequelize', 'db:migrate'],
});

const inTransaction = ({ files, ...rest }: OldService): OldService => {
  const insert = 'sequelize.transaction((transaction) => Hive.create({ label }, { transaction }))';
  return { ...rest, files: { ...files, 'src/hives.js': withBull('sequelize, Hive', insert) } };
};

const pool =
  "const { Pool } = require('pg');\n\nconst pool = new Pool({ connectionString: process.env.DATABASE_URL });\n";
const insertRow = "pool.query('INSERT INTO hives (label) VALUES ($1)', [label])";
/** Before 7.9, pg cannot log in to the tests' server. */
const onPg = (dependencies: OldService['dependencies'], hives: string): OldService => ({
  dependencies: { pg: '7.9.0', ...dependencies },
  files: { 'src/db.js': `${pool}\nmodule.exports = { pool };\n`, 'src/hives.js': hives },
  setUp: asSql,
});
const publishing = (head: string, publish: string): string => `const { pool } = require('./db');
${head}

async function addHive(label) {
  await ${insertRow};
  await ${publish};
}

const addPlain = (label) => ${insertRow};

module.exports = { start, addHive, addPlain, consume };
`;

const bookshelf: OldService = {
  dependencies: { knex: '0.20.0', bookshelf: '1.1.0', pg: '7.18.2', bull: '3.0.0', bluebird: '3.7.2' },
  files: {
    'knexfile.js': "module.exports = { client: 'pg', connection: process.env.DATABASE_URL };\n",
    'src/db.js': `global.Promise = require('bluebird');

const knex = require('knex')({ client: 'pg', connection: process.env.DATABASE_URL });
const bookshelf = require('bookshelf')(knex);

const Hive = bookshelf.Model.extend({ tableName: 'hives' });

module.exports = { Hive };
`,
    'src/hives.js': withBull('Hive', 'new Hive({ label }).save()'),
  },
  migrate: ['node_modules/knex/bin/cli.js', 'migrate:latest'],
};

const babel: OldService = {
  dependencies: {
    '@babel/cli': '7.5.5',
    '@babel/core': '7.5.5',
    '@babel/preset-env': '7.5.5',
    pg: '7.18.2',
    bull: '3.22.0',
  },
  files: {
    '.babelrc': '{ "presets": [["@babel/preset-env", { "targets": { "node": "8" } }]] }\n',
    'src/db.js': `${pool.replace("const { Pool } = require('pg')", "import { Pool } from 'pg'")}\nexport { pool };\n`,
    'src/hives.js': withBull('pool', insertRow)
      .replace(/const (.*) = require\((.*)\)/g, 'import $1 from $2')
      .replace('module.exports =', 'export'),
  },
  setUp: asSql,
  build: ['node_modules/@babel/cli/bin/babel.js', 'src', '--out-dir', 'dist'],
};

const compilerOptions = { target: 'es5', lib: ['es2017'], strict: true, esModuleInterop: true, outDir: 'dist' };
const typescript: OldService = {
  dependencies: {
    typescript: '3.8.3',
    '@types/node': '10.17.13',
    '@types/bull': '3.12.0',
    '@types/ioredis': '4.14.9',
    knex: '0.20.13',
    pg: '7.18.2',
    bull: '3.13.0',
    jest: '24.9.0',
  },
  files: {
    'tsconfig.json': JSON.stringify({ compilerOptions: { ...compilerOptions, types: ['node'] }, include: ['src'] }),
    'src/db.ts': `import Knex from 'knex';

export const knex = Knex({ client: 'pg', connection: process.env.DATABASE_URL });
`,
    'src/hives.ts': withBull('knex', "knex('hives').insert({ label })")
      .replace(/const (.*) = require\((.*)\)/g, 'import $1 from $2')
      .replace('module.exports =', 'export')
      .replace(/process\.env\.\w+/g, '$&!')
      .replaceAll('(label) {', '(label: string) {')
      .replace('(print)', '(print: (label: string) => void)'),
  },
  setUp: asSql,
};

describe.skipIf(!node.available || !oldestNode.available || !hasServers)('an old service on PostgreSQL', () => {
  it.each<[string, OldService, string]>([
    ['Sequelize 4, Node 12.18', onSequelize('4.44.4', '5.5.1'), oldestNode.url],
    ['Sequelize 4, in a transaction of its own', inTransaction(onSequelize('4.44.4', '5.5.1')), node.url],
    [
      'Sequelize 5, a global Bluebird',
      onSequelize('5.22.4', '5.5.1', "global.Promise = require('bluebird');\n"),
      node.url,
    ],
    ['Knex 0.20.0, Bookshelf, Bull 3.0, a global Bluebird', bookshelf, node.url],
    ['Babel 7.5', babel, node.url],
  ])('is protected: %s', async (_, old, program) => {
    const surroundings = await onPostgres(program);
    await expectProtection(await buildOldService(old, surroundings), surroundings);
    await expectExplicitProtection(old, await onPostgres(program));
  });

  it('is protected with TypeScript 3.8 and the target ES5, which Jest 24 loads too', async () => {
    const surroundings = await onPostgres(node.url);
    const built = await buildOldService(typescript, surroundings);
    await expectProtection(built, surroundings);

    const test = "test('loads', () => expect(require('./dist/outbox').withOutbox).toBeInstanceOf(Function));\n";
    writeFileSync(path.join(built.root, 'loads.test.js'), test);
    await built.node('node_modules/jest/bin/jest.js', '--env=node', '--forceExit', '--no-cache', 'loads.test.js');

    for (const command of ['migration inbox --tool sql --write', 'relay --force old --write'])
      await runOk(built.root, command.split(' '));
    await built.node('node_modules/typescript/bin/tsc');
  });

  it('loads the package on a Node without patterns in exports', async () => {
    const surroundings = await onPostgres(oldestNode.url);
    const old = onPg({ bull: '3.22.0' }, withBull('pool', insertRow));
    await expectProtection(await buildOldService({ ...old, setUp: asSql }, surroundings), surroundings);
  });

  it('runs as legacy code where its promises lose the async context', async () => {
    const surroundings = await onPostgres(node.url);
    const built = await buildOldService(onSequelize('5.22.4', '5.5.1'), surroundings);
    const likeOldBluebird = 'Sequelize.Promise.config({ asyncHooks: false });\nSequelize.Promise.config = () => {};\n';
    appendFileSync(path.join(built.root, 'src/db.js'), likeOldBluebird);
    expect(await waitForLines(built.start('together'), 'done')).toContain('a promise has lost the async context');
    expect(new Set(await surroundings.database.column('hives', 'xmin::text')).size).toBe(40);
  });

  it.skipIf(!rabbitmq.available)('is protected: pg 7.9, amqplib 0.5', async () => {
    const head = `const amqp = require('amqplib');

let channel;
async function start() {
  channel = await (await amqp.connect(process.env.AMQP_URL)).createChannel();
  await channel.assertQueue(process.env.QUEUE, { expires: 600000 });
}
const consume = (print) =>
  channel.consume(process.env.QUEUE, ({ content }) => print(JSON.parse(content).label), { noAck: true });`;
    const publish = 'channel.sendToQueue(process.env.QUEUE, Buffer.from(JSON.stringify({ label })))';
    const surroundings = await onPostgres(node.url, { AMQP_URL: rabbitmq.url });
    const built = await buildOldService(onPg({ amqplib: '0.5.1' }, publishing(head, publish)), surroundings);
    await expectProtection(built, surroundings);
  });

  it.skipIf(!aws.available)('is protected: aws-sdk 2', async () => {
    const head = `const AWS = require('aws-sdk');

const sqs = new AWS.SQS({ endpoint: process.env.SQS_URL, region: 'us-east-1' });
let QueueUrl;
async function start() {
  ({ QueueUrl } = await sqs.createQueue({ QueueName: process.env.QUEUE }).promise());
}
async function consume(print) {
  for (;;) {
    const { Messages = [] } = await sqs.receiveMessage({ QueueUrl, VisibilityTimeout: 600, WaitTimeSeconds: 1 }).promise();
    for (const { Body } of Messages) print(JSON.parse(Body).label);
  }
}`;
    const publish = 'sqs.sendMessage({ QueueUrl, MessageBody: JSON.stringify({ label }) }).promise()';
    const key = randomBytes(8).toString('hex');
    const env = {
      SQS_URL: aws.url,
      AWS_ACCESS_KEY_ID: key,
      AWS_SECRET_ACCESS_KEY: key,
      AWS_EC2_METADATA_DISABLED: 'true',
    };
    const surroundings = await onPostgres(node.url, env);
    const built = await buildOldService(onPg({ 'aws-sdk': '2.600.0' }, publishing(head, publish)), surroundings);
    await expectProtection(built, surroundings);
  });
});
