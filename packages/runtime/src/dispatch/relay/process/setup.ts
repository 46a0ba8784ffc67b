import type { Publisher } from '../../../brokers/shared/publisher.js';
import type { CapturedRoute } from '../../../message/delivery.js';
import type { Route } from '../../../message/route-types.js';
import { jsonLog } from '../../../telemetry/relay-log.js';
import type { OptionalParts } from '../options.js';
import { Relay } from '../relay.js';
import type { RelayParts } from '../relay.js';
import type { FindProvider } from './find-provider.js';
import type { RelayProcess } from './process.js';

/** What a service's `relay/main.ts` passes in. */
export interface RelaySetup {
  readonly routes: Readonly<Record<string, Route>>;
  readonly capturedRoutes: readonly CapturedRoute[];
  readonly createPublishers: (find: FindProvider) => readonly Publisher[];
  readonly parts: OptionalParts;
}

export function buildRelay(
  { routes, capturedRoutes }: RelaySetup,
  made: Pick<RelayParts, 'database' | 'publishers' | 'options' | 'metrics'>,
): Omit<RelayProcess, 'close'> {
  return { ...made, relay: new Relay({ ...made, routes, capturedRoutes, log: jsonLog }) };
}
