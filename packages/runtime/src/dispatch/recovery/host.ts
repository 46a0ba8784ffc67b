// What recovery needs of the process that it runs in. A simulation supplies its own.
import { systemClock } from '../../common/clock.js';
import type { Clock } from '../../common/clock.js';
import type { Pool } from '../../core/connection/pool.js';
import { heldRows, holdRows } from '../../core/sends/recovery-link.js';
import { findPools } from '../../core/state/join-link.js';
import type { RecoveryStore } from '../../store/shared/recovery-store.js';
import { log } from '../../telemetry/logger.js';
import type { Logger } from '../../telemetry/logger.js';
import { recoveryMetrics } from '../../telemetry/relay-metrics.js';
import type { Metrics } from '../engine/dispatcher.js';
import { hasConnection, hasOtherWork, hasServer } from './liveness.js';
import { isSwitchedOff } from './options.js';
import { openStore } from './pool-store.js';
import { recoveredRoutes, reportLacks } from './routes.js';
import type { RecoveredRoute } from './routes.js';

export interface Host {
  readonly clock: Clock;
  readonly log: Pick<Logger, 'warn' | 'error'>;
  /** By message type. */
  readonly routes: ReadonlyMap<string, RecoveredRoute>;
  /** The rows that the heartbeat keeps from becoming due. The value is true once it has seen the row. */
  readonly heldRows: Map<string, boolean>;
  holdRows(rows: readonly { readonly id: string }[]): void;
  metrics(): Metrics;
  /** Returns null if no pool is open. The pools take turns with each failure, since some may lead to replicas. */
  openStore(failures: number, findPatience?: () => number | null): RecoveryStore | null;
  reportLacks(routes: readonly RecoveredRoute[]): void;
  /** False if the rows are left to other processes. */
  isOn(): boolean;
  /** False while a poll would open a pool that the process has not used, and may never close. */
  mayPoll?(): boolean;
  hasServer(): boolean;
  hasConnection(): boolean;
  /** Whether something besides the database keeps the process running. */
  hasOtherWork(): boolean;
}

export const processHost: Host = {
  clock: systemClock,
  log,
  routes: recoveredRoutes,
  heldRows,
  holdRows,
  metrics: recoveryMetrics,
  openStore(failures, findPatience) {
    const pools = findPools() as readonly Pool[];
    const pool = pools[failures % Math.max(pools.length, 1)];
    return pool === undefined ? null : openStore(pool, findPatience);
  },
  reportLacks,
  isOn: () => !isSwitchedOff(),
  mayPoll: () => (findPools() as readonly Pool[]).every((pool) => pool.mayPoll?.() !== false),
  hasServer,
  hasConnection,
  hasOtherWork,
};
