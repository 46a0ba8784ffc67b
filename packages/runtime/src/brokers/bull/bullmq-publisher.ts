import { Queue } from 'bullmq';
import type { CapturedRoute, BrokerServer } from '../../message/delivery.js';
import type { CapturedOutboxMessage, OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';
import { parseRedisUrl, serverAt } from '../redis/address.js';
import type { Publisher } from '../shared/publisher.js';
import { Queues } from './queues.js';
import { addCapturedJob } from './stored-job.js';

/** Adds jobs to BullMQ queues. While a job is kept, BullMQ ignores a second one with the same job id. */
export class BullmqPublisher implements Publisher {
  private readonly queues = new Queues<Queue>({
    make: (name, prefix) => this.make(name, prefix),
    connect: (queue) => queue.waitUntilReady(),
    ping: (queue) => queue.count(),
    end: (queue) => queue.close(),
  });

  private readonly url: string;
  private readonly prefix;

  /** `prefix` as the service gives it to its queues and workers, if it does. */
  constructor(url: string, prefix = 'bull') {
    this.url = url;
    this.prefix = prefix;
  }

  server(): BrokerServer {
    return serverAt(this.url);
  }

  brokerOf(route: Route): string | null {
    return route.transport === 'bullmq' ? 'bullmq' : null;
  }

  async publish(route: Route, message: OutboxMessage): Promise<void> {
    if (route.transport !== 'bullmq') throw new Error(`'${message.type}' does not go to a queue of BullMQ`);
    const data: unknown = JSON.parse(message.payload);
    await this.queues.add(route.queue, this.prefix, (queue) =>
      queue.add(route.name, data, { ...route.options, jobId: message.id }),
    );
  }

  brokerOfCaptured(route: CapturedRoute): string | null {
    return route.transport === 'bullmq' ? 'bullmq' : null;
  }

  async publishCaptured(_route: CapturedRoute, message: CapturedOutboxMessage): Promise<void> {
    const { destination, prefix = this.prefix, name = '' } = message.delivery;
    await this.queues.add(destination, prefix, (queue) => addCapturedJob(queue, name, message));
  }

  reset(): Promise<void> {
    return this.queues.drop();
  }

  close(): Promise<void> {
    return this.queues.close();
  }

  /** The relay does its own retries, so a command must fail at once if there is no connection. */
  private make(name: string, prefix: string): Queue {
    // BullMQ before 5.14 ignores the option `url`, and connects to the local host.
    const connection = {
      ...parseRedisUrl(this.url),
      enableOfflineQueue: false,
      maxRetriesPerRequest: 0,
      retryStrategy: (): null => null,
    };
    // Opening a queue would otherwise replace the service's settings of it with the defaults.
    const options = { connection, prefix, skipMetasUpdate: true };
    const queue = new Queue(name, options);
    queue.on('error', (): undefined => undefined); // each command rejects with its own error
    return queue;
  }
}
