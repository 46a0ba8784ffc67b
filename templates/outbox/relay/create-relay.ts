import { routes } from '../routes.js';
import { capturedRoutes } from './captured-routes.js';
import { findDatabase } from './find-database.js';
import { jsonLog } from './log.js';
import type { RelayMetrics } from './metrics.js';
import type { RelayOptions } from './options.js';
import { createPublishers } from './publishers.js';
import { type FindProvider } from './find-provider.js';
import type { Publisher } from './publisher.js';
import { Relay } from './relay.js';
import { wakeOnCommit } from './wake-on-commit.js';

export interface CreatedRelay {
  readonly relay: Relay;
  readonly publishers: readonly Publisher[];
}

/**
 * The relay over the application's own database connection and broker clients.
 * Throws when something is missing.
 */
export function createRelay(find: FindProvider, options: RelayOptions, metrics: RelayMetrics): CreatedRelay {
  const database = findDatabase(find);
  const publishers = createPublishers(find);
  const relay = new Relay({ database, routes, capturedRoutes, publishers, options, metrics, log: jsonLog });
  wakeOnCommit(database, () => relay.wake());
  return { publishers, relay };
}
