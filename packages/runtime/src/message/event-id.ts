// Tells the buses whether an id that the caller has set can stay. An id that was copied from another message is
// replaced, because an inbox would skip the new message as a duplicate.

import { hashBody } from './body-hash.js';

/** What the running scope knows about ids. A bus may be in a shared library, which cannot import the scope. */
interface EventIds {
  readonly received: ReadonlySet<string>;
  readonly made: ReadonlySet<string>;
  readonly inHeaders: Set<string>;
  /** How often a copied id has been found. */
  copies?: number;
}

/** How the running scope sends. */
interface Sending {
  readonly isQuiet: boolean;
  /** Whether the caller gets the broker's real response instead of a placeholder. */
  readonly isAnswered: boolean;
  readonly hasIdInBody?: boolean;
}

/** Set by `core/state/shared-functions`. This file cannot import that, because it also works where there are no scopes. */
const runtimesKey = Symbol.for('outboxify.runtime.v1');
const shared = globalThis as unknown as {
  [runtimesKey]?: { getStore(): { eventIds?(): EventIds | undefined; sending?(): Sending } | undefined };
};

const uuid = /^[0-9a-f]{8}-(?:[0-9a-f]{4}-){3}[0-9a-f]{12}$/;
/** The fixed digits that `integrationEvent` puts into each id. */
const generated = /^.{14}7.{3}-b0c5-e1/;

/**
 * Whether a value is the id of another message: one that an inbox around the call is processing, or that an outbox
 * generated outside this scope. Any other value is the application's own, and subscribers may rely on it.
 */
export function isCopiedId(value: unknown): boolean {
  const id = uuidOf(value);
  if (id === null) return false;
  const ids = scopeIds();
  const isCopied = ids?.received.has(id) === true || (generated.test(id) && ids?.made.has(id) !== true);
  if (isCopied && ids !== undefined) ids.copies = (ids.copies ?? 0) + 1;
  return isCopied;
}

export function sending(): Sending {
  return shared[runtimesKey]?.getStore()?.sending?.() ?? { isQuiet: false, isAnswered: false };
}

/** Returns the id to add to the body of a message that also has it elsewhere. A scope of one write adds none, unless asked. */
export function idForBody(id: string | null): string | null {
  const { isQuiet, hasIdInBody } = sending();
  return isQuiet && hasIdInBody !== true ? null : id;
}

/**
 * Returns the `eventHash` header in a scope of one write, and otherwise null. It lets an inbox detect headers that were copied
 * from another message.
 */
export function hashHeader(body: unknown): string | null {
  return sending().isQuiet ? hashBody(body) : null;
}

/** Returns the caller's value for a broker's own id, or the event's id if that value is missing or copied. */
export function ownId(given: unknown, id: string): unknown {
  return given === undefined || given === null || isCopiedId(given) ? id : given;
}

/** Whether the caller's `eventId` header can stay. A UUID stays only on the first message of a scope that has it. */
export function keepsHeader(given: unknown): boolean {
  const id = uuidOf(given);
  if (id === null) return given !== undefined && given !== null;
  const used = scopeIds()?.inHeaders;
  if (isCopiedId(id) || used?.has(id) === true) return false;
  used?.add(id);
  return true;
}

function scopeIds(): EventIds | undefined {
  return shared[runtimesKey]?.getStore()?.eventIds?.();
}

/** A header may be bytes, or a list of values. */
function uuidOf(value: unknown): string | null {
  const first: unknown = Array.isArray(value) ? value[0] : value;
  const text = first instanceof Uint8Array ? Buffer.from(first).toString() : first;
  return typeof text === 'string' && uuid.test(text.toLowerCase()) ? text.toLowerCase() : null;
}
