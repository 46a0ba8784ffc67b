// Timers that keep running while a test fakes them. Held output waits for these, so a faked one would hang the test.
import * as timers from 'timers';
import { propertyOf } from './reflection.js';

/** A fake of Sinon, Jest or Vitest keeps the original on its clock. */
function findReal<Name extends keyof typeof timers>(name: Name): (typeof timers)[Name] {
  const original = propertyOf(propertyOf(timers[name], 'clock'), `_${name}`);
  return (original ?? timers[name]) as (typeof timers)[Name];
}

export const setTimeout = findReal('setTimeout');
export const clearTimeout = findReal('clearTimeout');
export const setImmediate = findReal('setImmediate');

const uptime = process.uptime.bind(process);

/** Returns the milliseconds since the start of the process, which no library for tests fakes. */
export function now(): number {
  return uptime() * 1_000;
}

/** Resolves in the next turn of the event loop. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => void setImmediate(resolve));
}
