import { reasonOf } from '../../brokers/shared/publisher.js';
import { settings } from '../../common/settings.js';
import { collectionOf, inTransaction } from '../../orms/mongodb/database.js';
import type { Database } from '../../orms/mongodb/database.js';
import type { OpenDatabase } from '../../orms/shared/open-database.js';
import { jsonLog } from '../../telemetry/relay-log.js';

const retryMs = 5_000;

/**
 * On MongoDB: calls `wake` when the outbox's change stream reports an insert. The relay still polls, so a lost
 * connection only delays messages. Returns a function that stops watching.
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
