import type { Redis, RedisOptions } from 'ioredis';
import type { CapturedRoute, RedisServer } from '../../message/delivery.js';
import type { CapturedOutboxMessage, OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';
import type { Connection } from '../shared/connection.js';
import type { Publisher } from '../shared/publisher.js';
import { serverAt } from './address.js';
import { toRedisFault } from './errors.js';
import { ioredisConnection } from './ioredis-connection.js';
import { appendCommand, capturedCommand, isRedisRoute } from './stored-message.js';
import type { RedisArgument } from './stored-message.js';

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
