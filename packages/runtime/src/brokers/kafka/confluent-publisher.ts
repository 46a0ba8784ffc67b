// The relay's publisher for Kafka, with Confluent's client.

import { KafkaJS } from '@confluentinc/kafka-javascript';
import type { BrokerServer, CapturedRoute } from '../../message/delivery.js';
import type { CapturedOutboxMessage, OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';
import { Connection } from '../shared/connection.js';
import { BrokerFault, reasonOf } from '../shared/publisher.js';
import type { Publisher } from '../shared/publisher.js';
import { optionsOf } from '../shared/stored-message.js';
import { kafkaServerAt } from './client-server.js';
import { toCapturedKafkaMessage, toKafkaMessage } from './stored-message.js';
import type { KafkaMessage } from './stored-message.js';

const codes = KafkaJS.ErrorCodes;

/** Kafka's errors that reject a message or its topic. Any other error counts as an outage. */
const messageFaults: readonly unknown[] = [
  codes.ERR_MSG_SIZE_TOO_LARGE,
  codes.ERR_RECORD_LIST_TOO_LARGE,
  codes.ERR_INVALID_RECORD,
  codes.ERR_INVALID_TIMESTAMP,
  codes.ERR_POLICY_VIOLATION,
  codes.ERR__UNKNOWN_TOPIC,
  codes.ERR__UNKNOWN_PARTITION,
  codes.ERR_UNKNOWN_TOPIC_OR_PART,
  codes.ERR_TOPIC_EXCEPTION,
  codes.ERR_TOPIC_AUTHORIZATION_FAILED,
];

/**
 * Publishes to Kafka with Confluent's client. Its idempotent producer batches messages, and keeps their order while it
 * stays connected.
 */
export class ConfluentPublisher implements Publisher {
  private readonly connection = new Connection<KafkaJS.Producer>({
    make: () => this.make(),
    connect: (producer) => producer.connect(),
    end: (producer) => producer.disconnect(),
  });

  private readonly config: KafkaJS.CommonConstructorConfig;
  private readonly producerConfig: KafkaJS.ProducerConstructorConfig;

  /** Takes the service's options for `new Kafka(…)`, and its compression and partitioner for `kafka.producer(…)`. */
  constructor(config: KafkaJS.CommonConstructorConfig, producerConfig: KafkaJS.ProducerConstructorConfig = {}) {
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
    await this.send(route.topic, toKafkaMessage(route, message));
  }

  brokerOfCaptured(route: CapturedRoute): string | null {
    return route.transport === 'kafka' ? 'kafka' : null;
  }

  async publishCaptured(_route: CapturedRoute, message: CapturedOutboxMessage): Promise<void> {
    const { request } = optionsOf(message.delivery) as { readonly request?: object };
    await this.send(message.delivery.destination, toCapturedKafkaMessage(message), request);
  }

  private async send(topic: string, message: KafkaMessage, request?: object): Promise<void> {
    const producer = await this.connection.get();
    try {
      await producer.send({ ...request, topic, messages: [message] });
    } catch (error) {
      const reason = reasonOf(error);
      throw messageFaults.includes((error as { code?: unknown }).code)
        ? new Error(`Kafka refused it: ${reason}`)
        : new BrokerFault(reason);
    }
  }

  reset(): Promise<void> {
    return this.connection.drop();
  }

  close(): Promise<void> {
    return this.connection.close();
  }

  /** The relay does its own retries, so timeouts are short. A missing topic must be reported before the message times out. */
  private make(): KafkaJS.Producer {
    const { kafkaJS, ...config } = this.config;
    return new KafkaJS.Kafka({
      ...config,
      ...(kafkaJS && { kafkaJS: { logLevel: KafkaJS.logLevel.NOTHING, ...kafkaJS } }),
    }).producer({
      ...this.producerConfig,
      'enable.idempotence': true,
      'message.timeout.ms': 4_500,
      'topic.metadata.propagation.max.ms': 1_000,
      'linger.ms': 1,
    });
  }
}
