// Makes a command wait for holds before the driver gets it. A transaction has no connection of its own, so commands
// that waited on their sockets could take all those that its commit needs.
import { hasMethod } from '../../common/reflection.js';
import { findStatementWait, sendAfter } from '../../output/waits.js';

type Method = (...args: unknown[]) => unknown;

/** Returns what `send` returns, or nothing if the last argument is a callback. */
export function sendCommand(collection: string, args: unknown[], send: (args: unknown[]) => unknown): unknown {
  const findWait = (): ReturnType<typeof findStatementWait> => findStatementWait(collection);
  const callback = args[args.length - 1];
  if (typeof callback !== 'function') return sendAfter(findWait, () => send(args) as Promise<unknown>);
  const sendWithCallback = (): Promise<void> => {
    let end: (() => void) | undefined;
    const ended = new Promise<void>((resolve) => (end = resolve));
    const onResult: Method = (...results) => {
      end?.();
      return (callback as Method)(...results);
    };
    send([...args.slice(0, -1), onResult]);
    return ended;
  };
  return void sendAfter(findWait, sendWithCallback).catch(callback as Method);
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
