import type { Transaction } from '../database.js';
import type { ClaimedRow } from './claimed-row.js';
import { readPayloads } from './rows.js';

/** A whole batch is in memory, and has to be confirmed in time. */
const maxBatchBytes = 16_000_000;

/** Returns as many of the first rows as fit one batch, and at least one, each with its payload. */
export async function fitBatch(
  transaction: Transaction,
  claimed: readonly ClaimedRow[],
): Promise<readonly ClaimedRow[]> {
  let total = 0;
  const end = claimed.findIndex(({ bytes, payload, storedDelivery }, index) => {
    total += (bytes ?? payload.length) + (storedDelivery?.length ?? 0);
    return total > maxBatchBytes && index > 0;
  });
  const rows = end === -1 ? claimed : claimed.slice(0, end);
  const unread = rows.filter(({ payload }) => payload === '').map(({ id }) => id);
  if (unread.length === 0) return rows;
  const payloads = new Map((await readPayloads(transaction, unread)).map(({ id, payload }) => [id, payload] as const));
  return rows.map((row) => ({ ...row, payload: payloads.get(row.id) ?? row.payload }));
}
