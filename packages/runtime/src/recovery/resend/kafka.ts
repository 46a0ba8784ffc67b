import { watchSend } from '../../legacy-send.js';
import { optionsOf } from '../../relay/captured.js';
import { toCapturedKafkaMessage } from '../../relay/kafka-message.js';
import type { Resender } from '../types.js';

/** Sends through a producer of kafkajs, or of Confluent's KafkaJS API. */
export const kafkaResender: Resender = {
  async send(producer, message) {
    const { compression, partition = 'for this message' } = optionsOf(message.delivery);
    const topic = message.delivery.destination;
    const record = {
      topic,
      messages: [toCapturedKafkaMessage(message)],
      ...(compression === undefined ? {} : { compression }),
    };
    let isAcknowledged = false;
    await watchSend(producer as object, 'send', [record], (): void => void (isAcknowledged = true));
    // A retry drops no message that is sent alone, so this is the only cause.
    if (!isAcknowledged) throw new Error(`the topic '${topic}' has no partition ${String(partition)}`);
  },
};
