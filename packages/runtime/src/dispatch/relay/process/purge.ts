// `relay/main purge outbox` and `relay/main purge inbox` delete old rows, and start no relay.
import { readInboxDays } from '../../../inbox/retention.js';
import type { OpenDatabase } from '../../../orms/shared/open-database.js';
import { deleteOldRows } from '../../../store/relay-rows.js';
import { inTransaction } from '../../../store/shared/database.js';
import type { Database } from '../../../store/shared/database.js';
import { jsonLog } from '../../../telemetry/relay-log.js';
import { runToEnd } from './process.js';

/** Each batch commits by itself, so that no lock is held for long. */
const batchSize = 5_000;

export function isPurge(): boolean {
  return process.argv[2] === 'purge';
}

/** Purges the table that the command line names, and ends the process. */
export function runPurge(open: () => Promise<OpenDatabase<Database>>): void {
  runToEnd(async () => {
    const table = process.argv[3];
    if (table !== 'outbox' && table !== 'inbox') throw new Error("Name the table: 'purge outbox' or 'purge inbox'.");
    const days = table === 'outbox' ? readOutboxDays() : readInboxDays();
    const { database, close } = await open();
    let rows = 0;
    for (let deleted = batchSize; deleted >= batchSize; rows += deleted)
      deleted = await inTransaction(database, (transaction) => deleteOldRows(transaction, table, days, batchSize));
    jsonLog('info', 'purged', { table, days, rows });
    await close();
  });
}

function readOutboxDays(): number {
  const text = process.env['OUTBOX_RETENTION_DAYS'] || '14';
  if (Number(text) >= 7 && Number(text) <= 30) return Number(text);
  throw new Error(`OUTBOX_RETENTION_DAYS is '${text}'. Set it to a number from 7 to 30.`);
}
