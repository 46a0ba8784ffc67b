import type { TablesConfig } from '../core/config.js';
import { forUsualColumns, type DatabaseConnection } from '../check/schema/connection.js';
import { cutOver, markedInstant, planCutOver, readWholeBacklog } from './cut-over.js';
import { countRetryable, listFailed, retryFailed } from './failed.js';
import { readFigures } from './figures.js';
import { listPendingNames } from './message-name.js';
import type { Operations } from './operations.js';
import { readEvents, readSightings } from './parity.js';
import { countOldInbox, countSentOutbox, purgeInbox, purgeOutbox } from './purge.js';
import { readMessage, readReceipts } from './show.js';
import { findTable, requireTable } from './table.js';
import { readTrend } from './trend.js';

export function sqlOperations(plain: DatabaseConnection, tables: TablesConfig): Operations {
  const connection = forUsualColumns(plain, tables);
  return {
    address: connection.address,
    readFigures: (types) => readFigures(connection, tables, types),
    has: async (role) => (await findTable(connection, tables, role)) !== null,
    async outbox(types) {
      const table = { ...(await requireTable(connection, tables, 'outbox')), types };
      return {
        countOld: (days) => countSentOutbox(table, days),
        purge: (days, options) => purgeOutbox(table, days, options),
        listFailed: (selection) => listFailed(table, selection),
        countRetryable: (selection) => countRetryable(table, selection),
        retryFailed: (selection, options) => retryFailed(table, selection, options),
        listPendingNames: () => listPendingNames(table),
        readTrend: () => readTrend(table),
        readMessage: (id) => readMessage(table, id),
        readEvents: (window) => readEvents(table, window),
        markedInstant: () => markedInstant(table),
        readBacklog: () => readWholeBacklog(table),
        planCutOver: (request) => planCutOver(table, request),
        cutOver: (plan, options) => cutOver(table, plan, options),
      };
    },
    async inbox() {
      const table = await requireTable(connection, tables, 'inbox');
      return {
        countOld: (days) => countOldInbox(table, days),
        purge: (days, options) => purgeInbox(table, days, options),
        readReceipts: (id) => readReceipts(table, id),
        readSightings: (events) => readSightings(table, events),
      };
    },
  };
}
