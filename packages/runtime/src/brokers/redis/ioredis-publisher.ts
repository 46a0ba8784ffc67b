import type { Redis, RedisOptions } from 'ioredis';
import { serverAt } from './address.js';
import { BaseRedisPublisher } from './base-publisher.js';
import { ioredisConnection } from './ioredis-connection.js';

/** Appends to Redis Streams, and publishes captured messages to channels, with ioredis. Redis confirms what it has in memory; `appendfsync` says when that is on its disk. */
export class IoredisPublisher extends BaseRedisPublisher<Redis> {
  constructor(url: string, options: RedisOptions = {}) {
    super({
      connection: ioredisConnection(url, options),
      server: () => serverAt(url, options),
      send: (redis, [command = '', ...values]) => redis.call(command.toString(), ...values),
    });
  }
}
