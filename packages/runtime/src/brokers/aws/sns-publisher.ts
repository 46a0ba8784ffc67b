import { PublishBatchCommand, PublishCommand, SNSClient } from '@aws-sdk/client-sns';
import type { PublishBatchRequestEntry, SNSClientConfig } from '@aws-sdk/client-sns';
import type { CapturedRoute } from '../../message/delivery.js';
import type { CapturedOutboxMessage, OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';
import type { Publisher } from '../shared/publisher.js';
import { bytesOf, optionsOf } from '../shared/stored-message.js';
import { toAwsEntry, toCapturedAwsEntry } from './batch-entry.js';
import { gatherBatches } from './batches.js';
import { RegionalClients } from './regional-clients.js';
import { inTime, toAwsFault, toUnconfirmedFault } from './responses.js';

/** Publishes to topics of Amazon SNS, up to ten messages in one request. A FIFO topic takes each event once within five minutes. */
export class SnsPublisher implements Publisher {
  private readonly clients: RegionalClients<SNSClient>;
  private readonly gathering = gatherBatches<SNSClient, PublishBatchRequestEntry>(({ client, target }, entries) =>
    client.send(new PublishBatchCommand({ TopicArn: target, PublishBatchRequestEntries: entries }), inTime()),
  );

  /** `config` is the configuration of the service's own client, if any. A captured row specifies its own region. */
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

  /** There is nothing to reset: the HTTP client reconnects by itself. */
  reset(): Promise<void> {
    return Promise.resolve();
  }

  close(): Promise<void> {
    this.clients.destroy();
    return Promise.resolve();
  }
}
