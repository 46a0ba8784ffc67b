import { hasMethod, propertyOf } from '../../common/reflection.js';
import type { Resender } from '../shared/resender.js';
import { assertUsable } from './client-state.js';
import { serverOf } from './client-server.js';
import { capturedCommand } from './stored-message.js';

interface Redis {
  publish(...args: unknown[]): unknown;
  xadd?(...args: unknown[]): unknown;
  sendCommand(...args: unknown[]): unknown;
}

/** Lets recovery resend through a client of ioredis or node-redis, or a RedisPubSub of graphql-redis-subscriptions. */
export const redisResender: Resender = {
  order: 'connection',
  serverOf: (client) => serverOf(propertyOf(client, 'redisPublisher') ?? client),
  fits(client, { delivery }) {
    const prefix = propertyOf(propertyOf(client, 'options'), 'keyPrefix') ?? propertyOf(client, '_keyPrefix') ?? '';
    const isStream = delivery.options !== undefined;
    return !isStream || (prefix as string | Buffer).toString() === (delivery.prefix ?? '');
  },
  async send(client, message, route) {
    const redis = (propertyOf(client, 'redisPublisher') ?? client) as Redis;
    assertUsable(redis);
    const command = capturedCommand(route, message);
    if (route.transport === 'redis-pubsub') return await redis.publish(...command.slice(1));
    // ioredis adds its prefix to the key.
    return await (redis.xadd?.(message.delivery.destination, ...command.slice(2)) ?? sendCommand(redis, command));
  },
};

/** A cluster of node-redis first takes the key, and both it and Sentinel take whether the command only reads. */
function sendCommand(redis: Redis, command: unknown[]): unknown {
  if (hasMethod(redis, 'nodeClient')) return redis.sendCommand(command[1], false, command);
  return hasMethod(redis, 'getMasterNode') ? redis.sendCommand(false, command) : redis.sendCommand(command);
}
