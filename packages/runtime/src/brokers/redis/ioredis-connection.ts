import { Redis } from 'ioredis';
import type { RedisOptions } from 'ioredis';
import { Connection } from '../shared/connection.js';

/** The relay waits and tries again by itself: a command without a connection is to fail at once. */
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

/** An event says why there is no connection; later, each command says by itself what became of it. */
async function connect(redis: Redis): Promise<void> {
  let fault: unknown = null;
  redis.on('error', (error) => (fault = error));
  await redis.connect().catch((error: unknown) => {
    throw fault ?? error;
  });
}
