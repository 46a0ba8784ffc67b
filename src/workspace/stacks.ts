import type { Config, OrmId } from '../core/config.js';
import type { StacksSeen, UnsupportedStack } from '../core/stacks.js';
import { findManifests } from './manifests.js';
import { joinPath } from './paths.js';
import type { Workspace } from './workspace.js';

/** Dependency names that say through what a service writes: what the code of its outbox is written for. */
export const ormPackages: Readonly<Record<OrmId, readonly string[]>> = {
  typeorm: ['typeorm', '@nestjs/typeorm'],
  'mikro-orm': [
    '@mikro-orm/core',
    '@mikro-orm/nestjs',
    '@mikro-orm/postgresql',
    '@mikro-orm/mysql',
    '@mikro-orm/mariadb',
    '@mikro-orm/sqlite',
  ],
  prisma: ['@prisma/client', 'prisma', 'nestjs-prisma'],
  sequelize: ['sequelize', 'sequelize-typescript', '@nestjs/sequelize'],
  drizzle: ['drizzle-orm'],
  kysely: ['kysely'],
  knex: ['knex', 'objection', 'nest-knexjs'],
  pg: ['pg'],
  mysql2: ['mysql2'],
  mongoose: ['mongoose', '@nestjs/mongoose', '@typegoose/typegoose'],
  mongodb: ['mongodb'],
  doctrine: ['doctrine/orm', 'doctrine/doctrine-bundle', 'symfony/orm-pack'],
};

/** Dependency names that say that a service publishes or subscribes, by the bus's name. A client of Redis or of HTTP, or the types of Cloudflare's Workers, say nothing: most are there for something else. */
export const busPackages: Readonly<Record<string, readonly string[]>> = {
  'nest-microservices': ['@nestjs/microservices'],
  amqplib: ['amqplib', 'amqplib-as-promised'],
  'amqp-connection-manager': ['amqp-connection-manager'],
  'golevelup-rabbitmq': ['@golevelup/nestjs-rabbitmq'],
  kafkajs: ['kafkajs', '@confluentinc/kafka-javascript'],
  'node-rdkafka': ['node-rdkafka'],
  'kafka-node': ['kafka-node', 'no-kafka'],
  'platformatic-kafka': ['@platformatic/kafka'],
  nats: [
    'nats',
    'nats.ws',
    'ts-nats',
    '@nats-io/nats-core',
    '@nats-io/transport-node',
    '@nats-io/jetstream',
    'node-nats-streaming',
  ],
  bullmq: [
    'bullmq',
    'bull',
    '@nestjs/bullmq',
    '@nestjs/bull',
    'bee-queue',
    'kue',
    'node-resque',
    'actionhero',
    '@taskforcesh/bullmq-pro',
  ],
  'aws-messaging': [
    '@aws-sdk/client-sns',
    '@aws-sdk/client-sqs',
    '@aws-sdk/client-eventbridge',
    '@aws-sdk/client-kinesis',
    '@aws-sdk/client-firehose',
    '@aws-sdk/client-sfn',
    '@aws-sdk/client-batch',
    '@aws-sdk/client-scheduler',
    '@aws-sdk/client-iot-data-plane',
    'aws-sdk',
    'sqs-producer',
    'sqs-consumer',
    '@ssut/nestjs-sqs',
    'sst',
  ],
  'google-cloud': ['@google-cloud/pubsub', '@google-cloud/tasks'],
  'azure-messaging': [
    '@azure/functions',
    '@azure/service-bus',
    '@azure/event-hubs',
    '@azure/eventgrid',
    '@azure/storage-queue',
    'azure-sb',
  ],
  mqtt: ['mqtt', 'async-mqtt', 'aedes'],
  rascal: ['rascal'],
  orchestration: [
    'durable-functions',
    '@temporalio/client',
    'nestjs-temporal-core',
    '@dapr/dapr',
    'dapr-client',
    'zeebe-node',
    'workflow',
    '@camunda8/sdk',
  ],
  moleculer: ['moleculer', '@moleculer/channels'],
  'database-queues': ['pg-boss', 'graphile-worker', 'agenda', '@hokify/agenda', '@pulsecron/pulse'],
  amqp10: ['rhea', 'rhea-promise'],
  stomp: ['stompit', '@stomp/stompjs'],
  pulsar: ['pulsar-client'],
  zeromq: ['zeromq'],
  'rabbitmq-clients': ['rabbitmq-client', '@cloudamqp/amqp-client', 'rabbitmq-stream-js-client', 'nestjs-rmq'],
  'rabbitmq-libraries': ['amqp', 'amqp-ts', 'rabbot', 'foo-foo-mq', 'wascally', 'jackrabbit', 'servicebus'],
  'message-queues': ['nsqjs', 'celery-node', 'cote', 'pg-listen', 'pg-pubsub'],
  'job-platforms': [
    'inngest',
    '@trigger.dev/sdk',
    '@hatchet-dev/typescript-sdk',
    '@upstash/qstash',
    '@upstash/workflow',
    'faktory-worker',
    '@cadence-mq/core',
  ],
  webhooks: ['svix', 'cloudevents'],
  medusa: [
    '@medusajs/framework',
    '@medusajs/medusa',
    '@medusajs/core-flows',
    '@medusajs/utils',
    '@medusajs/types',
    '@medusajs/workflows-sdk',
  ],
};

interface KnownStack {
  readonly title: string;
  /** `@scope/*` is every package of the scope. */
  readonly packages: readonly string[];
  /** A driver is what an ORM stands on, too: it says something only where no ORM is there. */
  readonly isDriver?: boolean;
  /** An adapter finds its writes. */
  readonly isRead?: boolean;
}

/** What writes to databases. The one list of them. */
const stacks: readonly KnownStack[] = [
  { title: 'TypeORM', packages: ormPackages.typeorm, isRead: true },
  { title: 'Prisma', packages: ['@prisma/client', 'prisma', 'nestjs-prisma'], isRead: true },
  {
    title: 'Mongoose',
    packages: ['mongoose', '@nestjs/mongoose', '@typegoose/typegoose', 'nestjs-typegoose'],
    isRead: true,
  },
  { title: 'MikroORM', packages: ['@mikro-orm/*', 'mikro-orm'], isRead: true },
  {
    title: 'Drizzle',
    packages: ['drizzle-orm', '@knaadh/nestjs-drizzle-pg', '@knaadh/nestjs-drizzle-postgres'],
    isRead: true,
  },
  { title: 'Sequelize', packages: ['sequelize', 'sequelize-typescript', '@nestjs/sequelize'], isRead: true },
  { title: 'moleculer-db', packages: ['moleculer-db', '@moleculer/database'], isRead: true },
  { title: 'Sequelize 7', packages: ['@sequelize/core'] },
  { title: 'Objection', packages: ['objection'], isRead: true },
  { title: 'Bookshelf', packages: ['bookshelf'], isRead: true },
  { title: 'Leoric', packages: ['leoric', 'egg-orm'], isRead: true },
  { title: 'Lucid', packages: ['@adonisjs/lucid'], isRead: true },
  { title: 'LoopBack', packages: ['@loopback/repository'], isRead: true },
  {
    title: 'Auth.js',
    packages: [
      '@auth/prisma-adapter',
      '@next-auth/prisma-adapter',
      '@auth/mongodb-adapter',
      '@auth/drizzle-adapter',
      '@auth/typeorm-adapter',
      '@auth/kysely-adapter',
      '@auth/mikro-orm-adapter',
      '@auth/sequelize-adapter',
      '@auth/pg-adapter',
    ],
    isRead: true,
  },
  { title: 'Medusa', packages: busPackages['medusa'] ?? [], isRead: true },
  { title: 'Strapi', packages: ['@strapi/strapi', 'strapi'], isRead: true },
  { title: 'Payload', packages: ['payload'], isRead: true },
  { title: 'Keystone', packages: ['@keystone-6/core'], isRead: true },
  { title: 'Parse', packages: ['parse', 'parse-server'], isRead: true },
  {
    title: 'Feathers',
    packages: [
      '@feathersjs/knex',
      '@feathersjs/mongodb',
      'feathers-mongoose',
      'feathers-sequelize',
      'feathers-knex',
      'feathers-mongodb',
      'feathers-objection',
    ],
    isRead: true,
  },
  { title: 'Sails', packages: ['sails', 'sails-hook-orm'], isRead: true },
  { title: 'Waterline', packages: ['waterline'] },
  {
    title: 'DynamoDB models',
    packages: [
      'dynamodb-toolbox',
      'dynamoose',
      'nestjs-dynamoose',
      'electrodb',
      'dynamodb-onetable',
      '@aws/dynamodb-data-mapper',
      '@nova-odm/mapper',
    ],
    isRead: true,
  },
  { title: 'Kysely', packages: ['kysely', 'nestjs-kysely'], isRead: true },
  { title: 'Knex', packages: ['knex', 'nest-knexjs', 'nestjs-knex'], isDriver: true, isRead: true },
  { title: 'Slonik', packages: ['slonik', 'nestjs-slonik'], isDriver: true, isRead: true },
  { title: 'pg-promise', packages: ['pg-promise'], isDriver: true, isRead: true },
  { title: 'Postgres.js', packages: ['postgres'], isDriver: true, isRead: true },
  {
    title: 'node-postgres',
    packages: [
      'pg',
      'pg-pool',
      '@neondatabase/serverless',
      '@vercel/postgres',
      '@databases/pg',
      '@fastify/postgres',
      'fastify-postgres',
    ],
    isDriver: true,
    isRead: true,
  },
  {
    title: 'MySQL2',
    packages: [
      'mysql2',
      'mysql',
      'promise-mysql',
      'serverless-mysql',
      '@databases/mysql',
      '@fastify/mysql',
      'fastify-mysql',
    ],
    isDriver: true,
    isRead: true,
  },
  { title: 'MariaDB', packages: ['mariadb'], isDriver: true, isRead: true },
  {
    title: 'SQLite',
    packages: ['better-sqlite3', 'sqlite3', 'sqlite', '@databases/sqlite'],
    isDriver: true,
    isRead: true,
  },
  { title: 'libSQL', packages: ['@libsql/client'], isDriver: true, isRead: true },
  { title: 'PlanetScale', packages: ['@planetscale/database'], isDriver: true, isRead: true },
  { title: 'PgTyped', packages: ['@pgtyped/runtime'], isDriver: true, isRead: true },
  { title: 'Zapatos', packages: ['zapatos'], isDriver: true, isRead: true },
  { title: 'Massive', packages: ['massive'], isRead: true },
  {
    title: 'MongoDB',
    packages: [
      'mongodb',
      'mongodb-legacy',
      'mongojs',
      'mongoist',
      'papr',
      'monk',
      '@fastify/mongodb',
      'fastify-mongodb',
    ],
    isDriver: true,
    isRead: true,
  },
  { title: 'Firestore', packages: ['@google-cloud/firestore', 'firebase-admin'], isDriver: true, isRead: true },
  { title: 'Datastore', packages: ['@google-cloud/datastore'], isDriver: true, isRead: true },
  { title: 'Spanner', packages: ['@google-cloud/spanner'], isDriver: true, isRead: true },
  { title: 'Azure Table Storage', packages: ['@azure/data-tables'], isDriver: true, isRead: true },
  { title: 'Cosmos DB', packages: ['@azure/cosmos'], isDriver: true, isRead: true },
  { title: 'Supabase', packages: ['@supabase/supabase-js'], isDriver: true, isRead: true },
  { title: 'Couchbase', packages: ['couchbase', 'ottoman'], isDriver: true, isRead: true },
  { title: 'CouchDB', packages: ['nano', 'pouchdb', 'pouchdb-core', 'pouchdb-node'], isDriver: true, isRead: true },
  { title: 'ArangoDB', packages: ['arangojs'], isDriver: true, isRead: true },
  { title: 'RethinkDB', packages: ['rethinkdb', 'rethinkdb-ts', 'rethinkdbdash'], isDriver: true, isRead: true },
  { title: 'NeDB', packages: ['nedb', 'nedb-promises', '@seald-io/nedb'], isDriver: true, isRead: true },
  {
    title: 'EventStoreDB',
    packages: ['@eventstore/db-client', '@kurrent/kurrentdb-client', 'node-eventstore-client'],
    isDriver: true,
    isRead: true,
  },
  {
    title: 'Neo4j',
    packages: ['neo4j-driver', 'neogma', 'neode', '@neo4j/graphql-ogm', 'cypher-query-builder'],
    isDriver: true,
    isRead: true,
  },
  { title: 'SQL Server', packages: ['mssql'], isDriver: true, isRead: true },
  { title: 'Oracle Database', packages: ['oracledb'], isDriver: true, isRead: true },
  { title: 'ClickHouse', packages: ['@clickhouse/client', '@clickhouse/client-web'], isDriver: true, isRead: true },
  { title: 'Cassandra', packages: ['cassandra-driver'], isDriver: true, isRead: true },
  { title: 'Tedious', packages: ['tedious'], isDriver: true },
  { title: 'DynamoDB', packages: ['@aws-sdk/client-dynamodb', '@aws-sdk/lib-dynamodb'], isDriver: true, isRead: true },
];

/** Titles of what is read. */
const supported: readonly string[] = stacks.filter(({ isRead }) => isRead === true).map(({ title }) => title);

/**
 * Looks at manifests and at the packages that files import: `imported` has one file for each. Beside an ORM that is read, only what is imported counts.
 * `isUsed`: the code was seen to read or write through one, whatever brought that into the project.
 */
export function findStacks(
  workspace: Workspace,
  { writers }: Pick<Config, 'writers'>,
  imported: ReadonlyMap<string, string>,
  isUsed = false,
): StacksSeen {
  // Who names the writers has told what else there is.
  if (writers.length > 0) return { hasOrm: true, unsupported: [], supported };
  const declared = new Map(
    findManifests(workspace)
      .flatMap(({ root, dependencies }) =>
        [...dependencies].map((name) => [name, joinPath(root, 'package.json')] as const),
      )
      .reverse(),
  );
  const isThere = (stack: KnownStack): boolean =>
    stackAmong(stack, imported).length > 0 || stackAmong(stack, declared).length > 0;
  const hasOrm = stacks.some((stack) => stack.isRead === true && isThere(stack));
  const candidates = hasOrm ? imported : new Map([...imported, ...declared]);
  const found = stacks
    .filter(({ isDriver, isRead }) => isRead !== true && (isDriver !== true || !hasOrm))
    .flatMap((stack) => stackAmong(stack, candidates));
  const orms = found.filter(({ isDriver }) => isDriver !== true);
  return {
    hasOrm: hasOrm || isUsed,
    unsupported: (orms.length > 0 ? orms : found).map(({ title, package: name, file }) => ({
      title,
      package: name,
      file,
    })),
    supported,
  };
}

/** Whether a package is one of those that write to databases, or that publish or subscribe. */
export function isKnownStack(name: string): boolean {
  return stacks.some((stack) => isOf(stack, name)) || Object.values(busPackages).some((names) => names.includes(name));
}

function isOf({ packages }: KnownStack, name: string): boolean {
  return packages.some((known) => (known.endsWith('/*') ? name.startsWith(known.slice(0, -1)) : name === known));
}

function stackAmong(
  stack: KnownStack,
  candidates: ReadonlyMap<string, string>,
): readonly (UnsupportedStack & Pick<KnownStack, 'isDriver'>)[] {
  const { title, isDriver } = stack;
  const found = [...candidates].find(([name]) => isOf(stack, name));
  return found === undefined
    ? []
    : [{ title, package: found[0], file: found[1], ...(isDriver === undefined ? {} : { isDriver }) }];
}
