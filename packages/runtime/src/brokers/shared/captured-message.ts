// Helps the buses validate a client's call and build the message to store, including its `delivery` column.

import type { BrokerServer, Delivery } from '../../message/delivery.js';
import { log } from '../../telemetry/logger.js';
import { textOf } from '../../message/body.js';
import type { StoredBody } from '../../message/body.js';
import type { CapturedMessage, ClientCall } from './bus.js';
import { hashHeader, keepsHeader } from '../../message/event-id.js';
import { isObject, isStorable, pack } from '../../message/snapshot.js';
import type { Fields } from '../../message/snapshot.js';

/** What a call says about one message, as the caller gave it. */
export interface Envelope {
  readonly destination: unknown;
  readonly prefix?: unknown;
  readonly server?: BrokerServer | undefined;
  readonly project?: string | undefined;
  readonly name?: unknown;
  readonly key?: unknown;
  readonly headers?: Fields | undefined;
  readonly options?: Fields | undefined;
  readonly dueAt?: number | undefined;
  readonly hashedAt?: number | undefined;
}

/** Builds the row's part of a message. */
export function toMessage(id: string, given: StoredBody, envelope: Envelope): CapturedMessage {
  const { destination, prefix, server, project, name, key, headers, options, dueAt, hashedAt } = envelope;
  const { payload, ...body } = isSigned(headers) ? keepBytes(given) : given;
  const delivery: Delivery = {
    destination: checkedName('destination', destination),
    ...(prefix === undefined || prefix === '' ? {} : { prefix: checkedName('prefix', prefix) }),
    ...(server === undefined ? {} : { server }),
    ...(project === undefined ? {} : { project }),
    ...(name === undefined ? {} : { name: checkedName('name', name) }),
    ...storeKey(key),
    ...(isEmpty(headers) ? {} : { headers: pack(headers) as Fields }),
    ...(isEmpty(options) ? {} : { options: pack(options) as Fields }),
    ...(dueAt === undefined ? {} : { dueAt: Math.round(dueAt) }),
    ...(hashedAt === undefined ? {} : { hashedAt }),
    ...body,
  };
  return { id, payload, delivery };
}

/** Returns the message with the broker that it is meant for, if that is known. */
export function atServer(server: BrokerServer | undefined, message: CapturedMessage): CapturedMessage {
  return server === undefined ? message : { ...message, delivery: { ...message.delivery, server } };
}

/** `eventHash` is the outbox's own, and does not depend on the order of keys. */
function isSigned(headers: Fields | undefined): boolean {
  const names = Object.keys(headers ?? {}).filter((name) => name !== 'eventHash');
  return names.some((name) => /signature|hmac|digest|checksum|hash/i.test(name));
}

/** Debezium does not restore the order of keys. */
function keepBytes({ keyOrder, ...body }: StoredBody & { readonly keyOrder?: unknown }): StoredBody {
  return keyOrder === undefined ? body : { ...body, payload: JSON.stringify(body.payload), encoding: 'text' };
}

function checkedName(what: string, value: unknown): string {
  if (typeof value !== 'string') throw cannotStore(`its ${what} is ${describe(value)}, not a string`);
  if (!isStorable(value))
    throw cannotStore(`its ${what} ${JSON.stringify(value)} has a NUL character or half of a surrogate pair`);
  return value;
}

function storeKey(key: unknown): Pick<Delivery, 'key' | 'keyEncoding'> {
  if (key === undefined || key === null) return {};
  const bytes = key instanceof Uint8Array ? Buffer.from(key) : Buffer.from(toText(key));
  const text = textOf(bytes);
  return text !== null && isStorable(text) ? { key: text } : { key: bytes.toString('base64'), keyEncoding: 'base64' };
}

function isEmpty(fields: Fields | undefined): boolean {
  return Object.values(fields ?? {}).every((value) => value === undefined);
}

/** Returns an argument that is an object, or no fields for any other. */
export function fieldsOf(value: unknown): Fields {
  return isObject(value) ? value : {};
}

/** Returns an argument that has to be an array. */
export function listOf(value: unknown, what: string): readonly unknown[] {
  if (!Array.isArray(value)) throw cannotStore(`${what} is ${describe(value)}, not an array`);
  return value;
}

/** Adds the id to headers, unless the caller has set one of its own. With a `body`, a scope of one write also adds its hash. */
export function headersWithId(headers: unknown, id: unknown, body?: unknown): Fields {
  const fields: Record<string, unknown> = { ...fieldsOf(headers) };
  if (keepsHeader(fields['eventId'])) return fields;
  if ('eventId' in fields) delete fields['eventHash'];
  const eventHash = body === undefined || 'eventHash' in fields ? null : hashHeader(body);
  return { ...fields, eventId: id, ...(eventHash === null ? {} : { eventHash }) };
}

/** Returns when a message with this delay is due, or undefined if it has none. */
export function dueAfter(milliseconds: unknown, from: number = Date.now()): number | undefined {
  const delay = Number(milliseconds);
  return Number.isFinite(delay) && delay > 0 ? from + delay : undefined;
}

/**
 * Reports success to a callback that ends the arguments, and returns the arguments without it.
 * The callback cannot wait for the broker: the commit, and so the send, may be waiting for the callback.
 */
export function answerCallback(args: readonly unknown[], answer?: unknown): readonly unknown[] {
  const callback = args[args.length - 1];
  if (typeof callback !== 'function') return args;
  process.nextTick(callback, null, answer);
  return args.slice(0, -1);
}

/** Takes the place of an answered callback, for a client that has no other way to report a failure. */
export function logFailure(error: unknown): void {
  if (error !== null && error !== undefined) log.error('a send failed after the commit.', error);
}

export function assertMethod(bus: string, { method }: ClientCall, known: readonly string[]): void {
  if (known.includes(method)) return;
  throw new TypeError(
    `${bus} cannot capture '${String(method)}'. It captures ${known.join(', ')}; call other methods on the client itself.`,
  );
}

/** Returns the client of a call, for a bus that reads its settings. */
export function clientOf(bus: string, { client }: ClientCall): Fields {
  if (!isObject(client))
    throw new TypeError(`${bus} needs the client to read its settings. Pass it to captureCall as 'client'.`);
  return client;
}

export function cannotStore(reason: string): TypeError {
  return new TypeError(`Cannot store a message in the outbox: ${reason}.`);
}

/** Converts a value as a client does that takes only text. */
export function toText(value: unknown): string {
  return String(value);
}

export function describe(value: unknown): string {
  return value === undefined || value === null ? String(value) : `of type ${typeof value}`;
}
