// Recovery's periodic clean-up of the outbox table.
import type { RecoveryStore } from '../../store/shared/recovery-store.js';
import type { Host } from './host.js';
import type { Settings } from './options.js';

/** Each batch commits by itself, so that no lock is held for long. */
const batchSize = 2_000;

/**
 * Marks pending rows as sent if `last_error` shows that they were, and purges old rows, in batches. Rejects on a
 * database error.
 */
export async function keepUp(
  host: Host,
  openStore: () => RecoveryStore | null,
  settings: Settings,
  keepsProcessAlive: boolean,
): Promise<void> {
  const types = Array.from(host.routes.keys());
  const repeat = async (work: (store: RecoveryStore) => Promise<number>): Promise<void> => {
    for (let store = openStore(); store !== null && !host.isStopping(); store = openStore()) {
      const startedAt = host.clock.now();
      if ((await work(store)) < batchSize) return;
      // Pause for as long as the batch took, to leave the connection to the service.
      await new Promise<void>((resolve) => host.clock.after(host.clock.now() - startedAt, resolve, keepsProcessAlive));
    }
  };
  if (types.length === 0) return;
  // With a relay that repeats everything, a row stays pending after its direct publish, until the relay has sent it too.
  if (settings.closes) await repeat((store) => store.markNoted(types, settings.clears, batchSize));
  await repeat((store) => store.purge(settings.retentionMs, batchSize));
}
