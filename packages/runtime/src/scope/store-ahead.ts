// Stores the message of a callback that the code runs after its commit. The callback begins when it is registered, and
// its publish waits until the code calls it. So the send keeps its place, its result and its error.
import { clearTimeout, setTimeout } from 'timers';
import { frames, openFrame, outside, runIn } from '../core/state/frames.js';
import { getOneWrite } from '../core/state/join-link.js';
import type { OneWrite, OneWriteMessage } from '../core/state/scope.js';

/** A callback that has not been called this long after the commit is taken to have been skipped. */
const patienceMs = 20_000;

/**
 * Wraps a callback that publishes after the commit: `transaction.afterCommit(storeAhead(() => publish(id)))`. Its message
 * is stored now, in the open transaction, and sent when the callback is called. It must do nothing before its publish.
 * The message has the values of this moment. If the callback is not called within 20 seconds of the commit, its row is deleted.
 */
export function storeAhead<T>(callback: () => T): () => T {
  const frame = openFrame();
  if (frame === null) return callback;
  if (getOneWrite(frame.scope)?.hasPool !== true) return () => runIn(frame, callback);
  let onCalled: (() => void) | undefined;
  const called = new Promise<void>((resolve) => (onCalled = resolve)) as Promise<void> | null;
  const ahead = { called, add: addAhead };
  const begun = frames.run({ ...frame, ahead, parent: frame }, async () => await callback());
  begun.catch((): undefined => undefined);
  return () => {
    if (ahead.called === null) return callback();
    ahead.called = null;
    onCalled?.();
    // A new promise, so that a rejection which nobody handles is still reported.
    return begun.then((result) => result) as unknown as T;
  };
}

/** Adds a message to its scope, and lets nothing of its send happen before `called`. */
export function addAhead(quiet: OneWrite, message: OneWriteMessage, called: Promise<void>): void {
  const { caller } = message;
  // A callback that is called before its transaction has ended, as in a test that never commits, sends at once.
  const sendUnstored = (): unknown => message.run();
  let next = sendUnstored;
  let hasGoneOn = false;
  const run: OneWriteMessage['run'] = (onSent, withdraw) => {
    if (hasGoneOn) return onSent?.();
    const giveUp = (): void => {
      next = sendUnstored;
      void withdraw?.(new Error('the callback was skipped'));
    };
    const timer = outside(() => setTimeout(giveUp, patienceMs));
    timer.unref();
    onSent?.expectAnswer?.(false);
    next = () => {
      clearTimeout(timer);
      onSent?.expectAnswer?.(true);
      return message.run(onSent, withdraw);
    };
  };
  const resolve = (): void => void (next = () => caller?.resolve());
  const reject = (error: unknown): void => void (next = () => caller?.reject(error));
  quiet.add({
    ...message,
    isAhead: true,
    isDeferred: true,
    run,
    onDropped: resolve,
    caller: { ...caller, resolve, reject },
  });
  void called
    .then(() => quiet.flush())
    .then(() => {
      hasGoneOn = true;
      return next();
    });
}
