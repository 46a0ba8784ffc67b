import { contentWithId, isContent, storeContent, valueWithId } from '../../message/body.js';
import type { Content } from '../../message/body.js';
import type { Bus } from '../shared/bus.js';
import {
  answerCallback,
  assertMethod,
  cannotStore,
  describe,
  fieldsOf,
  listOf,
  logFailure,
  toMessage,
  toText,
} from '../shared/captured-message.js';
import { hashHeader, idForBody, keepsHeader } from '../../message/event-id.js';
import { withInstances } from '../../message/instances.js';
import { snapshot } from '../../message/snapshot.js';
import type { Fields } from '../../message/snapshot.js';
import { kafkaServerOf } from './client-server.js';

/**
 * Captures `produce` of a Producer or HighLevelProducer of node-rdkafka, or of Confluent's client with the same API.
 * Without a callback it reports no send, so only a relay protects its events. Serializers run twice, for the row and for
 * the send. Set `partitioner: 'murmur2_random'`, or two copies of a message can go to different partitions.
 */
export const rdkafkaBus: Bus = {
  transport: 'kafka',
  isSynchronous: true,
  read(call, newId) {
    assertMethod('rdkafkaBus', call, ['produce']);
    const [topic, partition, givenValue, givenKey, timestamp] = call.args;
    // A Producer takes (…, opaque, headers), a HighLevelProducer (…, headers?, callback).
    const isHighLevel = typeof call.args[call.args.length - 1] === 'function';
    const givenHeaders = isHighLevel ? call.args.slice(0, -1)[5] : call.args[6];
    const id = newId();
    const value = withInstances(valueWithId(givenValue, idForBody(id), id), givenValue);
    const key = withInstances(snapshot(givenKey), givenKey);
    const { keySerializer, valueSerializer } = fieldsOf(call.client);
    const content = serialize('value', { topic, value }, valueSerializer);
    const headers = withId(snapshot(listOf(givenHeaders ?? [], "'headers'")).map(fieldsOf), id, content);
    const message = toMessage(id, storeContent(content), {
      destination: topic,
      server: kafkaServerOf(call.client),
      key: serialize('key', { topic, value: key }, keySerializer),
      headers: toRecord(headers),
      options: {
        partition: typeof partition === 'number' && partition >= 0 ? partition : undefined,
        timestamp: timestamp ? toText(timestamp) : undefined,
      },
    });
    answerCallback(call.args);
    const rest = isHighLevel ? [headers, logFailure] : [call.args[5], headers];
    return { messages: [message], args: [topic, partition, value, key, timestamp, ...rest], result: true };
  },
};

function withId(headers: readonly Fields[], id: string, content: Content | null): readonly Fields[] {
  const given = headers.find((header) => 'eventId' in header);
  if (given !== undefined && keepsHeader(given['eventId'])) return headers;
  const all =
    given === undefined
      ? [...headers, { eventId: id }]
      : headers.filter((header) => !('eventHash' in header)).map((each) => (each === given ? { eventId: id } : each));
  const eventHash = hashHeader(content);
  return eventHash === null ? all : [...all, { eventHash }];
}

/** Only a HighLevelProducer has serializers. */
function serialize(what: string, { topic, value }: Fields, serializer: unknown): Content | null {
  const { apply, needsTopic, async: takesCallback } = fieldsOf(serializer);
  if (takesCallback === true)
    throw cannotStore(`the producer's ${what} serializer is asynchronous; serialize the ${what} before the call`);
  const content: unknown =
    typeof apply === 'function'
      ? Reflect.apply(apply, serializer, needsTopic === true ? [topic, value] : [value])
      : value;
  if (content === null || (content === undefined && what === 'key')) return null;
  if (!isContent(content)) throw cannotStore(`its ${what} is ${describe(content)}, not a Buffer, a string or null`);
  return contentWithId(content, null);
}

/** The client sends the first field of each object. A name can occur several times. */
function toRecord(headers: readonly Fields[]): Fields {
  const values = new Map<string, unknown[]>();
  for (const [name, value] of headers.flatMap((header) => Object.entries(header).slice(0, 1)))
    values.set(name, [...(values.get(name) ?? []), value]);
  return Object.fromEntries(Array.from(values, ([name, all]) => [name, all.length === 1 ? all[0] : all]));
}
