import type { ExternalName } from '../../adapters/adapter.js';
import { harmless } from '../../adapters/harmless.js';
import { visitSteps } from '../../ir/visit.js';
import { externalOf, UNKNOWN, type Value } from '../domain/values.js';
import type { ClassRef, Program } from '../symbols/program.js';
import { isCalledAnywhere } from './call-sites.js';
import type { InterpreterState } from './state.js';

/**
 * What packages do that no adapter describes, by the words that their own names are made of: a company's `@acme/kafka-client` publishes.
 * A finding that rests on such a guess has low confidence and is a warning, until `publishers` or `writers` names the wrapper.
 */
const BUS = new Set([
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
  'messaging',
  'producer',
  'publisher',
  'broker',
  'queue',
  'queues',
  'messagebus',
]);
const BUS_PAIRS =
  /(?:message|event|service)-(?:bus|sender|stream|hub|queue|dispatcher)|pub-sub|bus-(?:api|client)|jobs?-(?:client|scheduler)/;
/** What sends mails and texts to people is called so as well: there, `sendInvitation()` says nothing. */
const TO_PEOPLE = 'messaging';
const STORE = new Set([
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
const STORE_PAIRS = /data-access|data-store/;
const SEND =
  /^(?:publish|produce|emit|dispatch|enqueue|broadcast|forward|relay)|^(?:event|message)s?(?:Publish|Produce|Emit|Dispatch)$|^post(?:Event|Message)|^send(?:$|To|All|Batch|Bulk|Message|Event|Command|Notification)/;

const HANDLES: ReadonlyMap<string, ExternalName> = new Map<string, ExternalName>([
  ['knex', 'knex:Knex'],
  ['sequelize', 'sequelize:Sequelize'],
  ['mongoose', 'mongoose:Connection'],
  ['prisma', '@prisma/client:PrismaClient'],
  ['prismaclient', '@prisma/client:PrismaClient'],
  ['datasource', 'typeorm:DataSource'],
  ['entitymanager', 'typeorm:EntityManager'],
]);

/** `Util.Kafka` of `@acme/service-kit` → the words util, kafka, acme, service, kit. */
function wordsOf(names: readonly string[]): string {
  return names
    .join(' ')
    .replace(/([a-z\d])([A-Z])/g, '$1-$2')
    .replace(/[^A-Za-z\d]+/g, '-')
    .toLowerCase();
}

/** Names that need no other word beside them: `publishEvent(…)`, `new PublishEventBatch(…)`, `eventPublish(…)`. */
const PUBLISHES =
  /(?:^|\.)(?:(?:publish|produce)(?:Event|Message|Task|Job|ToQueue|ToTopic|ToExchange)|(?:event|message)s?(?:Publish|Produce|Emit|Dispatch)$)/i;

/** Whether the names of a package and of a call say that it publishes. */
export function isPublishByName(names: readonly string[], call: string): boolean {
  const words = wordsOf(names);
  const buses = words.split('-').filter((word) => BUS.has(word));
  const isOnlyBus = BUS_PAIRS.test(words) || buses.some((word) => word !== TO_PEOPLE);
  return (
    (isOnlyBus && /^(?:send|notify)[A-Z]/.test(call)) ||
    (SEND.test(call) &&
      (isOnlyBus || buses.length > 0 || [...names.slice(1), call].some((name) => PUBLISHES.test(name))))
  );
}

/** What one does with a bus besides publishing: receiving, asking it something, making and closing it. */
const BESIDES =
  /^(?:get|set|has|is|can|check|validate|assert|find|list|fetch|read|load|parse|decode|transform|format|create|make|build|new|init|setup|configure|register|add|remove|delete|connect|disconnect|open|close|start|stop|shutdown|destroy|pause|resume|wait|ready|ping|health|on(?:ce)?(?:$|[A-Z])|off(?:$|[A-Z])|listen|subscribe|unsubscribe|consume|receive|pull|poll|handle|process|run|use|ack|nack|reject|commit|seek|log|trace)/;

/**
 * Whether a package exports, under the very name of a bus (`Util.Kafka`, not one word of several), what has this method: `Kafka.proceed(…)`.
 * Whoever doesn't look at the result of such a call and is not receiving, asking or setting up can only want a message sent.
 */
export function isOfBus(exported: string, call: string): boolean {
  const name = exported.slice(exported.lastIndexOf('.') + 1);
  return BUS.has(name.toLowerCase()) && !BESIDES.test(call);
}

/** Where events are what a service keeps. */
const EVENT_STORE = /event-?(?:sourc|stor)/;

/** Whether the names of a package say that it stores what a service keeps. */
export function isStoreByName(names: readonly string[]): boolean {
  const words = wordsOf(names);
  return words.split('-').some((word) => STORE.has(word)) || STORE_PAIRS.test(words) || EVENT_STORE.test(words);
}

const AGGREGATE = '@nestjs/cqrs:AggregateRoot';

/** What a class extends: packages that build on @nestjs/cqrs hand on its aggregates under names like `ExtendedAggregateRoot`, or any other. */
export function foreignBase(
  state: InterpreterState,
  module: string,
  name: string,
): readonly [module: string, name: string] {
  const { catalog } = state;
  const isAggregate =
    catalog.isForeign(module) &&
    catalog.type(AGGREGATE) !== undefined &&
    (name.endsWith('AggregateRoot') || isUsedAsAggregate(state, module, name));
  return isAggregate ? ['@nestjs/cqrs', 'AggregateRoot'] : [module, name];
}

const usedAsAggregate = new WeakMap<Program, Map<string, boolean>>();

/** Whether classes apply events to themselves by what they extend, `this.apply(new OrderPlaced())`, and somebody connects such objects to a publisher. */
function isUsedAsAggregate(state: InterpreterState, module: string, name: string): boolean {
  const { program } = state;
  if (!isCalledAnywhere(state, '.mergeObjectContext')) return false;
  let known = usedAsAggregate.get(program);
  if (known === undefined) usedAsAggregate.set(program, (known = new Map<string, boolean>()));
  const key = `${module}:${name}`;
  let isUsed = known.get(key);
  if (isUsed === undefined)
    known.set(
      key,
      (isUsed = program.concreteClasses({ kind: 'external', module, name }).some((ref) => appliesEvents(program, ref))),
    );
  return isUsed;
}

function appliesEvents(program: Program, ref: ClassRef): boolean {
  let isApplying = false;
  for (const { id } of program.classFact(ref).methods) {
    visitSteps(program.functionFact(ref.file, id).body, (e) => {
      isApplying ||=
        e.kind === 'call' &&
        e.callee.kind === 'member' &&
        e.callee.name === 'apply' &&
        e.callee.object.kind === 'this' &&
        e.args[0]?.kind === 'new';
    });
  }
  return isApplying;
}

/** What a package without an adapter gives under the name of something that is known: `db.sequelize`, or from a call, `db.getKnex()`. */
export function foreignHandle(state: InterpreterState, module: string, name: string, isCall = false): Value | null {
  const handle =
    module !== '' && state.catalog.isForeign(module)
      ? HANDLES.get((isCall ? name.replace(/^(?:get|use|create|make)(?=[A-Z])/, '') : name).toLowerCase())
      : undefined;
  return handle === undefined ? null : externalOf(handle, { isUncertain: true });
}

/** What nothing is known of, that came out of a package: one without an adapter, or one that holds no data. What a row holds is data, and of no package. */
export function unknownOf(state: InterpreterState, module: string): Value {
  if (module === 'database') return UNKNOWN;
  return state.catalog.isForeign(module) || state.catalog.isOnlyBus(module) || module in harmless
    ? { kind: 'unknown', foreign: module }
    : UNKNOWN;
}
