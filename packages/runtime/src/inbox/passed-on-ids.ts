// Work that dispatches its message again often copies its headers or options, and with them the event id. The inbox
// would take the new message for a duplicate. This file keeps the id from being passed on.

import { claimed } from '../core/state/frames.js';
import { createEventIds } from '../core/state/scope.js';
import { runWithSharedFunctions } from '../core/state/shared-functions.js';
import type { MessageIds } from './message-id.js';

const ownFields = ['eventId', 'eventHash', 'eventFor'];

/**
 * Makes the fields that an outbox has added to a message non-enumerable. Code can still read them by name, but neither
 * a spread nor a client copies them. Returns the function that undoes this.
 */
export function hideIds({ carriers }: MessageIds): () => void {
  const fields = carriers.flatMap((carrier) =>
    Object.keys(carrier)
      .filter((name) => ownFields.includes(name))
      .map((name) => ({ carrier, name })),
  );
  const setEnumerable = (enumerable: boolean): void => {
    for (const { carrier, name } of fields) if (name in carrier) Reflect.defineProperty(carrier, name, { enumerable });
  };
  setEnumerable(false);
  return () => setEnumerable(true);
}

/** Runs work in which `capture` replaces the received id, even if that is the application's own or is in the body. */
export function runClaimed<T>(consumer: string, { id, eventId }: MessageIds, work: () => T): T {
  const eventIds = createEventIds();
  eventIds.received.add(eventId);
  return claimed.run({ options: { quiet: true }, eventIds, claimKey: `${id} ${consumer}` }, () =>
    runWithSharedFunctions(work),
  );
}

/** True if the work for this very message has called its subscriber again, at once or from a timer. That is no copy. */
export function isCalledByOwnWork(consumer: string, { id }: MessageIds): boolean {
  return claimed.getStore()?.claimKey === `${id} ${consumer}`;
}

/** Runs an answer to the client outside the work's context, since the client may start the next delivery from it. */
export function leaveClaim<T>(call: () => T): T {
  return claimed.run(undefined as never, call);
}
