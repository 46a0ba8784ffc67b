import type { ExternalName, HookCall, StackAdapter } from '../adapter.js';

const [STRAPI, REPOSITORY, DOCUMENTS, ENTITIES] = [
  '@strapi/strapi:Strapi',
  '@strapi/strapi:Repository',
  '@strapi/strapi:Documents',
  '@strapi/strapi:EntityService',
] as const;
const [PAYLOAD, REQUEST] = ['payload:Payload', 'payload:PayloadRequest'] as const;
const [KEYSTONE, LISTS, LIST] = [
  '@keystone-6/core:KeystoneContext',
  '@keystone-6/core:Lists',
  '@keystone-6/core:List',
] as const;
const [OBJECT, QUERY] = ['parse:Object', 'parse:Query'] as const;

/** What services of Feathers extend that keep something in a database. */
const SERVICES: readonly ExternalName[] = [
  '@feathersjs/knex:KnexService',
  '@feathersjs/mongodb:MongoDBService',
  'feathers-mongoose:Service',
  'feathers-sequelize:SequelizeService',
  'feathers-sequelize:Service',
  'feathers-knex:Service',
  'feathers-mongodb:Service',
  'feathers-objection:Service',
];
const SERVICE_WRITES = ['create', 'update', 'patch', 'remove'];

/** They run when the write is done, which no transaction of the library is around. */
const HOOK_CALLS: readonly HookCall[] = [
  {
    on: ['@keystone-6/core:*'],
    call: ['list'],
    given: { object: { argument: 0, property: 'hooks' } },
    events: {
      beforeOperation: { name: 'beforeOperation', isInside: true },
      afterOperation: { name: 'afterOperation', isInside: false },
    },
  },
  {
    on: ['parse:*'],
    call: ['Cloud.afterSave', 'Cloud.afterDelete'],
    given: { event: 'call', callback: [1] },
    events: {
      'Cloud.afterSave': { name: 'afterSave', isInside: false },
      'Cloud.afterDelete': { name: 'afterDelete', isInside: false },
    },
  },
];

/**
 * Backends that bring their own way to the database. Facts from the typings of `@strapi/types` and `@strapi/database`, `payload`, `@keystone-6/core` (`types/context.d.ts`, `types/config/hooks.d.ts`),
 * `parse` (`ParseObject.d.ts`, `CloudCode.d.ts`), and of the services of Feathers. Strapi and Parse Server give `strapi` and `Parse` to every file.
 * @see https://docs.strapi.io/cms/api/document-service
 */
const contentBackends = {
  name: 'content-backends',
  enablers: [
    '@strapi/strapi',
    'strapi',
    'payload',
    '@keystone-6/core',
    'parse',
    'parse-server',
    '@feathersjs/knex',
    '@feathersjs/mongodb',
    'feathers-mongoose',
    'feathers-sequelize',
    'feathers-knex',
    'feathers-mongodb',
    'feathers-objection',
  ],
  // Of entities of Seneca.
  unmistakable: ['save$', 'remove$'],
  types: {
    [STRAPI]: {
      members: {
        db: '@strapi/strapi:Database',
        entityService: ENTITIES,
        'query()': REPOSITORY,
        'documents()': DOCUMENTS,
      },
      targetOf: ['query', 'documents'],
    },
    '@strapi/strapi:Database': { members: { 'query()': REPOSITORY, connection: 'knex:Knex' }, targetOf: ['query'] },
    [ENTITIES]: { members: {}, targetAt: { create: [0], update: [0], delete: [0] } },
    [REQUEST]: { members: { payload: PAYLOAD } },
    [KEYSTONE]: {
      members: {
        db: LISTS,
        query: LISTS,
        prisma: '@prisma/client:PrismaClient',
        'sudo()': 'this',
        'internal()': 'this',
        'withSession()': 'this',
        'withRequest()': 'this',
      },
    },
    [LISTS]: { members: {}, anyMember: LIST },
    [OBJECT]: { members: { 'set()': 'this', 'increment()': 'this' }, isEntity: true, fluent: true },
    [QUERY]: { members: { 'get()': OBJECT, 'first()': OBJECT }, fluent: true },
  },
  variables: { strapi: STRAPI, Parse: 'parse:*' },
  aliases: {
    '@strapi/types:Core.Strapi': STRAPI,
    '@strapi/strapi:Core.Strapi': STRAPI,
    'payload:BasePayload': PAYLOAD,
    'payload:default': PAYLOAD,
  },
  exported: { 'payload:default': PAYLOAD },
  functions: { 'payload:getPayload': PAYLOAD, '@keystone-6/core:getContext': KEYSTONE, 'parse:Object.extend': OBJECT },
  madeFor: { [OBJECT]: [0], [QUERY]: [0], 'payload:getPayload': [], '@keystone-6/core:getContext': [] },
  effects: [
    {
      effect: 'write',
      on: [REPOSITORY],
      call: ['create', 'createMany', 'update', 'updateMany', 'delete', 'deleteMany'],
    },
    {
      effect: 'write',
      on: [DOCUMENTS],
      call: ['create', 'update', 'delete', 'clone', 'publish', 'unpublish', 'discardDraft'],
    },
    { effect: 'write', on: [ENTITIES], call: ['create', 'update', 'delete'] },
    {
      effect: 'write',
      on: [PAYLOAD],
      call: ['create', 'update', 'delete', 'duplicate', 'restoreVersion'],
      target: { argument: 0, property: 'collection' },
    },
    {
      effect: 'write',
      on: [PAYLOAD],
      call: ['updateGlobal', 'restoreGlobalVersion'],
      target: { argument: 0, property: 'slug' },
    },
    {
      effect: 'write',
      on: [LIST],
      call: ['createOne', 'createMany', 'updateOne', 'updateMany', 'deleteOne', 'deleteMany'],
    },
    { effect: 'write', on: [OBJECT], call: ['save', 'destroy', 'saveAll', 'destroyAll'] },
    { effect: 'write', on: SERVICES, call: [...SERVICE_WRITES, ...SERVICE_WRITES.map((name) => `_${name}`)] },
  ],
  hookCalls: HOOK_CALLS,
  transactions: [
    { style: 'ambient-callback', on: ['@strapi/strapi:Database'], call: ['transaction'], joins: 'all' },
    { style: 'callback', on: [KEYSTONE], call: ['transaction'], handle: KEYSTONE },
  ],
} satisfies StackAdapter;

export default contentBackends;
