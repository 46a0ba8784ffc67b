import { run } from './database.js';
import { decryptColumn } from './payload-cipher.js';

const outbox = '`outbox`';

/** An event in the outbox, whether or not the relay has published it. */
export interface StoredEvent {
  readonly type: string;
  readonly aggregateType: string;
  readonly aggregateId: string;
  /** The message, with its `eventId`. */
  readonly payload: unknown;
}

const select = `SELECT message_type AS type, aggregate_type AS aggregateType, aggregate_id AS aggregateId, CAST(CAST(payload AS CHAR CHARACTER SET utf8mb4) AS BINARY) AS json FROM ${outbox}
  WHERE message_type <> 'relay.leads' ORDER BY occurred_at`;

/** For tests: returns the stored events, oldest first, of one type or of all. It reads the whole outbox. */
export async function storedEvents(database: Parameters<typeof run>[0], type?: string): Promise<StoredEvent[]> {
  const { rows } = await run<Omit<StoredEvent, 'payload'> & { readonly json: Uint8Array }>(database, select);
  return rows
    .filter((row) => type === undefined || row.type === type)
    .map(({ json, ...row }) => ({
      ...row,
      payload: JSON.parse(decryptColumn(Buffer.from(json).toString())) as unknown,
    }));
}
