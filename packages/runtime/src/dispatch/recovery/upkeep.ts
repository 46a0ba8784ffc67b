// Keeps the table small.
import type { RecoveryStore } from '../../store/shared/recovery-store.js';
import type { Host } from './host.js';
import type { Settings } from './options.js';

/** Each batch commits by itself, so that no lock is held for long. */
const batchSize = 2_000;

/** Marks the rows as sent that were only noted, and purges old ones, batch after batch. Rejects if the database does. */
export async function keepUp(
  host: Host,
  openStore: () => RecoveryStore | null,
  settings: Settings,
  isRef: boolean,
): Promise<void> {
  const types = Array.from(host.routes.keys());
  const repeat = async (work: (store: RecoveryStore) => Promise<number>): Promise<void> => {
    for (let store = openStore(); store !== null && !host.isStopping(); store = openStore()) {
      const startedAt = host.clock.now();
      if ((await work(store)) < batchSize) return;
      // The service keeps half of the connection's time.
      await new Promise<void>((resolve) => host.clock.after(host.clock.now() - startedAt, resolve, isRef));
    }
  };
  if (types.length === 0) return;
  if (settings.closes) await repeat((store) => store.markNoted(types, settings.clears, batchSize));
  await repeat((store) => store.purge(settings.retentionMs, batchSize));
}
