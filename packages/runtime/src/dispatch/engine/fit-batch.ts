import type { ClaimedRow, StoredPayload } from '../../store/shared/claimed-row.js';

/** Limits a claimed batch to `maxBytes`, keeping at least `least` rows, and loads the large payloads that the claim left out. */
export async function fitRows(
  claimed: readonly ClaimedRow[],
  maxBytes: number,
  readPayloads: (ids: readonly string[]) => Promise<readonly StoredPayload[]>,
  least = 1,
): Promise<readonly ClaimedRow[]> {
  let total = 0;
  const end = claimed.findIndex(({ bytes, payload, storedDelivery }, index) => {
    total += (bytes ?? payload.length) + (storedDelivery?.length ?? 0);
    return total > maxBytes && index >= least;
  });
  const rows = end === -1 ? claimed : claimed.slice(0, end);
  const unread = rows.filter(({ payload }) => payload === '').map(({ id }) => id);
  if (unread.length === 0) return rows;
  const payloads = new Map((await readPayloads(unread)).map(({ id, payload }) => [id, payload] as const));
  // Another process may have sent a row since its claim, and so emptied it.
  return rows.flatMap((row) => {
    const payload = payloads.get(row.id);
    return payload === '{}' ? [] : [{ ...row, payload: payload ?? row.payload }];
  });
}
