// Watches the handler's direct publish, and reports whether the broker confirmed it, so that its row can be marked as
// sent. Clients confirm in different ways: by a promise, a callback, an observable or a later request. `capture` calls
// `watchSend`, and handlers in the explicit form call `noteSend`.

import { EventEmitter } from 'events';
import { types } from 'util';
import { hasMethod, propertyOf } from '../common/reflection.js';
import { followConfirm } from './amqp/wait-for-confirms.js';
import { findFailedEntries } from './shared/failed-entries.js';
import type { OnSent } from './shared/send-outcome.js';
import { explainNoResponders } from './shared/stream-outage.js';

interface Expected {
  /** Events that `store` has stored, by id. */
  readonly events: Map<string, OnSent>;
  /** The blocks of `captureCall` that are running. */
  readonly calls: Set<{ readonly args: readonly unknown[]; readonly onSent: OnSent }>;
}

/** One for the process: one service in it may send what another has stored. */
const expectedKey = Symbol.for('outboxify.sends.v1');
const shared = globalThis as unknown as { [expectedKey]?: Expected };
const expected = (shared[expectedKey] ??= { events: new Map(), calls: new Set() });

/** Events that are rolled back or never sent are forgotten once this many later ones wait. */
const maxEvents = 20_000;

/**
 * Wraps a broker client, and records each successful direct publish on the event's row:
 * `noteSend(client).emit('order.placed', event)`. The cut-over then knows which rows the relay still has to send. Store
 * the event with `noteSendIn`. Other calls pass through.
 */
export function noteSend<Client>(client: Client): Client {
  const target = Object(client) as object;
  if (target !== (client as unknown)) return client;
  const get = (_: object, name: string | symbol): unknown => {
    const member: unknown = Reflect.get(target, name);
    if (typeof member !== 'function' || typeof name !== 'string' || name === 'constructor') return member;
    return (...args: unknown[]): unknown => {
      const onSent = takeExpected(args);
      return onSent === null ? Reflect.apply(member, target, args) : watchSend(target, name, args, onSent);
    };
  };
  // A proxy of the client itself could not replace the methods of a frozen one.
  return new Proxy(Object.create(Object.getPrototypeOf(target) as object | null) as object, {
    get,
  }) as unknown as Client;
}

/** Makes `noteSend` call `onSent` when this stored event has been sent. */
export function expectEvent(id: string, onSent: OnSent): void {
  expected.events.set(id, onSent);
  if (expected.events.size > maxEvents) expected.events.delete(String(expected.events.keys().next().value));
}

/** Makes `noteSend` report the call with exactly these arguments while `block` runs. A synchronous error stays synchronous. */
export function expectCall(args: readonly unknown[], onSent: OnSent, block: () => unknown): Promise<unknown> {
  const call = { args, onSent };
  const fail = (error: unknown): never => {
    onSent.fail?.(error, !expected.calls.delete(call));
    throw error;
  };
  const end = (result: unknown): unknown => {
    if (expected.calls.delete(call)) onSent.fail?.(undefined, false);
    return result;
  };
  expected.calls.add(call);
  try {
    return Promise.resolve(block()).then(end, fail);
  } catch (error) {
    return fail(error);
  }
}

function takeExpected(args: readonly unknown[]): OnSent | null {
  const call = Array.from(expected.calls).find(
    (each) => each.args.length === args.length && each.args.every((value, at) => value === args[at]),
  );
  if (call !== undefined && expected.calls.delete(call)) return call.onSent;
  if (expected.events.size === 0) return null;
  const waiting = eventIdsIn(args, 0).flatMap((id) => {
    const onSent = expected.events.get(id);
    expected.events.delete(id);
    return onSent ?? [];
  });
  return waiting.length === 0 ? null : () => waiting.forEach((onSent) => onSent());
}

/** Finds event ids, also in encoded bodies, records and commands. It ignores an event that is nested in another event. */
function eventIdsIn(value: unknown, depth: number): string[] {
  if (depth > 6) return [];
  if (typeof value === 'string' || value instanceof Uint8Array)
    return eventIdsIn(parse(Buffer.from(value as Uint8Array).toString()), depth + 1);
  if (typeof value !== 'object' || value === null) return [];
  const { eventId } = value as { readonly eventId?: unknown };
  return typeof eventId === 'string' ? [eventId] : Object.values(value).flatMap((each) => eventIdsIn(each, depth + 1));
}

function parse(text: string): unknown {
  try {
    return text.includes('eventId') ? JSON.parse(text) : null;
  } catch {
    return null;
  }
}

/** Whether the client says if a call succeeded. Without a callback, node-rdkafka only queues a message, even if no broker is up. */
export function reportsResult(method: string, args: readonly unknown[]): boolean {
  return method !== 'produce' || typeof args[args.length - 1] === 'function';
}

/** Calls a client's method and returns its result. Calls `onSent` after the strongest confirmation that the client offers. */
export function watchSend(client: object, method: string, args: readonly unknown[], onSent: OnSent): unknown {
  if (onSent.outage !== undefined) throw onSent.outage;
  try {
    return callClient(client, method, args, onSent);
  } catch (error) {
    onSent.fail?.(error);
    throw error;
  }
}

function callClient(client: object, method: string, args: readonly unknown[], onSent: OnSent): unknown {
  const call = (name: string, given: readonly unknown[]): unknown =>
    Reflect.apply(Reflect.get(client, name) as () => unknown, client, given);
  const has = (name: string): boolean => typeof Reflect.get(client, name) === 'function';
  const last = args[args.length - 1];
  const isConfirmed = has('waitForConfirms') && /^(?:publish|sendToQueue)$/.test(method);
  if (has('_rpc')) sendAtOnce(client as Channel);
  const findRefusal =
    isConfirmed && has('on') ? watchRefusal(client as Channel, method === 'publish' ? args[0] : '') : null;
  const confirm = (error: unknown, answer: unknown): void => {
    if (error === null || error === undefined) void report(answer, args[0], onSent);
    else onSent.fail?.(findRefusal?.() ?? error);
  };
  if (typeof last === 'function') {
    const callback = (...answer: unknown[]): unknown => {
      confirm(answer[0], answer[1]);
      return Reflect.apply(last, undefined, answer);
    };
    return call(method, [...args.slice(0, -1), callback]);
  }
  // An AMQP confirm channel takes a callback after its options.
  if (isConfirmed) {
    const given = Array.from({ length: method === 'publish' ? 4 : 3 }, (_, at) => args[at]);
    return followConfirm(client, onSent, confirm, (callback) => call(method, [...given, callback]));
  }
  const kafka = has('sendBatch') && /^send(?:Batch)?$/.test(method) ? watchKafkaRecord(args[0]) : null;
  if (kafka !== null) return watchKafkaResult(call(method, [kafka.record, ...args.slice(1)]), kafka, onSent);
  const answer = call(method, args);
  const isJetStream = 'nc' in client && types.isPromise(answer);
  const result = isJetStream
    ? Promise.resolve(answer).catch((error: unknown) => watchStreamError(client, args[0], error, onSent))
    : answer;
  // NATS buffers while it reconnects. `flush` resolves when the server has read everything so far.
  if (result === undefined && has('flush') && has('drain'))
    void Promise.resolve(call('flush', [])).then(onSent, () => onSent.fail?.());
  else if (typeof result === 'boolean' && has('_rpc')) askBroker(client as Channel, onSent);
  else if (reportsResult(method, args)) return watchResult(method, result, onSent, args[0]);
  return result;
}

/** Calls `onSent` when the result of a send says that it succeeded. Returns a result that the caller uses in its place. */
export function watchResult(method: string, result: unknown, onSent: OnSent, request?: unknown): unknown {
  const { then, subscribe, promise } = Object(result) as Record<string, unknown>;
  if (typeof then === 'function') return watchPromise(result, onSent, (answer) => report(answer, request, onSent));
  // Nest's `emit` has begun to send, whoever subscribes. Any other observable would send once more.
  if (typeof subscribe === 'function') {
    if (method === 'emit')
      Reflect.apply(subscribe, result, [{ complete: onSent, error: (error: unknown) => onSent.fail?.(error) }]);
    else onSent.assume?.();
  } else if (typeof promise === 'function') watchRequest(Object(result) as object, onSent);
  else onSent();
  return result;
}

/** Returns a new promise, so that a rejection which nobody handles is still reported. */
function watchPromise(
  result: unknown,
  onSent: OnSent,
  onAnswer: (answer: unknown) => Promise<unknown> | void,
): Promise<unknown> {
  return Promise.resolve(result).then(
    (answer) => {
      const settling = onAnswer(answer);
      return settling ? settling.then(() => answer) : answer;
    },
    (error: unknown) => {
      onSent.fail?.(error);
      throw error;
    },
  );
}

/** A request of AWS SDK v2 is not sent yet. */
function watchRequest(request: object, onSent: OnSent): void {
  const on: unknown = Reflect.get(request, 'on');
  if (typeof on !== 'function') return onSent.assume?.();
  Reflect.apply(on, request, [
    'success',
    ({ data }: { readonly data?: unknown }) => report(data, Reflect.get(request, 'params'), onSent),
  ]);
  Reflect.apply(on, request, ['error', (error: unknown) => onSent.fail?.(error)]);
}

/** An answer that lists failed entries is a failed send. The code may see that answer only when the result has resolved. */
function report(answer: unknown, request: unknown, onSent: OnSent): Promise<unknown> | undefined {
  const failure = findFailedEntries(answer, request);
  if (failure === null) return void onSent();
  onSent.fail?.(failure);
  return onSent.beforeFailedResult?.(failure);
}

/** The code still gets the client's own error, unless recovery takes the send over. */
async function watchStreamError(client: object, subject: unknown, error: unknown, onSent: OnSent): Promise<never> {
  const explained = await explainNoResponders(Reflect.get(client, 'nc'), subject, error);
  if (explained !== error) onSent.fail?.(explained);
  throw error;
}

interface KafkaTopic {
  readonly topic: unknown;
  readonly messages: readonly unknown[];
}

interface KafkaSend {
  /** A copy, to be sent in place of the record. */
  readonly record: { readonly acks?: unknown };
  /** Returns the messages that the producer's answer does not cover. */
  readonly findMissing: (answer: unknown) => readonly unknown[];
}

/**
 * Watches where kafkajs places the messages of a `send` or `sendBatch`. Returns null for any other argument.
 * Its retry skips the brokers that have already answered, so it drops the messages whose leader has moved to one of them. It also
 * skips a partition that the topic lacks. Both times it resolves, with the partitions that were acknowledged.
 */
export function watchKafkaRecord(given: unknown): KafkaSend | null {
  const record = Object(given) as { readonly topicMessages?: unknown };
  const isBatch = Array.isArray(record.topicMessages);
  const parts = (isBatch ? record.topicMessages : [record]) as readonly KafkaTopic[];
  if (!parts.every((part) => Array.isArray((Object(part) as KafkaTopic).messages))) return null;
  const topics = mergeTopics(parts).map(watchPlacements);
  const watched = topics.map(({ part }) => part);
  const isSingle = topics.length === 1 && watched[0]?.messages.length === 1;
  const findMissing = (answer: unknown): readonly unknown[] => {
    if (!Array.isArray(answer)) return [];
    const acknowledged = answer as readonly { readonly topicName?: unknown; readonly partition?: unknown }[];
    const isAcknowledged = (topic: unknown, partitions: ReadonlySet<string>): boolean => {
      if (isSingle) return acknowledged.length > 0;
      // A message without a key gets another partition in each attempt, whose answer may be that of an earlier attempt.
      if (partitions.size > 1) return false;
      return acknowledged.some((each) => each.topicName === topic && partitions.has(String(each.partition)));
    };
    return topics.flatMap(({ part, placements }) =>
      Array.from(placements)
        .filter(([, partitions]) => !isAcknowledged(part.topic, partitions))
        .map(([message]) => message),
    );
  };
  return { record: (isBatch ? { ...record, topicMessages: watched } : watched[0]) as object, findMissing };
}

/** kafkajs would merge them too, but into new arrays that `watchPlacements` could not observe. */
function mergeTopics(parts: readonly KafkaTopic[]): KafkaTopic[] {
  const merged = new Map<unknown, KafkaTopic & { readonly messages: unknown[] }>();
  for (const part of parts) {
    const first = merged.get(part.topic) ?? { ...part, messages: [] as unknown[] };
    for (const message of part.messages) first.messages.push(message);
    merged.set(part.topic, first);
  }
  return Array.from(merged.values());
}

/** The partitioner is out of reach. But in each attempt, kafkajs groups the messages by partition with `reduce` of their list. */
function watchPlacements(part: KafkaTopic): { part: KafkaTopic; placements: Map<unknown, Set<string>> } {
  const placements = new Map<unknown, Set<string>>();
  const reduce = (...args: unknown[]): unknown => {
    const groups: unknown = Reflect.apply(Array.prototype.reduce, part.messages, args);
    for (const [partition, messages] of Object.entries(Object(groups) as Record<string, unknown>))
      for (const message of Array.isArray(messages) ? (messages as unknown[]) : [])
        placements.set(message, (placements.get(message) ?? new Set<string>()).add(partition));
    return groups;
  };
  Object.defineProperty(part.messages, 'reduce', { value: reduce });
  return { part, placements };
}

function watchKafkaResult(result: unknown, { record, findMissing }: KafkaSend, onSent: OnSent): unknown {
  if (!types.isPromise(result)) return watchResult('send', result, onSent);
  return watchPromise(result, onSent, (answer) => {
    if (record.acks === 0) onSent.assume?.();
    else if (findMissing(answer).length === 0) onSent();
    else onSent.fail?.();
  });
}

/** An AMQP channel. Without confirms it only buffers, but a broker that answers a later request has read the messages before. */
interface Channel extends NodeJS.EventEmitter {
  readonly connection: NodeJS.EventEmitter;
  _rpc(method: number, fields: object, expected: number, callback: (error: unknown) => void): void;
}

/** By default, the client lets TCP hold a frame back for about 40 ms behind one that has no answer. The handler would wait for that. */
function sendAtOnce({ connection }: Channel): void {
  const socket = propertyOf(connection, 'stream');
  if (hasMethod(socket, 'setNoDelay')) (socket as { setNoDelay(isOn: boolean): unknown }).setNoDelay(true);
}

/** Unlike a listener of 'error', one of this event leaves an unhandled error unhandled. */
const { errorMonitor } = EventEmitter as unknown as { readonly errorMonitor: symbol };

/** Why RabbitMQ has closed each confirm channel, or null while it has not. */
const refusals = new WeakMap<Channel, Error | null>();

/**
 * RabbitMQ's client tells a confirm's callback only "channel closed", and the channel's listeners why. Returns a function that gives that
 * reason, unless it names another exchange than this message's.
 */
function watchRefusal(channel: Channel, exchange: unknown): () => Error | null {
  if (!refusals.has(channel)) {
    refusals.set(channel, null);
    channel.on(errorMonitor, (error: Error) => refusals.set(channel, error));
  }
  return () => {
    const refusal = refusals.get(channel) ?? null;
    const named = /exchange '(.*)' in vhost/.exec(refusal?.message ?? '')?.[1];
    return named === undefined || named === (exchange || 'amq.default') ? refusal : null;
  };
}

interface Unanswered {
  /** Oldest first. */
  readonly sends: OnSent[];
  isAsking: boolean;
}

/** `basic.cancel` needs no permission, and changes nothing for a consumer that does not exist. Its answer has the next id. */
const basicCancel = (60 << 16) | 30;
const noConsumer = { consumerTag: 'outboxify-no-consumer', nowait: false };

const channels = new WeakMap<Channel, Unanswered>();

/** Reports the send that was just made once the broker has answered, or once the channel has ended. */
function askBroker(channel: Channel, onSent: OnSent): void {
  const unanswered = channels.get(channel) ?? watchChannel(channel);
  unanswered.sends.push(onSent);
  if (unanswered.isAsking) return;
  unanswered.isAsking = true;
  process.nextTick(ask, channel, unanswered);
}

/** One request at a time covers all sends before it. If it fails, the channel is ending, and `watchChannel` reports them. */
function ask(channel: Channel, unanswered: Unanswered): void {
  const count = unanswered.sends.length;
  unanswered.isAsking = count > 0;
  if (count === 0) return;
  try {
    channel._rpc(basicCancel, noConsumer, basicCancel + 1, (error) => {
      if (error !== null) return;
      for (const onSent of unanswered.sends.splice(0, count)) onSent();
      process.nextTick(ask, channel, unanswered);
    });
  } catch {
    // The code has begun to close the channel.
  }
}

/** A clean close also proves that the broker has read the earlier messages. */
function watchChannel(channel: Channel): Unanswered {
  const unanswered: Unanswered = { sends: [], isAsking: false };
  let hasFailed = false;
  const onError = (error?: unknown): void => void (hasFailed ||= error !== undefined);
  channel.on(errorMonitor, onError);
  channel.once('close', () => {
    // A connection closes its channels first, and tells its own error right after.
    channel.connection.once('close', onError);
    process.nextTick(() => {
      channel.connection.removeListener('close', onError);
      for (const onSent of unanswered.sends.splice(0)) (hasFailed ? onSent.fail : onSent)?.();
    });
  });
  channels.set(channel, unanswered);
  return unanswered;
}
