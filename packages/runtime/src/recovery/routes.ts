import type { CapturedRoute } from '../delivery.js';
import { processWide } from '../process-wide.js';
import { findClients } from '../recover-with.js';
import type { Publisher } from '../relay/publisher.js';
import type { Resender } from './types.js';

/** How recovery reaches the broker of a route. */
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

/** Lets recovery send the rows of a route. It touches no others. */
export function recoverRoute(route: CapturedRoute, way: Way): void {
  recoveredRoutes.set(route.type, { route, way });
}

/** False in a process that has not made the route's client. Another process of the service may have it. */
export function canSend({ way }: RecoveredRoute): boolean {
  return 'publisher' in way || findClients(way.client).length > 0;
}
