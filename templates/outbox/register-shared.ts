import { capture, captureCall } from './core/capture/capture.js';
import { registerDatabase as registerHere } from './explicit/register.js';
import { offerPool, registry } from './pool-registry.js';
import { frames } from './core/state/frames.js';
import { joins } from './core/state/join-link.js';
import { runtime } from './core/state/shared-functions.js';

// Loading this file registers a pool that several packages use. Only a package with a scope joins it.

// A library may publish for any of this service's events.
Object.assign(runtime, { capture, captureCall });

const state = { frames, joins, runtime };
const guests = registry.guests ?? [];
registry.guests = guests;
guests.push({ state, register: registerHere, followHost });
if (registry.host === undefined) {
  shareFrames(guests[0]?.state as typeof state);
  for (const pool of registry.waiting) registerHere(pool);
} else followHost();

/** An event of one package may be published by the code of another. */
function shareFrames(first: typeof state): void {
  if (first.frames === frames) return;
  frames.run = first.frames.run.bind(first.frames);
  frames.exit = first.frames.exit.bind(first.frames);
  frames.getStore = first.frames.getStore.bind(first.frames);
}

/** Once another package has joined the pool, its join takes the place of the registration here. */
function followHost(): void {
  const host = registry.host?.state as typeof state;
  if (host.joins === joins) return;
  shareFrames(host);
  for (const name of ['isActive', 'createQuiet', 'findPools']) Reflect.deleteProperty(joins, name);
  Object.setPrototypeOf(joins, host.joins);
  Object.setPrototypeOf(runtime, host.runtime);
}

/** Names the database of every package that shares this pool. Returns its argument. */
export function registerDatabase<Pool>(pool: Pool): Pool {
  return offerPool(pool);
}
