// Makes a command wait for the holds on its collection before the driver gets it.
import { hasMethod } from '../../common/reflection.js';
import { findTableWait, withoutWaiting } from '../../scope/connection/table-waits.js';
import { outside } from '../../core/state/frames.js';

type Method = (...args: unknown[]) => unknown;

/** Returns what `send` returns, or nothing if the last argument is a callback. `subject` is the collection that it reads. */
export function sendCommand(subject: string, args: unknown[], send: (args: unknown[]) => unknown): unknown {
  // The pool opens connections in its caller's async context. Their handshakes must not count as a handler's output.
  const sendNow = (): unknown => outside(() => withoutWaiting(() => send(args)));
  const wait = findTableWait({ subject }, null);
  if (wait === null) return sendNow();
  const callback = args[args.length - 1];
  return typeof callback === 'function' ? void wait.then(sendNow).catch(callback as Method) : wait.then(sendNow);
}

export const cursorReads = ['toArray', 'next', 'tryNext', 'hasNext'];

/** Passes each read of a cursor through `around`. Returns its first argument. */
export function wrapReads(given: unknown, around: (read: Method, args: unknown[]) => unknown): unknown {
  const cursor = given as Record<string, Method>;
  for (const name of hasMethod(cursor, 'toArray') ? cursorReads : []) {
    const original = cursor[name]?.bind(cursor);
    if (original !== undefined) cursor[name] = (...args) => around(original, args);
  }
  return given;
}
