// Tells `enlist` and `withInbox` how to begin a transaction with this library, and how to run a recorded query in it.
// `scope/orm-transaction/driver-types` describes each method.

import type { DataSource, EntityManager, QueryRunner } from 'typeorm';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { allArguments, commandOf, lastStep, replay } from '../../scope/orm-transaction/driver-types.js';
import type { Driver, Query, Session } from '../../scope/orm-transaction/driver-types.js';

const reads =
  /^(?:find(?:One|AndCount)?(?:By(?:Ids?)?)?(?:OrFail)?|count(?:By)?|exists?(?:By)?|sum|average|minimum|maximum|preload|reload|get(?:Raw)?(?:One|Many)(?:OrFail|AndCount)?|getRawAndEntities|getCount|getExists|load(?:One|Many))$/;
const builderEnds =
  /^(?:execute|get(?:Raw)?(?:One|Many)(?:OrFail|AndCount)?|getRawAndEntities|getCount|getExists|load(?:One|Many)|add|remove|addAndRemove)$/;
const factories = /^(?:get\w*Repository|withRepository|extend)$/;

/** TypeORM: data sources, entity managers, repositories, query builders and active records. */
export const driver: Driver = {
  isRoot: (target) => dataSourceOf(target) !== null,
  ownerOf: (query) =>
    allArguments(query).some((each) => hasMethod(each, 'startTransaction')) ? null : dataSourceOf(query.target),
  isEager(query) {
    const { name } = lastStep(query);
    const calls = (method: string): boolean => query.steps.some((step) => step.name === method);
    if (!isBuilder(query.target) && !calls('createQueryBuilder')) return !factories.test(name);
    return builderEnds.test(name) || (name === 'set' && calls('of'));
  },
  kindOf(query) {
    const { name } = lastStep(query);
    if (name === 'transaction') return 'transaction';
    return reads.test(name) ? 'read' : 'write';
  },
  transaction: (owner, work, isReadCommitted) =>
    isReadCommitted === true
      ? (owner as DataSource).transaction('READ COMMITTED', work)
      : (owner as DataSource).transaction(work),
  execute,
  isMysql: (manager) =>
    /mysql|mariadb/.test(
      String(
        propertyOf(
          propertyOf(propertyOf(manager, 'dataSource') ?? propertyOf(manager, 'connection'), 'options'),
          'type',
        ),
      ),
    ),
  control: (manager, statement) => manager.query(statement),
  sessionFor: (query) =>
    lastStep(query).name === 'createQueryRunner'
      ? (session) => join(replay(query.target, query.steps) as QueryRunner, session)
      : null,
};

function isBuilder(value: unknown): boolean {
  return propertyOf(value, 'expressionMap') !== undefined;
}

/** Returns the class of an active record, or the value itself if it is such a class. */
function entityClassOf(value: object): object | null {
  const isActiveRecord = (each: object): boolean =>
    hasMethod(each, 'useDataSource') || hasMethod(each, 'useConnection');
  return [value, value.constructor].find((each) => typeof each === 'function' && isActiveRecord(each)) ?? null;
}

/** Returns null for an object that has a query runner, as all objects of a transaction do. */
function dataSourceOf(target: object): DataSource | null {
  const entity = entityClassOf(target);
  // Before 0.3, the class of an active record does not know its connection.
  const repository = hasMethod(entity, 'useConnection') ? replay(entity, [{ name: 'getRepository', args: [] }]) : null;
  const holder = propertyOf(repository, 'manager') ?? entity ?? propertyOf(target, 'manager') ?? target;
  if (propertyOf(holder, 'queryRunner') !== undefined) return null;
  const source = propertyOf(holder, 'dataSource') ?? propertyOf(holder, 'connection');
  return Array.isArray(propertyOf(source, 'entityMetadatas')) ? (source as DataSource) : null;
}

/** Only the last call of a chain reaches the database, so only its receiver is bound to the transaction. */
function execute(query: Query, manager: EntityManager): unknown {
  const { name, args } = lastStep(query);
  if (name === 'transaction') return (args[args.length - 1] as (manager: EntityManager) => unknown)(manager);
  const receiver = replay(query.target, query.steps.slice(0, -1)) as object;
  const call = (on: unknown): unknown => replay(on, query.steps.slice(-1));
  const entity = entityClassOf(receiver);
  if (entity !== null) return withRepositoryOf(entity, manager, () => call(receiver));
  if (hasMethod(receiver, 'getTreeRepository')) return call(manager);
  // withRepository() would call the constructor of a custom repository with the wrong arguments.
  return call(Object.create(receiver, { manager: { value: manager }, queryRunner: { value: manager.queryRunner } }));
}

/** An active record asks its class for the repository before its first await, so no other request sees the replacement. */
function withRepositoryOf(entity: object, manager: EntityManager, call: () => unknown): unknown {
  const own = Object.getOwnPropertyDescriptor(entity, 'getRepository');
  Object.defineProperty(entity, 'getRepository', {
    configurable: true,
    value: () => manager.getRepository(entity as new () => object),
  });
  try {
    return call();
  } finally {
    if (own === undefined) Reflect.deleteProperty(entity, 'getRepository');
    else Object.defineProperty(entity, 'getRepository', own);
  }
}

/** Sends a new runner's statements to the scope's transaction. After the scope it is an ordinary runner. */
function join(runner: QueryRunner, session: Session): QueryRunner {
  const control = async (command: 'begin' | 'commit' | 'rollBack'): Promise<void> => {
    await session[command]().finally(() => Object.assign(runner, { isTransactionActive: session.isInTransaction() }));
  };
  const methods: Record<string, (...args: unknown[]) => unknown> = {
    connect: () => Promise.resolve(),
    startTransaction: () => control('begin'),
    commitTransaction: () => control('commit'),
    rollbackTransaction: () => control('rollBack'),
    async query(...args) {
      const command = commandOf(args[0]);
      return command === null
        ? session.run(async ({ queryRunner }) => await replay(queryRunner, [{ name: 'query', args }]))
        : control(command);
    },
  };
  for (const [name, method] of Object.entries(methods)) {
    const original = propertyOf(runner, name) as typeof method;
    Object.assign(runner, {
      [name]: (...args: unknown[]) =>
        (session.isOpen() || session.isInTransaction() ? method : original).apply(runner, args),
    });
  }
  return runner;
}
