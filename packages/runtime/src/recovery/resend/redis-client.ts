// What recovery asks of a client of Redis, whether it adds a job or sends a command.
import { serverOf } from '../../buses/redis-server.js';
import type { CapturedRoute, Delivery } from '../../delivery.js';
import { propertyOf } from '../../driver-types.js';
import { BrokerFault, reasonOf } from '../../relay/publisher.js';
import { toRedisFault } from '../../relay/redis-fault.js';
import { compareServers } from '../../relay/same-server.js';

/** Throws if a client leads to another server than the message's own, or would only queue the command. */
export function assertUsable(client: unknown, { server }: Delivery, route: CapturedRoute): void {
  const own = serverOf(client);
  const other = server === undefined || own === undefined ? null : compareServers(route, server, own);
  if (other !== null)
    throw new BrokerFault(`they are meant for ${other.meant}, and this process uses ${other.actual}.${other.alias}`);
  // A command that times out stays in the offline queue of ioredis, so each attempt would arrive in the end.
  if (Number(propertyOf(client, 'retryAttempts')) > 0)
    throw new BrokerFault('its client has lost the connection to Redis');
}

/** True if Redis has answered that it takes no writes for now, as it does in a failover. */
export function isRedisOutage(error: unknown): boolean {
  return /^[A-Z]+ /.test(reasonOf(error)) && toRedisFault(error) instanceof BrokerFault;
}
