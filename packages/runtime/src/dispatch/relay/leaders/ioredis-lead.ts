import type { Redis } from 'ioredis';
import { ioredisConnection } from '../../../brokers/redis/ioredis-connection.js';
import type { Connection } from '../../../brokers/shared/connection.js';
import { randomUUID } from '../../../common/random-uuid.js';
import type { Lead } from './kept-lead.js';
import { releaseScript, takeScript } from './redis-lease.js';

/** Stores the relay's leadership in a Redis key, with ioredis. After a Redis failover, two relays may briefly both lead. */
export class IoredisLead implements Lead {
  private readonly name = randomUUID();
  private readonly connection: Connection<Redis>;

  private readonly key: string;

  constructor(url: string, key: string) {
    this.key = key;
    this.connection = ioredisConnection(url);
  }

  async take(milliseconds: number): Promise<boolean> {
    const redis = await this.connection.get();
    return (await redis.eval(takeScript, 1, this.key, this.name, milliseconds)) === 1;
  }

  async release(): Promise<void> {
    const redis = await this.connection.get();
    await redis.eval(releaseScript, 1, this.key, this.name);
  }

  reset(): Promise<void> {
    return this.connection.drop();
  }

  close(): Promise<void> {
    return this.connection.close();
  }
}
