import { capture, captureCall } from './core/capture/capture.js';
import { joinPool as joinHere } from './orms/join.js';
import { registry } from './pool-registry.js';
import { frames } from './core/state/frames.js';
import { joins } from './core/state/join-link.js';
import { runtime } from './core/state/shared-functions.js';

// Loading this file joins a pool that several packages use, so each file with a scope imports it.

// A library may publish in any of these scopes.
Object.assign(runtime, { capture, captureCall });

const state = { frames, joins, runtime };
const host = registry.host ?? { joinPool: joinHere, state };
registry.host = host;
if ((host.state as typeof state).frames !== frames) adopt(host.state as typeof state);
for (const guest of registry.guests ?? []) guest.followHost();
for (const pool of registry.waiting.splice(0)) host.joinPool(pool);

/** A pool is joined once, so this folder runs its scopes in the context of the first one. A scope of either then joins the other's. */
function adopt(first: typeof state): void {
  frames.run = first.frames.run.bind(first.frames);
  frames.exit = first.frames.exit.bind(first.frames);
  frames.getStore = first.frames.getStore.bind(first.frames);
  Reflect.deleteProperty(joins, 'isActive');
  Object.setPrototypeOf(joins, first.joins);
  Object.setPrototypeOf(runtime, first.runtime);
}

/** Joins a pool for the scopes of every package that shares it. Returns its argument. */
export function joinPool<Pool>(pool: Pool): Pool {
  return host.joinPool(pool);
}

/** Exported by the entry of a service that registers the pool, once it has a scope. */
export const joinsPool = true;
