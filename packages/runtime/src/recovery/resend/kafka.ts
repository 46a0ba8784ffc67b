import { optionsOf } from '../../relay/captured.js';
import { isKafkaOutage } from '../../relay/kafka-fault.js';
import { toCapturedKafkaMessage } from '../../relay/kafka-message.js';
import type { Resender } from '../types.js';

interface Producer {
  send(record: object): Promise<unknown>;
}

/** Sends through a producer of kafkajs, or of Confluent's KafkaJS API. */
export const kafkaResender: Resender = {
  isOutage: isKafkaOutage,
  send(producer, message) {
    const { compression } = optionsOf(message.delivery);
    return (producer as Producer).send({
      topic: message.delivery.destination,
      messages: [toCapturedKafkaMessage(message)],
      ...(compression === undefined ? {} : { compression }),
    });
  },
};
