import { routes } from '../routes.js';
import { capturedRoutes } from './captured-routes.js';
import { findDatabase } from './find-database.js';
import { jsonLog } from '../telemetry/relay-log.js';
import type { RelayMetrics } from '../telemetry/relay-metrics.js';
import type { RelayOptions } from '../dispatch/relay/read-options.js';
import { createPublishers } from './publishers.js';
import { type FindProvider } from '../dispatch/relay/process/find-provider.js';
import type { Publisher } from '../brokers/shared/publisher.js';
import { Relay } from '../dispatch/relay/relay.js';
import { wakeOnCommit } from '../orms/typeorm/wake-on-commit.js';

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
