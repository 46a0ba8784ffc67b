// The registry of the routes that recovery may send, each with the client or publisher to use.

import { reasonOf } from '../../brokers/shared/publisher.js';
import type { Publisher } from '../../brokers/shared/publisher.js';
import type { Resender } from '../../brokers/shared/resender.js';
import { processWide } from '../../common/process-wide.js';
import type { CapturedRoute, Delivery } from '../../message/delivery.js';
import type { OutboxRow } from '../../store/shared/types.js';
import { hasNewestClient, keepNewestClient } from './newest-clients.js';
import { warnOnce } from './options.js';
import { findClients, makesClient } from './recover-with.js';

/**
 * How recovery reaches a route's broker: `{ client, resender }` uses a client from `recoverWith`, and `{ publisher }`
 * creates one of the relay's publishers.
 */
export type Way =
  /** Through the service's own client, which `recoverWith` offers under this name. */
  | {
      readonly client: string;
      readonly resender: Resender;
      /** Without such an offer, recovery takes the client that has last published to a row's destination. */
      readonly takesNewestClient?: boolean;
    }
  /** Through a publisher of the relay, which is opened for each batch. */
  | {
      readonly publisher: () => Publisher;
      /** If the publisher lacks a variable, recovery uses this with the client that has last published to a row's destination. */
      readonly fallback?: Resender;
    };

export interface RecoveredRoute {
  readonly route: CapturedRoute;
  readonly way: Way;
}

/** By message type. */
export const recoveredRoutes = processWide('recoveredRoutes', new Map<string, RecoveredRoute>());

/** Registers a route with recovery, which sends only the rows of registered routes. Returns the route. */
export function recoverRoute(route: CapturedRoute, way: Way): CapturedRoute {
  recoveredRoutes.set(route.type, { route, way });
  return route;
}

/** Called for each row that a scope has read from a call of this client. */
export function offerClient({ type, delivery = '{}' }: OutboxRow, client: unknown): void {
  const recovered = recoveredRoutes.get(type);
  if (recovered === undefined || client === undefined || client === null) return;
  const { route, way } = recovered;
  if ('client' in way) {
    if (way.takesNewestClient !== true) return;
  } else {
    if (way.fallback === undefined || canSend(recovered)) return;
    recoverRoute(route, { client: `${route.transport}:${type}`, resender: way.fallback, takesNewestClient: true });
  }
  keepNewestClient(type, (JSON.parse(delivery) as Delivery).destination, client);
}

/** The ways whose publisher could be made, so that their variables are set. */
const checked = new WeakSet<Way>();

/** Returns what this process lacks for a route, or null. Another process of the service may have it. */
export function findLack({ route, way }: RecoveredRoute): string | null {
  if ('client' in way) {
    if (findClients(way.client).length > 0 || hasNewestClient(route.type)) return null;
    const until = way.takesNewestClient === true ? ', so the rows wait for its next publish to their destination' : '';
    return `it has not called recoverWith('${way.client}')${until}.`;
  }
  if (checked.has(way)) return null;
  try {
    // A publisher connects on its first send.
    way.publisher();
  } catch (error) {
    const until =
      way.fallback === undefined ? '' : ' Without it, the rows wait for the next publish to their destination.';
    return reasonOf(error).replace('The outbox relay does not start: ', '') + until;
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
