// Encrypts new outbox rows if a cipher is set, and splits them into batches for `insertRows`.

import { encryptRow } from './payload-cipher.js';
import type { RowContent } from './payload-cipher.js';

/** Databases limit the number of parameters in a statement. */
const maxRows = 1_000;
/** Encoding can double this, and MySQL's `max_allowed_packet` may be as low as 4 MB. */
const maxBytes = 1_000_000;

/** Returns the rows as they are stored, in batches that each fit one statement. A row above the limit is alone. */
export function toBatches<Row extends RowContent>(rows: readonly Row[]): Row[][] {
  const batches: Row[][] = [];
  let batch: Row[] = [];
  let bytes = Infinity;
  for (const row of rows.map(encryptRow)) {
    const size = Buffer.byteLength(row.payload) + Buffer.byteLength(row.delivery ?? '');
    if (batch.length === maxRows || bytes + size > maxBytes) {
      batch = [];
      bytes = 0;
      batches.push(batch);
    }
    batch.push(row);
    bytes += size;
  }
  return batches;
}
