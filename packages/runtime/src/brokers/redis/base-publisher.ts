// The code that the relay's ioredis and node-redis publishers share.

import type { CapturedRoute, BrokerServer } from '../../message/delivery.js';
import type { CapturedOutboxMessage, OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';
import type { Connection } from '../shared/connection.js';
import type { Publisher } from '../shared/publisher.js';
import { toRedisFault } from './errors.js';
import { appendCommand, capturedCommand, isRedisRoute } from './stored-message.js';
import type { RedisArgument } from './stored-message.js';

/** What differs between ioredis and node-redis. */
export interface RedisLibrary<Client> {
  readonly connection: Connection<Client>;
  server(): BrokerServer;
  send(client: Client, command: RedisArgument[]): Promise<unknown>;
}

/** The relay's publisher for the streams and channels of Redis, with either library. */
export class BaseRedisPublisher<Client> implements Publisher {
  private readonly library: RedisLibrary<Client>;

  constructor(library: RedisLibrary<Client>) {
    this.library = library;
  }

  server(): BrokerServer {
    return this.library.server();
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
    const client = await this.library.connection.get();
    try {
      await this.library.send(client, command);
    } catch (error) {
      throw toRedisFault(error);
    }
  }

  reset(): Promise<void> {
    return this.library.connection.drop();
  }

  close(): Promise<void> {
    return this.library.connection.close();
  }
}
