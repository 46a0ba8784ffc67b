import type { CapturedRoute, RedisServer } from '../delivery.js';
import type { Route } from '../route-types.js';
import type { Connection } from './connection.js';
import type { CapturedOutboxMessage, OutboxMessage, Publisher } from './publisher.js';
import { serverAt } from './redis-address.js';
import { redisConnection } from './redis-connection.js';
import type { RedisClient } from './redis-connection.js';
import { toRedisFault } from './redis-fault.js';
import { appendCommand, capturedCommand, isRedisRoute } from './redis-stream.js';
import type { RedisArgument } from './redis-stream.js';

/** Appends to Redis Streams, and publishes captured messages to channels, with node-redis. Redis confirms what it has in memory; `appendfsync` says when that is on its disk. */
export class RedisPublisher implements Publisher {
  private readonly connection: Connection<RedisClient>;

  private readonly url: string;

  constructor(url: string) {
    this.url = url;
    this.connection = redisConnection(url);
  }

  server(): RedisServer {
    return serverAt(this.url);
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

  private async send(command: RedisArgument[]): Promise<void> {
    const client = await this.connection.get();
    try {
      await client.sendCommand(command);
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
