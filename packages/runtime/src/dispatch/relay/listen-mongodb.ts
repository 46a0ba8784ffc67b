import { reasonOf } from '../../brokers/shared/publisher.js';
import { settings } from '../../common/settings.js';
import { collectionOf, inTransaction } from '../../orms/mongodb/database.js';
import type { Database } from '../../orms/mongodb/database.js';
import type { OpenDatabase } from '../../orms/shared/open-database.js';
import { jsonLog } from '../../telemetry/relay-log.js';

const retryMs = 5_000;

/**
 * Calls `wake` when a service stores something, as the change stream of the collection tells. It is a hint: the relay looks by
 * itself, too, also while this connection is lost. Answers how to end it.
 */
export function watchOutbox(
  open: (url: string) => Promise<OpenDatabase<Database>>,
  url: string,
  wake: () => void,
): () => Promise<void> {
  let close = (): Promise<void> => Promise.resolve();
  let retry: NodeJS.Timeout | undefined;
  let isEnded = false;
  const follow = async (): Promise<void> => {
    const opened = await open(url);
    close = () => opened.close();
    await inTransaction(opened.database, async (session) => {
      const changes = collectionOf(session, settings.outbox).watch(
        [{ $match: { operationType: 'insert' } }, { $project: { operationType: 1 } }],
        { session },
      );
      while (await changes.hasNext()) if ((await changes.next()).operationType === 'insert') wake();
    });
  };
  const start = (): void => {
    follow().catch(async (reason: unknown) => {
      if (isEnded) return;
      jsonLog('warn', 'not-listening', { reason: reasonOf(reason) });
      await close().catch((): undefined => undefined);
      retry = setTimeout(start, retryMs);
    });
  };
  start();
  return async () => {
    isEnded = true;
    if (retry !== undefined) clearTimeout(retry);
    await close().catch((): undefined => undefined);
  };
}
