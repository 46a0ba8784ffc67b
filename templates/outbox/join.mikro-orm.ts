import { hasMethod, propertyOf } from './driver-types.js';
import { joinKnex } from './pool/knex-client.js';
import { isJoinable, requireMember } from './pool/pool.js';

/** Makes every query of MikroORM 5 or 6 part of the `withOutbox` or `withInbox` that it runs in. Returns its argument. */
export function joinPool<MikroOrm>(orm: MikroOrm): MikroOrm {
  const manager = propertyOf(orm, 'em');
  const connection = hasMethod(manager, 'getConnection')
    ? (manager as { getConnection(type: string): unknown }).getConnection('write')
    : null;
  if (!isJoinable(hasMethod(connection, 'execute'), 'the result of MikroORM.init()')) return orm;
  requireMember(hasMethod(connection, 'getKnex'), 'getKnex');
  joinKnex((connection as { getKnex(): unknown }).getKnex());
  return orm;
}
