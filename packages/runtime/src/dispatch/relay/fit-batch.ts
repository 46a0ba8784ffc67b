import { readPayloads } from '../../store/relay-rows.js';
import type { ClaimedRow } from '../../store/shared/claimed-row.js';
import type { Transaction } from '../../store/shared/database.js';
import { fitRows } from '../engine/fit-batch.js';

/** The size limit of a relay's batch, which must fit in memory and be confirmed within the timeout. */
const maxBatchBytes = 16_000_000;

/** Returns as many of the first rows as fit one batch, and at least one, each with its payload. */
export function fitBatch(transaction: Transaction, claimed: readonly ClaimedRow[]): Promise<readonly ClaimedRow[]> {
  return fitRows(claimed, maxBatchBytes, (ids) => readPayloads(transaction, ids));
}
