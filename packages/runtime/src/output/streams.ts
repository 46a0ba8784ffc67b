// Delays what a handler writes to a socket or an HTTP/2 stream. `write` and `end` run in the writer's async context, so
// they note what has to wait. The bytes then wait in `_write` and `_writev`, while the stream buffers later ones itself.
// So order and back-pressure remain its own. Corking would not do, because `http` uncorks its sockets.
import { AsyncResource } from 'async_hooks';
import { propertyOf } from '../common/reflection.js';
import { hookMethod } from './methods.js';
import type { Hook, Method } from './methods.js';
import { findOwnHold, output } from './state.js';
import type { Stream } from './state.js';

/** For each stream that waits, in order: what it waits for, and the calls behind that. */
const queues = new WeakMap<Stream, (Promise<void> | (() => unknown))[]>();

/** The streams whose delayed call is running. */
export const resuming = new WeakSet<Stream>();

export function hookStreams(prototype: object): void {
  for (const name of ['_write', '_writev', '_final']) hookMethod(prototype, name, delay);
  hookMethod<Stream>(prototype, 'destroy', (stream, args, original) => {
    // `write(bytes); destroy()` sends the bytes, because the operating system takes them at once.
    if (queues.has(stream) && !Array.from(output.holds).some((hold) => hold.guards(stream))) flush(stream);
    return original.apply(stream, args);
  });
  // These come last: if a hook above cannot be set, nothing ever waits.
  for (const name of ['write', 'end'])
    hookMethod<Stream>(prototype, name, (stream, args, original) => {
      noteOutput(stream);
      return original.apply(stream, queues.has(stream) ? args.map(bindCallback) : args);
    });
}

/** If the caller is a handler that holds a write, what the stream sends from now on waits for that. */
export function noteOutput(stream: Stream): void {
  const hold = findOwnHold();
  if (hold === null || stream.destroyed || [1, 2].includes(propertyOf(stream, 'fd') as number)) return;
  const wait = hold.delayOutput(stream);
  if (wait !== null) addWait(stream, wait);
}

export function addWait(stream: Stream, wait: Promise<void>): void {
  const queue = queues.get(stream) ?? [];
  if (queue.includes(wait)) return;
  queues.set(stream, queue);
  queue.push(wait);
  void wait.then(() => {
    if (queues.get(stream) !== queue) return;
    void queue.splice(queue.indexOf(wait), 1);
    while (typeof queue[0] === 'function') runDelayed(stream, queue.shift() as () => unknown);
    if (queue.length === 0 && queues.get(stream) === queue) queues.delete(stream);
  });
}

/** Returns false, and leaves the call to the caller, if the stream does not wait. */
export function addCall(stream: Stream, call: () => unknown): boolean {
  const queue = queues.get(stream);
  return queue !== undefined && queue.length > 0 && queue.push(call) > 0;
}

/** Lets all that waits on a stream leave now. Returns false if nothing did. */
export function flush(stream: Stream): boolean {
  const queue = queues.get(stream)?.splice(0) ?? [];
  queues.delete(stream);
  for (const each of queue) if (typeof each === 'function') runDelayed(stream, each);
  return queue.length > 0;
}

/** If the stream is destroyed meanwhile, the call only gets its callback, as a write does that is under way. */
export const delay: Hook<Stream> = (stream, args, original) => {
  const callBack = (): unknown => args.find((each): each is Method => typeof each === 'function')?.();
  const isDelayed = addCall(stream, () => (stream.destroyed ? callBack() : original.apply(stream, args)));
  return isDelayed ? undefined : original.apply(stream, args);
};

/** A stream calls back for all of its buffered writes in the async context of the first. */
function bindCallback(value: unknown): unknown {
  if (typeof value !== 'function') return value;
  const context = new AsyncResource('OutboxWrite');
  return (...args: unknown[]): unknown => context.runInAsyncScope(value as Method, undefined, ...args);
}

/** An error of the application's callback stays an uncaught exception, and stops no other output. */
function runDelayed(stream: Stream, call: () => unknown): void {
  resuming.add(stream);
  try {
    call();
  } catch (error) {
    process.nextTick(() => {
      throw error;
    });
  }
  resuming.delete(stream);
}
