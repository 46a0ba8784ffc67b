// Stores the output of a Nest client's custom serializer, and makes the client send it without serializing again.

import type { Delivery } from '../../message/delivery.js';
import { isObject, pack } from '../../message/snapshot.js';
import type { Fields } from '../../message/snapshot.js';
import { NatsHeaders } from '../nats/capture-headers.js';
import { optionsOf } from '../shared/stored-message.js';

export interface Serializer {
  serialize(...args: unknown[]): unknown;
}

/** The field `serialized` of a delivery. */
export interface Serialized {
  readonly value?: unknown;
  readonly json?: string;
  readonly natsHeaders?: unknown;
}

/** Returns the output for one `emit`. It may fall back on the client's serializer. */
type Supply = (serialize: () => unknown) => unknown;

/** By the data of an `emit` that is about to be made. */
const supplies = new WeakMap<object, { readonly fingerprint: string; readonly supply: Supply }>();
const preparedClients = new WeakSet<object>();

/** Kafka's and NATS's clients pass the output's fields to their driver. The others write it as JSON, but for `options`. */
export function storeOutput(clientClass: string, output: unknown): Serialized {
  if (!isObject(output) || output instanceof Uint8Array || clientClass === 'ClientKafka')
    return { value: pack(output) };
  const { headers, options } = output;
  const beside = clientClass === 'ClientRMQ' || clientClass === 'ClientMqtt' ? { options } : {};
  if (clientClass !== 'ClientNats') return { json: JSON.stringify(output), value: pack(beside) };
  const value = pack({ ...output, headers: undefined });
  return headers ? { value, natsHeaders: pack(new NatsHeaders(headers, null).toRecord()) } : { value };
}

/** Returns undefined if the row has no output. An older `delivery` file has no type for the field. */
export function restoreOutput(delivery: Delivery): unknown {
  const stored = Reflect.get(delivery, 'serialized') as Fields | undefined;
  const { json, value, natsHeaders } = optionsOf({ ...delivery, options: { ...stored } }) as Serialized;
  const fields = value as Fields | undefined;
  if (natsHeaders !== undefined) return { ...fields, headers: new NatsHeaders(natsHeaders, null) };
  if (json === undefined) return fields;
  const packet: unknown = JSON.parse(json);
  return isObject(packet) ? Object.assign(packet, fields) : packet;
}

/** Returns the data to emit for a row, for which the client will send the stored output if there is one. */
export function withStoredOutput(client: unknown, data: unknown, delivery: Delivery): unknown {
  const output = restoreOutput(delivery);
  if (output === undefined || !isObject(client)) return data;
  const boxed = Object(data) as object;
  supplyOutput(client, boxed, () => output);
  return boxed;
}

/** Answers the serializer's next call for this very object. If a subclass or hook changes it first, the serializer runs. */
export function supplyOutput(client: Fields, data: object, supply: Supply): void {
  supplies.set(data, { fingerprint: fingerprintOf(data), supply });
  if (preparedClients.has(client)) return;
  preparedClients.add(client);
  const own = client['serializer'] as Serializer;
  const serialize = (...args: unknown[]): unknown => {
    const run = (): unknown => own.serialize(...args);
    const found = takeSupply(args[0]);
    return found === null ? run() : found(run);
  };
  Reflect.set(client, 'serializer', Object.create(own, { serialize: { value: serialize, writable: true } }));
}

/** Kafka's serializer gets the data, and the others a packet of pattern and data. */
function takeSupply(input: unknown): Supply | null {
  if (!isObject(input)) return null;
  const isPacket = !supplies.has(input) && 'pattern' in input && Object.keys(input).length === 2;
  const data = Object(isPacket ? input['data'] : input) as object;
  const found = supplies.get(data);
  supplies.delete(data);
  return found !== undefined && found.fingerprint === fingerprintOf(data) ? found.supply : null;
}

/** Nest itself takes the options out of an MQTT record. */
function fingerprintOf(data: object): string {
  const content = data.constructor?.name === 'MqttRecord' ? (data as Fields)['data'] : data;
  return JSON.stringify(content, (_, each: unknown) => (typeof each === 'bigint' ? String(each) : each));
}
