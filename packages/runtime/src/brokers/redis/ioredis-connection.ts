// The relay's own Redis connection, for its publisher and for leader election.

import { Redis } from 'ioredis';
import type { RedisOptions } from 'ioredis';
import { Connection } from '../shared/connection.js';

/** The relay does its own retries, so a command must fail at once if there is no connection. */
const failFast = {
  lazyConnect: true,
  enableOfflineQueue: false,
  maxRetriesPerRequest: 0,
  retryStrategy: (): null => null,
};

/** `replyMapping` of ioredis 6 is for commands that the relay does not send; its types refuse one that may be undefined. */
export function ioredisConnection(url: string, options: Omit<RedisOptions, 'replyMapping'> = {}): Connection<Redis> {
  return new Connection<Redis>({
    make: () => new Redis(url, { ...options, ...failFast }),
    connect,
    end: (redis) => {
      redis.disconnect();
    },
  });
}

/** Only the 'error' event has the reason for a failed connect. Later errors reach the caller of each command. */
async function connect(redis: Redis): Promise<void> {
  let fault: unknown = null;
  redis.on('error', (error) => (fault = error));
  await redis.connect().catch((error: unknown) => {
    throw fault ?? error;
  });
}
