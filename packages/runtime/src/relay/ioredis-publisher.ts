import type { Redis, RedisOptions } from 'ioredis';
import type { CapturedRoute, RedisServer } from '../delivery.js';
import type { Route } from '../route-types.js';
import type { Connection } from './connection.js';
import { ioredisConnection } from './ioredis-connection.js';
import type { CapturedOutboxMessage, OutboxMessage, Publisher } from './publisher.js';
import { serverAt } from './redis-address.js';
import { toRedisFault } from './redis-fault.js';
import { appendCommand, capturedCommand, isRedisRoute } from './redis-stream.js';
import type { RedisArgument } from './redis-stream.js';

/** Appends to Redis Streams, and publishes captured messages to channels, with ioredis. Redis confirms what it has in memory; `appendfsync` says when that is on its disk. */
export class IoredisPublisher implements Publisher {
  private readonly connection: Connection<Redis>;

  private readonly url: string;
  private readonly options: RedisOptions;

  constructor(url: string, options: RedisOptions = {}) {
    this.url = url;
    this.options = options;
    this.connection = ioredisConnection(url, options);
  }

  server(): RedisServer {
    return serverAt(this.url, this.options);
  }

  brokerOf(route: Route): string | null {
    return route.transport === 'redis-stream' ? 'redis' : null;
  }

  async publish(route: Route, message: OutboxMessage): Promise<void> {
    if (route.transport !== 'redis-stream') throw new Error(`'${message.type}' does not go to a stream of Redis`);
    await this.send(appendCommand(route, message));
  }

  brokerOfCaptured(route: CapturedRoute): string | null {
    return isRedisRoute(route) ? 'redis' : null;
  }

  async publishCaptured(route: CapturedRoute, message: CapturedOutboxMessage): Promise<void> {
    await this.send(capturedCommand(route, message));
  }

  private async send([command = '', ...values]: readonly RedisArgument[]): Promise<void> {
    const redis = await this.connection.get();
    try {
      await redis.call(command.toString(), ...values);
    } catch (error) {
      throw toRedisFault(error);
    }
  }

  reset(): Promise<void> {
    return this.connection.drop();
  }

  close(): Promise<void> {
    return this.connection.close();
  }
}
