// Names what the way to a MySQL server does not allow, and the runtime cannot avoid.

import { run } from '../store/shared/database.js';
import { hasCode } from '../store/shared/database-errors.js';
import type { Context } from './kit.js';

const rdsProxy = /\.proxy-[\w.-]+\.rds\.amazonaws\.com/;

const PINNED =
  'RDS Proxy pins a connection that stores or marks an event: the insert limits its wait for a lock, and the mark sets its isolation level. Allow the proxy as many connections as your pools have.';
const NO_SAVEPOINTS =
  "This server has no savepoints, as with Aurora's write forwarding. Scopes of one transaction and withInbox need them: connect to the writer.";

export async function listLimits({ url, database }: Pick<Context, 'url' | 'database'>): Promise<readonly string[]> {
  if (url.startsWith('postgres')) return [];
  const hasSavepoints = await run(database, 'SAVEPOINT outbox_probe').then(
    () => true,
    (error: unknown) => !hasCode(error, /^1235$/),
  );
  return [...(rdsProxy.test(url) ? [PINNED] : []), ...(hasSavepoints ? [] : [NO_SAVEPOINTS])];
}
