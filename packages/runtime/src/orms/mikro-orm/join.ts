// `joinPool` for MikroORM. It joins the Knex pool that MikroORM uses.

import type { EntityManager } from '@mikro-orm/core';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { isJoinable, joined } from '../../core/connection/pool.js';
import { notePool } from '../../core/connection/separate-connection.js';
import { isWriting } from '../../scope/join/current-scope.js';
import { openFrame, outside } from '../../core/state/frames.js';
import { findOneWrite } from '../../core/state/scope.js';
import { log } from '../../telemetry/logger.js';
import { joinKnex } from '../knex/client.js';
import { client } from '../sql-client.js';
import { provideRequestContext } from './request-context.js';

interface Driver {
  getConnection(type?: string): unknown;
}

interface Connection {
  transactional(work: (transaction?: unknown) => unknown, options?: object): unknown;
}

interface KnexOwner {
  getKnex(): unknown;
  connect(): unknown;
}

interface UnitOfWork {
  /** The flushes that wait for the running one. */
  readonly flushQueue?: readonly unknown[];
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
  provideRequestContext(manager as EntityManager);
  if (!hasMethod(connection, 'getKnex')) {
    log.error(
      "MikroORM 7 cannot be joined, so scopes protect no event and claims skip no copy. Run 'outboxify check'.",
    );
    return orm;
  }
  joinEachKnex(connection as KnexOwner);
  joinReplicas((manager as { getDriver(): Driver }).getDriver());
  joinFlushes(connection as Connection);
  return orm;
}

/** Each `connect` puts a new Knex in the place of the last one, and does not close that. */
function joinEachKnex(owner: KnexOwner): void {
  let pool = joinKnex(owner.getKnex());
  if (pool === null || !hasMethod(owner, 'connect')) return;
  const connect = owner.connect.bind(owner);
  owner.connect = () => {
    const result = connect();
    const next = joinKnex(owner.getKnex());
    if (next !== null && pool !== null) notePool(pool, 'closed');
    pool = next ?? pool;
    return result;
  };
}

/** A replica cannot see what a scope has written. */
function joinReplicas(driver: Driver): void {
  if (joined.has(driver)) return;
  joined.add(driver);
  const getConnection = driver.getConnection.bind(driver);
  driver.getConnection = (type) => getConnection(isWriting() ? 'write' : type);
}

/** Those that parallel calls have flushed. One flush then has the writes of all, and the others go on when it ends. */
const sharedUnits = new WeakSet<UnitOfWork>();

function isShared(unit: UnitOfWork): boolean {
  if ((unit.flushQueue?.length ?? 0) > 0) sharedUnits.add(unit);
  return sharedUnits.has(unit);
}

/**
 * MikroORM opens a transaction for each flush. A scope of one write does not hold one that has the writes of other calls.
 * On MySQL it has a snapshot, and could not be held across a read. So a flush of one row runs without one there.
 */
function joinFlushes(connection: Connection): void {
  if (joined.has(connection) || !hasMethod(connection, 'transactional')) return;
  joined.add(connection);
  const transactional = connection.transactional.bind(connection);
  const flush = async (unit: UnitOfWork, work: () => unknown, options?: object): Promise<unknown> => {
    if (isShared(unit)) {
      await findOneWrite(openFrame()?.scope)?.commitSoFar();
      return outside(() => transactional(work, options));
    }
    const isAtomic = client.dialect === 'mysql' && writesOneRow(unit, propertyOf(options, 'eventBroadcaster'));
    try {
      return await (isAtomic ? work() : transactional(work, options));
    } finally {
      if (isShared(unit)) await findOneWrite(openFrame()?.scope)?.commitSoFar();
    }
  };
  connection.transactional = (work, options) => {
    // Only a flush passes its unit of work.
    const unit = propertyOf(propertyOf(options, 'eventBroadcaster'), 'uow') as UnitOfWork | undefined;
    const isHeld = openFrame()?.scope.quiet !== undefined && propertyOf(options, 'ctx') === undefined;
    return unit !== undefined && isHeld ? flush(unit, work, options) : transactional(work, options);
  };
}

/** A hook or a subscriber could write through the transaction, or roll it back. */
function writesOneRow(unit: UnitOfWork, broadcaster: unknown): boolean {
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
