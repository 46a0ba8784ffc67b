import * as microservices from '@nestjs/microservices';
import { from, isObservable, Observable, of } from 'rxjs';
import { NatsHeaders } from '../nats/capture-headers.js';
import { storeValue, valueWithId } from '../../message/body.js';
import type { Bus } from '../shared/bus.js';
import { assertMethod, fieldsOf, headersWithId, toMessage } from '../shared/captured-message.js';
import type { Envelope } from '../shared/captured-message.js';
import { idForBody, ownId, sending } from '../../message/event-id.js';
import { isObject, snapshot } from '../../message/snapshot.js';
import type { Fields } from '../../message/snapshot.js';
import { keptFields } from '../shared/kept-fields.js';
import { nestServerOf } from './client-server.js';
import { isInstance } from './instances.js';
import { withSerializer } from './run-serializer.js';

/**
 * Captures `emit` of Nest's ClientProxy, on any transport. A scope of one write puts the event id into a header if the
 * transport has headers; otherwise plain data carries it in the body. The row keeps the output of a custom serializer.
 * The hook of `setOnDispatchHook` runs again for a resend, outside the request.
 * With a custom transport, or if the serializer fails or takes over 1.5 seconds, a resend serializes parsed JSON instead.
 */
export const nestBus: Bus = {
  transport: 'nest',
  read(call, newId) {
    assertMethod('nestBus', call, ['emit']);
    const [pattern, data] = call.args;
    // Nest sends nothing for these and reports an error, which the deferred call then does.
    if (isNil(pattern) || isNil(data)) return { messages: [], args: [pattern, data], result: of(undefined) };
    const id = newId();
    const { sent, body, options, ...envelope } = readData(data, id, call.client);
    // An object pattern is kept as text, because a JSON column reorders keys and RabbitMQ's routing key has them in order.
    const given = typeof pattern === 'string' ? {} : { pattern: JSON.stringify(pattern) };
    const message = toMessage(id, storeValue(body), {
      ...envelope,
      destination: normalize(pattern),
      server: nestServerOf(call.client),
      options: { ...options, ...given },
    });
    const messages = [withSerializer(message, { client: fieldsOf(call.client), pattern, data, sent })];
    return { messages, args: [snapshot(pattern), sent], result: of(undefined) };
  },
  settle: (result) =>
    new Promise((resolve, reject) => {
      if (isObservable(result)) result.subscribe({ error: reject, complete: () => resolve(undefined) });
      else resolve(result);
    }),
  forward: (call) =>
    new Observable<unknown>((subscriber) => {
      const observer = {
        next: (value: unknown) => subscriber.next(value),
        complete: () => subscriber.complete(),
        error(error: unknown): void {
          void call.withdraw(error).then((isRecovered) => {
            if (!isRecovered) return subscriber.error(error);
            subscriber.next(undefined);
            subscriber.complete();
          });
        },
      };
      call.listen(
        (result) => subscriber.add((isObservable(result) ? result : from(Promise.resolve(result))).subscribe(observer)),
        (error) => subscriber.error(error),
      );
    }),
};

/** `options.record` tells the relay which kind of record to build around the body, and `options.fields` its other fields. */
interface ReadData extends Pick<Envelope, 'key' | 'headers' | 'options'> {
  /** The data of the deferred call. */
  readonly sent: unknown;
  readonly body: unknown;
}

const records = ['RmqRecord', 'MqttRecord', 'NatsRecord'];

function readData(data: unknown, id: string, client: unknown): ReadData {
  const record = records.find((name) => isInstance(data, name));
  if (record !== undefined) return readRecord(record, fieldsOf(data), id, client);
  const isKafkaRecord = isObject(data) && ('key' in data || 'value' in data);
  const { serializer } = fieldsOf(client);
  if (isInstance(serializer, 'KafkaRequestSerializer', true))
    return readKafka(isKafkaRecord && takesAsRecord(serializer, fieldsOf(data)) ? fieldsOf(data) : { value: data }, id);
  if (isKafkaRecord && (client === undefined || isInstance(client, 'ClientKafka')))
    return readKeyAndValue(fieldsOf(data), id);
  const wrapped = sending().isQuiet ? toRecord(data, fieldsOf(client)) : null;
  if (wrapped !== null) return readData(wrapped, id, client);
  const body = valueWithId(data, id);
  return { sent: body, body };
}

/**
 * Returns data in the record of the client's transport, or null if it has none. A serializer of the project's own may not know
 * records, and MQTT has properties only from version 5 on.
 */
function toRecord(data: unknown, { serializer, options }: Fields): object | null {
  const name = records.find((each) => isInstance(serializer, `${each}Serializer`, true));
  const type = (microservices as unknown as Record<string, (new (data: unknown) => object) | undefined>)[name ?? ''];
  if (type === undefined || (name === 'MqttRecord' && fieldsOf(options)['protocolVersion'] !== 5)) return null;
  // The serializer knows a record by its class, and the client may come from another copy of the package.
  const serialized = (serializer as { serialize(packet: object): unknown }).serialize({ data: new type(1) });
  const packet = typeof serialized === 'string' ? serialized : fieldsOf(serialized)['data'];
  const text = packet instanceof Uint8Array ? Buffer.from(packet).toString() : packet;
  return text === 1 || text === '{"data":1}' ? new type(data) : null;
}

/** Newer versions of Nest send an object whole if it has a field that a Kafka record lacks. So the serializer is asked, with empty fields. */
function takesAsRecord(serializer: unknown, data: Fields): boolean {
  const empty = Object.fromEntries(Object.keys(data).map((name): [string, null] => [name, null]));
  return isNil((serializer as { serialize(value: unknown): Fields }).serialize(empty)['value']);
}

function readRecord(record: string, given: Fields, id: string, client: unknown): ReadData {
  const hasProperties = fieldsOf(fieldsOf(client)['options'])['protocolVersion'] === 5;
  const body = valueWithId(given['data'], record === 'MqttRecord' && !hasProperties ? id : idForBody(id), id);
  const build = (fields: Fields): unknown =>
    Object.assign(Object.create(Object.getPrototypeOf(given) as object) as object, { data: body }, fields);
  if (record === 'NatsRecord') {
    const headers = new NatsHeaders(given['headers'], id, id, body);
    return { sent: build({ headers }), body, headers: headers.toRecord(), options: { record } };
  }
  const options = snapshot(fieldsOf(given['options']));
  const properties = fieldsOf(options['properties']);
  const fields =
    record === 'RmqRecord'
      ? { ...options, messageId: ownId(options['messageId'], id), headers: headersWithId(options['headers'], id, body) }
      : {
          ...options,
          properties: { ...properties, userProperties: headersWithId(properties['userProperties'], id, body) },
        };
  return { sent: build({ options: fields }), body, options: { record, fields } };
}

/** Nest's own serializer passes strings and Buffers through, so key and value are encoded here as it would. */
function readKafka({ key: givenKey, value, headers: givenHeaders, ...rest }: Fields, id: string): ReadData {
  const key = encodeForKafka(givenKey, null);
  const body = encodeForKafka(value, id);
  const headers = headersWithId(snapshot(givenHeaders), id, body);
  const fields = snapshot(keptFields(rest) ?? {});
  // A partitioner can tell a Buffer from the string that the row's key would be.
  const options = { record: 'kafka', fields: Buffer.isBuffer(key) ? { ...fields, key } : fields };
  return { sent: { ...fields, key, value: body, headers }, body, key, headers, options };
}

function encodeForKafka(value: unknown, id: string | null): unknown {
  if (isNil(value)) return null;
  const isEncoded = typeof value === 'string' || Buffer.isBuffer(value);
  return valueWithId(isEncoded ? value : hasOwnText(value) ? String(value) : JSON.stringify(value), idForBody(id), id);
}

/** Whether Nest sends a Kafka key or value by its `toString`. */
function hasOwnText(value: unknown): boolean {
  if (!isObject(value)) return true;
  const prototype: unknown = Object.getPrototypeOf(value);
  return (
    prototype !== null &&
    prototype !== Object.prototype &&
    !Array.isArray(value) &&
    value.toString !== Object.prototype.toString
  );
}

/** For a Kafka client with a serializer of its own, or an unknown client: the record keeps its shape. */
function readKeyAndValue({ value, ...rest }: Fields, id: string): ReadData {
  const body = valueWithId(value, id);
  const given = snapshot(rest);
  const fields =
    'eventId' in fieldsOf(given['headers']) ? { ...given, headers: headersWithId(given['headers'], id) } : given;
  return {
    sent: { ...fields, value: body },
    body,
    key: encodeForKafka(rest['key'], null),
    options: { record: 'key-value', fields },
  };
}

/** Nest's text for a pattern: an object has its keys sorted. */
function normalize(pattern: unknown): string {
  if (!isObject(pattern)) return String(pattern);
  const quote = (text: string): string => `"${text.replace(/[\\"]/g, '\\$&')}"`;
  const names = Object.keys(pattern).sort((a, b) => a.localeCompare(b));
  return `{${names.map((name) => `${quote(name)}:${typeof pattern[name] === 'string' ? quote(String(pattern[name])) : normalize(pattern[name])}`).join(',')}}`;
}

function isNil(value: unknown): boolean {
  return value === undefined || value === null;
}
