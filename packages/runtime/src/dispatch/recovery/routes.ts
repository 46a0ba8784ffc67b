// The registry of the routes that recovery may send, each with the client or publisher to use.

import { reasonOf } from '../../brokers/shared/publisher.js';
import type { Publisher } from '../../brokers/shared/publisher.js';
import type { Resender } from '../../brokers/shared/resender.js';
import { processWide } from '../../common/process-wide.js';
import type { CapturedRoute } from '../../message/delivery.js';
import { warnOnce } from './options.js';
import { findClients, makesClient } from './recover-with.js';

/**
 * How recovery reaches a route's broker: `{ client, resender }` uses a client from `recoverWith`, and `{ publisher }`
 * creates one of the relay's publishers.
 */
export type Way =
  /** Through the service's own client, which `recoverWith` offers under this name. */
  | { readonly client: string; readonly resender: Resender }
  /** Through a publisher of the relay, which is opened for each batch. */
  | { readonly publisher: () => Publisher };

export interface RecoveredRoute {
  readonly route: CapturedRoute;
  readonly way: Way;
}

/** By message type. */
export const recoveredRoutes = processWide('recoveredRoutes', new Map<string, RecoveredRoute>());

/** Registers a route with recovery, which sends only the rows of registered routes. */
export function recoverRoute(route: CapturedRoute, way: Way): void {
  recoveredRoutes.set(route.type, { route, way });
}

/** The ways whose publisher could be made, so that their variables are set. */
const checked = new WeakSet<Way>();

/** Returns what this process lacks for a route, or null. Another process of the service may have it. */
export function findLack({ way }: RecoveredRoute): string | null {
  if ('client' in way)
    return findClients(way.client).length > 0 ? null : `it has not called recoverWith('${way.client}').`;
  if (checked.has(way)) return null;
  try {
    // A publisher connects on its first send.
    way.publisher();
  } catch (error) {
    return reasonOf(error).replace('The outbox relay does not start: ', '');
  }
  checked.add(way);
  return null;
}

/** False in a process that has not made the route's client, or lacks a variable of its publisher. */
export function canSend(route: RecoveredRoute): boolean {
  return findLack(route) === null;
}

/** Whether a send could leave a connection open that the process did not have. A publisher is closed after each batch. */
export function mayConnect({ way }: RecoveredRoute): boolean {
  return 'client' in way && findClients(way.client).some(makesClient);
}

/** Logs, once for each, the routes that this process cannot send. */
export function reportLacks(routes: readonly RecoveredRoute[]): void {
  for (const each of routes) {
    const [{ type }, lack] = [each.route, findLack(each)];
    if (lack !== null) warnOnce(`lack ${type}`, `this process does not recover '${type}': ${lack}`);
  }
}
