import type { HookCall, HookEvent, StackAdapter } from '../adapter.js';

const WRITES = [
  'create',
  'createMany',
  'createManyAndReturn',
  'update',
  'updateMany',
  'updateManyAndReturn',
  'upsert',
  'delete',
  'deleteMany',
];
const READS = [
  'findMany',
  'findFirst',
  'findFirstOrThrow',
  'findUnique',
  'findUniqueOrThrow',
  'count',
  'aggregate',
  'groupBy',
  'findRaw',
  'aggregateRaw',
];
const RAW = ['$executeRaw', '$executeRawUnsafe', '$queryRaw', '$queryRawUnsafe'];

const EVENTS: HookCall['events'] = Object.fromEntries([
  ...[...WRITES, ...RAW, '$runCommandRaw'].map((name): [string, HookEvent] => [
    name,
    { name, isInside: 'as-written', firedBy: [name] },
  ]),
  ...['$allOperations', '$use'].map((name): [string, HookEvent] => [name, { name, isInside: 'as-written' }]),
]);

/** Facts from the guide on client extensions and middleware: the function of a query component is given `query`, that of `$use` is given `next`. */
const HOOK_CALLS: readonly HookCall[] = [
  {
    on: ['@prisma/client:PrismaClient'],
    call: ['$extends'],
    given: { object: { argument: 0, property: 'query' }, byEntity: true },
    events: EVENTS,
    through: { parameter: { argument: 0, property: 'query' }, yields: '@prisma/client:Query' },
  },
  {
    on: ['@prisma/client:PrismaClient'],
    call: ['$use'],
    given: { event: 'call', callback: [0] },
    events: EVENTS,
    through: { parameter: 1, yields: '@prisma/client:Query' },
  },
];

/**
 * Prisma 2 to 7. Facts from the typings of `@prisma/client` (`runtime/library.d.ts`) and of a generated client: a delegate for each model,
 * and raw queries as tagged templates, as functions and as `Prisma.sql`.
 * @see https://www.prisma.io/docs/orm/prisma-client
 */
const prisma = {
  name: 'prisma',
  enablers: ['@prisma/client', 'nestjs-prisma'],
  generated: ['PrismaClient', 'Prisma'],
  types: {
    '@prisma/client:PrismaClient': {
      members: { '$extends()': 'this', '$on()': 'this' },
      anyMember: '@prisma/client:Delegate',
      extendsMembers: { call: '$extends', property: 'model', all: '$allModels' },
    },
    '@prisma/client:Delegate': {
      members: {},
      memberOf: { client: '@prisma/client:PrismaClient', depth: 1 },
      castBy: '@prisma/client:Prisma.getExtensionContext',
    },
    '@prisma/client:Query': { members: { '()': 'database:Row' } },
    'nestjs-prisma:CustomPrismaService': { members: { client: '@prisma/client:PrismaClient' } },
  },
  aliases: {
    '@prisma/client:Prisma.TransactionClient': '@prisma/client:PrismaClient',
    '@prisma/client:Prisma.DefaultPrismaClient': '@prisma/client:PrismaClient',
    'nestjs-prisma:PrismaService': '@prisma/client:PrismaClient',
  },
  functions: {
    '@prisma/client:Prisma.defineExtension': 'argument:0',
    '@prisma/client:Prisma.sql': 'argument:0',
    '@prisma/client:Prisma.raw': 'argument:0',
    '@prisma/client:Prisma.getExtensionContext': '@prisma/client:Delegate',
  },
  effects: [
    { effect: 'write', on: ['@prisma/client:Delegate'], call: WRITES },
    { effect: 'write', on: ['@prisma/client:Query'], call: [''] },
    { effect: 'read', on: ['@prisma/client:Delegate'], call: READS, many: ['findMany'] },
    { effect: 'write', on: ['@prisma/client:PrismaClient'], call: RAW, sql: 0 },
    { effect: 'write', on: ['@prisma/client:PrismaClient'], call: ['$runCommandRaw'] },
  ],
  hookCalls: HOOK_CALLS,
  transactions: [
    {
      style: 'callback',
      on: ['@prisma/client:PrismaClient'],
      call: ['$transaction'],
      handle: '@prisma/client:PrismaClient',
      batch: true,
    },
  ],
} satisfies StackAdapter;

export default prisma;
