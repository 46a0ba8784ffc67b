import { hasMethod, propertyOf } from './driver-types.js';
import { isWriting } from './pool/joined-scope.js';
import { joinKnex } from './pool/knex-client.js';
import { isJoinable, joined, requireMember } from './pool/pool.js';

interface Driver {
  getConnection(type?: string): unknown;
}

/** Makes every query of MikroORM 5 or 6 part of the `withOutbox` or `withInbox` that it runs in. Returns its argument. */
export function joinPool<MikroOrm>(orm: MikroOrm): MikroOrm {
  const manager = propertyOf(orm, 'em');
  const connection = hasMethod(manager, 'getConnection')
    ? (manager as { getConnection(type: string): unknown }).getConnection('write')
    : null;
  if (!isJoinable(hasMethod(connection, 'execute'), 'the result of MikroORM.init()')) return orm;
  requireMember(hasMethod(connection, 'getKnex'), 'getKnex');
  joinKnex((connection as { getKnex(): unknown }).getKnex());
  joinReplicas((manager as { getDriver(): Driver }).getDriver());
  return orm;
}

/** A replica cannot see what a scope has written. */
function joinReplicas(driver: Driver): void {
  if (joined.has(driver)) return;
  joined.add(driver);
  const getConnection = driver.getConnection.bind(driver);
  driver.getConnection = (type) => getConnection(isWriting() ? 'write' : type);
}
