// Runs a Nest client's custom serializer during the request, so that the row can keep its output.

import { withInstances } from '../../message/instances.js';
import { isObject, snapshot } from '../../message/snapshot.js';
import type { Fields } from '../../message/snapshot.js';
import type { CapturedMessage } from '../shared/bus.js';
import { fieldsOf, toMessage } from '../shared/captured-message.js';
import { storeOutput, supplyOutput } from './serialized.js';
import type { Serializer } from './serialized.js';

interface Emit {
  readonly client: Fields;
  readonly pattern: unknown;
  /** As the handler has passed it. */
  readonly data: unknown;
  /** The copy with the event id, for the direct publish. */
  readonly sent: unknown;
}

/** Their output depends only on the JSON that a row has anyway. */
const builtInSerializers = /^(?:Identity|KafkaRequest|(?:Rmq|Mqtt|Nats)Record)Serializer$/;
const builtInClients = /^Client(?:Kafka|RMQ|Mqtt|Nats|Redis|TCP)$/;

/** Adds `serialize` to the message if the client has a custom serializer and one of Nest's transports. */
export function withSerializer(message: CapturedMessage, emit: Emit): CapturedMessage {
  const { client, sent } = emit;
  const { serializer } = client;
  if (!isObject(serializer) || builtInSerializers.test(serializer.constructor?.name)) return message;
  const base = findBuiltInClass(client);
  if (base === null) return message;
  // A string is resent in a box, which a subclass would not expect.
  if (!isObject(sent) && ['emit', 'dispatchEvent'].some((name) => client[name] !== base[name])) return message;
  return Object.assign(message, { serialize: () => serialize(message, emit, base) });
}

async function serialize(message: CapturedMessage, emit: Emit, base: Fields): Promise<CapturedMessage> {
  const { client, sent } = emit;
  const result = (client['serializer'] as Serializer).serialize(...findArguments(emit, base));
  const isAsync = typeof fieldsOf(result)['then'] === 'function';
  if (isObject(sent)) supplyOutput(client, sent, (again) => (isAsync ? Promise.resolve(result).catch(again) : result));
  const output: unknown = isAsync ? await result : result;
  const { name } = base.constructor;
  const { id, payload, delivery: given } = message;
  // Rows with one key are sent in their order.
  const key = name === 'ClientKafka' ? fieldsOf(output)['key'] : undefined;
  const keyed = toMessage(id, { payload, encoding: given.encoding }, { destination: given.destination, key });
  const delivery = { ...given, ...keyed.delivery, serialized: storeOutput(name, output) };
  return { id, payload, delivery };
}

function findBuiltInClass(value: object): Fields | null {
  const prototype: unknown = Object.getPrototypeOf(value);
  if (!isObject(prototype)) return null;
  return builtInClients.test(prototype.constructor?.name) ? prototype : findBuiltInClass(prototype);
}

/** The serializer's arguments differ by transport and version. So Nest's own method runs, and is stopped at that call. */
function findArguments({ client, pattern, data, sent }: Emit, base: Fields): unknown[] {
  const found: unknown[] = [];
  const stop = (...args: unknown[]): never => {
    found.push(...args);
    throw new Error('stopped before the send');
  };
  const probe: unknown = Object.create(client, { serializer: { value: { serialize: stop } } });
  const packet = { pattern, data: withInstances(snapshot(sent), data) };
  const dispatch = base['dispatchEvent'] as (packet: object) => unknown;
  new Promise((resolve) => resolve(dispatch.call(probe, packet))).catch((): undefined => undefined);
  if (found.length === 0) throw new Error('the Nest client did not call its serializer');
  return found;
}
