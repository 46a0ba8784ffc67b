// Hooks each copy of amqplib, KafkaJS, the NATS client and Nest's servers that the service has. One in a bundle gets none.
// The hooks note where a message came from and what was sent, and make a shutdown wait for what the inbox delays.

import { AsyncLocalStorage } from 'async_hooks';
import { settlesWithin, systemClock } from '../common/clock.js';
import { processWide } from '../common/process-wide.js';
import { randomUUID } from '../common/random-uuid.js';
import { hasMethod, propertyOf } from '../common/reflection.js';
import { hasOpenDeliveries, waitForRecords } from '../core/state/deliveries.js';
import type { OpenDelivery } from '../core/state/deliveries.js';
import { log } from '../telemetry/logger.js';
import { batches } from './batches.js';
import { visitClientModules } from './client-modules.js';
import { callMethod, has, read } from './fields.js';

type Method = (this: unknown, ...args: unknown[]) => unknown;

export interface Subscription {
  /** The queue or the consumer group. */
  readonly name: string;
  /** Its deliveries that the inbox has not yet handed to their work. */
  readonly waiting?: Set<Promise<void>>;
  /** For amqplib. */
  readonly channel?: object;
  heartbeat?(): unknown;
}

/** The caller of `cancel` may itself be the work for which a copy waits. */
const cancelWaitMs = 20_000;

const state = processWide('clientHooks', {
  isInstalled: false,
  processId: randomUUID(),
  // By channel, or by subscription of NATS.
  waiting: new WeakMap<object, Set<Promise<void>>>(),
  // The channels and connections of amqplib that have a consumer which acknowledges.
  consuming: new WeakSet<object>(),
  // NATS forgets a subscription as soon as it is drained.
  draining: new Set<object>(),
  byMessage: new WeakMap<object, Subscription>(),
  // Nest copies a message of Kafka before the subscriber gets it.
  ofBatch: new AsyncLocalStorage<Subscription>(),
});

const ofNest = processWide('nestBodies', {
  current: new AsyncLocalStorage<unknown>(),
  byContext: new WeakMap<object, unknown>(),
});

/** Returns the text or the bytes of an event, for a context of Nest that does not have them itself. */
export function findSentBody(context: unknown): unknown {
  return ofNest.byContext.get(context as object);
}

export function findSubscription(message: object): Subscription | undefined {
  if (has(message, 'sid', 'publisher')) return toNatsSubscription(read(message, 'publisher'), read(message, 'sid'));
  return state.byMessage.get(message) ?? ('offset' in message ? state.ofBatch.getStore() : undefined);
}

export function findChannel(envelopes: readonly object[]): object | undefined {
  return envelopes.map((each) => state.byMessage.get(each)?.channel).find(Boolean);
}

/** A subscription without a queue group gets every message, and so belongs to its process. */
function toNatsSubscription(connection: unknown, sid: unknown): Subscription {
  const isOwn = (each: object): boolean => read(each, 'protocol') === connection && read(each, 'sid') === sid;
  const own = callMethod(read(connection, 'subscriptions'), 'get', sid) ?? Array.from(state.draining).find(isOwn);
  const group = read(own, 'queue');
  const name = typeof group === 'string' && group !== '' ? group : `${state.processId}/${String(sid)}`;
  return { name, waiting: getWaiting(Object(own) as object) };
}

function getWaiting(owner: object): Set<Promise<void>> {
  const waiting = state.waiting.get(owner) ?? new Set<Promise<void>>();
  state.waiting.set(owner, waiting);
  return waiting;
}

/** After `cancel` or `drain`, a shutdown expects that the work of every delivery has begun, and so has been counted. */
async function waitForStarts(owner: object): Promise<void> {
  await batches.last;
  await settlesWithin(systemClock, cancelWaitMs, Promise.all(Array.from(getWaiting(owner))), true);
}

export function hookClients(): void {
  if (state.isInstalled) return;
  state.isInstalled = true;
  visitClientModules(hookModule);
}

function hookModule(file: string, module: unknown): void {
  const exported = (name: string): unknown => propertyOf(propertyOf(module, 'exports'), name);
  if (/[\\/]amqplib[\\/]lib[\\/](?:channel|callback)_model\.js$/.test(file)) {
    hookAmqpChannel(exported('Channel'));
    for (const name of ['Channel', 'ChannelModel', 'CallbackModel'])
      hookAmqpClose(exported(name), file.endsWith('callback_model.js'));
  }
  if (/[\\/]kafkajs[\\/]src[\\/]consumer[\\/]runner\.js$/.test(file)) hookKafkaRunner(propertyOf(module, 'exports'));
  if (/[\\/](?:nats-base-client|nats-core[\\/]lib)[\\/](?:protocol|subscription)\.js$/.test(file))
    hookNatsSubscription(exported('SubscriptionImpl'));
  if (/[\\/]@nestjs[\\/]microservices[\\/]index\.js$/.test(file)) {
    hookNestServer(exported('ServerNats'), (message) => read(message, 'data'));
    hookNestServer(exported('ServerRedis'), (text) => text);
    hookNestServer(exported('ServerTCP'), (packet) => JSON.stringify(packet));
  }
}

function hookAmqpChannel(channelClass: unknown): void {
  wrapMethod(channelClass, 'consume', (channel, consume, [queue, subscriber, ...rest]) => {
    if (typeof subscriber !== 'function') return consume(queue, subscriber, ...rest);
    const waiting = getWaiting(channel);
    if (read(rest[0], 'noAck') !== true)
      state.consuming.add(channel).add(Object(read(channel, 'connection')) as object);
    const deliver = (message: object | null): unknown => {
      // An empty name stands for the queue that the channel has declared last.
      const name = queue === '' ? read(read(message, 'fields'), 'consumerTag') : queue;
      if (message !== null) state.byMessage.set(message, { name: String(name), waiting, channel });
      return (subscriber as Method)(message);
    };
    return consume(queue, deliver, ...rest);
  });
  wrapMethod(channelClass, 'cancel', (channel, cancel, [tag, callback]) => {
    if (typeof callback === 'function')
      return cancel(
        tag,
        (...answer: unknown[]): void => void waitForStarts(channel).then(() => process.nextTick(callback, ...answer)),
      );
    const result = cancel(tag);
    if (!hasMethod(result, 'then')) return result;
    return (result as Promise<unknown>).then((answer) => waitForStarts(channel).then(() => answer));
  });
}

/** The subscriber acknowledges only after the inbox has recorded its work. */
function hookAmqpClose(closable: unknown, takesCallback: boolean): void {
  wrapMethod(closable, 'close', (owner, close, args) => {
    const closing = hasMethod(owner, 'consume') ? owner : (read(owner, 'connection') as object);
    const isOwn = ({ channel }: OpenDelivery): boolean =>
      channel === undefined || channel === closing || read(channel, 'connection') === closing;
    // amqplib shadows this method of what is closed. Closing that again has to fail at once.
    const isClosed = Object.keys(Object(closing) as object).includes('sendMessage');
    if (isClosed || !state.consuming.has(closing) || !hasOpenDeliveries(isOwn)) return close(...args);
    const closed = waitForRecords(isOwn).then(() => close(...args));
    if (!takesCallback) return closed;
    const [callback] = args;
    return void closed.catch((error: unknown) =>
      typeof callback === 'function' ? process.nextTick(callback, error) : log.warn('amqplib could not close.', error),
    );
  });
}

/** A connection's `drain` calls that of each subscription. */
function hookNatsSubscription(subscriptionClass: unknown): void {
  wrapMethod(subscriptionClass, 'drain', (subscription, drain) => {
    const drained = Promise.resolve(drain());
    state.draining.add(subscription);
    return drained.then(() => waitForStarts(subscription)).finally(() => state.draining.delete(subscription));
  });
}

function hookKafkaRunner(runnerClass: unknown): void {
  for (const method of ['processEachMessage', 'processEachBatch'])
    wrapMethod(runnerClass, method, (runner, run, args) => {
      const group = read(runner, 'consumerGroup');
      const heartbeat = (): unknown => callMethod(group, 'heartbeat', { interval: read(runner, 'heartbeatInterval') });
      return state.ofBatch.run({ name: String(read(group, 'groupId')), heartbeat }, () => run(...args));
    });
}

/** The second argument of `handleMessage` is the message before Nest's deserializer and pipes have changed it. */
function hookNestServer(serverClass: unknown, readBody: (message: unknown) => unknown): void {
  wrapMethod(serverClass, 'handleMessage', (_, handle, args) =>
    ofNest.current.run(readBody(args[1]), () => handle(...args)),
  );
  wrapMethod(serverClass, 'handleEvent', (_, handle, args) => {
    ofNest.byContext.set(Object(args[2]) as object, ofNest.current.getStore());
    return handle(...args);
  });
}

/** Does nothing if the class has no such method. */
function wrapMethod(
  owner: unknown,
  name: string,
  wrapper: (self: object, original: Method, args: unknown[]) => unknown,
): void {
  const prototype = propertyOf(owner, 'prototype');
  if (!hasMethod(prototype, name)) return;
  const original = propertyOf(prototype, name) as Method;
  Reflect.set(prototype as object, name, function (this: object, ...args: unknown[]): unknown {
    return wrapper(this, (...given): unknown => original.apply(this, given), args);
  });
}
