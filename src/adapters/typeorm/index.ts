import type { HookEvent, HookMatcher, StackAdapter } from '../adapter.js';

const READS = [
  'find',
  'findBy',
  'findOne',
  'findOneBy',
  'findOneOrFail',
  'findOneByOrFail',
  'findAndCount',
  'findAndCountBy',
  'findByIds',
  'findOneById',
  'count',
  'countBy',
  'exist',
  'exists',
  'existsBy',
  'sum',
  'average',
  'minimum',
  'maximum',
  'preload',
];
const MANY = ['find', 'findBy', 'findByIds'];
const ONE = ['findOne', 'findOneBy', 'findOneOrFail', 'findOneByOrFail', 'findOneById', 'preload'];
const WRITES = [
  'save',
  'insert',
  'update',
  'updateAll',
  'upsert',
  'delete',
  'deleteAll',
  'remove',
  'softDelete',
  'softRemove',
  'restore',
  'recover',
  'increment',
  'decrement',
  'clear',
];
/** What `MongoRepository` and `MongoEntityManager` add. */
const MONGODB_WRITES = [
  'insertOne',
  'insertMany',
  'updateOne',
  'updateMany',
  'replaceOne',
  'deleteOne',
  'deleteMany',
  'findOneAndUpdate',
  'findOneAndReplace',
  'findOneAndDelete',
  'bulkWrite',
];
const BUILDER_READS = [
  'getOne',
  'getOneOrFail',
  'getMany',
  'getManyAndCount',
  'getRawOne',
  'getRawMany',
  'getRawAndEntities',
  'getCount',
  'getExists',
  'stream',
];

const COUNTED = { counted: ['findAndCount', 'findAndCountBy', 'getManyAndCount'], rows: 'first' } as const;

/** The entity methods run in a transaction of their own (`EntityPersistExecutor`); builders, and the methods that use them, do not. */
const PERSISTS = ['save', 'remove', 'softRemove', 'recover'];
const FIRED_BY: Readonly<Record<string, readonly string[]>> = {
  Insert: ['save', 'insert', 'upsert', 'InsertQueryBuilder'],
  Update: ['save', 'update', 'updateAll', 'increment', 'decrement', 'UpdateQueryBuilder'],
  Remove: ['remove', 'delete', 'deleteAll', 'DeleteQueryBuilder'],
  SoftRemove: ['softRemove', 'softDelete', 'SoftDeleteQueryBuilder'],
  Recover: ['recover', 'restore', 'SoftDeleteQueryBuilder'],
};
const ENTITY_EVENTS: readonly HookEvent[] = Object.entries(FIRED_BY).flatMap(([event, firedBy]): HookEvent[] => [
  { name: `Before${event}`, isInside: true },
  { name: `After${event}`, isInside: 'as-written', firedBy, implicitTransaction: { of: PERSISTS } },
]);
const CONNECTION_EVENTS: readonly HookEvent[] = [
  { name: 'BeforeTransactionStart', isInside: true },
  { name: 'AfterTransactionStart', isInside: true },
  { name: 'BeforeTransactionCommit', isInside: true },
  { name: 'AfterTransactionCommit', isInside: false },
  { name: 'BeforeTransactionRollback', isInside: 'unknown' },
  { name: 'AfterTransactionRollback', isInside: 'unknown' },
  { name: 'BeforeQuery', isInside: 'unknown' },
  { name: 'AfterQuery', isInside: 'unknown' },
];
const SUBSCRIBERS = ['typeorm:EntitySubscriberInterface', 'typeorm:EventSubscriber'] as const;
const HOOKS: readonly HookMatcher[] = [
  ...ENTITY_EVENTS.map((event): HookMatcher => ({ ...event, by: `typeorm:${event.name}` })),
  ...[...ENTITY_EVENTS, ...CONNECTION_EVENTS].flatMap((event) =>
    SUBSCRIBERS.map((by) => ({
      ...event,
      by,
      method: event.name.replace(/^./, (first) => first.toLowerCase()),
      entitiesBy: 'listenTo',
    })),
  ),
];

/**
 * TypeORM 0.2, 0.3 and 1.x. Facts from the typings of `typeorm` (repository, entity-manager, query-builder, query-runner).
 * @see https://typeorm.io
 */
const typeorm = {
  name: 'typeorm',
  enablers: ['typeorm'],
  types: {
    'typeorm:DataSource': {
      members: {
        manager: 'typeorm:EntityManager',
        mongoManager: 'typeorm:EntityManager',
        'getRepository()': 'typeorm:Repository',
        'getTreeRepository()': 'typeorm:Repository',
        'getMongoRepository()': 'typeorm:Repository',
        'getCustomRepository()': 'instance-of:0',
        'createQueryRunner()': 'typeorm:QueryRunner',
        'createQueryBuilder()': 'typeorm:SelectQueryBuilder',
        'createEntityManager()': 'typeorm:EntityManager',
        'initialize()': 'this',
        'connect()': 'this',
      },
      targetOf: ['getRepository', 'getTreeRepository', 'createQueryBuilder'],
      joins: ['createQueryBuilder'],
      identityOf: ['createQueryRunner'],
    },
    'typeorm:EntityManager': {
      members: {
        connection: 'typeorm:DataSource',
        dataSource: 'typeorm:DataSource',
        queryRunner: 'typeorm:QueryRunner',
        'getRepository()': 'typeorm:Repository',
        'getTreeRepository()': 'typeorm:Repository',
        'getMongoRepository()': 'typeorm:Repository',
        'withRepository()': 'argument:0',
        'getCustomRepository()': 'instance-of:0',
        'createQueryBuilder()': 'typeorm:SelectQueryBuilder',
      },
      targetOf: ['getRepository', 'getTreeRepository', 'createQueryBuilder'],
      joins: ['createQueryBuilder'],
    },
    'typeorm:Repository': {
      members: {
        manager: 'typeorm:EntityManager',
        'createQueryBuilder()': 'typeorm:SelectQueryBuilder',
        'extend()': 'this',
        'create()': 'entity',
      },
      extendedBy: 'extend',
      joins: ['createQueryBuilder'],
      creates: 'typeorm:BaseEntity',
    },
    'typeorm:BaseEntity': {
      members: {
        'createQueryBuilder()': 'typeorm:SelectQueryBuilder',
        'getRepository()': 'typeorm:Repository',
        'create()': 'entity',
        'merge()': 'entity',
        'reload()': 'this',
      },
      isEntity: true,
    },
    'typeorm:Relation': { members: {}, isTransparent: true },
    'typeorm:QueryRunner': {
      members: { manager: 'typeorm:EntityManager', connection: 'typeorm:DataSource', 'connect()': 'this' },
    },
    'typeorm:SelectQueryBuilder': {
      members: {
        'insert()': 'typeorm:InsertQueryBuilder',
        'update()': 'typeorm:UpdateQueryBuilder',
        'delete()': 'typeorm:DeleteQueryBuilder',
        'softDelete()': 'typeorm:SoftDeleteQueryBuilder',
        'restore()': 'typeorm:SoftDeleteQueryBuilder',
        'relation()': 'typeorm:RelationQueryBuilder',
        'execute()': 'external:Rows',
      },
      fluent: true,
      targetOf: ['from', 'update', 'delete', 'relation'],
    },
    'typeorm:InsertQueryBuilder': { members: { 'execute()': 'external:Rows' }, fluent: true, targetOf: ['into'] },
    'typeorm:UpdateQueryBuilder': { members: { 'execute()': 'external:Rows' }, fluent: true, targetOf: ['update'] },
    'typeorm:DeleteQueryBuilder': { members: { 'execute()': 'external:Rows' }, fluent: true, targetOf: ['from'] },
    'typeorm:SoftDeleteQueryBuilder': { members: { 'execute()': 'external:Rows' }, fluent: true, targetOf: ['from'] },
    'typeorm:RelationQueryBuilder': { members: {}, fluent: true },
  },
  aliases: {
    'typeorm:Connection': 'typeorm:DataSource',
    'typeorm:TreeRepository': 'typeorm:Repository',
    'typeorm:MongoRepository': 'typeorm:Repository',
    'typeorm:AbstractRepository': 'typeorm:Repository',
    'typeorm:MongoEntityManager': 'typeorm:EntityManager',
  },
  functions: {
    'typeorm:getRepository': 'typeorm:Repository',
    'typeorm:getConnection': 'typeorm:DataSource',
    'typeorm:createConnection': 'typeorm:DataSource',
    'typeorm:getManager': 'typeorm:EntityManager',
    'typeorm:getCustomRepository': 'instance-of:0',
  },
  effects: [
    {
      effect: 'write',
      on: ['typeorm:Repository', 'typeorm:EntityManager'],
      call: [...WRITES, ...MONGODB_WRITES],
      target: 0,
      implicitTransactionBy: { option: 'transaction' },
    },
    { effect: 'write', on: ['typeorm:BaseEntity'], call: WRITES, implicitTransactionBy: { option: 'transaction' } },
    { effect: 'read', on: ['typeorm:BaseEntity'], call: READS, many: MANY, one: ONE, ...COUNTED },
    {
      effect: 'write',
      on: [
        'typeorm:InsertQueryBuilder',
        'typeorm:UpdateQueryBuilder',
        'typeorm:DeleteQueryBuilder',
        'typeorm:SoftDeleteQueryBuilder',
      ],
      call: ['execute'],
      implicitTransactionBy: { method: 'useTransaction' },
    },
    { effect: 'write', on: ['typeorm:RelationQueryBuilder'], call: ['add', 'remove', 'set', 'addAndRemove'] },
    {
      effect: 'write',
      on: ['typeorm:DataSource', 'typeorm:EntityManager', 'typeorm:QueryRunner', 'typeorm:Repository'],
      call: ['query', 'sql'],
      sql: 0,
    },
    {
      effect: 'read',
      on: ['typeorm:Repository', 'typeorm:EntityManager'],
      call: READS,
      many: MANY,
      one: ONE,
      ...COUNTED,
    },
    {
      effect: 'read',
      on: ['typeorm:SelectQueryBuilder'],
      call: BUILDER_READS,
      many: ['getMany', 'getRawMany'],
      one: ['getOne', 'getOneOrFail'],
      ...COUNTED,
    },
  ],
  hooks: HOOKS,
  transactions: [
    {
      style: 'callback',
      on: ['typeorm:DataSource', 'typeorm:EntityManager'],
      call: ['transaction'],
      handle: 'typeorm:EntityManager',
    },
    {
      style: 'callback',
      on: ['typeorm:getManager', 'typeorm:getConnection'],
      call: ['transaction'],
      handle: 'typeorm:EntityManager',
    },
    {
      style: 'imperative',
      on: ['typeorm:QueryRunner'],
      open: 'startTransaction',
      commit: 'commitTransaction',
      rollback: 'rollbackTransaction',
    },
    { style: 'statement', on: ['typeorm:QueryRunner'], call: ['query'], sql: [0] },
  ],
  injects: {
    '@nestjs/typeorm:InjectRepository': 'typeorm:Repository',
    '@nestjs/typeorm:InjectEntityManager': 'typeorm:EntityManager',
    '@nestjs/typeorm:InjectDataSource': 'typeorm:DataSource',
    '@nestjs/typeorm:InjectConnection': 'typeorm:DataSource',
  },
} satisfies StackAdapter;

export default typeorm;
