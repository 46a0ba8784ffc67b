import { serverAt } from './address.js';
import { BaseRedisPublisher } from './base-publisher.js';
import { redisConnection } from './node-redis-connection.js';
import type { RedisClient } from './node-redis-connection.js';

/** Appends to Redis Streams, and publishes captured messages to channels, with node-redis. Redis confirms what it has in memory; `appendfsync` says when that is on its disk. */
export class RedisPublisher extends BaseRedisPublisher<RedisClient> {
  constructor(url: string) {
    super({
      connection: redisConnection(url),
      server: () => serverAt(url),
      send: (client, command) => client.sendCommand(command),
    });
  }
}
