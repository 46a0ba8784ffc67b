import { contentWithId, parseObject, storeContent } from '../../message/body.js';
import type { Content } from '../../message/body.js';
import type { Bus, CapturedMessage } from '../shared/bus.js';
import { answerCallback, assertMethod, cannotStore, fieldsOf, toMessage, toText } from '../shared/captured-message.js';
import { idForBody, keepsHeader } from '../../message/event-id.js';
import { copyBytes, snapshot } from '../../message/snapshot.js';
import type { Fields } from '../../message/snapshot.js';
import { serverOf } from './client-server.js';

/** Captures `publish` of ioredis and node-redis. Redis has no headers, so the id is only in a body that is a JSON object. */
export const redisPubSubBus: Bus = {
  transport: 'redis-pubsub',
  read(call, newId) {
    assertMethod('redisPubSubBus', call, ['publish']);
    const [channel, body] = call.args.flat().map(toArgument);
    const id = newId();
    const content = contentWithId(body ?? '', id);
    const message = toMessage(id, storeContent(content), {
      destination: channel?.toString(),
      server: serverOf(call.client),
    });
    answerCallback(call.args, 1);
    return { messages: [message], args: [channel, content], result: Promise.resolve(1) };
  },
};

/**
 * Captures `xadd` of ioredis and `xAdd` of node-redis. The id is a field of the entry.
 * An entry with an explicit id can be added only once, so at dual-publish the relay's copy fails.
 */
export const redisStreamBus: Bus = {
  transport: 'redis-stream',
  read(call, newId) {
    assertMethod('redisStreamBus', call, ['xadd', 'xAdd']);
    const id = newId();
    const given = call.method === 'xadd' ? parseCommand(call.args) : parseArguments(call.args);
    const bodyAt = findBody(given.fields);
    const fields = given.fields.map(([name, value], at): Field => [
      name,
      at === bodyAt ? contentWithId(value, idForBody(id), id) : value,
    ]);
    const idAt = fields.findIndex(([name]) => name.toString() === 'eventId');
    if (idAt === -1) fields.push(['eventId', id]);
    else if (!keepsHeader(fields[idAt]?.[1])) fields[idAt] = ['eventId', id];
    const entry = { ...given, fields };
    const message = toStreamMessage(id, { entry, bodyAt, client: call.client });
    const args =
      call.method === 'xadd'
        ? [entry.stream, ...entry.modifiers, entry.entryId, ...fields.flat()]
        : [entry.stream, entry.entryId, Object.fromEntries(fields), ...snapshot(call.args.slice(3))];
    answerCallback(call.args, id);
    return { messages: [message], args, result: Promise.resolve(id) };
  },
};

type Field = readonly [name: Content, value: Content];

/** The parts of an XADD command. */
interface StreamEntry {
  readonly stream: Content;
  /** What stands between the stream and the entry's id, such as `MAXLEN ~ 1000`. */
  readonly modifiers: readonly Content[];
  readonly entryId: Content;
  readonly fields: readonly Field[];
}

/** The body's place among the fields is marked by null. */
function toStreamMessage(
  id: string,
  { entry, bodyAt, client }: { entry: StreamEntry; bodyAt: number; client: unknown },
): CapturedMessage {
  const { stream, modifiers, entryId } = entry;
  const prefix = keyPrefixOf(fieldsOf(client));
  const fields = entry.fields.map(([name, value], at) => [name, at === bodyAt ? null : value]);
  return toMessage(id, storeContent(entry.fields[bodyAt]?.[1] ?? null), {
    destination: stream.toString(),
    prefix,
    server: serverOf(client),
    options: { modifiers, entryId, fields },
  });
}

/** A cluster, pool or Sentinel client of node-redis shows its prefix only in `_keyPrefix`. It may be a Buffer. */
function keyPrefixOf({ options, _keyPrefix: own }: Fields): unknown {
  const prefix = fieldsOf(options)['keyPrefix'] ?? own;
  return Buffer.isBuffer(prefix) ? prefix.toString() : prefix;
}

/** The body is a field that holds a JSON object, preferably one with a usual name; otherwise the last field. */
function findBody(fields: readonly Field[]): number {
  if (fields.length === 0) throw cannotStore('the stream entry has no fields');
  const objects = fields.filter(([, value]) => parseObject(value.toString()) !== null);
  const body = objects.find(([name]) => /^(?:payload|data|body|message|event)$/i.test(name.toString())) ?? objects[0];
  return body === undefined ? fields.length - 1 : fields.indexOf(body);
}

/** How many arguments follow each keyword of XADD, apart from `~` or `=`. */
const operands: Readonly<Record<string, number>> = {
  NOMKSTREAM: 0,
  KEEPREF: 0,
  DELREF: 0,
  ACKED: 0,
  MAXLEN: 1,
  MINID: 1,
  LIMIT: 1,
  IDMPAUTO: 1,
  IDMP: 2,
};

function parseCommand(args: readonly unknown[]): StreamEntry {
  const [stream = '', ...words] = args
    .flat()
    .filter((each) => typeof each !== 'function')
    .map(toArgument);
  let at = 0;
  for (;;) {
    const count = operands[String(words[at]).toUpperCase()];
    if (count === undefined) break;
    at += 1 + count + (/^[~=]$/.test(String(words[at + 1])) ? 1 : 0);
  }
  const [entryId = '', ...values] = words.slice(at);
  if (values.length % 2 !== 0)
    throw cannotStore(`a field of the entry for the stream '${stream.toString()}' has no value`);
  const fields = values.flatMap((name, index): Field[] => (index % 2 === 0 ? [[name, values[index + 1] ?? '']] : []));
  return { stream, modifiers: words.slice(0, at), entryId, fields };
}

function parseArguments([stream, entryId, message, options]: readonly unknown[]): StreamEntry {
  const fields = Object.entries(fieldsOf(message)).map(([name, value]): Field => [name, toArgument(value)]);
  return {
    stream: toArgument(stream),
    modifiers: toModifiers(fieldsOf(options)),
    entryId: toArgument(entryId),
    fields,
  };
}

function toModifiers(options: Fields): Content[] {
  const { strategy, strategyModifier, threshold, limit, policy } = fieldsOf(options['TRIM']);
  const { pid, iid } = fieldsOf(options['IDMPAUTO'] ?? options['IDMP']);
  const words = [
    options['NOMKSTREAM'] ? 'NOMKSTREAM' : undefined,
    options['policy'],
    ...(options['IDMPAUTO'] ? ['IDMPAUTO', pid] : options['IDMP'] ? ['IDMP', pid, iid] : []),
    ...[strategy, strategyModifier, threshold, ...(limit ? ['LIMIT', limit] : []), policy],
  ];
  return words.filter((word) => word !== undefined).map(toArgument);
}

/** Converts an argument as ioredis does. */
function toArgument(value: unknown): Content {
  return Buffer.isBuffer(value) ? copyBytes(value) : toText(value ?? '');
}
