// Plain transactions with TypeORM. `explicit/library-types` describes each method.
import type { DataSource, EntityManager } from 'typeorm';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { findQueryTimeout, toDialect, toHandle, usualLevel } from '../../explicit/library-types.js';
import type { Library, Runs } from '../../explicit/library-types.js';
import { run } from '../../store/shared/database.js';
import { mysql } from '../mysql/library.js';
import { pg } from '../pg/library.js';
import { throughOrm } from '../shared/orm-handle.js';
import { outlastTimeout } from '../shared/outlast-timeout.js';

/** It takes a data source, an entity manager, a repository or a query runner. */
const typeorm: Library<object> = {
  dialectOf: (given) => (hasMethod(managerOf(given), 'transaction') ? toDialect(optionOf(given, 'type')) : null),
  stateOf(database) {
    const source = sourceOf(database);
    return (propertyOf(source, 'isInitialized') ?? propertyOf(source, 'isConnected')) === true ? 'connected' : 'closed';
  },
  transact(database, body) {
    const manager = managerOf(database);
    if (manager.queryRunner?.isTransactionActive === true) return body(manager, false);
    const level = optionOf(database, 'isolationLevel') === undefined ? null : usualLevel(typeorm.dialectOf(database));
    return outlastTimeout<EntityManager>(
      (work) => (level === null ? manager.transaction(work) : manager.transaction(level, work)),
      (each) => body(each, true),
      (each) => each.query('SELECT 1'),
    );
  },
  withoutTransaction: managerOf,
  enter(given) {
    const manager = managerOf(given);
    const runner = manager.queryRunner;
    const timeoutMs = findQueryTimeout(optionOf(given, 'extra'));
    return runner?.isTransactionActive === true
      ? {
          handle: throughOrm(manager),
          attempt: runner,
          takesScripts: true,
          timeoutMs,
          isHeld: () => !runner.isReleased,
        }
      : null;
  },
  borrow(database) {
    // Only a query runner reports how many rows have changed.
    const runAlone: Runs = async (statement, values) => {
      const runner = sourceOf(database).createQueryRunner('master');
      return run(runner.manager, statement, values).finally((): void => void runner.release());
    };
    return { handle: toHandle(runAlone) };
  },
  openExtra(database) {
    const { driver } = sourceOf(database);
    const pool = propertyOf(driver, 'master') ?? propertyOf(driver, 'pool');
    const below = [pg as Library, mysql as Library].find((each) => each.dialectOf(pool) !== null);
    return below?.openExtra?.(pool) ?? null;
  },
};

function managerOf(given: unknown): EntityManager {
  return (propertyOf(given, 'manager') ?? given) as EntityManager;
}

function sourceOf(given: unknown): DataSource {
  const manager = managerOf(given);
  return (propertyOf(manager, 'dataSource') ?? propertyOf(manager, 'connection')) as DataSource;
}

function optionOf(given: unknown, name: string): unknown {
  return propertyOf(propertyOf(sourceOf(given), 'options'), name);
}

export const libraries = [typeorm] as readonly Library[];
