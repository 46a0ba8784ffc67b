// `joinPool` for MikroORM. It joins the Knex pool that MikroORM uses.

import { hasMethod, propertyOf } from '../../common/reflection.js';
import { isJoinable, joined } from '../../core/connection/pool.js';
import { isWriting } from '../../scope/join/current-scope.js';
import { openFrame } from '../../core/state/frames.js';
import { log } from '../../telemetry/logger.js';
import { joinKnex } from '../knex/client.js';
import { client } from '../sql-client.js';

interface Driver {
  getConnection(type?: string): unknown;
}

interface Connection {
  transactional(work: (transaction?: unknown) => unknown, options?: object): unknown;
}

interface UnitOfWork {
  getChangeSets(): readonly { readonly entity: object }[];
  getCollectionUpdates(): readonly unknown[];
  getExtraUpdates(): ReadonlySet<unknown>;
}

/** Makes every query of MikroORM 5 or 6 part of the scope that it runs in. Returns its argument, also for a later version. */
export function joinPool<MikroOrm>(orm: MikroOrm): MikroOrm {
  const manager = propertyOf(orm, 'em');
  const connection = hasMethod(manager, 'getConnection')
    ? (manager as { getConnection(type: string): unknown }).getConnection('write')
    : null;
  if (!isJoinable(hasMethod(connection, 'execute'), 'the result of MikroORM.init()')) return orm;
  if (!hasMethod(connection, 'getKnex')) {
    log.error(
      "MikroORM 7 cannot be joined, so scopes protect no event and claims skip no copy. Run 'outboxify check'.",
    );
    return orm;
  }
  joinKnex((connection as { getKnex(): unknown }).getKnex());
  joinReplicas((manager as { getDriver(): Driver }).getDriver());
  if (client.dialect === 'mysql') joinFlushes(connection as Connection);
  return orm;
}

/** A replica cannot see what a scope has written. */
function joinReplicas(driver: Driver): void {
  if (joined.has(driver)) return;
  joined.add(driver);
  const getConnection = driver.getConnection.bind(driver);
  driver.getConnection = (type) => getConnection(isWriting() ? 'write' : type);
}

/**
 * MikroORM opens a transaction for each flush. On MySQL that has a snapshot, so a scope of one write could not hold it across a read.
 * In such a scope, a flush that writes one row runs without one: its statement is atomic by itself.
 */
function joinFlushes(connection: Connection): void {
  if (joined.has(connection) || !hasMethod(connection, 'transactional')) return;
  joined.add(connection);
  const transactional = connection.transactional.bind(connection);
  connection.transactional = (work, options) =>
    openFrame()?.scope.quiet !== undefined && writesOneRow(options) ? work() : transactional(work, options);
}

/** Only a flush passes its unit of work. A hook or a subscriber could write through the transaction, or roll it back. */
function writesOneRow(options: object | undefined): boolean {
  const broadcaster = propertyOf(options, 'eventBroadcaster');
  const unit = propertyOf(broadcaster, 'uow') as UnitOfWork | undefined;
  if (unit === undefined || propertyOf(options, 'ctx') !== undefined) return false;
  const [change, ...others] = unit.getChangeSets();
  const hooks = propertyOf(propertyOf(change?.entity, '__meta'), 'hooks');
  const listeners = propertyOf(propertyOf(broadcaster, 'eventManager'), 'listeners');
  const isConcerned = ([event, all]: [string, Iterable<unknown> | undefined]): boolean =>
    /Create|Update|Delete|Transaction/.test(event) && Array.from(all ?? []).length > 0;
  return (
    others.length + unit.getCollectionUpdates().length + unit.getExtraUpdates().size === 0 &&
    [hooks, listeners].every(
      (each) => each !== undefined && !Object.entries(each as Record<string, []>).some(isConcerned),
    )
  );
}
