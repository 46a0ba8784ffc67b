// Recovery and claims leave a connection open in a process that had none. Without a listener on pg's pool, a restart of
// the database would then end the process.
import { log } from '../../telemetry/logger.js';

export function listenToIdleErrors(given: unknown): void {
  const pool = given as Partial<NodeJS.EventEmitter>;
  pool.on?.('error', (error: unknown) => {
    if (pool.listenerCount?.('error') === 1) log.warn('an idle connection was lost.', error);
  });
}
