// Rules for packages that have no adapter, such as a company's own `@acme/kafka-client`.
// A finding that rests on one has low confidence and is a warning, until `publishers` or `writers` names the wrapper.
// It is an error if the project also gives the package's client an address, or its base class a repository.
import type { ExternalName } from '../../adapters/adapter.js';
import { byPattern, byWords } from '../../core/heuristic.js';

/** A package or export with a word such as "kafka" or "sqs" in its name is no data structure, as a "queue" may be. */
export const BROKER_PACKAGE_WORD = byWords('broker-package-word', [
  'kafka',
  'rabbit',
  'rabbitmq',
  'amqp',
  'mq',
  'sns',
  'sqs',
  'nats',
  'kinesis',
  'eventbridge',
  'pubsub',
  'servicebus',
  'eventbus',
  'rascal',
  'mqtt',
  'stomp',
  'pulsar',
  'nsq',
  'activemq',
  'rocketmq',
  'zeromq',
  'bullmq',
  'redpanda',
  'eventhub',
  'eventhubs',
]);

/** A package or export with a word such as "kafka" or "queue" in its name is a bus. */
export const BUS_PACKAGE_WORD = byWords('bus-package-word', [
  ...BROKER_PACKAGE_WORD.words,
  'messaging',
  'producer',
  'publisher',
  'broker',
  'queue',
  'queues',
  'messagebus',
]);

/** A package or export with a phrase such as "event-bus" in its name is a bus. */
export const BUS_PACKAGE_PHRASE = byPattern(
  'bus-package-phrase',
  /(?:message|event|service)-(?:bus|sender|stream|hub|queue|dispatcher)|pub-sub|bus-(?:api|client)|jobs?-(?:client|scheduler)/,
);

/** A package or export with a word such as "db" or "mongo" in its name stores data. */
export const DATABASE_PACKAGE_WORD = byWords('database-package-word', [
  'db',
  'database',
  'orm',
  'sql',
  'knex',
  'sequelize',
  'mongo',
  'mongodb',
  'mongoose',
  'postgres',
  'postgresql',
  'mysql',
  'prisma',
  'typeorm',
  'repository',
  'repositories',
  'dao',
  'dynamo',
  'dynamodb',
  'cosmos',
  'cosmosdb',
  'firestore',
  'documentdb',
  'cassandra',
  'couchbase',
  'couchdb',
  'persistence',
]);

/** A package or export with "data-access" or "data-store" in its name stores data. */
export const DATABASE_PACKAGE_PHRASE = byPattern('database-package-phrase', /data-access|data-store/);

/** A package or export that is named for event sourcing stores data. */
export const EVENT_STORE_PACKAGE = byPattern('event-store-package', /event-?(?:sourc|stor)/);

/** A method such as `publish` or `sendMessage` of a bus package publishes. */
export const PACKAGE_PUBLISH_METHOD = byPattern(
  'package-publish-method',
  /^(?:publish|produce|emit|dispatch|enqueue|broadcast|forward|relay)|^(?:event|message)s?(?:Publish|Produce|Emit|Dispatch)$|^post(?:Event|Message)|^send(?:$|To|All|Batch|Bulk|Message|Event|Command|Notification)/,
);

/** A method such as `sendInvitation` publishes if its package can only be a bus. */
export const PACKAGE_SEND_METHOD = byPattern('package-send-method', /^(?:send|notify)[A-Z]/);

/** A method such as `push` or `putMessage` publishes if its package is named for a broker. */
export const BROKER_PUSH_METHOD = byPattern(
  'broker-push-method',
  /^(?:push|put)(?:$|To[A-Z]|(?:All|Batch|Bulk|Message|Event|Job|Record)s?$)/,
);

/** A name such as `publishEvent` publishes, whatever its package is called. */
export const PUBLISH_EXPORT = byPattern(
  'publish-export',
  /(?:^|\.)(?:(?:publish|produce)(?:Event|Message|Task|Job|ToQueue|ToTopic|ToExchange)|(?:event|message)s?(?:Publish|Produce|Emit|Dispatch)$)/i,
);

/** A bus that is constructed with an option such as `endpoint` or `brokers` is the client of a server. */
export const ADDRESS_OPTION = byPattern(
  'address-option',
  /^(?:endpoints?|brokers?|servers?|hosts?|hostname|region|connectionString)$|(?:^ur[il]|Ur[il]|UR[IL]|Arn)s?$/,
);

/** A method such as `connect` or `subscribe` of a bus does not publish. */
export const BUS_UPKEEP_METHOD = byPattern(
  'bus-upkeep-method',
  /^(?:get|set|has|is|can|check|validate|assert|find|list|fetch|read|load|parse|decode|transform|format|create|make|build|new|init|setup|configure|register|add|remove|delete|connect|disconnect|open|close|start|stop|shutdown|destroy|pause|resume|wait|ready|ping|health|on(?:ce)?(?:$|[A-Z])|off(?:$|[A-Z])|listen|subscribe|unsubscribe|consume|receive|pull|poll|handle|process|run|use|ack|nack|reject|commit|seek|log|trace)/,
);

/** A function such as `getKnex` returns what the rest of its name says. */
export const HANDLE_GETTER = byPattern('handle-getter', /^(?:get|use|create|make)(?=[A-Z])/);

/** A method such as `onMessage` or `consume` of a package registers a handler for messages. */
export const CONSUMER_METHOD = byPattern(
  'consumer-method',
  /handler|listen|subscri|consum|worker|^on(?=[A-Z]|$)|^(?:process|receive|handle|poll)(?=[A-Z]|$)/i,
);

/** `subscribe` or `consume` with a destination and a function registers a handler. */
export const SUBSCRIBE_METHOD = byPattern('subscribe-method', /^(?:subscribe|consume)$/);

/** A function such as `createCronJob` runs its callback later, as a handler of its own. */
export const JOB_FACTORY = byPattern(
  'job-factory',
  /^(?:create|make|define|register)\w*(?:Job|Cron|Worker|Consumer|Schedule|Poller)/,
);

/** A method such as `fire` runs the function that its object was made with: `breaker.fire(id)`. */
export const RUNNER_METHOD = byWords('runner-method', ['fire', 'run', 'exec', 'execute', 'call', 'invoke']);

/** A "messaging" package may send mail and texts to people, so its `sendInvitation` need not publish. */
export const MAIL_PACKAGE_WORD = byWords('mail-package-word', ['messaging']);

/** A base class such as `ExtendedAggregateRoot` extends the `AggregateRoot` of @nestjs/cqrs. */
export const AGGREGATE_BASE_CLASS = byPattern('aggregate-base-class', /AggregateRoot$/);

const ORM_HANDLE_TYPES: ReadonlyMap<string, ExternalName> = new Map<string, ExternalName>([
  ['knex', 'knex:Knex'],
  ['sequelize', 'sequelize:Sequelize'],
  ['mongoose', 'mongoose:Connection'],
  ['prisma', '@prisma/client:PrismaClient'],
  ['prismaclient', '@prisma/client:PrismaClient'],
  ['datasource', 'typeorm:DataSource'],
  ['entitymanager', 'typeorm:EntityManager'],
]);

/** A member such as `db.sequelize` is the handle of the ORM that it is named for. */
export const ORM_HANDLE = { ...byWords('orm-handle', [...ORM_HANDLE_TYPES.keys()]), types: ORM_HANDLE_TYPES };
