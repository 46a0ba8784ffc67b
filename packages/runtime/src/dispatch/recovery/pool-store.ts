// Runs recovery's queries on a connection from the service's pool.
import { isOutboxLocked } from '../../core/connection/lock-timeout.js';
import { checkPool } from '../../core/connection/pool-check.js';
import type { Pool } from '../../core/connection/pool.js';
import { runAlone, runUrgently } from '../../core/connection/separate-connection.js';
import * as rows from '../../store/recovery-rows.js';
import type { Handle } from '../../store/run.js';
import type { ListedRow, RecoveryStore, Search } from '../../store/shared/recovery-store.js';
import { sentNote } from '../../store/shared/row-notes.js';
import { learnPorts } from './liveness.js';

/** `findPatience` returns how long to wait for the pool before an extra connection is opened, or null for no such connection. */
export function openStore(pool: Pool, findPatience: () => number | null = (): null => null): RecoveryStore {
  const run = async <T>(work: (handle: Handle) => Promise<T>, isOneStatement = true): Promise<T> => {
    if (isOutboxLocked(pool)) throw new Error('The outbox is locked.');
    const results: T[] = [];
    const keep = async (handle: Handle): Promise<void> => void results.push(await work(handle));
    const waitMs = findPatience();
    const start = (): Promise<void> =>
      waitMs === null ? runAlone(pool, keep, isOneStatement) : runUrgently(pool, keep, waitMs);
    await (pool.visit?.(start) ?? start());
    return results[results.length - 1] as T;
  };
  return {
    survey: (selection) =>
      run(async (handle) => {
        await checkPool(pool, handle);
        return learnPorts(() => rows.surveyRows(handle, selection));
      }),
    list: (search) => run((handle) => listInOrder(handle, search)),
    claim: (ids, dueAfterMs, holdMs) => run((handle) => rows.claimRows(handle, ids, dueAfterMs, holdMs), false),
    readPayloads: (ids) => run((handle) => rows.readPayloads(handle, ids)),
    extend: (ids, dueAfterMs, holdMs) => run((handle) => rows.extendRows(handle, ids, dueAfterMs, holdMs), false),
    markSent: (ids, mark) => run((handle) => rows.closeRows(handle, ids, mark)),
    markUnsent: (unsent) => run((handle) => rows.markUnsent(handle, unsent)),
    markNoted: (types, clears, limit) =>
      run(async (handle) => {
        const ids = await rows.findNotedRows(handle, types, limit);
        await rows.closeRows(handle, ids, { note: sentNote, clears });
        return ids.length;
      }),
    purge: (ageMs, limit) => run((handle) => rows.purgeRows(handle, ageMs, limit)),
    purgeInbox: (days, limit) => run((handle) => rows.purgeRecords(handle, days, limit)),
  };
}

/** The index orders by time alone. Only if the list ends among the rows of one instant does the database have to sort by id. */
async function listInOrder(handle: Handle, search: Search): Promise<readonly ListedRow[]> {
  const { limit } = search;
  if (search.isNewestFirst) return rows.listRows(handle, search);
  const listed = await rows.listRows(handle, { ...search, limit: limit + 1 });
  const next = listed[limit];
  if (next !== undefined && next.ageMs === listed[limit - 1]?.ageMs)
    return rows.listRows(handle, { ...search, minAgeMs: next.ageMs - 1 });
  return listed.slice(0, limit).sort((one, other) => other.ageMs - one.ageMs || (one.id < other.id ? -1 : 1));
}
