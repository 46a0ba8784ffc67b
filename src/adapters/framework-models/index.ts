import type { HookMatcher, StackAdapter } from '../adapter.js';

const [MODEL, QUERY, RELATION, DATABASE, TRANSACTION] = [
  '@adonisjs/lucid:BaseModel',
  '@adonisjs/lucid:ModelQueryBuilder',
  '@adonisjs/lucid:Relation',
  '@adonisjs/lucid:Database',
  '@adonisjs/lucid:TransactionClient',
] as const;
const [REPOSITORY, RELATED, LOOPBACK_TRANSACTION] = [
  '@loopback/repository:DefaultCrudRepository',
  '@loopback/repository:HasManyRepository',
  '@loopback/repository:Transaction',
] as const;

const CREATES = ['create', 'createQuietly', 'firstOrCreate', 'updateOrCreate', 'save', 'saveQuietly'];
const RELATION_WRITES = [
  'create',
  'createMany',
  'save',
  'saveMany',
  'firstOrCreate',
  'updateOrCreate',
  'updateOrCreateMany',
  'associate',
  'dissociate',
  'attach',
  'detach',
  'sync',
];
/** What a client or a transaction starts a query with. */
const STARTS = Object.fromEntries(
  ['query', 'modelQuery', 'insertQuery', 'from', 'table'].map((name) => [`${name}()`, QUERY] as const),
);
const HOOKS: readonly HookMatcher[] = ['Save', 'Create', 'Update', 'Delete'].flatMap((event) =>
  (['before', 'after'] as const).map((when) => ({
    by: `@adonisjs/lucid:${when}${event}` as const,
    name: `${when}${event}`,
    isInside: when === 'before',
  })),
);

/** What Auth.js keeps accounts by, whatever the database. */
const ACCOUNTS = '@auth/core:Adapter';
/** The functions that make one: facts from the typings of each package. */
const ACCOUNT_STORES = [
  '@auth/prisma-adapter:PrismaAdapter',
  '@next-auth/prisma-adapter:PrismaAdapter',
  '@auth/mongodb-adapter:MongoDBAdapter',
  '@auth/drizzle-adapter:DrizzleAdapter',
  '@auth/typeorm-adapter:TypeORMAdapter',
  '@auth/kysely-adapter:KyselyAdapter',
  '@auth/mikro-orm-adapter:MikroOrmAdapter',
  '@auth/sequelize-adapter:default',
  '@auth/pg-adapter:default',
] as const;

/**
 * What comes with a framework. Lucid of AdonisJS 5 to 7: facts from its typings (`build/src/types/model.d.ts`, `relations.d.ts`, `database.d.ts`); models save themselves, and are in a
 * transaction by `useTransaction(trx)` or `{ client: trx }`; version 5 imports them from `@ioc:Adonis/Lucid`. Repositories of LoopBack 4: `@loopback/repository` (`repositories/legacy-juggler-bridge.d.ts`), `{ transaction }`.
 * Adapters of Auth.js: `@auth/core` (`adapters.d.ts`); who is signed in at the moment is no state that events tell of.
 * @see https://lucid.adonisjs.com/docs/transactions
 */
const frameworkModels = {
  name: 'framework-models',
  enablers: [
    '@adonisjs/lucid',
    '@loopback/repository',
    ...ACCOUNT_STORES.map((name) => name.slice(0, name.indexOf(':'))),
  ],
  types: {
    [MODEL]: {
      members: {
        $trx: TRANSACTION,
        'query()': QUERY,
        'related()': RELATION,
        'merge()': 'this',
        'fill()': 'this',
        'useTransaction()': 'this',
      },
      isEntity: true,
      adopts: ['useTransaction'],
      joins: ['useTransaction'],
    },
    [QUERY]: { members: {}, fluent: true, isQuery: true, joins: ['useTransaction'], targetOf: ['table', 'from'] },
    [RELATION]: { members: { 'query()': QUERY } },
    [DATABASE]: { members: { ...STARTS, 'connection()': 'this' }, targetOf: ['from', 'table'] },
    [TRANSACTION]: { members: STARTS, targetOf: ['from', 'table'] },
    '@loopback/repository:HasManyRepositoryFactory': { members: { '()': RELATED } },
    [REPOSITORY]: { members: { dataSource: '@loopback/repository:juggler.DataSource' } },
    [ACCOUNTS]: { members: {} },
  },
  functions: Object.fromEntries(ACCOUNT_STORES.map((name) => [name, ACCOUNTS])),
  aliases: {
    '@ioc:Adonis/Lucid:BaseModel': MODEL,
    '@ioc:Adonis/Lucid:TransactionClientContract': TRANSACTION,
    '@adonisjs/lucid:TransactionClientContract': TRANSACTION,
    '@adonisjs/lucid:QueryClientContract': DATABASE,
    '@loopback/repository:DefaultTransactionalRepository': REPOSITORY,
    '@loopback/repository:TransactionalRepository': REPOSITORY,
    '@loopback/repository:EntityCrudRepository': REPOSITORY,
    '@loopback/repository:CrudRepository': REPOSITORY,
    'next-auth:Adapter': ACCOUNTS,
    '@loopback/repository:HasOneRepositoryFactory': '@loopback/repository:HasManyRepositoryFactory',
    '@loopback/repository:HasManyThroughRepositoryFactory': '@loopback/repository:HasManyRepositoryFactory',
  },
  paths: { '@adonisjs/lucid/services/db': '@adonisjs/lucid:db', '@ioc:Adonis/Lucid/Database': '@adonisjs/lucid:db' },
  exported: { '@adonisjs/lucid:db': DATABASE },
  effects: [
    {
      effect: 'write',
      on: [MODEL],
      call: [
        ...CREATES,
        'createMany',
        'updateOrCreateMany',
        'fetchOrCreateMany',
        'delete',
        'deleteQuietly',
        'truncate',
      ],
      joins: 'client',
      one: CREATES,
      many: ['createMany', 'updateOrCreateMany', 'fetchOrCreateMany'],
    },
    {
      effect: 'read',
      on: [MODEL],
      call: ['find', 'findOrFail', 'findBy', 'findByOrFail', 'first', 'firstOrFail', 'all', 'findMany', 'refresh'],
      joins: 'client',
      one: ['find', 'findOrFail', 'findBy', 'findByOrFail', 'first', 'firstOrFail'],
      many: ['all', 'findMany'],
    },
    {
      effect: 'write',
      on: [QUERY],
      call: ['insert', 'multiInsert', 'update', 'delete', 'del', 'increment', 'decrement'],
    },
    { effect: 'read', on: [QUERY], call: ['first', 'firstOrFail'], one: ['first', 'firstOrFail'] },
    { effect: 'write', on: [RELATION], call: RELATION_WRITES, joins: 'client' },
    { effect: 'write', on: [DATABASE, TRANSACTION], call: ['rawQuery'], sql: 0 },
    {
      effect: 'write',
      on: [REPOSITORY],
      call: [
        'create',
        'createAll',
        'save',
        'update',
        'updateAll',
        'updateById',
        'replaceById',
        'delete',
        'deleteAll',
        'deleteById',
      ],
      joins: 'transaction',
    },
    {
      effect: 'read',
      on: [REPOSITORY],
      call: ['find', 'findOne', 'findById', 'count', 'exists'],
      joins: 'transaction',
    },
    { effect: 'write', on: [REPOSITORY, '@loopback/repository:juggler.DataSource'], call: ['execute'], sql: 0 },
    { effect: 'write', on: [RELATED], call: ['create', 'patch', 'delete', 'link', 'unlink'], joins: 'transaction' },
    {
      effect: 'write',
      on: [ACCOUNTS],
      call: ['createUser', 'updateUser', 'deleteUser', 'linkAccount', 'unlinkAccount', 'createAuthenticator'],
    },
    {
      effect: 'read',
      on: [ACCOUNTS],
      call: ['getUser', 'getUserByEmail', 'getUserByAccount', 'getAccount', 'getSessionAndUser'],
    },
  ],
  hooks: HOOKS,
  transactions: [
    { style: 'callback', on: [DATABASE, TRANSACTION], call: ['transaction'], handle: TRANSACTION, opens: true },
    { style: 'imperative', on: [TRANSACTION], commit: 'commit', rollback: 'rollback' },
    { style: 'after-commit', on: [TRANSACTION], call: ['after', 'on', 'once'], event: 'commit' },
    {
      style: 'callback',
      on: [REPOSITORY, '@loopback/repository:juggler.DataSource'],
      call: ['beginTransaction'],
      handle: LOOPBACK_TRANSACTION,
      opens: true,
    },
    { style: 'imperative', on: [LOOPBACK_TRANSACTION], commit: 'commit', rollback: 'rollback' },
  ],
} satisfies StackAdapter;

export default frameworkModels;
