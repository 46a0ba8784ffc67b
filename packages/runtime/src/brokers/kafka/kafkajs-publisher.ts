// The relay's publisher for Kafka, with kafkajs.

import { Kafka, logLevel, Partitioners } from 'kafkajs';
import type { KafkaConfig, PartitionerArgs, Producer, ProducerConfig, ProducerRecord, RecordMetadata } from 'kafkajs';
import type { BrokerServer, CapturedRoute } from '../../message/delivery.js';
import type { CapturedOutboxMessage, OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';
import { Connection } from '../shared/connection.js';
import { BrokerFault, reasonOf } from '../shared/publisher.js';
import type { Publisher } from '../shared/publisher.js';
import { Gathering } from '../shared/request-batches.js';
import type { Answer, Outgoing } from '../shared/request-batches.js';
import { optionsOf } from '../shared/stored-message.js';
import { kafkaServerAt } from './client-server.js';
import { refusalIn } from './errors.js';
import { kafkaLimits, toCapturedKafkaMessage, toKafkaMessage } from './stored-message.js';
import type { KafkaMessage } from './stored-message.js';

interface Sending extends Outgoing {
  readonly message: KafkaMessage;
  readonly request?: object | undefined;
  /** The codec of the service's call. Kafka's size limit applies after it. */
  readonly compression?: number | undefined;
}

/** The partition chosen for a message, and whether the topic has it. */
interface Placement {
  readonly partition: number;
  readonly exists: boolean;
}

const gzip = 1;

const staleMetadataFaults: readonly unknown[] = [
  'UNKNOWN_TOPIC_OR_PARTITION',
  'LEADER_NOT_AVAILABLE',
  'NOT_LEADER_FOR_PARTITION',
];
const retryDelaysMs: readonly number[] = [300, 600];

/** Publishes to Kafka with kafkajs: the messages of one topic in one request, confirmed by all replicas that are in sync. */
export class KafkajsPublisher implements Publisher {
  private readonly connection = new Connection<Producer>({
    make: () => this.make(),
    connect: (producer) => producer.connect(),
    end: (producer) => producer.disconnect(),
  });
  private readonly placements = new WeakMap<object, Placement>();
  private last: Promise<unknown> = Promise.resolve();
  private readonly gathering = new Gathering<Sending>({
    limits: kafkaLimits,
    isOrdered: () => true,
    send: (items) => this.sendInTurn(items),
  });

  private readonly config: KafkaConfig;
  private readonly producerConfig: ProducerConfig;

  /**
   * Takes the service's options for `new Kafka(…)` and `kafka.producer(…)`. The same partitioner keeps each key on its
   * partition.
   */
  constructor(config: KafkaConfig, producerConfig: ProducerConfig = {}) {
    this.config = config;
    this.producerConfig = producerConfig;
  }

  server(): BrokerServer | undefined {
    return kafkaServerAt(this.config);
  }

  brokerOf(route: Route): string | null {
    return route.transport === 'kafka' ? 'kafka' : null;
  }

  async publish(route: Route, message: OutboxMessage): Promise<void> {
    if (route.transport !== 'kafka') throw new Error(`'${message.type}' does not go to Kafka`);
    await this.gathering.add({
      destination: route.topic,
      bytes: Buffer.byteLength(message.payload),
      message: toKafkaMessage(route, message),
    });
  }

  brokerOfCaptured(route: CapturedRoute): string | null {
    return route.transport === 'kafka' ? 'kafka' : null;
  }

  async publishCaptured(_route: CapturedRoute, message: CapturedOutboxMessage): Promise<void> {
    const { compression, request } = optionsOf(message.delivery) as Pick<Sending, 'compression' | 'request'>;
    await this.gathering.add({
      destination: message.delivery.destination,
      bytes: Buffer.byteLength(message.payload),
      message: toCapturedKafkaMessage(message),
      compression,
      request,
    });
  }

  reset(): Promise<void> {
    this.last = Promise.resolve();
    return this.connection.drop();
  }

  close(): Promise<void> {
    return this.connection.close();
  }

  /**
   * Sends one topic at a time. kafkajs fetches metadata for all in-flight topics together, so a missing one would fail
   * the others.
   */
  private sendInTurn(items: readonly Sending[]): Promise<readonly Answer[]> {
    const turn = this.last.then(() => this.send(items));
    this.last = turn.catch((): undefined => undefined);
    return turn;
  }

  private async send(items: readonly Sending[]): Promise<readonly Answer[]> {
    const producer = await this.connection.get();
    const topic = items[0]?.destination ?? '';
    const messages = items.map(({ message }) => message);
    // A request has one codec, and splitting it would change the order.
    const compression = items.find((item) => item.compression !== undefined)?.compression ?? 0;
    try {
      const record = { ...items[0]?.request, topic, acks: -1, messages, compression };
      const acknowledged = await sendWithRetries(producer, record);
      return messages.map((message) => toAnswer(topic, this.placements.get(message), acknowledged));
    } catch (error) {
      const refusal = refusalIn(error);
      if (refusal === null) throw new BrokerFault(reasonOf(error));
      const fault = new Error(`Kafka refused it: ${refusal.message}`);
      if (refusal.isOfTopic) return items.map(() => fault);
      throw fault;
    }
  }

  /**
   * The producer must not retry, whatever the service configures. A retry in kafkajs skips the brokers that have already answered,
   * so it drops the messages whose leader has moved to one of them, and still resolves. An idempotent producer requires retries.
   */
  private make(): Producer {
    const kafka = new Kafka({
      logLevel: logLevel.NOTHING,
      requestTimeout: 4_500,
      retry: { initialRetryTime: 300, retries: 2 },
      ...this.config,
    });
    return kafka.producer({
      ...this.producerConfig,
      retry: { retries: 0 },
      idempotent: false,
      createPartitioner: () => this.createPartitioner(),
    });
  }

  /** Wraps the service's partitioner to record its choice: Kafka acknowledges partitions, not messages. */
  private createPartitioner(): (args: PartitionerArgs) => number {
    const choose = (this.producerConfig.createPartitioner ?? Partitioners.DefaultPartitioner)();
    return (args) => {
      const partition = Number(choose(args));
      this.placements.set(args.message, {
        partition,
        exists: args.partitionMetadata.some(({ partitionId }) => partitionId === partition),
      });
      return partition;
    };
  }
}

/** Sends all messages again while the topic is being created or a leader is moving. That can duplicate a message, but not drop one. */
async function sendWithRetries(producer: Producer, record: ProducerRecord): Promise<readonly RecordMetadata[]> {
  for (const delayMs of retryDelaysMs) {
    try {
      return await sendCompressed(producer, record);
    } catch (error) {
      if (!isMetadataStale(error)) throw error;
      await sleep(delayMs);
    }
  }
  return sendCompressed(producer, record);
}

/** kafkajs comes with gzip alone. The service registers any other codec in code that the relay may not run. */
function sendCompressed(producer: Producer, record: ProducerRecord): Promise<readonly RecordMetadata[]> {
  return producer.send(record).catch((error: unknown) => {
    if (!/compression not implemented/.test(reasonOf(error))) throw error;
    return producer.send({ ...record, compression: gzip });
  });
}

function isMetadataStale(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  const { type, cause } = error as { type?: unknown; cause?: unknown };
  return staleMetadataFaults.includes(type) || isMetadataStale(cause);
}

/** kafkajs silently skips a message for a partition that the topic lacks. */
function toAnswer(topic: string, placement: Placement | undefined, acknowledged: readonly RecordMetadata[]): Answer {
  if (acknowledged.some(({ partition, errorCode }) => partition === placement?.partition && errorCode === 0))
    return null;
  if (placement?.exists === false) return new Error(`the topic '${topic}' has no partition ${placement.partition}`);
  return new BrokerFault('Kafka did not acknowledge this message');
}

function sleep(delayMs: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, delayMs));
}
