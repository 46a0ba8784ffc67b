import { contentWithId, isContent, storeContent } from '../../message/body.js';
import type { Bus, CapturedMessage } from '../shared/bus.js';
import {
  assertMethod,
  atServer,
  cannotStore,
  describe,
  fieldsOf,
  headersWithId,
  listOf,
  toMessage,
} from '../shared/captured-message.js';
import { idForBody } from '../../message/event-id.js';
import { snapshot } from '../../message/snapshot.js';
import type { Fields } from '../../message/snapshot.js';
import { keptFields, notStored } from '../shared/kept-fields.js';
import { kafkaServerOf } from './client-server.js';

/**
 * Captures `send` and `sendBatch` of a producer of kafkajs, or of Confluent's KafkaJS API.
 * A send keeps its compression. The relay uses gzip for a codec that is not registered in its process.
 */
export const kafkaBus: Bus = {
  transport: 'kafka',
  read(call, newId) {
    assertMethod('kafkaBus', call, ['send', 'sendBatch']);
    const messages: CapturedMessage[] = [];
    const record = fieldsOf(call.args[0]);
    const request = keptFields(record, [
      'topic',
      'messages',
      'topicMessages',
      'compression',
      ...notStored.kafkaRequest,
    ]);
    const readTopic = (batch: Fields): Fields => ({
      ...batch,
      messages: listOf(batch['messages'], "'messages'").map((given) => {
        const { sent, message } = readMessage(
          { topic: batch['topic'], compression: record['compression'], request },
          fieldsOf(given),
          newId(),
        );
        messages.push(message);
        return sent;
      }),
    });
    const sent =
      call.method === 'send'
        ? readTopic(record)
        : {
            ...record,
            topicMessages: listOf(record['topicMessages'] ?? [], "'topicMessages'")
              .map(fieldsOf)
              .map(readTopic),
          };
    const server = kafkaServerOf(call.client);
    return { messages: messages.map((each) => atServer(server, each)), args: [sent], result: Promise.resolve([]) };
  },
};

function readMessage(
  { topic, compression, request }: Fields,
  { value: given, ...rest }: Fields,
  id: string,
): { sent: Fields; message: CapturedMessage } {
  if (given !== null && !isContent(given))
    throw cannotStore(
      `its value for the topic '${String(topic)}' is ${describe(given)}, not a string, a Buffer or null`,
    );
  const value = isContent(given) ? contentWithId(given, idForBody(id), id) : null;
  const fields = snapshot(rest);
  const { key, partition, timestamp, headers: givenHeaders, ...others } = fields;
  const headers = headersWithId(givenHeaders, id, value);
  return {
    sent: { ...fields, value, headers },
    message: toMessage(id, storeContent(value), {
      destination: topic,
      key,
      headers,
      options: {
        partition: partition ?? undefined,
        timestamp: timestamp ?? undefined,
        compression: compression || undefined,
        request,
        fields: keptFields(others),
        ...noteTypes(key, value),
      },
    }),
  };
}

/** A partitioner can tell a string from a Buffer. Unless this notes otherwise, a resend has a string key and a Buffer value. */
function noteTypes(key: unknown, value: unknown): Fields {
  return { hasBufferKey: Buffer.isBuffer(key) || undefined, hasTextValue: typeof value === 'string' || undefined };
}
