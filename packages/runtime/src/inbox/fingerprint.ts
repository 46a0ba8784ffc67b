// An id alone does not show that a delivery is a copy: code passes ids on, and one message may reach several queues.
// So each row of the inbox notes a fingerprint of the content, the type and the queue. The first delivery of an id has
// that id as its key, as rows without a fingerprint do. One with another fingerprint gets a key of its own.

import { inspect } from 'util';
import { hashBody } from '../message/body-hash.js';
import { findSubscription } from './client-hooks.js';
import { callMethod, has, read } from './fields.js';

/** What was seen of a delivery besides its id. */
export interface Evidence {
  readonly body: unknown;
  /** The client's objects around the body, outermost first. */
  readonly envelopes: readonly object[];
}

const inNote = /\[of ([0-9a-f]{16})\]/;

export function toFingerprint({ body, envelopes }: Evidence): string {
  const find = (readName: (envelope: object) => unknown): unknown =>
    envelopes.map(readName).find((name) => typeof name === 'string');
  const source = [find(readQueue), find(readType)];
  try {
    return hashBody([source, hashBody(body)]);
  } catch {
    // A client has made something of the body that is not JSON, such as a BigInt.
    return hashBody([source, inspect(body, { depth: 20, sorted: true, maxArrayLength: null })]);
  }
}

export function noteFingerprint(fingerprint: string): string {
  return `[of ${fingerprint}]`;
}

/** False for a row of an earlier release, which has no fingerprint. */
export function hasOtherFingerprint(note: string, fingerprint: string): boolean {
  return (inNote.exec(note)?.[1] ?? fingerprint) !== fingerprint;
}

function readQueue(envelope: object): unknown {
  if (has(envelope, 'opts')) return read(envelope, 'queueName') ?? read(read(envelope, 'queue'), 'name');
  const jetStream = has(envelope, 'sid') ? read(envelope, 'info') : undefined;
  if (has(jetStream, 'consumer')) return JSON.stringify([read(jetStream, 'stream'), read(jetStream, 'consumer')]);
  return findSubscription(envelope)?.name;
}

/** Returns a job's name, a routing key, a topic or a subject. */
function readType(envelope: object): unknown {
  if (has(envelope, 'opts')) return read(envelope, 'name');
  if (has(envelope, 'fields', 'properties')) return readRoutingKey(envelope);
  if (has(envelope, 'partition')) return read(envelope, 'topic');
  return has(envelope, 'sid') ? read(envelope, 'subject') : callMethod(envelope, 'getSubject');
}

/** A retry through a dead-letter exchange may change the key. The oldest entry of `x-death` has the first one. */
function readRoutingKey(message: object): unknown {
  const deaths = read(read(read(message, 'properties'), 'headers'), 'x-death');
  const keys = Array.isArray(deaths) ? read(deaths[deaths.length - 1], 'routing-keys') : undefined;
  return Array.isArray(keys) ? keys[0] : read(read(message, 'fields'), 'routingKey');
}
