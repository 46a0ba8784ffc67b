// Finds the id of a received message in its headers, its body or the broker's fields. An inbox detects duplicates by it.

import { createHash } from 'crypto';
import { hashBody } from '../message/body-hash.js';
import { findSentBody } from './client-hooks.js';
import { callMethod, has, isRecord, read } from './fields.js';
import { toFingerprint } from './fingerprint.js';

type Fields = Readonly<Record<string, unknown>>;

/** The candidates for a message's id. Those of an earlier list win. */
export interface Candidates {
  readonly headers: unknown[];
  readonly bodies: unknown[];
  readonly brokers: unknown[];
  /** For each id that other messages may share: the value that distinguishes this message. */
  readonly shared: Map<string, Sharing>;
  /** Headers and job options. */
  readonly carriers: unknown[];
  readonly envelopes: object[];
  /** Each body, with the ids that come with it. */
  readonly contents: { readonly body: unknown; readonly ids: readonly unknown[] }[];
  job?: MessageIds['job'];
  /** The `messageId` of an AMQP message. */
  amqpId?: unknown;
}

interface Sharing {
  readonly difference: string;
  /** Whether this may be the message that the id was made for. */
  readonly mayBeOriginal: boolean;
}

export interface MessageIds {
  /** What the inbox records. */
  readonly id: string;
  /** The id that the message carries. It differs from `id` if other messages may carry the same one. */
  readonly eventId: string;
  /** A hash of its content, type and queue. */
  readonly fingerprint: string;
  /** The client's objects around the body, outermost first. */
  readonly envelopes: readonly object[];
  /** Whether an earlier runtime may have recorded this message under `eventId`. */
  readonly hasFormerId: boolean;
  /** The headers or job options to which an outbox has added the id. */
  readonly carriers: readonly object[];
  /** True if an outbox's id is only in AMQP's `messageId`. No outbox sends it so: code has copied the properties. */
  readonly isPassedOn: boolean;
  /** Set for a job. No other job has this `id`, not even a copy. */
  readonly job: { readonly id: string; readonly value: unknown } | undefined;
}

/** The client's message that each parsed body came from. There is one map for all copies of the runtime. */
const sourcesKey = Symbol.for('outboxify.sources.v1');
const sources = ((globalThis as unknown as { [sourcesKey]?: WeakMap<object, unknown> })[sourcesKey] ??= new WeakMap());

const uuid = /^[0-9a-f]{8}-(?:[0-9a-f]{4}-){3}[0-9a-f]{12}$/i;
/** The fixed digits that `integrationEvent` puts into each id. */
const generated = /^.{14}7.{3}-b0c5-e1/i;
const headerFields = ['headers', 'attributes', 'applicationProperties', 'MessageAttributes', 'messageAttributes'];
/** Where clients keep the body, and the usual names of what a subscriber is given. */
const partFields = [
  'content',
  'value',
  'data',
  'body',
  'Body',
  'payload',
  'message',
  'Message',
  'detail',
  'Sns',
  'fields',
  'msg',
  'job',
  'context',
  'ctx',
];
/** Where the body is in a message that has headers. Nest's context for NATS has none, so its payload stands beside it. */
const bodyFields = ['content', 'value', 'data', 'body', 'Body', 'Message', 'payload'];
/** Ends the search in a message that refers to itself. */
const maxDepth = 6;

/**
 * Returns the id by which the inbox detects duplicates of a message, or null if it has none. Pass what the subscriber
 * received: a body, a client's message, a job, a Nest context, or an object of these. The `eventId` header comes first,
 * then the body's `eventId`, then the broker's id. Only a UUID counts; a job without one gets a derived id.
 */
export function messageIdOf(message: unknown): string | null {
  return identify(message)?.id ?? null;
}

/** Like `messageIdOf`. A message that may have its id from another one gets an id that is derived from both. */
export function identify(message: unknown): MessageIds | null {
  const found = findCandidates(message);
  const eventId = [...found.headers, ...found.bodies, ...found.brokers].map(uuidOf).find((id) => id !== null) ?? null;
  if (eventId === null) return null;
  const sharing = found.shared.get(eventId);
  const isGenerated = generated.test(eventId);
  const hasIdField = [...found.headers, ...found.bodies].some((each) => each !== undefined);
  const carries = (each: unknown): each is object => uuidOf(headerOf(each, 'eventId')) === eventId;
  const bodies = found.contents.filter(({ ids }) => ids.some((id) => uuidOf(id) === eventId)).map(({ body }) => body);
  const { envelopes } = found;
  // Code may have changed a parsed body, so one that is still text comes first. Nest's pipes and deserializers may
  // have added to its payload, so the body in its context, which is found last, comes next.
  const given = bodies.filter((each) => each !== undefined);
  const hasContext = envelopes.some((each) => callMethod(each, 'getMessage') !== undefined);
  const sent = envelopes.map(findSentData).find((each) => each !== undefined);
  const body = sent ?? given.find((each) => textOf(each) !== null) ?? given[hasContext ? given.length - 1 : 0];
  return {
    fingerprint: toFingerprint({ body: withoutNestEnvelope(body), envelopes }),
    envelopes,
    id: sharing === undefined ? eventId : toUuid(`${eventId} ${sharing.difference}`),
    eventId,
    hasFormerId: sharing?.mayBeOriginal === true,
    carriers: isGenerated ? found.carriers.filter(carries) : [],
    isPassedOn: isGenerated && !hasIdField && found.amqpId !== undefined,
    job: found.job,
  };
}

export function findCandidates(message: unknown): Candidates {
  const found: Candidates = {
    headers: [],
    bodies: [],
    brokers: [],
    shared: new Map(),
    carriers: [],
    envelopes: [],
    contents: [],
  };
  collect(message, found, 0);
  return found;
}

/** Returns the ids under which a delivery is recorded if one with another fingerprint has taken its `id`. */
export function withOwnKey<Ids extends MessageIds>(ids: Ids): Ids {
  return { ...ids, id: toUuid(`${ids.id} of ${ids.fingerprint}`), hasFormerId: false };
}

/** Nest's envelope may have further fields, which differ from send to send. */
function withoutNestEnvelope(body: unknown): unknown {
  const parsed = parse(textOf(body) ?? '');
  return has(parsed, 'pattern', 'data') ? [read(parsed, 'pattern'), read(parsed, 'data')] : body;
}

/** For Nest's context of NATS, Redis or TCP: the payload as it was sent. */
function findSentData(context: unknown): unknown {
  const body = findSentBody(context);
  const parsed = parse(textOf(body) ?? '');
  return has(parsed, 'pattern', 'data') ? read(parsed, 'data') : body;
}

/** Records the client's message of a parsed body, so that an inbox that gets only the body finds the id in its headers. */
export function noteSource(body: unknown, message: unknown): void {
  if (typeof body === 'object' && body !== null && body !== message) sources.set(body, message);
}

function uuidOf(value: unknown): string | null {
  const text = textOf(value);
  return text !== null && uuid.test(text) ? text.toLowerCase() : null;
}

function collect(value: unknown, found: Candidates, depth: number): void {
  if (depth > maxDepth) return;
  const next = (part: unknown): void => collect(part, found, depth + 1);
  if (sources.has(value as object)) next(sources.get(value as object));
  const text = textOf(value);
  if (text !== null) {
    const body = parse(text);
    if (isEnvelope(body)) next(body);
    else collectBody(value, read(body, 'eventId'), found);
  } else if (Array.isArray(value)) {
    collectEntry(Array.isArray(value[1]) && isEntryId(value[0]) ? (value[1] as unknown[]) : value, found);
  } else if (read(value, 'eventId') !== undefined) {
    collectBody(value, read(value, 'eventId'), found);
  } else if (isJob(value)) {
    collectJob(value, found);
  } else if (isEntryId(read(value, 'id')) && isRecord(read(value, 'message'))) {
    collectEntry(
      Object.entries(read(value, 'message') as Fields).reduce<unknown[]>((all, pair) => all.concat(pair), []),
      found,
    );
  } else if (typeof value === 'object' && value !== null) {
    const properties = read(value, 'properties');
    const headers = [
      ...headerFields.map((name) => read(value, name)),
      read(properties, 'headers'),
      read(properties, 'userProperties'),
      callMethod(value, 'getHeaders'),
    ];
    found.headers.push(...headers.map((each) => headerOf(each, 'eventId')));
    found.carriers.push(...headers);
    found.envelopes.push(value);
    const all = [...headers, callMethod(read(value, 'context'), 'getHeaders')];
    const ids = all.flatMap((each) => [headerOf(each, 'eventId'), headerOf(each, 'Nats-Msg-Id')]);
    found.contents.push({ body: findBody(value) ?? read(value, 'detail'), ids: [...ids, brokerIdOf(value)] });
    found.amqpId ??= read(properties, 'messageId');
    for (const each of headers) checkHash(value, each, found);
    checkHash(value, callMethod(read(value, 'context'), 'getHeaders'), found);
    for (const name of partFields) next(read(value, name));
    next(callMethod(value, 'getMessage') ?? callMethod(value, 'getPacket'));
    // After the parts: the id that SNS gave a message outlasts that of SQS.
    found.brokers.push(brokerIdOf(value), ...headers.map((each) => headerOf(each, 'Nats-Msg-Id')));
  }
}

function collectBody(body: unknown, id: unknown, found: Candidates): void {
  found.bodies.push(id);
  found.contents.push({ body, ids: [id] });
}

function findBody(message: object): unknown {
  return bodyFields.map((name) => read(message, name)).find((each) => each !== undefined);
}

/** If the body does not match `eventHash`, the headers were copied from another message. */
function checkHash(message: object, headers: unknown, found: Candidates): void {
  const [id, hash] = [uuidOf(headerOf(headers, 'eventId')), textOf(headerOf(headers, 'eventHash'))];
  if (id === null || hash === null || !generated.test(id)) return;
  const body = findSentData(read(message, 'context')) ?? findBody(message);
  if (body === undefined) return;
  const text = textOf(body);
  const parsed = text === null ? undefined : parse(text);
  try {
    const difference = hashBody(has(parsed, 'pattern', 'data') ? read(parsed, 'data') : (parsed ?? body));
    if (difference !== hash && hashBody(body) !== hash) found.shared.set(id, { difference, mayBeOriginal: false });
  } catch {
    // A client has made something of the body that is not JSON, so the header alone counts.
  }
}

/** Whether a body is that of Nest, SNS or EventBridge. In any other, a nested `eventId` belongs to another message. */
function isEnvelope(body: unknown): boolean {
  return has(body, 'pattern', 'data') || has(body, 'TopicArn', 'Message') || has(body, 'detail-type', 'detail');
}

/** A field such as `messageId` is the broker's only beside the broker's other fields. */
function brokerIdOf(message: unknown): unknown {
  if (has(message, 'properties', 'content')) return read(read(message, 'properties'), 'messageId');
  if (has(message, 'MessageId', 'Body') || has(message, 'MessageId', 'TopicArn')) return read(message, 'MessageId');
  if (has(message, 'detail-type')) return read(message, 'id');
  return ['receiptHandle', 'deliveryCount', 'applicationProperties'].some((name) => has(message, name))
    ? read(message, 'messageId')
    : undefined;
}

/** Headers are an object, a list of objects (node-rdkafka), or have `get` (NATS). AWS wraps each value. */
function headerOf(headers: unknown, name: string): unknown {
  if (Array.isArray(headers)) return headers.map((each) => read(each, name)).find((each) => each !== undefined);
  const value = read(headers, name) ?? callMethod(headers, 'get', name);
  if (Array.isArray(value)) return value[0];
  return read(value, 'StringValue') ?? read(value, 'stringValue') ?? read(value, 'Value') ?? value;
}

function isEntryId(value: unknown): boolean {
  return /^\d+-\d+$/.test(textOf(value) ?? '');
}

/** Reads the names and values of an entry of a Redis stream. Any other list has no id: it may be a batch. */
function collectEntry(fields: readonly unknown[], found: Candidates): void {
  const words = fields.map(textOf);
  if (words.length % 2 !== 0 || words.some((word, at) => word === null || (at % 2 === 0 && parse(word) !== undefined)))
    return;
  found.contents.push({ body: words, ids: words });
  for (let at = 0; at < words.length; at += 2) {
    if (words[at] === 'eventId') found.headers.push(words[at + 1]);
    else collectBody(words[at + 1], read(parse(words[at + 1] ?? ''), 'eventId'), found);
  }
}

function isJob(value: unknown): boolean {
  return has(value, 'id', 'opts') && typeof read(value, 'timestamp') === 'number';
}

/** A job id is often that of an entity and is used again, so it stands alone only where the data cannot hold an `eventId`. */
function collectJob(job: unknown, found: Candidates): void {
  const [id, data] = [read(job, 'id'), read(job, 'data')];
  const parts = [queueOf(job), id, read(job, 'timestamp')];
  const own = toUuid(JSON.stringify(parts.map((each) => (typeof each === 'number' ? String(each) : textOf(each)))));
  found.job ??= { id: own, value: job };
  found.carriers.push(read(job, 'opts'));
  found.envelopes.push(job as object);
  // All runs of a repeatable job have the same data.
  if (!has(read(job, 'opts'), 'repeat') && !has(job, 'repeatJobKey')) {
    const body = typeof data === 'string' ? parse(data) : data;
    const inData = uuidOf(read(body, 'eventId'));
    const isQuiet = hasOwnOptions(job);
    const sharing = inData === null || isQuiet ? null : findSharing(job, body, inData, own);
    if (isQuiet) found.headers.push(read(read(job, 'opts'), 'eventId'));
    if (inData !== null && sharing !== null) found.shared.set(inData, sharing);
    found.bodies.push(inData);
    found.contents.push({ body: data, ids: [inData, id, read(read(job, 'opts'), 'eventId')] });
    if (!isRecord(data)) found.brokers.push(id);
  }
  found.brokers.push(own);
}

function queueOf(job: unknown): unknown {
  return read(job, 'queueName') ?? read(read(job, 'queue'), 'name');
}

/** Whether a scope of one write has made the options for this job. In a sandbox of Bull, a job does not know its queue. */
function hasOwnOptions(job: unknown): boolean {
  const [target, queue] = [textOf(read(read(job, 'opts'), 'eventFor')), textOf(queueOf(job))];
  const name = `/${String(read(job, 'name'))}`;
  return queue === null ? target?.endsWith(name) === true : target === queue + name;
}

/**
 * A worker that spreads its data into new jobs gives all of them its `eventId`. A scope that puts a generated id into the data
 * also sets a `jobId`, which the relay's copy has too. An integration event, and an id of the application's own, may come without one.
 */
function findSharing(job: unknown, body: unknown, eventId: string, own: string): Sharing | null {
  const jobId = String(read(job, 'id'));
  const isEvent = has(body, 'occurredAt');
  if (!isEvent && jobId.toLowerCase().startsWith(eventId)) return null;
  if (isEvent || !generated.test(eventId))
    return { difference: `${String(read(job, 'name'))} ${hashBody(body)}`, mayBeOriginal: true };
  return has(read(job, 'opts'), 'jobId')
    ? { difference: jobId, mayBeOriginal: true }
    : { difference: own, mayBeOriginal: false };
}

/** A UUID of version 8 (RFC 9562), from the hash of a name. */
export function toUuid(name: string): string {
  const hex = createHash('sha256').update(name).digest('hex');
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-8${hex.slice(13, 16)}-8${hex.slice(17, 20)}-${hex.slice(20, 32)}`;
}

function textOf(value: unknown): string | null {
  if (typeof value === 'string') return value;
  if (ArrayBuffer.isView(value)) return Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString();
  return value instanceof ArrayBuffer ? Buffer.from(value).toString() : null;
}

/** Parses a JSON object, also one in base64, as Pub/Sub pushes it, or in a JSON string. Returns undefined for other text. */
function parse(text: string): unknown {
  const json = text.startsWith('eyJ') ? Buffer.from(text, 'base64').toString() : text;
  if (!/^\s*"?\s*\{/.test(json)) return undefined;
  try {
    const value: unknown = JSON.parse(json);
    return typeof value === 'string' ? parse(value) : value;
  } catch {
    return undefined;
  }
}
