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

/** The relay waits and tries again by itself: a command without a connection is to fail at once. */
function makeClient(url: string): RedisClient {
  const client = createClient({ url, disableOfflineQueue: true, socket: { reconnectStrategy: false } });
  client.on('error', (): undefined => undefined); // each command says by itself what became of it
  return client;
}
