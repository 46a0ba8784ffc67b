import type { CapturedRoute, RedisServer } from '../../message/delivery.js';
import type { CapturedOutboxMessage, OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';
import type { Connection } from '../shared/connection.js';
import type { Publisher } from '../shared/publisher.js';
import { serverAt } from './address.js';
import { toRedisFault } from './errors.js';
import { redisConnection } from './node-redis-connection.js';
import type { RedisClient } from './node-redis-connection.js';
import { appendCommand, capturedCommand, isRedisRoute } from './stored-message.js';
import type { RedisArgument } from './stored-message.js';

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
