type Versions = Readonly<Record<string, readonly string[]>>;

/** Each of these was run with the explicit form and with a scope. */
const dataLayers: Versions = {
  typeorm: ['0.2', '0.3', '1'],
  '@mikro-orm/core': ['5', '6', '7'],
  '@prisma/client': ['6', '7'],
  sequelize: ['4', '5', '6'],
  '@sequelize/core': [],
  'drizzle-orm': ['0'],
  kysely: ['0'],
  knex: ['0.20', '3'],
  objection: ['2', '3', '4'],
  pg: ['7', '8'],
  postgres: ['3', '4'],
  mysql2: ['3'],
  mysql: ['2'],
  mariadb: ['2', '3'],
  mongoose: ['5', '8', '9'],
  mongodb: ['3', '6', '7', '8'],
};

/** Each of these was run with a scope. The explicit form sends with the same code. */
const buses: Versions = {
  amqplib: ['0', '2'],
  'amqp-connection-manager': ['5'],
  '@golevelup/nestjs-rabbitmq': ['6'],
  '@nestjs/microservices': ['10', '11'],
  kafkajs: ['2'],
  '@confluentinc/kafka-javascript': ['1'],
  'node-rdkafka': [],
  bullmq: ['4', '5', '6'],
  bull: ['3', '4'],
  ioredis: ['5', '6'],
  redis: ['5', '6'],
  'graphql-redis-subscriptions': ['2'],
  nats: ['2'],
  '@nats-io/transport-node': ['3'],
  '@aws-sdk/client-sqs': ['3'],
  '@aws-sdk/client-sns': ['3'],
  '@aws-sdk/client-eventbridge': ['3'],
  'aws-sdk': ['2'],
  '@ssut/nestjs-sqs': ['3'],
  'sqs-producer': ['2', '5', '8'],
  '@azure/service-bus': ['7'],
  '@google-cloud/pubsub': ['5'],

  agenda: ['5'],
  '@azure/storage-queue': ['12'],
  'graphile-worker': ['0'],
  'graphql-amqp-subscriptions': ['3'],
  moleculer: ['0.14'],
  mqtt: ['5'],
  'nestjs-rmq': ['2'],
  'node-nats-streaming': ['0'],
  nsqjs: ['0'],
  'pg-boss': ['10'],
  'pg-listen': ['1'],
  'rabbitmq-client': ['5'],
  rsmq: ['0'],
  '@temporalio/client': ['1'],
  '@dapr/dapr': [],
  '@hatchet-dev/typescript-sdk': [],
  '@trigger.dev/sdk': [],
  '@upstash/qstash': [],
  inngest: [],
  svix: [],
};

/** @internal The table in docs/stacks.md lists these apart. */
export const versionGroups = { bothForms: dataLayers, scopes: { bookshelf: ['1'], ...buses } };

/**
 * For each data layer and bus client, the major versions with which the generated code was run against a server or an
 * emulator. Setting up a service warns about other versions. An empty list means that no version was tried. Below 1, a
 * minor version is named where the package treats it as a major one.
 */
export const triedVersions: Versions = { ...versionGroups.bothForms, ...versionGroups.scopes };
