// Checks a Redis client before recovery adds a job or sends a command through it.
import { propertyOf } from '../../common/reflection.js';
import type { CapturedRoute, Delivery } from '../../message/delivery.js';
import { BrokerDown } from '../shared/publisher.js';
import { serverOf } from './client-server.js';
import { compareServers } from './same-server.js';

/** Throws if a client leads to another server than the message's own, or would only queue the command. */
export function assertUsable(client: unknown, { server }: Delivery, route: CapturedRoute): void {
  const own = serverOf(client);
  const other = server === undefined || own === undefined ? null : compareServers(route, server, own);
  if (other !== null)
    throw new BrokerDown(`they are meant for ${other.meant}, and this process uses ${other.actual}.${other.alias}`);
  // A command that times out stays in the offline queue of ioredis, so each attempt would arrive in the end.
  if (Number(propertyOf(client, 'retryAttempts')) > 0)
    throw new BrokerDown('its client has lost the connection to Redis');
}
