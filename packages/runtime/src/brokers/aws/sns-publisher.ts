import { PublishBatchCommand, PublishCommand, SNSClient } from '@aws-sdk/client-sns';
import type { PublishBatchRequestEntry, SNSClientConfig } from '@aws-sdk/client-sns';
import type { CapturedRoute } from '../../message/delivery.js';
import type { CapturedOutboxMessage, OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';
import type { Publisher } from '../shared/publisher.js';
import { Gathering } from '../shared/request-batches.js';
import type { Answer, Outgoing } from '../shared/request-batches.js';
import { bytesOf, optionsOf } from '../shared/stored-message.js';
import { isFifo, toAwsEntry, toCapturedAwsEntry } from './batch-entry.js';
import { RegionalClients } from './regional-clients.js';
import type { Address } from './regional-clients.js';
import { batchLimits, inTime, toAwsFault, toBatchAnswer, toUnconfirmedFault } from './responses.js';

interface Sending extends Outgoing, Address<SNSClient> {
  readonly entry: PublishBatchRequestEntry & { readonly Id: string };
}

/** Publishes to topics of Amazon SNS, up to ten messages by one request. A FIFO topic takes each event once within five minutes. */
export class SnsPublisher implements Publisher {
  private readonly clients: RegionalClients<SNSClient>;
  private readonly gathering = new Gathering<Sending>({
    limits: batchLimits,
    isOrdered: ({ destination }) => isFifo(destination),
    send: (items) => this.send(items),
  });

  /** What the service gives to its own client, if anything. A captured row brings its own region. */
  constructor(config: SNSClientConfig = {}) {
    this.clients = new RegionalClients((regional) => new SNSClient({ maxAttempts: 2, ...config, ...regional }));
  }

  brokerOf(route: Route): string | null {
    return route.transport === 'sns' ? 'sns' : null;
  }

  async publish(route: Route, message: OutboxMessage): Promise<void> {
    if (route.transport !== 'sns') throw new Error(`'${message.type}' does not go to SNS`);
    const entry = {
      ...toAwsEntry(route.topicArn, route, message),
      Message: message.payload,
      ...(route.subject === undefined ? {} : { Subject: route.subject }),
    };
    await this.gathering.add({
      ...this.clients.addressOf(route.topicArn),
      bytes: Buffer.byteLength(message.payload) + 1_000,
      entry,
    });
  }

  brokerOfCaptured(route: CapturedRoute): string | null {
    return route.transport === 'sns' ? 'sns' : null;
  }

  async publishCaptured(_route: CapturedRoute, message: CapturedOutboxMessage): Promise<void> {
    const { destination, region } = message.delivery;
    const address = this.clients.addressOf(destination, region);
    const { target } = optionsOf(message.delivery);
    const body = bytesOf(message);
    const entry = { ...toCapturedAwsEntry(message), Message: body.toString() };
    if (target !== 'TargetArn' && target !== 'PhoneNumber')
      return this.gathering.add({ ...address, bytes: body.length + 1_000, entry });
    // A batch can go only to a topic.
    const answer = await address.client
      .send(new PublishCommand({ ...entry, [target]: destination }), inTime())
      .catch((error: unknown) => {
        throw toAwsFault(error);
      });
    if (answer.MessageId === undefined) throw toUnconfirmedFault();
  }

  /** Each request finds a connection that works by itself. */
  reset(): Promise<void> {
    return Promise.resolve();
  }

  close(): Promise<void> {
    this.clients.destroy();
    return Promise.resolve();
  }

  private async send(items: readonly Sending[]): Promise<readonly Answer[]> {
    const [first] = items;
    if (first === undefined) return [];
    try {
      const answer = await first.client.send(
        new PublishBatchCommand({
          TopicArn: first.target,
          PublishBatchRequestEntries: items.map(({ entry }) => entry),
        }),
        inTime(),
      );
      return items.map(({ entry }) => toBatchAnswer(entry.Id, answer));
    } catch (error) {
      throw toAwsFault(error);
    }
  }
}
