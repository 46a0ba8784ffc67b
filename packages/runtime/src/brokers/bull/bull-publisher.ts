import * as bullPackage from 'bull';
import type { CapturedRoute, RedisServer } from '../../message/delivery.js';
import type { CapturedOutboxMessage, OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';
import { serverAt } from '../redis/address.js';
import { toRedisFault } from '../redis/errors.js';
import { Connection } from '../shared/connection.js';
import { BrokerFault, reasonOf } from '../shared/publisher.js';
import type { Publisher } from '../shared/publisher.js';
import { addCapturedJob } from './stored-job.js';

type Queue = bullPackage.Queue;

/** The package exports a function, which is the module's default only with `esModuleInterop` or in an ES module. */
const Bull = ((bullPackage as { readonly default?: unknown }).default ?? bullPackage) as new (
  name: string,
  url: string,
  options: bullPackage.QueueOptions,
) => Queue;

/** The relay waits and tries again by itself: a lost connection is to fail its commands at once. */
const failFast = { maxRetriesPerRequest: 0, retryStrategy: (): null => null };

/** Adds captured jobs to queues of Bull. While a job is kept, Bull ignores a second one with its id. */
export class BullPublisher implements Publisher {
  private readonly queues = new Map<string, Connection<Queue>>();

  private readonly url: string;

  constructor(url: string) {
    this.url = url;
  }

  server(): RedisServer {
    return serverAt(this.url);
  }

  /** `routes.ts` has no routes to Bull. */
  brokerOf(): string | null {
    return null;
  }

  publish(_route: Route, message: OutboxMessage): Promise<void> {
    return Promise.reject(new Error(`'${message.type}' was not captured from a queue of Bull`));
  }

  brokerOfCaptured(route: CapturedRoute): string | null {
    return route.transport === 'bull' ? 'bull' : null;
  }

  async publishCaptured(_route: CapturedRoute, message: CapturedOutboxMessage): Promise<void> {
    const { destination, prefix = 'bull', name = '__default__' } = message.delivery;
    const queue = await this.connectionOf(destination, prefix).get();
    try {
      await addCapturedJob(queue, name, message);
    } catch (error) {
      if (/^[A-Z]+ /.test(reasonOf(error))) throw toRedisFault(error);
      // Bull refuses options before it asks the server; when that still answers, the job is at fault.
      await queue.client.ping().catch(() => {
        throw new BrokerFault(reasonOf(error));
      });
      throw error;
    }
  }

  async reset(): Promise<void> {
    await Promise.all([...this.queues.values()].map((connection) => connection.drop()));
  }

  async close(): Promise<void> {
    await Promise.all([...this.queues.values()].map((connection) => connection.close()));
  }

  private connectionOf(name: string, prefix: string): Connection<Queue> {
    const key = `${prefix}:${name}`;
    const connection =
      this.queues.get(key) ??
      new Connection<Queue>({
        make: () => new Bull(name, this.url, { prefix, redis: this.redisOptions() }),
        connect,
        end,
      });
    this.queues.set(key, connection);
    return connection;
  }

  /** Bull does not read the scheme of the address. */
  private redisOptions(): object {
    return this.url.startsWith('rediss:') ? { ...failFast, tls: {} } : failFast;
  }
}

/** An event says why there is no connection; later, each job says by itself what became of it. */
async function connect(queue: Queue): Promise<void> {
  let fault: unknown = null;
  queue.on('error', (error) => (fault = error));
  await queue.client.ping().catch((error: unknown) => {
    throw fault ?? error;
  });
}

function end(queue: Queue): Promise<void> {
  queue.client.disconnect();
  return queue.close(true);
}
