import { hasMethod, propertyOf } from '../../common/reflection.js';
import { isJoinable, requireMember } from '../../core/connection/pool.js';
import { joinClients } from '../mongodb/client.js';

/**
 * Makes every query on a connection of Mongoose part of the scope that it runs in. For Mongoose itself
 * that is its default connection. Returns its argument.
 */
export function joinPool<Connection>(given: Connection): Connection {
  const connection = (hasMethod(given, 'getClient') ? given : propertyOf(given, 'connection')) as {
    getClient(): unknown;
  };
  const mongoose = propertyOf(connection, 'base');
  if (!isJoinable(typeof propertyOf(mongoose, 'version') === 'string', 'Mongoose or one of its connections'))
    return given;
  const prototypeOf = (name: string): object =>
    propertyOf(propertyOf(propertyOf(mongoose, 'mongo'), name), 'prototype') as object;
  const prototypes = { collection: prototypeOf('Collection'), client: prototypeOf('MongoClient') };
  requireMember(prototypes.collection !== undefined && hasMethod(connection, 'getClient'), 'mongo.Collection');
  // The connection makes its client when it connects.
  joinClients(prototypes, () => connection.getClient());
  return given;
}
