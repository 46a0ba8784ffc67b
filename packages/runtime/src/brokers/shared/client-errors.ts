// Classifies the error of any broker client as an outage or a rejection. The error's code and class take precedence
// over its text, which may quote a topic or queue name.
import { BrokerDown, BrokerFault, DestinationFull, reasonOf } from './publisher.js';
import { safeReasonOf } from './safe-reason.js';

type Fields = Readonly<Record<string, unknown>>;

/** `down` is an outage for certain. With `unsure`, the message may be the cause. */
type Verdict = 'down' | 'unsure' | 'rejected';

type Signs = readonly (readonly [sign: RegExp, verdict: Verdict])[];

/** The codes of Node, PostgreSQL, NATS and Service Bus. */
const codes: Signs = [
  [/^(?:ECONNREFUSED|ENOTFOUND|EAI_AGAIN|E(?:HOST|NET)(?:UNREACH|DOWN)|57P0[1-3])$/, 'down'],
  [/^(?:CONNECTION_(?:CLOSED|DRAINING|REFUSED)|STREAM_UNAVAILABLE|ServiceBusy|ServiceCommunicationProblem)$/, 'down'],
  [/^(?:ECONNRESET|ECONNABORTED|EPIPE|ETIMEDOUT|TIMEOUT|DISCONNECT|ServiceTimeout)$/, 'unsure'],
  [/^(?:MAX_PAYLOAD_EXCEEDED|BAD_SUBJECT|PERMISSIONS_VIOLATION)$/, 'rejected'],
  [/^(?:MessageSizeExceeded|MessagingEntity(?:NotFound|Disabled)|UnauthorizedAccess)$/, 'rejected'],
];

/** The classes of RabbitMQ's client, ioredis, node-redis, NATS, kafkajs and JavaScript itself. */
const classes: Signs = [
  [/^(?:IllegalOperation|MaxRetriesPerRequest|ClientClosed|ClientOffline|ClosedConnection)Error$/, 'down'],
  [/^(?:Type|Range|Syntax|Reference|KafkaJSSASLAuthentication)Error$/, 'rejected'],
];

/** The fixed beginnings of errors that have neither a code nor a class of their own. gRPC begins with its status. */
const beginnings: Signs = [
  [/^(?:Stream isn't writeable|The producer is disconnect|14 UNAVAILABLE: )/, 'down'],
  [/^(?:fetch failed|Connection is closed\.|[Cc]hannel closed)$/, 'unsure'],
  [/^(?:4 DEADLINE_EXCEEDED|8 RESOURCE_EXHAUSTED|10 ABORTED|13 INTERNAL): /, 'unsure'],
  [/^(?:3 INVALID_ARGUMENT|5 NOT_FOUND|7 PERMISSION_DENIED|9 FAILED_PRECONDITION): /, 'rejected'],
  [/^(?:The size of job |Missing key for (?:parent )?job |The parent job |Invalid (?:topic|messages? ))/, 'rejected'],
];

const connectionWords =
  /\bE(?:CONN|PIPE|TIMEDOUT|NOTFOUND|HOST|NET|AI_)|connect|closed|channel ended|socket|timed? ?out|unavailable|fetch failed|DEADLINE_EXCEEDED|RESOURCE_EXHAUSTED|max retries per request|offline|\b57P0[1-3]\b/i;

/** Besides 429 and 5xx, the HTTP statuses after which the same message can pass later. */
const transientStatuses: readonly number[] = [401, 407, 408, 425];

const maxCauses = 5;

/**
 * Returns a `BrokerDown` for a certain outage, a `BrokerFault` for a likely one, and a plain error if the message is at fault.
 * `names` are the user's own words, such as a topic, which say nothing about the broker.
 */
export function toCallFault(error: unknown, names: readonly string[] = []): Error {
  const chain: unknown[] = [error];
  // The loop also visits the causes that it adds.
  for (const each of chain) {
    const cause = findCause(each);
    if (cause !== undefined && cause !== null && chain.length <= maxCauses) chain.push(cause);
  }
  const reason = Array.from(new Set(chain.map(describe))).join(': ');
  // JetStream gives a full stream the status 503.
  if (/\bmaximum (?:messages|bytes)\b.* exceeded/.test(reason)) return new DestinationFull(reason);
  const ownCodes = chain.map((each) => String(fieldsOf(each)['code']));
  const verdict =
    judgeStatus(chain) ??
    judge(codes, ownCodes) ??
    judge(beginnings, chain.map(reasonOf)) ??
    judge(classes, listClasses(chain[chain.length - 1])) ??
    (connectionWords.test([withoutNames(reason, names), ...ownCodes].join(' ')) ? 'unsure' : 'rejected');
  if (verdict === 'rejected') return new Error(reason);
  return verdict === 'down' ? new BrokerDown(reason) : new BrokerFault(reason);
}

/** Nest's RabbitMQ client has the cause in `err`, and `nats` in `api_error`. A client that has retried lists the error of each attempt. */
function findCause(error: unknown): unknown {
  const { cause, err, api_error: answer, errors } = fieldsOf(error);
  return cause ?? err ?? answer ?? (Array.isArray(errors) ? errors[errors.length - 1] : undefined);
}

function describe(error: unknown): string {
  const { message, description } = fieldsOf(error);
  return safeReasonOf(message === undefined && typeof description === 'string' ? description : error);
}

function judge(signs: Signs, texts: readonly string[]): Verdict | undefined {
  return signs.find(([sign]) => texts.some((text) => sign.test(text)))?.[1];
}

function judgeStatus(chain: readonly unknown[]): Verdict | undefined {
  const status = chain.map(statusOf).find((each) => each !== undefined);
  if (status === undefined) return undefined;
  if (status === 429) return 'down';
  return status >= 500 || transientStatuses.includes(status) ? 'unsure' : 'rejected';
}

/** node-redis leaves `name` as it is, and RabbitMQ's client has no class of the same name. */
function listClasses(error: unknown): string[] {
  const { name, constructor } = fieldsOf(error);
  return [String(name), String(fieldsOf(constructor)['name'])];
}

/** A name counts only as a whole word: a queue 'on' must not change "connection". */
function withoutNames(text: string, names: readonly string[]): string {
  const escape = (name: string): string => name.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
  return names
    .filter((name) => name !== '')
    .sort((one, other) => other.length - one.length)
    .reduce((rest, name) => rest.replace(new RegExp(`(?<!\\w)${escape(name)}(?!\\w)`, 'g'), ''), text);
}

/** Svix has the status in `code`, and Inngest only in its message. */
function statusOf(error: unknown): number | undefined {
  const { status, statusCode, code, response, $metadata: metadata } = fieldsOf(error);
  return [
    status,
    statusCode,
    fieldsOf(response)['status'],
    fieldsOf(response)['statusCode'],
    fieldsOf(metadata)['httpStatusCode'],
    code,
    Number(/^Inngest API Error: (\d{3})/.exec(reasonOf(error))?.[1]),
  ].find((each): each is number => typeof each === 'number' && each >= 400 && each < 600);
}

function fieldsOf(value: unknown): Fields {
  return Object(value) as Fields;
}
