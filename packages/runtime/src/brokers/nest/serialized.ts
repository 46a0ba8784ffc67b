// A Nest client may have a custom serializer, which turns an event into what the broker gets. Running it twice could give
// two different messages, and the process that sends a stored event may not have it. So it runs once, at the publish:
//
// 1. `storeOutput` puts its output into the outbox row, and `restoreOutput` reads that back.
// 2. Nest's `emit` always calls the serializer. `supplyOutput` makes that call return the earlier output.

import type { Delivery } from '../../message/delivery.js';
import { isObject, pack } from '../../message/snapshot.js';
import type { Fields } from '../../message/snapshot.js';
import { NatsHeaders } from '../nats/capture-headers.js';
import { optionsOf } from '../shared/stored-message.js';

export interface Serializer {
  serialize(...args: unknown[]): unknown;
}

/** A serializer's output, as a row has it in `delivery.serialized`. */
export interface Serialized {
  /** The part that the client sends as JSON. */
  readonly json?: string;
  /** The part that the client passes to its driver as it is. It is packed, so that bytes stay bytes. */
  readonly value?: unknown;
  readonly natsHeaders?: unknown;
}

export function storeOutput(clientClass: string, output: unknown): Serialized {
  if (!isObject(output) || output instanceof Uint8Array) return { value: pack(output) };
  switch (clientClass) {
    case 'ClientKafka':
      return { value: pack(output) };
    case 'ClientNats': {
      // Its headers are an object of the driver, which has to be built again.
      const { headers } = output;
      const value = pack({ ...output, headers: undefined });
      return headers ? { value, natsHeaders: pack(new NatsHeaders(headers, null).toRecord()) } : { value };
    }
    case 'ClientRMQ':
    case 'ClientMqtt':
      return { json: JSON.stringify(output), value: pack({ options: output['options'] }) };
    default:
      return { json: JSON.stringify(output), value: pack({}) };
  }
}

/** The reverse of `storeOutput`. Returns undefined if the row has no output. */
export function restoreOutput(delivery: Delivery): unknown {
  const stored = delivery.serialized as Fields | undefined;
  // It was packed in the same way as a delivery's options.
  const { json, value, natsHeaders } = optionsOf({ ...delivery, options: { ...stored } }) as Serialized;
  const forDriver = value as Fields | undefined;
  if (natsHeaders !== undefined) return { ...forDriver, headers: new NatsHeaders(natsHeaders, null) };
  if (json === undefined) return forDriver;
  const parsed: unknown = JSON.parse(json);
  return isObject(parsed) ? Object.assign(parsed, forDriver) : parsed;
}

/** For recovery and the relay: returns what to pass to `emit`, so that the client sends the row's output if it has one. */
export function withStoredOutput(client: unknown, data: unknown, delivery: Delivery): unknown {
  const output = restoreOutput(delivery);
  if (output === undefined || !isObject(client)) return data;
  // An output is found by the identity of its data, so a string or a number has to become an object.
  const key = Object(data) as object;
  supplyOutput(client, key, () => output);
  return key;
}

/** Returns the output for one `emit`. Its argument runs the real serializer, as a fallback. */
type GetOutput = (serialize: () => unknown) => unknown;

/** The outputs for the `emit` calls that are about to be made, by their data. `content` shows a later change of that data. */
const pendingOutputs = new WeakMap<object, { readonly content: string; readonly getOutput: GetOutput }>();
const wrappedClients = new WeakSet<object>();

/** Replaces the serializer's result once, for this very object. Every other `emit` of the client is serialized as usual. */
export function supplyOutput(client: Fields, data: object, getOutput: GetOutput): void {
  pendingOutputs.set(data, { content: describeContent(data), getOutput });
  if (!wrappedClients.has(client)) wrapSerializer(client);
}

function wrapSerializer(client: Fields): void {
  wrappedClients.add(client);
  const original = client['serializer'] as Serializer;
  const serialize = (...args: unknown[]): unknown => {
    const runOriginal = (): unknown => original.serialize(...args);
    const getOutput = takePendingOutput(args[0]);
    return getOutput === null ? runOriginal() : getOutput(runOriginal);
  };
  // Other clients may share the original, so it stays unchanged, and the wrapper inherits from it.
  Reflect.set(client, 'serializer', Object.create(original, { serialize: { value: serialize, writable: true } }));
}

function takePendingOutput(input: unknown): GetOutput | null {
  if (!isObject(input)) return null;
  // Kafka's serializer gets the data itself. The others get `{ pattern, data }`.
  const isPacket = !pendingOutputs.has(input) && 'pattern' in input && Object.keys(input).length === 2;
  const data = Object(isPacket ? input['data'] : input) as object;
  const pending = pendingOutputs.get(data);
  if (pending === undefined) return null;
  pendingOutputs.delete(data);
  // A subclass of the client may have changed the data on its way here. The earlier output would lack that change.
  return pending.content === describeContent(data) ? pending.getOutput : null;
}

function describeContent(data: object): string {
  // Nest itself removes the options of an MQTT record, which does not count as a change.
  const content = data.constructor?.name === 'MqttRecord' ? (data as Fields)['data'] : data;
  return JSON.stringify(content, (_, value: unknown) => (typeof value === 'bigint' ? String(value) : value));
}
