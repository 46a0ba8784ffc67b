// The relay's publisher for Bull.

import * as bullPackage from 'bull';
import type { CapturedRoute, BrokerServer } from '../../message/delivery.js';
import type { CapturedOutboxMessage, OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';
import { serverAt } from '../redis/address.js';
import type { Publisher } from '../shared/publisher.js';
import { Queues } from './queues.js';
import { addCapturedJob } from './stored-job.js';

type Queue = bullPackage.Queue;

/** The package exports a function, which is the module's default only with `esModuleInterop` or in an ES module. */
const Bull = ((bullPackage as { readonly default?: unknown }).default ?? bullPackage) as new (
  name: string,
  url: string,
  options: bullPackage.QueueOptions,
) => Queue;

/** The relay does its own retries, so a command must fail at once if there is no connection. */
const failFast = { maxRetriesPerRequest: 0, retryStrategy: (): null => null };

/** Adds captured jobs to queues of Bull. While a job is kept, Bull ignores a second one with its id. */
export class BullPublisher implements Publisher {
  private readonly queues = new Queues<Queue>({
    make: (name, prefix) => new Bull(name, this.url, { prefix, redis: this.redisOptions() }),
    connect,
    ping: (queue) => queue.client.ping(),
    end,
  });

  private readonly url: string;

  constructor(url: string) {
    this.url = url;
  }

  server(): BrokerServer {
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
    await this.queues.add(destination, prefix, (queue) => addCapturedJob(queue, name, message));
  }

  reset(): Promise<void> {
    return this.queues.drop();
  }

  close(): Promise<void> {
    return this.queues.close();
  }

  /** Bull does not read the scheme of the address. */
  private redisOptions(): object {
    return this.url.startsWith('rediss:') ? { ...failFast, tls: {} } : failFast;
  }
}

/** Only the 'error' event has the reason for a failed connect. Later errors reach the caller of each command. */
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
