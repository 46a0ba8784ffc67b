// Finds the Redis server that a client is connected to. The buses store it, so that a row is never sent to another one.

import { fieldsOf } from '../shared/captured-message.js';
import type { Envelope } from '../shared/captured-message.js';
import { toServer } from '../shared/same-server.js';

/** Returns the client that a queue of BullMQ was given, or else the one that it has made. Version 6 keeps that in its backend. */
export function redisOfQueue(queue: unknown): unknown {
  const given = fieldsOf(fieldsOf(fieldsOf(queue)['opts'])['connection']);
  return 'duplicate' in given
    ? given
    : fieldsOf(fieldsOf(fieldsOf(queue)['backend'] ?? queue)['connection'])['_client'];
}

/** Returns the server of a client of ioredis or node-redis. Undefined for anything that is no such client. */
export function serverOf(client: unknown): Envelope['server'] {
  const { options, condition, isCluster, isOpen, startupNodes } = fieldsOf(client);
  const { socket, sentinels, db, database, rootNodes, sentinelRootNodes } = fieldsOf(options);
  if (isCluster === true || rootNodes !== undefined || sentinelRootNodes !== undefined)
    return toServer(startupNodes ?? rootNodes ?? sentinelRootNodes, 6379);
  // A cluster, pool or Sentinel client of node-redis does not show its options.
  if (options === undefined && !('options' in fieldsOf(client))) return undefined;
  const isNodeRedis = typeof isOpen === 'boolean';
  // `select` changes the database of an open connection.
  const selected = Number(fieldsOf(condition)['select'] ?? db ?? database ?? 0);
  if (sentinels) return { ...toServer(sentinels, 26379), database: selected };
  if (!isNodeRedis && fieldsOf(options)['port'] === undefined) return undefined;
  const { host, port, path } = fieldsOf(isNodeRedis ? socket : options);
  return {
    address: path ? String(path) : `${String(host || 'localhost')}:${String(port || 6379)}`,
    database: selected,
  };
}
