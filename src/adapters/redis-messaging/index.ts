import type { StackAdapter } from '../adapter.js';

const POPS = [
  'blPop',
  'brPop',
  'brPopLPush',
  'blMove',
  'blmPop',
  'lPop',
  'rPop',
  'lPopCount',
  'rPopCount',
  'rPopLPush',
  'lMove',
  'lmPop',
];

/** A list is a queue where the project takes items off one, or where its name says so. Otherwise it is a cache. */
export const redisLists = {
  pushes: ['lpush', 'rpush', 'lPush', 'rPush'],
  /** Calls that wait for an item, or poll for one. */
  pops: POPS.flatMap((name) => [name, name.toLowerCase(), name.toUpperCase()]),
  /** Such a list may be polled by a script, or by another service. */
  queueName: /queue|(?<![a-z])(?:jobs?|tasks)(?::pending)?$/i,
  /** Leaves out the names of lists that are looked at, and not worked off. */
  noCache: /^(?!.*(?:cache|recent|latest|history|timeline|feeds?\b|logs?\b))/i,
};

export const REDIS_PUB_SUB = 'Redis pub/sub';

/** Calls that are told a command of Redis by its name, or a list of such. */
const SPELLED = ['call', 'sendCommand', 'send_command', 'addCommand', 'multi', 'pipeline', 'batch'];

/**
 * Publishes and streams of Redis, by ioredis and node-redis; graphql-redis-subscriptions and node-redis-pubsub (facts from `lib/node-redis-pubsub.js`).
 * @see https://redis.io/docs/latest/develop/pubsub/
 */
const redisMessaging = {
  name: 'redis-messaging',
  enablers: ['ioredis', 'redis', '@upstash/redis', 'rsmq', 'graphql-redis-subscriptions', 'node-redis-pubsub'],
  types: {
    'ioredis:Redis': {
      members: {
        'duplicate()': 'this',
        'multi()': 'ioredis:Pipeline',
        'pipeline()': 'ioredis:Pipeline',
        'scanStream()': 'ioredis:ScanStream',
      },
      spelled: SPELLED,
    },
    'ioredis:ScanStream': { members: {}, fluent: true },
    'nestjs-redis:RedisService': {
      members: { 'getClient()': 'ioredis:Redis', 'getOrThrow()': 'ioredis:Redis', 'getOrNil()': 'ioredis:Redis' },
    },
    'redis:RedisClientType': {
      members: {
        'duplicate()': 'this',
        'connect()': 'this',
        'on()': 'this',
        'multi()': 'ioredis:Pipeline',
        'batch()': 'ioredis:Pipeline',
      },
      spelled: SPELLED,
    },
    'ioredis:Pipeline': { members: {}, fluent: true, spelled: SPELLED, sentBy: ['exec', 'execAsPipeline'] },
  },
  aliases: {
    '@upstash/redis:Redis': 'ioredis:Redis',
    'redis:RedisClusterType': 'redis:RedisClientType',
    'ioredis:ChainableCommander': 'ioredis:Pipeline',
    'rsmq:default': 'rsmq:RedisSMQ',
    'rsmq:*': 'rsmq:RedisSMQ',
    'node-redis-pubsub:default': 'node-redis-pubsub:NodeRedisPubsub',
    'node-redis-pubsub:*': 'node-redis-pubsub:NodeRedisPubsub',
    '@liaoliaots/nestjs-redis:RedisService': 'nestjs-redis:RedisService',
    '@songkeys/nestjs-redis:RedisService': 'nestjs-redis:RedisService',
    'ioredis:default': 'ioredis:Redis',
    'ioredis:*': 'ioredis:Redis',
    'ioredis:Cluster': 'ioredis:Redis',
    '@redis/client:RedisClientType': 'redis:RedisClientType',
    'redis:RedisClient': 'redis:RedisClientType',
  },
  implementations: { 'graphql-subscriptions:PubSubEngine': 'graphql-redis-subscriptions:RedisPubSub' },
  functions: {
    'node-redis-pubsub:default': 'node-redis-pubsub:NodeRedisPubsub',
    'node-redis-pubsub:*': 'node-redis-pubsub:NodeRedisPubsub',
    'ioredis:createClient': 'ioredis:Redis',
    '@upstash/redis:Redis.fromEnv': 'ioredis:Redis',
    'redis:createClientPool': 'redis:RedisClientType',
    'redis:createClient': 'redis:RedisClientType',
    'redis:createCluster': 'redis:RedisClientType',
    'redis:createSentinel': 'redis:RedisClientType',
    '@redis/client:createClient': 'redis:RedisClientType',
  },
  effects: [
    {
      effect: 'publish',
      on: ['ioredis:Redis', 'redis:RedisClientType', 'ioredis:Pipeline'],
      call: ['publish', 'spublish', 'sPublish'],
      bus: 'redis',
      transport: 'broker',
      destination: [0],
      message: 1,
      isFleeting: true,
      notKeptBy: REDIS_PUB_SUB,
    },
    {
      effect: 'publish',
      on: ['ioredis:Redis', 'redis:RedisClientType', 'ioredis:Pipeline'],
      call: ['xadd', 'xAdd'],
      bus: 'redis',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
    // Scripts that the project runs by names of its own: `redis.defineCommand('enqueueOrder', { lua })`.
    {
      effect: 'publish',
      on: ['ioredis:Redis', 'ioredis:Pipeline'],
      call: ['enqueue'],
      prefixes: ['enqueue', 'publish', 'dispatch', 'broadcast'],
      bus: 'redis',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
    {
      effect: 'publish',
      on: ['ioredis:Redis', 'redis:RedisClientType', 'ioredis:Pipeline'],
      call: redisLists.pushes,
      bus: 'redis',
      transport: 'broker',
      destination: [0],
      message: 1,
      connectedBy: redisLists.pops,
      connectedIf: { argument: 0, matches: redisLists.queueName },
      only: { argument: 0, matches: redisLists.noCache },
    },
    {
      effect: 'publish',
      on: ['rsmq:RedisSMQ'],
      call: ['sendMessage', 'sendMessageAsync'],
      bus: 'rsmq',
      transport: 'broker',
      destination: [{ argument: 0, property: 'qname' }],
      message: { argument: 0, property: 'message' },
    },
    {
      effect: 'publish',
      on: ['graphql-redis-subscriptions:RedisPubSub'],
      call: ['publish'],
      notKeptBy: REDIS_PUB_SUB,
      bus: 'redis',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
    {
      effect: 'publish',
      on: ['node-redis-pubsub:NodeRedisPubsub'],
      call: ['emit', 'publish'],
      notKeptBy: REDIS_PUB_SUB,
      bus: 'redis',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
  ],
  subscribers: [
    {
      by: 'call',
      on: ['node-redis-pubsub:NodeRedisPubsub'],
      call: ['on', 'subscribe'],
      bus: 'redis',
      destination: [0],
      callback: [1],
    },
    {
      by: 'call',
      on: ['redis:RedisClientType'],
      call: ['subscribe', 'pSubscribe', 'sSubscribe'],
      bus: 'redis',
      destination: [0],
      callback: [1],
    },
    {
      by: 'call',
      on: ['ioredis:Redis'],
      call: ['subscribe', 'ssubscribe'],
      bus: 'redis',
      destination: [0, 1, 2],
      callback: [],
    },
    // Patterns match more than the name of one channel tells.
    {
      by: 'call',
      on: ['ioredis:Redis', 'redis:RedisClientType'],
      call: ['psubscribe'],
      bus: 'redis',
      destination: [],
      callback: [],
    },
    // Of ioredis, and of node-redis 3: one listener for whatever was subscribed to.
    {
      by: 'call',
      on: ['ioredis:Redis', 'redis:RedisClientType'],
      call: ['on'],
      events: [
        'message',
        'pmessage',
        'smessage',
        'messageBuffer',
        'pmessageBuffer',
        'message_buffer',
        'pmessage_buffer',
      ],
      bus: 'redis',
      destination: [],
      callback: [1],
    },
  ],
} satisfies StackAdapter;

export default redisMessaging;
