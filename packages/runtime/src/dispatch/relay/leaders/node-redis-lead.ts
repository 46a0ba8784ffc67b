import { redisConnection } from '../../../brokers/redis/node-redis-connection.js';
import type { RedisClient } from '../../../brokers/redis/node-redis-connection.js';
import type { Connection } from '../../../brokers/shared/connection.js';
import { randomUUID } from '../../../common/random-uuid.js';
import type { Lead } from './kept-lead.js';
import { releaseScript, takeScript } from './redis-lease.js';

/** Stores the relay's leadership in a Redis key, with node-redis. After a Redis failover, two relays may briefly both lead. */
export class RedisLead implements Lead {
  private readonly name = randomUUID();
  private readonly connection: Connection<RedisClient>;

  private readonly key: string;

  constructor(url: string, key: string) {
    this.key = key;
    this.connection = redisConnection(url);
  }

  async take(milliseconds: number): Promise<boolean> {
    const client = await this.connection.get();
    return (await client.eval(takeScript, { keys: [this.key], arguments: [this.name, String(milliseconds)] })) === 1;
  }

  async release(): Promise<void> {
    const client = await this.connection.get();
    await client.eval(releaseScript, { keys: [this.key], arguments: [this.name] });
  }

  reset(): Promise<void> {
    return this.connection.drop();
  }

  close(): Promise<void> {
    return this.connection.close();
  }
}
