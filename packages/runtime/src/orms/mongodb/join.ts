import { hasMethod, propertyOf } from '../../common/reflection.js';
import { isJoinable, requireMember } from '../../core/connection/pool.js';
import { clientOf, joinClients } from './client.js';
import { isVersion3 } from './versions.js';

/**
 * Makes every query of a MongoClient, of a database's client, or of a TypeORM DataSource, part of the scope that it runs in.
 * Returns its argument.
 */
export function joinPool<Client>(client: Client): Client {
  if (propertyOf(propertyOf(client, 'options'), 'type') === 'mongodb') return joinDataSource(client);
  const owner = hasMethod(client, 'collection') ? clientOf({ s: { db: client } }) : undefined;
  if (owner !== undefined) {
    joinPool(owner);
    return client;
  }
  if (isVersion3(propertyOf(client, 'constructor'))) return joinOlderClient(client);
  const { db } = Object(client) as { db?(name: string): { collection?(name: string): object | undefined } | undefined };
  const collection = hasMethod(client, 'startSession') ? db?.call(client, 'outbox')?.collection?.('outbox') : undefined;
  if (!isJoinable(collection?.constructor.name === 'Collection', 'a MongoClient') || collection === undefined)
    return client;
  requireMember(clientOf(collection) === client, 'the client of a collection');
  const prototypeOf = (each: unknown): object => Object.getPrototypeOf(each) as object;
  joinClients({ collection: prototypeOf(collection), client: prototypeOf(client) }, () => client);
  return client;
}

/** Version 3 hands out no collection before it has connected, but its `connect` is the package's exports. */
function joinOlderClient<Client>(client: Client): Client {
  const exported = propertyOf(propertyOf(client, 'constructor'), 'connect');
  const collection = propertyOf(propertyOf(exported, 'Collection'), 'prototype');
  requireMember(collection !== undefined, 'Collection');
  joinClients({ collection: collection as object, client: Object.getPrototypeOf(client) as object }, () => client);
  return client;
}

function joinDataSource<DataSource>(dataSource: DataSource): DataSource {
  const driver = propertyOf(dataSource, 'driver');
  const prototypeOf = (name: string): object =>
    propertyOf(propertyOf(propertyOf(driver, 'mongodb'), name), 'prototype') as object;
  const prototypes = { collection: prototypeOf('Collection'), client: prototypeOf('MongoClient') };
  requireMember(prototypes.collection !== undefined, 'driver.mongodb');
  // The driver makes its client when the data source is initialized.
  joinClients(prototypes, () => propertyOf(propertyOf(driver, 'queryRunner'), 'databaseConnection'));
  return dataSource;
}
