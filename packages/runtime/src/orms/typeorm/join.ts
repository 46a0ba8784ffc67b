// `joinPool` for TypeORM. It joins the pool of the database driver that TypeORM uses.

import { hasMethod, propertyOf } from '../../common/reflection.js';
import { isJoinable, joined, requireMember } from '../../core/connection/pool.js';
import { lateJoins } from '../../core/connection/separate-connection.js';
import { activate } from '../../scope/join/activate.js';
import { isWriting } from '../../scope/join/current-scope.js';
import { tryBeforeFirstScope } from '../../scope/join/join-check.js';
import { onStore } from '../../core/state/join-link.js';
import { client, joinDriverPool } from '../sql-client.js';
import { joinSaves } from './saves.js';

interface Driver {
  obtainMasterConnection(): Promise<unknown>;
  obtainSlaveConnection(): Promise<unknown>;
}

const types = { postgresql: /^(?:postgres|cockroachdb)$/, mysql: /^(?:mysql|mariadb)$/ };

/**
 * Makes every query inside a scope use that scope's transaction. Call it once at start-up with your pool, client or
 * data source, and use the value that it returns.
 */
export function joinPool<DataSource>(dataSource: DataSource): DataSource {
  const type = propertyOf(propertyOf(dataSource, 'options'), 'type');
  if (!isJoinable(typeof type === 'string' && types[client.dialect].test(type), 'a DataSource')) return dataSource;
  const driver = propertyOf(dataSource, 'driver') as Driver;
  if (joined.has(driver)) return dataSource;
  requireMember(hasMethod(driver, 'obtainMasterConnection'), 'driver.obtainMasterConnection');
  const [master, replica] = [driver.obtainMasterConnection.bind(driver), driver.obtainSlaveConnection.bind(driver)];
  // The driver makes its pool when the data source is initialized, and again after each `destroy`.
  const joinCurrentPool = (): void => {
    const pool = propertyOf(driver, 'master') ?? propertyOf(driver, 'poolCluster') ?? propertyOf(driver, 'pool');
    if (pool !== undefined) joinDriverPool(pool);
  };
  joinCurrentPool();
  lateJoins.push(joinCurrentPool);
  driver.obtainMasterConnection = () => {
    joinCurrentPool();
    return master();
  };
  driver.obtainSlaveConnection = () => (isWriting() ? driver.obtainMasterConnection() : replica());
  joined.add(driver);
  if (client.dialect === 'mysql') joinSaves(dataSource);
  activate();
  tryBeforeFirstScope(() => (dataSource as unknown as { query(sql: string): Promise<unknown> }).query('SELECT 1'));
  // The rows are stored below TypeORM, so a relay in this process hears of them from here.
  onStore(() => {
    for (const subscriber of propertyOf(dataSource, 'subscribers') as readonly { afterOutboxCommit?(): void }[])
      subscriber.afterOutboxCommit?.();
  });
  return dataSource;
}
