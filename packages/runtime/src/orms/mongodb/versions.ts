// Supports version 3 of the MongoDB driver, which Mongoose 5 also uses.

import { processWide } from '../../common/process-wide.js';
import { propertyOf } from '../../common/reflection.js';

/** Each returns a joined client of version 3 of MongoDB's driver, which Mongoose 5 has too. */
export const olderClients = processWide('mongodb-3', [] as (() => unknown)[]);

/** In version 3, a session, a database or a collection has only its client's topology, by which the client is found. */
export function findOlderClient(holder: unknown): unknown {
  const topology = topologyOf(holder);
  if (topology === undefined) return undefined;
  return olderClients.map((getClient) => getClient()).find((client) => topologyOf(client) === topology);
}

export function topologyOf(holder: unknown): unknown {
  return propertyOf(propertyOf(holder, 's'), 'topology') ?? propertyOf(holder, 'topology');
}

export function isVersion3(clientClass: unknown): boolean {
  return propertyOf(propertyOf(clientClass, 'prototype'), 'isConnected') !== undefined;
}

/**
 * Returns the connection options for a `MongoClient` class. Version 3 of the driver needs them to keep reconnecting,
 * and later versions get none.
 */
export function optionsFor(clientClass: unknown): object {
  return isVersion3(clientClass) ? { useNewUrlParser: true, useUnifiedTopology: true } : {};
}

/** Since version 4.7, a client connects at its first command, unless it has been closed. */
export function connectsLazily(client: unknown): boolean {
  return propertyOf(propertyOf(client, 's'), 'hasBeenClosed') === false;
}
