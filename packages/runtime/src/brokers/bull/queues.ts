// Opens and caches the queues of the relay's Bull and BullMQ publishers.

import { toRedisFault } from '../redis/errors.js';
import { Connection } from '../shared/connection.js';
import type { ClientSteps } from '../shared/connection.js';
import { BrokerFault, reasonOf } from '../shared/publisher.js';

/** What differs between Bull and BullMQ. */
export interface QueueLibrary<Queue> extends Omit<ClientSteps<Queue>, 'make'> {
  make(name: string, prefix: string): Queue;
  /** Sends any command, to see whether Redis answers. */
  ping(queue: Queue): Promise<unknown>;
}

/** The queues that the relay adds jobs to, each with a connection that is opened on first use. */
export class Queues<Queue> {
  private readonly connections = new Map<string, Connection<Queue>>();
  private readonly library: QueueLibrary<Queue>;

  constructor(library: QueueLibrary<Queue>) {
    this.library = library;
  }

  /** Runs `addJob` on a queue. Rejects with a `BrokerFault` unless the job is the cause. */
  async add(name: string, prefix: string, addJob: (queue: Queue) => Promise<unknown>): Promise<void> {
    const queue = await this.getConnection(name, prefix).get();
    try {
      await addJob(queue);
    } catch (error) {
      if (/^[A-Z]+ /.test(reasonOf(error))) throw toRedisFault(error);
      // Both libraries refuse options before they ask the server. If that still answers, the job is at fault.
      await this.library.ping(queue).catch(() => {
        throw new BrokerFault(reasonOf(error));
      });
      throw error;
    }
  }

  async drop(): Promise<void> {
    await Promise.all(Array.from(this.connections.values(), (connection) => connection.drop()));
  }

  async close(): Promise<void> {
    await Promise.all(Array.from(this.connections.values(), (connection) => connection.close()));
  }

  private getConnection(name: string, prefix: string): Connection<Queue> {
    const key = `${prefix}:${name}`;
    const connection =
      this.connections.get(key) ?? new Connection({ ...this.library, make: () => this.library.make(name, prefix) });
    this.connections.set(key, connection);
    return connection;
  }
}
