// The relay's publisher for Google Cloud Pub/Sub.

import { PubSub, v1 } from '@google-cloud/pubsub';
import type { ClientConfig } from '@google-cloud/pubsub';
import type { CapturedRoute } from '../../message/delivery.js';
import type { CapturedOutboxMessage, OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';
import { Connection } from '../shared/connection.js';
import { keyOf } from '../shared/message-key.js';
import { BrokerFault, reasonOf } from '../shared/publisher.js';
import type { Publisher } from '../shared/publisher.js';
import { Gathering } from '../shared/request-batches.js';
import type { Answer, Outgoing } from '../shared/request-batches.js';
import { bytesOf, headersOf, optionsOf } from '../shared/stored-message.js';

interface Sending extends Outgoing {
  readonly topic: string;
  readonly orderingKey: string;
  readonly data: Buffer;
  readonly attributes: Record<string, string>;
  readonly options?: object;
}

const limits = { count: 1_000, bytes: 5_000_000 };

/** The gRPC codes for an invalid argument, topic, permission or state. Any other code counts as an outage. */
const messageFaults: readonly unknown[] = [3, 5, 7, 9, 11];

/** Publishes to topics of Google Cloud Pub/Sub, the messages of one topic and ordering key in one request. */
export class PubsubPublisher implements Publisher {
  private readonly connection = new Connection<v1.PublisherClient>({
    make: () => this.make(),
    end: (client) => client.close(),
  });
  private readonly gathering = new Gathering<Sending>({
    limits,
    isOrdered: ({ orderingKey }) => orderingKey !== '',
    send: (items) => this.send(items),
  });

  private readonly config: ClientConfig;

  /** Takes the service's options for `new PubSub(…)`. By default, the project and credentials come from the environment. */
  constructor(config: ClientConfig = {}) {
    this.config = config;
  }

  brokerOf(route: Route): string | null {
    return route.transport === 'pubsub' ? 'pubsub' : null;
  }

  async publish(route: Route, message: OutboxMessage): Promise<void> {
    if (route.transport !== 'pubsub') throw new Error(`'${message.type}' does not go to Pub/Sub`);
    const data = Buffer.from(message.payload);
    const orderingKey = route.isOrdered === true ? (keyOf(route.key, message) ?? '') : '';
    const destination = `${route.topic} ${orderingKey}`; // all messages of a request must have the same ordering key
    await this.gathering.add({
      destination,
      topic: route.topic,
      bytes: data.length + 1_000,
      data,
      orderingKey,
      attributes: { ...route.attributes, eventId: message.id },
    });
  }

  brokerOfCaptured(route: CapturedRoute): string | null {
    return route.transport === 'pubsub' ? 'pubsub' : null;
  }

  async publishCaptured(_route: CapturedRoute, message: CapturedOutboxMessage): Promise<void> {
    const { destination, project, key: orderingKey = '' } = message.delivery;
    const topic = project === undefined ? destination : `projects/${project}/topics/${destination}`;
    const data = bytesOf(message);
    const attributes = headersOf(message.delivery) as Record<string, string>;
    await this.gathering.add({
      destination: `${topic} ${orderingKey}`,
      topic,
      bytes: data.length + 1_000,
      data,
      orderingKey,
      attributes,
      options: optionsOf(message.delivery),
    });
  }

  reset(): Promise<void> {
    return this.connection.drop();
  }

  close(): Promise<void> {
    return this.connection.close();
  }

  private async send(items: readonly Sending[]): Promise<readonly Answer[]> {
    const client: v1.PublisherClient = await this.connection.get();
    const topic = items[0]?.topic ?? '';
    const messages = items.map(({ data, attributes, orderingKey, options }) => ({
      ...options,
      data,
      attributes,
      orderingKey,
    }));
    try {
      // The relay tries again by itself, and a bundle would be refused for one of its messages.
      const [{ messageIds }] = await client.publish(
        { topic: topic.includes('/') ? topic : `projects/${await client.getProjectId()}/topics/${topic}`, messages },
        { timeout: 4_500, retry: null, isBundling: false },
      );
      if (messageIds?.length !== items.length) throw new BrokerFault('Pub/Sub did not return an id for each message');
      return items.map((): null => null);
    } catch (error) {
      const reason = reasonOf(error);
      throw messageFaults.includes((error as { code?: unknown }).code)
        ? new Error(`Pub/Sub refused it: ${reason}`)
        : new BrokerFault(reason);
    }
  }

  /** `PubSub` knows the emulator and the project of the environment. */
  private async make(): Promise<v1.PublisherClient> {
    const { port, ...config } = await new PubSub(this.config).getClientConfig();
    return new v1.PublisherClient({ ...config, ...(port === undefined ? {} : { port: Number(port) }) });
  }
}
