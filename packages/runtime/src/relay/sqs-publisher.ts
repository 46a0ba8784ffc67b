import { SendMessageBatchCommand, SQSClient } from '@aws-sdk/client-sqs';
import type { SendMessageBatchRequestEntry, SQSClientConfig } from '@aws-sdk/client-sqs';
import type { CapturedRoute } from '../delivery.js';
import type { Route } from '../route-types.js';
import { batchLimits, inTime, toAwsFault, toBatchAnswer } from './aws-answers.js';
import { isFifo, toAwsEntry, toCapturedAwsEntry } from './aws-entry.js';
import { bytesOf, delayOf } from './captured.js';
import { Gathering } from './gathering.js';
import type { Answer, Outgoing } from './gathering.js';
import type { CapturedOutboxMessage, OutboxMessage, Publisher } from './publisher.js';

interface Sending extends Outgoing {
  readonly entry: SendMessageBatchRequestEntry & { readonly Id: string };
}

/** The limit of SQS. What is left of a delay can exceed it if the service's clock is ahead of the relay's. */
const maxDelaySeconds = 900;

/** Sends to queues of Amazon SQS, up to ten messages by one request. A FIFO queue takes each event once within five minutes. */
export class SqsPublisher implements Publisher {
  private readonly client: SQSClient;
  private readonly gathering = new Gathering<Sending>({
    limits: batchLimits,
    isOrdered: ({ destination }) => isFifo(destination),
    send: (items) => this.send(items),
  });

  /** What the service gives to its own client, if anything: region and credentials are in the environment. */
  constructor(config: SQSClientConfig = {}) {
    this.client = new SQSClient({ maxAttempts: 2, ...config });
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
    await this.gathering.add({ destination: route.queueUrl, bytes: Buffer.byteLength(message.payload) + 1_000, entry });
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
    await this.gathering.add({ destination: message.delivery.destination, bytes: body.length + 1_000, entry });
  }

  /** Each request finds a connection that works by itself. */
  reset(): Promise<void> {
    return Promise.resolve();
  }

  close(): Promise<void> {
    this.client.destroy();
    return Promise.resolve();
  }

  private async send(items: readonly Sending[]): Promise<readonly Answer[]> {
    try {
      const answer = await this.client.send(
        new SendMessageBatchCommand({ QueueUrl: items[0]?.destination, Entries: items.map(({ entry }) => entry) }),
        inTime(),
      );
      return items.map(({ entry }) => toBatchAnswer(entry.Id, answer));
    } catch (error) {
      throw toAwsFault(error);
    }
  }
}
