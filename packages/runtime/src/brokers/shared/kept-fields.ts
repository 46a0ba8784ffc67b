// A bus stores every field of a call, so that one which it does not know survives. These are the exceptions.

import { isObject } from '../../message/snapshot.js';
import type { Fields } from '../../message/snapshot.js';

export const notStored = {
  /** How long the client waits, and for whom. A row needs a confirmation, whatever the call asked for. */
  kafkaRequest: ['acks', 'timeout'],
  /** The link and lock of a received message that is passed on. */
  serviceBusMessage: ['delivery', '_rawAmqpMessage', 'lockToken'],
};

/** Returns the fields to store, or undefined if there are none. A function or a circular object cannot be stored. */
export function keptFields(fields: Fields, omitted: readonly string[] = []): Fields | undefined {
  const kept = Object.entries(fields).filter(([name, value]) => !omitted.includes(name) && isData(value));
  return kept.length === 0 ? undefined : Object.fromEntries(kept);
}

function isData(value: unknown): boolean {
  return value !== undefined && typeof value !== 'function' && !isCircular(value, []);
}

function isCircular(value: unknown, holders: readonly unknown[]): boolean {
  if (!isObject(value) || value instanceof Uint8Array) return false;
  return holders.includes(value) || Object.values(value).some((each) => isCircular(each, [...holders, value]));
}
