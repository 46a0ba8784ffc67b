// The buses for version 3 of the AWS SDK. They turn a call to SQS, SNS or EventBridge into messages to store.

import { createHash } from 'crypto';
import { contentWithId, idBytes, parseObject, storeContent } from '../../message/body.js';
import type { Bus, CapturedCall, CapturedMessage, ClientCall } from '../shared/bus.js';
import {
  answerCallback,
  assertMethod,
  atServer,
  cannotStore,
  describe,
  dueAfter,
  fieldsOf,
  listOf,
  toMessage,
} from '../shared/captured-message.js';
import { hashHeader, idForBody, keepsHeader, ownId } from '../../message/event-id.js';
import { snapshot } from '../../message/snapshot.js';
import type { Fields } from '../../message/snapshot.js';
import { regionOf } from './client-region.js';
import { awsServerOf } from './client-server.js';

/** Captures `send(new SendMessageCommand(…))`, its batch form, and `sendMessage` and `sendMessageBatch` of the aggregated client. */
export const sqsBus: Bus = {
  transport: 'sqs',
  read(call, newId) {
    assertMethod('sqsBus', call, ['send', 'sendMessage', 'sendMessageBatch']);
    return readRequest(call, newId, {
      list: 'Entries',
      body: 'MessageBody',
      readEntry: (entry, { QueueUrl }, ids) => readSqsEntry(entry, QueueUrl, ids),
    });
  },
};

/** Captures `send(new PublishCommand(…))`, its batch form, and `publish` and `publishBatch` of the aggregated client. */
export const snsBus: Bus = {
  transport: 'sns',
  read(call, newId) {
    assertMethod('snsBus', call, ['send', 'publish', 'publishBatch']);
    return readRequest(call, newId, { list: 'PublishBatchRequestEntries', body: 'Message', readEntry: readSnsEntry });
  },
};

/**
 * Captures `send(new PutEventsCommand(…))`, and `putEvents` of the aggregated client.
 * `EndpointId` is not stored: the relay sends to the bus in the client's region.
 */
export const eventBridgeBus: Bus = {
  transport: 'eventbridge',
  read(call, newId) {
    assertMethod('eventBridgeBus', call, ['send', 'putEvents']);
    return readRequest(call, newId, { list: 'Entries', body: 'Detail', readEntry: readEvent });
  },
};

export interface Ids {
  readonly id: string;
  /** Null if the id would make the request too large. */
  readonly addedId: string | null;
}

export interface ReadEntry {
  readonly sent: Fields;
  readonly message: CapturedMessage;
}

/** The fields of a service's requests that hold the entries of a batch and the body of an entry. */
interface RequestShape {
  readonly list: string;
  readonly body: string;
  readEntry(entry: Fields, request: Fields, ids: Ids): ReadEntry;
}

/** A command is recognised by its input, because bundlers rename classes. */
function readRequest({ client, method, args }: ClientCall, newId: () => string, shape: RequestShape): CapturedCall {
  const request = snapshot(fieldsOf(method === 'send' ? fieldsOf(args[0])['input'] : args[0]));
  const isBatch = shape.list in request;
  const entries = isBatch ? listOf(request[shape.list], `'${shape.list}'`).map(fieldsOf) : [request];
  const bodies = entries.map((entry) => entry[shape.body]);
  for (const body of bodies)
    if (typeof body !== 'string')
      throw cannotStore(
        `its '${shape.body}' is ${describe(body)}, not a string. Only a command that sends messages can be captured`,
      );
  const fits = hasRoomForIds(entries, shape.body);
  const read = entries.map((entry) => {
    const id = newId();
    return shape.readEntry(entry, request, { id, addedId: fits ? id : null });
  });
  const input = isBatch ? { ...request, [shape.list]: read.map(({ sent }) => sent) } : read[0]?.sent;
  const answer = { $metadata: {}, ...toAnswer(read, isBatch, shape) };
  const rest = answerCallback(args, answer).slice(1);
  return {
    messages: read.map(({ message }) => inRegionOf(client, message)),
    args: [method === 'send' ? withInput(args[0], input) : input, ...rest],
    result: Promise.resolve(answer),
  };
}

export function inRegionOf(client: unknown, message: CapturedMessage): CapturedMessage {
  const region = regionOf(client);
  const delivery = { ...message.delivery, ...(region === undefined ? {} : { region }) };
  return atServer(awsServerOf(client), { ...message, delivery });
}

function withInput(command: unknown, input: unknown): unknown {
  return Object.assign(Object.create(Object.getPrototypeOf(command) as object) as object, command, { input });
}

function toAnswer(read: readonly ReadEntry[], isBatch: boolean, { body }: RequestShape): Fields {
  if (body === 'Detail') return { FailedEntryCount: 0, Entries: read.map(({ message }) => ({ EventId: message.id })) };
  const answers = read.map(({ sent, message }) => ({ Id: sent['Id'], MessageId: message.id }));
  return isBatch ? { Successful: answers, Failed: [] } : { MessageId: answers[0]?.MessageId };
}

/** A request may hold 256 KiB or 1 MiB, by service and queue. The ids must not take it over either limit. */
export function hasRoomForIds(entries: readonly Fields[], bodyField: string): boolean {
  let least = 0;
  let most = 0;
  for (const { [bodyField]: body, ...rest } of entries) {
    least += Buffer.byteLength(String(body));
    most +=
      Buffer.byteLength(String(body)) +
      Buffer.byteLength(JSON.stringify(rest)) +
      idBytes * (rest['MessageStructure'] === 'json' ? 3 : 1);
  }
  return [262_144, 1_048_576].every((limit) => least > limit || most <= limit);
}

export function readSqsEntry(entry: Fields, queueUrl: unknown, ids: Ids): ReadEntry {
  const body = textWithId(String(entry['MessageBody']), entry, ids);
  const { hashedAt, ...deduplication } = deduplicate(entry, { destination: queueUrl, body: entry['MessageBody'] }, ids);
  const sent: Fields = { ...entry, ...idFields(entry, ids, body), ...deduplication, MessageBody: body };
  const {
    MessageAttributes: headers,
    MessageGroupId: key,
    ...options
  } = without(sent, ['Id', 'QueueUrl', 'MessageBody']);
  const envelope = {
    destination: queueUrl,
    key,
    headers: fieldsOf(headers),
    options,
    hashedAt,
    dueAt: dueAfter(Number(entry['DelaySeconds']) * 1_000),
  };
  return { sent, message: toMessage(ids.id, storeContent(body), envelope) };
}

const targets = ['TopicArn', 'TargetArn', 'PhoneNumber'];

function readSnsEntry(entry: Fields, request: Fields, ids: Ids): ReadEntry {
  const target = targets.find((name) => request[name] !== undefined) ?? 'TopicArn';
  const text = String(entry['Message']);
  const body = entry['MessageStructure'] === 'json' ? structureWithIds(text, ids) : textWithId(text, entry, ids);
  const { hashedAt, ...deduplication } = deduplicate(entry, { destination: request[target], body: text }, ids);
  const sent: Fields = { ...entry, ...idFields(entry, ids, body), ...deduplication, Message: body };
  const { MessageAttributes: headers, MessageGroupId: key, ...rest } = without(sent, ['Id', 'Message', ...targets]);
  const options = target === 'TopicArn' ? rest : { ...rest, target };
  return {
    sent,
    message: toMessage(ids.id, storeContent(body), {
      destination: request[target],
      key,
      headers: fieldsOf(headers),
      options,
      hashedAt,
    }),
  };
}

/** The protocols whose subscribers are programs. A mobile push has a format that its platform checks. */
const protocols = /^(?:default|sqs|lambda|https?|firehose)$/;

/** The keys of such a message are protocols, and SNS delivers it without attributes. So the id goes into each protocol's text. */
function structureWithIds(text: string, { id, addedId }: Ids): string {
  const given = Object.entries(parseObject(text) ?? {});
  const texts = given.map(
    ([name, each]) =>
      [name, protocols.test(name) && typeof each === 'string' ? contentWithId(each, addedId, id) : each] as const,
  );
  return texts.every(([, each], at) => each === given[at]?.[1]) ? text : JSON.stringify(Object.fromEntries(texts));
}

function readEvent(entry: Fields, _request: Fields, { id, addedId }: Ids): ReadEntry {
  const { EventBusName: destination = 'default', DetailType: name, Detail: detail, ...options } = entry;
  const body = contentWithId(String(detail), addedId, id);
  return {
    sent: { ...entry, Detail: body },
    message: toMessage(id, storeContent(body), { destination, name, options }),
  };
}

function without(fields: Fields, names: readonly string[]): Fields {
  return Object.fromEntries(Object.entries(fields).filter(([name]) => !names.includes(name)));
}

/** Returns how many attributes an entry can gain, `eventId` included. SQS takes ten, also from SNS. */
function roomIn(entry: Fields): number {
  return 10 - Object.keys(without(fieldsOf(entry['MessageAttributes']), ['eventId'])).length;
}

function textWithId(text: string, entry: Fields, { id, addedId }: Ids): string {
  return contentWithId(text, roomIn(entry) > 0 ? idForBody(addedId) : addedId, id);
}

function idFields(entry: Fields, { id, addedId }: Ids, body: string): Fields {
  const attributes = fieldsOf(entry['MessageAttributes']);
  const given = attributes['eventId'];
  const setsId =
    given === undefined ? addedId !== null && roomIn(entry) > 0 : !keepsHeader(fieldsOf(given)['StringValue'] ?? given);
  if (!setsId) return {};
  const hash = addedId !== null && roomIn(entry) > 1 && entry['MessageStructure'] !== 'json' ? hashHeader(body) : null;
  return {
    MessageAttributes: {
      ...(given === undefined ? attributes : without(attributes, ['eventHash'])),
      eventId: { DataType: 'String', StringValue: id },
      ...(hash === null ? {} : { eventHash: { DataType: 'String', StringValue: hash } }),
    },
  };
}

/**
 * A FIFO queue or topic recognises the second copy by its deduplication id. A caller that gives none relies on the hash that AWS
 * takes of the body, which the event's id would change. So this is that hash, of the body as it was given.
 */
function deduplicate(
  entry: Fields,
  { destination, body }: Fields,
  { id }: Ids,
): { readonly MessageDeduplicationId?: unknown; readonly hashedAt?: number } {
  if (!String(destination).endsWith('.fifo')) return {};
  const given = entry['MessageDeduplicationId'];
  if (given !== undefined && given !== null) return { MessageDeduplicationId: ownId(given, id) };
  return { MessageDeduplicationId: createHash('sha256').update(String(body)).digest('hex'), hashedAt: Date.now() };
}
