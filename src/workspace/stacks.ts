import { orms } from '../adapters/orms.js';
import { adapters } from '../adapters/registry.js';
import type { Config } from '../core/config.js';
import type { StacksSeen, UnsupportedStack } from '../core/stacks.js';
import { findManifests } from './manifests.js';
import { joinPath } from './paths.js';
import type { Workspace } from './workspace.js';

/** The adapters of buses, in the order in which a service lists them. A client of Redis or of HTTP, or the types of Cloudflare's Workers, say nothing: most are there for something else. */
const buses: readonly string[] = [
  'nest-microservices',
  'amqplib',
  'amqp-connection-manager',
  'golevelup-rabbitmq',
  'kafkajs',
  'node-rdkafka',
  'kafka-node',
  'platformatic-kafka',
  'nats',
  'bullmq',
  'aws-messaging',
  'google-cloud',
  'azure-messaging',
  'mqtt',
  'rascal',
  'orchestration',
  'moleculer',
  'database-queues',
  'amqp10',
  'stomp',
  'pulsar',
  'zeromq',
  'rabbitmq-clients',
  'rabbitmq-libraries',
  'message-queues',
  'job-platforms',
  'webhooks',
  'medusa',
];

const enablersOf = (bus: string): readonly string[] => adapters.find(({ name }) => name === bus)?.enablers ?? [];

/** Dependency names that say that a service publishes or subscribes, by the bus's name. A package with two adapters counts for the first. */
export const busPackages: Readonly<Record<string, readonly string[]>> = Object.fromEntries(
  buses.map((bus, at) => [
    bus,
    enablersOf(bus).filter((name) => !buses.slice(0, at).flatMap(enablersOf).includes(name)),
  ]),
);

/** Packages that an adapter reads, but that are no sign of a database: general SDKs, and helpers that only build SQL. */
const INCONCLUSIVE = /^(?:aws-sdk|azure|azure-storage|pg-format|sql-template-strings)$|^@?cloudflare\b/;

/** Packages that bring a library whose writes an adapter finds. */
const WRAPPER = /^(?:@mikro-orm\/.*|egg-orm|(?:@fastify\/|fastify-)(?:postgres|mysql|mongodb))$/;

const storePackages: ReadonlySet<string> = new Set([
  ...orms.typeorm.packages,
  ...orms.prisma.packages,
  ...adapters
    .filter(({ effects = [] }) => effects.some(({ effect }) => effect === 'write'))
    .flatMap(({ enablers }) => enablers)
    .filter((name) => !INCONCLUSIVE.test(name)),
]);

/** What writes to databases, and has no adapter. A driver is what an ORM stands on, too: it says something only where no ORM is there. */
const unreadStacks: readonly (Omit<UnsupportedStack, 'file'> & { readonly isDriver: boolean })[] = [
  { title: 'Sequelize 7', package: '@sequelize/core', isDriver: false },
  { title: 'Waterline', package: 'waterline', isDriver: false },
  { title: 'Tedious', package: 'tedious', isDriver: true },
];

/** Titles of what is read. */
const supported: readonly string[] = [
  'TypeORM',
  'Prisma',
  'Mongoose',
  'MikroORM',
  'Drizzle',
  'Sequelize',
  'moleculer-db',
  'Objection',
  'Bookshelf',
  'Leoric',
  'Lucid',
  'LoopBack',
  'Auth.js',
  'Medusa',
  'Strapi',
  'Payload',
  'Keystone',
  'Parse',
  'Feathers',
  'Sails',
  'DynamoDB models',
  'Kysely',
  'Knex',
  'Slonik',
  'pg-promise',
  'Postgres.js',
  'node-postgres',
  'MySQL2',
  'MariaDB',
  'SQLite',
  'libSQL',
  'PlanetScale',
  'PgTyped',
  'Zapatos',
  'Massive',
  'MongoDB',
  'Firestore',
  'Datastore',
  'Spanner',
  'Azure Table Storage',
  'Cosmos DB',
  'Supabase',
  'Couchbase',
  'CouchDB',
  'ArangoDB',
  'RethinkDB',
  'NeDB',
  'EventStoreDB',
  'Neo4j',
  'SQL Server',
  'Oracle Database',
  'ClickHouse',
  'Cassandra',
  'DynamoDB',
];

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
  const hasOrm = [...imported.keys(), ...declared.keys()].some(isKnownStore);
  const candidates = hasOrm ? imported : new Map([...imported, ...declared]);
  const found = (drivers: boolean): readonly UnsupportedStack[] =>
    unreadStacks.flatMap(({ isDriver, ...stack }) => {
      const file = candidates.get(stack.package);
      return file === undefined || isDriver !== drivers ? [] : [{ ...stack, file }];
    });
  const orms = found(false);
  return { hasOrm: hasOrm || isUsed, unsupported: hasOrm || orms.length > 0 ? orms : found(true), supported };
}

/** Whether a package is one of those that write to databases, or that publish or subscribe. */
export function isKnownStack(name: string): boolean {
  return (
    isKnownStore(name) ||
    unreadStacks.some((stack) => stack.package === name) ||
    Object.values(busPackages).some((names) => names.includes(name))
  );
}

export function isKnownStore(name: string): boolean {
  return storePackages.has(name) || WRAPPER.test(name);
}
