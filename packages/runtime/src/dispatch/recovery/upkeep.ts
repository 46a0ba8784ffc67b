// Recovery's periodic clean-up of the outbox and the inbox.
import { safeReasonOf } from '../../brokers/shared/safe-reason.js';
import { readInboxDays } from '../../inbox/retention.js';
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
  const repeat = inBatches(host, openStore, keepsProcessAlive);
  if (types.length === 0) return;
  // With a relay that repeats everything, a row stays pending after its direct publish, until the relay has sent it too.
  if (settings.closes) await repeat((store) => store.markNoted(types, settings.clears, batchSize));
  await repeat((store) => store.purge(settings.retentionMs, batchSize));
}

/** Deletes the inbox's old records, if the service asks for that. A wrong setting deletes nothing. Never rejects. */
export async function purgeInbox(
  host: Host,
  openStore: () => RecoveryStore | null,
  inboxDays: number | undefined,
  keepsProcessAlive: boolean,
): Promise<void> {
  if (inboxDays === undefined) return;
  try {
    const days = process.env['INBOX_MESSAGE_DAYS'] || process.env['INBOX_RETRY_DAYS'] ? readInboxDays() : inboxDays;
    if (!(days > 0)) throw new Error(`'inboxDays' is ${days}. Set it to a number above 0.`);
    await inBatches(host, openStore, keepsProcessAlive)((store) => store.purgeInbox(days, batchSize));
  } catch (error) {
    if (openStore() !== null) host.log.warn(`the inbox was not purged: ${safeReasonOf(error)}`);
  }
}

/** Returns a function that repeats work for as long as its batch is full. */
function inBatches(host: Host, openStore: () => RecoveryStore | null, keepsProcessAlive: boolean) {
  return async (work: (store: RecoveryStore) => Promise<number>): Promise<void> => {
    for (let store = openStore(); store !== null; store = openStore()) {
      const startedAt = host.clock.now();
      if ((await work(store)) < batchSize) return;
      // Pause for as long as the batch took, to leave the connection to the service.
      await new Promise<void>((resolve) => host.clock.after(host.clock.now() - startedAt, resolve, keepsProcessAlive));
    }
  };
}
