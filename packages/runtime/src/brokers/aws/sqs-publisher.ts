import { SendMessageBatchCommand, SQSClient } from '@aws-sdk/client-sqs';
import type { SendMessageBatchRequestEntry, SQSClientConfig } from '@aws-sdk/client-sqs';
import type { CapturedRoute } from '../../message/delivery.js';
import type { CapturedOutboxMessage, OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';
import type { Publisher } from '../shared/publisher.js';
import { bytesOf, delayOf } from '../shared/stored-message.js';
import { toAwsEntry, toCapturedAwsEntry } from './batch-entry.js';
import { gatherBatches } from './batches.js';
import { RegionalClients } from './regional-clients.js';
import { inTime } from './responses.js';

/** The limit of SQS. What is left of a delay can exceed it if the service's clock is ahead of the relay's. */
const maxDelaySeconds = 900;

/** Sends to queues of Amazon SQS, up to ten messages in one request. A FIFO queue takes each event once within five minutes. */
export class SqsPublisher implements Publisher {
  private readonly clients: RegionalClients<SQSClient>;
  private readonly gathering = gatherBatches<SQSClient, SendMessageBatchRequestEntry>(({ client, target }, entries) =>
    client.send(new SendMessageBatchCommand({ QueueUrl: target, Entries: entries }), inTime()),
  );

  /** `config` is the configuration of the service's own client, if any. A captured row specifies its own region. */
  constructor(config: SQSClientConfig = {}) {
    this.clients = new RegionalClients((regional) => new SQSClient({ maxAttempts: 2, ...config, ...regional }));
  }

  brokerOf(route: Route): string | null {
    return route.transport === 'sqs' ? 'sqs' : null;
  }

  async publish(route: Route, message: OutboxMessage): Promise<void> {
    if (route.transport !== 'sqs') throw new Error(`'${message.type}' does not go to SQS`);
    const entry = {
      ...toAwsEntry(route.queueUrl, route, message),
      MessageBody: message.payload,
      ...(route.delaySeconds === undefined ? {} : { DelaySeconds: route.delaySeconds }),
    };
    await this.gathering.add({
      ...this.clients.addressOf(route.queueUrl),
      bytes: Buffer.byteLength(message.payload) + 1_000,
      entry,
    });
  }

  brokerOfCaptured(route: CapturedRoute): string | null {
    return route.transport === 'sqs' ? 'sqs' : null;
  }

  async publishCaptured(_route: CapturedRoute, message: CapturedOutboxMessage): Promise<void> {
    const body = bytesOf(message);
    const delay = delayOf(message.delivery);
    const entry = {
      ...toCapturedAwsEntry(message),
      MessageBody: body.toString(),
      ...(delay === null ? {} : { DelaySeconds: Math.min(Math.ceil(delay / 1_000), maxDelaySeconds) }),
    };
    await this.gathering.add({
      ...this.clients.addressOf(message.delivery.destination, message.delivery.region),
      bytes: body.length + 1_000,
      entry,
    });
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
