// The messages of amqplib and KafkaJS do not say which queue or consumer group they came from. These hooks note that,
// in each copy of a client that the process loads. A client in a bundle gets none.

import { AsyncLocalStorage } from 'async_hooks';
import * as nodeModule from 'module';
import { settlesWithin, systemClock } from '../common/clock.js';
import { processWide } from '../common/process-wide.js';
import { hasMethod, propertyOf } from '../common/reflection.js';
import { batches } from './batches.js';
import { callMethod, read } from './fields.js';

type Method = (this: unknown, ...args: unknown[]) => unknown;

export interface Subscription {
  /** The queue or the consumer group. */
  readonly name: string;
  /** Its deliveries that the inbox has not yet handed to their work. */
  readonly waiting?: Set<Promise<void>>;
  heartbeat?(): unknown;
}

/** The caller of `cancel` may itself be the work for which a copy waits. */
const cancelWaitMs = 20_000;

const state = processWide('clientHooks', {
  isInstalled: false,
  byMessage: new WeakMap<object, Subscription>(),
  // Nest copies a message of Kafka before the subscriber gets it.
  ofBatch: new AsyncLocalStorage<Subscription>(),
});

export function findSubscription(message: object): Subscription | undefined {
  return state.byMessage.get(message) ?? ('offset' in message ? state.ofBatch.getStore() : undefined);
}

export function hookClients(): void {
  if (state.isInstalled) return;
  state.isInstalled = true;
  const loaded = Object(propertyOf(nodeModule, '_cache')) as object;
  for (const file of Object.keys(loaded)) hookModule(file, propertyOf(loaded, file));
  wrapMethod(propertyOf(nodeModule, 'Module'), 'load', (module, load, args) => {
    const result = load(...args);
    hookModule(String(args[0]), module);
    return result;
  });
}

function hookModule(file: string, module: unknown): void {
  if (/[\\/]amqplib[\\/]lib[\\/](?:channel|callback)_model\.js$/.test(file))
    hookAmqpChannel(propertyOf(propertyOf(module, 'exports'), 'Channel'));
  if (/[\\/]kafkajs[\\/]src[\\/]consumer[\\/]runner\.js$/.test(file)) hookKafkaRunner(propertyOf(module, 'exports'));
}

function hookAmqpChannel(channelClass: unknown): void {
  const waitingByChannel = new WeakMap<object, Set<Promise<void>>>();
  wrapMethod(channelClass, 'consume', (channel, consume, [queue, subscriber, ...rest]) => {
    if (typeof subscriber !== 'function') return consume(queue, subscriber, ...rest);
    const waiting = waitingByChannel.get(channel) ?? new Set();
    waitingByChannel.set(channel, waiting);
    const deliver = (message: object | null): unknown => {
      // An empty name stands for the queue that the channel has declared last.
      const name = queue === '' ? read(read(message, 'fields'), 'consumerTag') : queue;
      if (message !== null) state.byMessage.set(message, { name: String(name), waiting });
      return (subscriber as Method)(message);
    };
    return consume(queue, deliver, ...rest);
  });
  // After `cancel`, a shutdown expects that the work of every delivery has begun, and so has been counted.
  wrapMethod(channelClass, 'cancel', (channel, cancel, [tag, callback]) => {
    const waitForStarts = async (): Promise<void> => {
      await batches.last;
      await settlesWithin(
        systemClock,
        cancelWaitMs,
        Promise.all(Array.from(waitingByChannel.get(channel) ?? [])),
        true,
      );
    };
    if (typeof callback === 'function')
      return cancel(
        tag,
        (...answer: unknown[]): void => void waitForStarts().then(() => process.nextTick(callback, ...answer)),
      );
    const result = cancel(tag);
    if (!hasMethod(result, 'then')) return result;
    return (result as Promise<unknown>).then((answer) => waitForStarts().then(() => answer));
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
