import type { ExternalName, HookEvent, HookMatcher, StackAdapter } from '../adapter.js';

const EM = '@mikro-orm/core:EntityManager';
const REPOSITORY = '@mikro-orm/core:EntityRepository';
const BUILDER = '@mikro-orm/core:QueryBuilder';
/** Each driver exports its own sub-type of what the core exports, under the same name. */
const DRIVERS = [
  'knex',
  'sql',
  'postgresql',
  'mysql',
  'mariadb',
  'sqlite',
  'better-sqlite',
  'libsql',
  'mssql',
  'mongodb',
].map((name) => `@mikro-orm/${name}` as const);
const SAME: readonly (readonly [ExternalName, ExternalName])[] = [...DRIVERS, 'mikro-orm' as const].flatMap(
  (module) => [
    ...['EntityManager', 'SqlEntityManager', 'MongoEntityManager'].map(
      (name) => [`${module}:${name}` as const, EM] as const,
    ),
    ...['EntityRepository', 'SqlEntityRepository', 'MongoEntityRepository'].map(
      (name) => [`${module}:${name}` as const, REPOSITORY] as const,
    ),
    [`${module}:MikroORM`, '@mikro-orm/core:MikroORM'] as const,
    [`${module}:QueryBuilder`, BUILDER] as const,
  ],
);
const BOTH: readonly ExternalName[] = [EM, REPOSITORY];
const MODULES = ['@mikro-orm/core', 'mikro-orm', ...DRIVERS] as const;
/** Each driver exports all that the core does; since version 7, decorators have a package of their own. */
const DECORATING = [...MODULES, '@mikro-orm/decorators'] as const;
const FLUSHES = ['flush', 'tryFlush', 'persistAndFlush', 'removeAndFlush'];
/** Order from `UnitOfWork.doCommit`: `beforeFlush`, `onFlush`, the implicit transaction with the entity events, `afterFlush`. An upsert opens no transaction. */
const ENTITY_EVENTS: readonly HookEvent[] = [
  ...['Create', 'Update', 'Delete', 'Upsert'].map((event) => ({ name: `Before${event}`, isInside: true })),
  ...['Create', 'Update', 'Delete'].map((event): HookEvent => ({
    name: `After${event}`,
    isInside: 'as-written',
    firedBy: FLUSHES,
    implicitTransaction: { of: FLUSHES, unless: { option: 'implicitTransactions', drivers: ['@mikro-orm/mongodb'] } },
  })),
  { name: 'AfterUpsert', isInside: 'as-written', firedBy: ['upsert', 'upsertMany'] },
];
const FLUSH_EVENTS: readonly HookEvent[] = [
  { name: 'BeforeFlush', isInside: true },
  { name: 'OnFlush', isInside: true },
  { name: 'AfterFlush', isInside: 'as-written', firedBy: FLUSHES },
  { name: 'BeforeTransactionStart', isInside: true },
  { name: 'AfterTransactionStart', isInside: true },
  { name: 'BeforeTransactionCommit', isInside: true },
  { name: 'AfterTransactionCommit', isInside: false },
  { name: 'BeforeTransactionRollback', isInside: 'unknown' },
  { name: 'AfterTransactionRollback', isInside: 'unknown' },
];
const HOOKS: readonly HookMatcher[] = DECORATING.flatMap((module): HookMatcher[] => {
  const subscribed = (event: HookEvent): HookMatcher => ({
    ...event,
    by: `${module}:EventSubscriber`,
    method: event.name.replace(/^./, (first) => first.toLowerCase()),
  });
  return [
    ...ENTITY_EVENTS.map((event): HookMatcher => ({ ...event, by: `${module}:${event.name}` })),
    ...ENTITY_EVENTS.map((event) => ({ ...subscribed(event), entitiesBy: 'getSubscribedEntities' })),
    ...FLUSH_EVENTS.map(subscribed),
  ];
});
const FLUSH = { orm: 'mikro-orm', operation: 'flush' };

/**
 * MikroORM 3 to 7. Facts from the typings of `@mikro-orm/core` 4 and 6 (`EntityManager.d.ts`, `entity/EntityRepository.d.ts`), of `@mikro-orm/knex`
 * (`query/QueryBuilder.d.ts`), and `utils/TransactionManager.js`: a transaction flushes at its end, and whatever manager is injected takes part in it.
 * @see https://mikro-orm.io/docs/unit-of-work
 */
const mikroOrm = {
  name: 'mikro-orm',
  enablers: ['@mikro-orm/core', '@mikro-orm/nestjs', 'mikro-orm', ...DRIVERS],
  types: {
    '@mikro-orm/core:MikroORM': { members: { em: EM, 'init()': 'this', 'initSync()': 'this' } },
    [EM]: {
      members: {
        'fork()': EM,
        'getContext()': 'this',
        'getRepository()': REPOSITORY,
        'repo()': REPOSITORY,
        'persist()': 'this',
        'remove()': 'this',
        'createQueryBuilder()': BUILDER,
        'qb()': BUILDER,
        'getKnex()': 'knex:Knex',
        'getConnection()': '@mikro-orm/core:Connection',
        'getDriver()': '@mikro-orm/core:Connection',
      },
      targetOf: ['getRepository', 'repo', 'createQueryBuilder', 'qb'],
      identityOf: ['fork'],
      isShared: true,
    },
    [REPOSITORY]: {
      members: {
        em: EM,
        _em: EM,
        'getEntityManager()': EM,
        'persist()': EM,
        'remove()': EM,
        'createQueryBuilder()': BUILDER,
        'qb()': BUILDER,
        'getKnex()': 'knex:Knex',
      },
      isShared: true,
    },
    '@mikro-orm/core:Connection': { members: { 'getKnex()': 'knex:Knex' }, isShared: true },
    [BUILDER]: { members: {}, fluent: true, isQuery: true, isShared: true },
  },
  aliases: Object.fromEntries(SAME),
  functions: {
    ...Object.fromEntries(
      MODULES.flatMap((module) =>
        ['init', 'initSync'].map((name) => [`${module}:MikroORM.${name}`, '@mikro-orm/core:MikroORM'] as const),
      ),
    ),
    ...Object.fromEntries(MODULES.map((module) => [`${module}:RequestContext.getEntityManager`, EM] as const)),
  },
  effects: [
    { effect: 'write', on: BOTH, call: FLUSHES, target: 0 },
    {
      effect: 'write',
      on: BOTH,
      call: ['nativeInsert', 'nativeUpdate', 'nativeDelete', 'insert', 'insertMany', 'upsert', 'upsertMany'],
      target: 0,
    },
    {
      effect: 'stage',
      on: BOTH,
      call: ['persist', 'persistLater', 'remove', 'removeLater', 'removeEntity', 'create', 'assign', 'merge'],
    },
    {
      effect: 'read',
      on: BOTH,
      many: ['find', 'findAll'],
      call: [
        'find',
        'findAll',
        'findOne',
        'findOneOrFail',
        'findAndCount',
        'findByCursor',
        'count',
        'refresh',
        'refreshOrFail',
        'aggregate',
      ],
    },
    { effect: 'write', on: [BUILDER], call: ['insert', 'update', 'delete', 'truncate'] },
    { effect: 'write', on: [EM, '@mikro-orm/core:Connection'], call: ['execute'], sql: 0 },
  ],
  hooks: HOOKS,
  transactions: [
    { style: 'ambient-callback', on: [EM], call: ['transactional'], joins: 'all', handle: EM, flushes: FLUSH },
    { style: 'imperative', on: [EM], open: 'begin', commit: 'commit', rollback: 'rollback', flushes: FLUSH },
    ...DECORATING.map(
      (module) => ({ style: 'decorator', decorator: `${module}:Transactional`, joins: 'all', flushes: FLUSH }) as const,
    ),
  ],
  injectors: [
    '@mikro-orm/nestjs:InjectRepository',
    '@mikro-orm/nestjs:InjectEntityManager',
    '@mikro-orm/nestjs:InjectMikroORM',
  ],
} satisfies StackAdapter;

export default mikroOrm;
