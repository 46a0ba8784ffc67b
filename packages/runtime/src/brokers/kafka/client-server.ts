// Finds the Kafka cluster that a client is configured for. A producer of kafkajs does not show its settings.
import { hasMethod, propertyOf } from '../../common/reflection.js';
import type { BrokerServer } from '../../message/delivery.js';
import { toServer } from '../shared/same-server.js';

/** Takes the settings of kafkajs, of Confluent's client or of librdkafka. */
export function kafkaServerAt(config: unknown): BrokerServer | undefined {
  const list = propertyOf(config, 'bootstrap.servers') ?? propertyOf(config, 'metadata.broker.list');
  const brokers = propertyOf(propertyOf(config, 'kafkaJS') ?? config, 'brokers');
  return toServer(typeof list === 'string' ? list.split(',') : brokers, 9092);
}

export function kafkaServerOf(producer: unknown): BrokerServer | undefined {
  const isWrapper = hasMethod(producer, '_getInternalClient');
  const native = isWrapper ? (producer as { _getInternalClient(): unknown })._getInternalClient() : producer;
  return kafkaServerAt(propertyOf(native, 'globalConfig'));
}
