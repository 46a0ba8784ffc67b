import { createHash } from 'crypto';

type Fields = Readonly<Record<string, unknown>>;

/** The candidates for a message's id. Those of an earlier list win. */
interface Candidates {
  readonly headers: unknown[];
  readonly bodies: unknown[];
  readonly brokers: unknown[];
}

const uuid = /^[0-9a-f]{8}-(?:[0-9a-f]{4}-){3}[0-9a-f]{12}$/i;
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
/** Ends the search in a message that refers to itself. */
const maxDepth = 6;

/**
 * Returns the id by which the inbox knows the copies of a message, or null if it has none. The message is what the
 * subscriber was given: a body, a client's message, a job, a context of Nest, or an object of such parts.
 * The `eventId` header comes first, then the body's `eventId`, then the broker's id. Only a UUID counts.
 */
export function messageIdOf(message: unknown): string | null {
  const found: Candidates = { headers: [], bodies: [], brokers: [] };
  collect(message, found, 0);
  const ids = [...found.headers, ...found.bodies, ...found.brokers].map(textOf);
  return ids.find((id) => id !== null && uuid.test(id))?.toLowerCase() ?? null;
}

function collect(value: unknown, found: Candidates, depth: number): void {
  if (depth > maxDepth) return;
  const next = (part: unknown): void => collect(part, found, depth + 1);
  const text = textOf(value);
  if (text !== null) {
    const body = parse(text);
    if (isEnvelope(body)) next(body);
    else found.bodies.push(read(body, 'eventId'));
  } else if (Array.isArray(value)) {
    collectEntry(Array.isArray(value[1]) && isEntryId(value[0]) ? (value[1] as unknown[]) : value, found);
  } else if (read(value, 'eventId') !== undefined) {
    found.bodies.push(read(value, 'eventId'));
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
      call(value, 'getHeaders'),
    ];
    found.headers.push(...headers.map((each) => headerOf(each, 'eventId')));
    for (const name of partFields) next(read(value, name));
    next(call(value, 'getMessage') ?? call(value, 'getPacket'));
    // After the parts: the id that SNS gave a message outlasts that of SQS.
    found.brokers.push(brokerIdOf(value), ...headers.map((each) => headerOf(each, 'Nats-Msg-Id')));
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
  const value = read(headers, name) ?? call(headers, 'get', name);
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
  for (let at = 0; at < words.length; at += 2) {
    if (words[at] === 'eventId') found.headers.push(words[at + 1]);
    else found.bodies.push(read(parse(words[at + 1] ?? ''), 'eventId'));
  }
}

function isJob(value: unknown): boolean {
  return has(value, 'id', 'opts') && typeof read(value, 'timestamp') === 'number';
}

/** A job id is often that of an entity and is used again, so it stands alone only where the data cannot hold an `eventId`. */
function collectJob(job: unknown, found: Candidates): void {
  const [id, data] = [read(job, 'id'), read(job, 'data')];
  // All runs of a repeatable job have the same data.
  if (!has(read(job, 'opts'), 'repeat') && !has(job, 'repeatJobKey')) {
    found.bodies.push(read(typeof data === 'string' ? parse(data) : data, 'eventId'));
    if (!isRecord(data)) found.brokers.push(id);
  }
  const parts = [read(job, 'queueName') ?? read(read(job, 'queue'), 'name'), id, read(job, 'timestamp')];
  found.brokers.push(
    toUuid(JSON.stringify(parts.map((each) => (typeof each === 'number' ? String(each) : textOf(each))))),
  );
}

/** A UUID of version 8 (RFC 9562), from the hash of a name. */
function toUuid(name: string): string {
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

function isRecord(value: unknown): boolean {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function has(value: unknown, ...names: string[]): boolean {
  return names.every((name) => read(value, name) !== undefined);
}

/** Returns undefined for null, too, and where a getter throws. */
function read(value: unknown, name: string): unknown {
  try {
    return isRecord(value) ? ((value as Fields)[name] ?? undefined) : undefined;
  } catch {
    return undefined;
  }
}

function call(value: unknown, name: string, ...args: unknown[]): unknown {
  const method = read(value, name);
  try {
    return typeof method === 'function' ? Reflect.apply(method, value, args) : undefined;
  } catch {
    return undefined;
  }
}
