// The relay's own Redis connection, for its publisher and for leader election.

import { createClient } from 'redis';
import { Connection } from '../shared/connection.js';

export type RedisClient = ReturnType<typeof createClient>;

export function redisConnection(url: string): Connection<RedisClient> {
  return new Connection<RedisClient>({
    make: () => makeClient(url),
    connect: (client) => client.connect(),
    end: (client) => {
      client.destroy();
    },
  });
}

/** The relay does its own retries, so a command must fail at once if there is no connection. */
function makeClient(url: string): RedisClient {
  const client = createClient({ url, disableOfflineQueue: true, socket: { reconnectStrategy: false } });
  client.on('error', (): undefined => undefined); // each command rejects with its own error
  return client;
}
